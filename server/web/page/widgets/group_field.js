// The field that narrows a view to one group, and the part of the page's address that keeps the choice.

import {el} from "../base/dom.js";

// The address of the view at `path`, with this group or, if that is empty, without any.
/** @type {(path: string, query: URLSearchParams|string, group: string) => string} */
export function addressWithGroup(path, query, group) {
  const changed = new URLSearchParams(query);
  changed.delete("group");
  if (group) changed.set("group", group);
  // Colons are allowed there, and keep times readable.
  return changed.size ? `${path}?${String(changed).replaceAll("%3A", ":")}` : path;
}

// Empty if there is none. Throws if there are several: a button must not act on another one than the reader means.
/** @type {(query: URLSearchParams) => string} */
export function groupOf(query) {
  if (new Set(query.getAll("group")).size > 1) throw new Error("The address has \"group\" twice.");
  return query.get("group") ?? "";
}

// `choose` gets the new name, or an empty one. Spaces can be part of a name.
/** @type {(group: string, choose: (group: string) => void) => Content} */
export function groupField(group, choose) {
  /** @type {(event: EventOf<HTMLInputElement>) => void} */
  const onchange = ({target}) => choose(target.value);
  return el("p", {class: "one-group", "data-key": "group"},
      el("label", {}, "Group",
          el("input", {name: "group", value: group, placeholder: "all", autocomplete: "off", onchange})),
      group && el("button", {class: "quiet", onclick: () => choose("")}, "Show all groups"));
}

// The fields above a queue's list of tasks.

import {el} from "../base/dom.js";
import {isEnded, problemOf} from "../data/task_filter.js";

import {taskAddress} from "./links.js";

const PERIODS = new Map([
  ["", "At any time"], ["1h", "In the last hour"], ["1d", "In the last day"], ["7d", "In the last week"],
  ["30d", "In the last 30 days"]
]);

/** @typedef {(name: string, text: string) => void} Choose */

/** @type {(label: string, properties: Named<unknown>) => Content} */
const field = (label, properties) =>
    el("label", {"data-key": properties.name}, label, el("input", {autocomplete: "off", ...properties}));

/** @type {(queue: string) => Content} */
function idOpener(queue) {
  /** @type {(event: EventOf<HTMLInputElement>) => void} */
  const onchange = ({target: {value}}) => {
    if (value.trim()) location.hash = taskAddress(queue, value.trim());
  };
  return field("Task id", {name: "open", placeholder: "opens it", onchange});
}

// The address can have a period that is not on offer.
/** @type {(chosen: string, choose: Choose) => Content} */
function periodField(chosen, choose) {
  /** @type {(value: string) => Content} */
  const option = (value) =>
      el("option", {value, selected: value === chosen}, PERIODS.get(value) ?? `In the last ${value}`);
  /** @type {(event: EventOf<HTMLSelectElement>) => void} */
  const onchange = ({target}) => choose("within", target.value);
  return el("label", {"data-key": "within"}, "Ended",
      el("select", {name: "within", onchange}, [...new Set([...PERIODS.keys(), chosen])].map(option)));
}

// `choose` gets the name and text of a filter that has changed. A filter that is set always has a field.
/** @type {(queue: string, query: URLSearchParams, state: string, choose: Choose) => Content} */
export function filterForm(queue, query, state, choose) {
  /** @type {(name: string, label: string, placeholder?: string) => Content} */
  const filter = (name, label, placeholder) => {
    /** @type {(event: EventOf<HTMLInputElement>) => void} */
    const onchange = ({target}) => {
      // Spaces can be part of a name.
      const text = name === "older" ? target.value.trim() : target.value;
      target.setCustomValidity(problemOf(name, text));
      if (target.reportValidity()) choose(name, text);
    };
    return field(label, {name, value: query.get(name) ?? "", placeholder, onchange});
  };
  const ended = isEnded(state);
  return el("form",
      {class: "filters", "data-key": "filters", onsubmit: (/** @type {Event} */ event) => event.preventDefault()},
      ended ? filter("id", "Task id") : idOpener(queue), filter("group", "Group"),
      filter("header", "Header", "name=value"),
      (state === "leased" || query.has("worker")) && filter("worker", "Worker"),
      (!ended || query.has("older")) && filter("older", "Older than", "10m"),
      ended && periodField(query.get("within") ?? "", choose));
}

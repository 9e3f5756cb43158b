// The columns of a table that count the tasks of a group.

import {el} from "../base/dom.js";
import {countIfKnown} from "../base/format.js";

import {failedOfGroupAddress} from "./links.js";

/** @type {{key: "tasks"|"ready"|"in_progress"|"retrying"|"dead", name: string, title?: string}[]} */
const COLUMNS = [
  {key: "tasks", name: "Tasks", title: "Dead letters included"},
  {key: "ready", name: "Ready"},
  {key: "in_progress", name: "In progress", title: "Leased, snoozed, or waiting for a retry"},
  {key: "retrying", name: "Retries", title: "Failed, and will be tried again"},
  {key: "dead", name: "Dead", title: "Failed for good"},
];

/** @type {() => Content} */
export const groupHeads = () =>
    COLUMNS.map(({key, name, title}) => el("th", {scope: "col", class: "number", "data-column": key, title}, name));

// Retries and dead letters lead to their tasks. They are not known while an upgrade counts them.
/** @type {(queue: string, summary: api.Group) => Content} */
export const groupCells = (queue, summary) => COLUMNS.map(({key}) => {
  const some = Number(summary[key] ?? 0) > 0;
  const text = countIfKnown(summary[key]);
  const href = some && (key === "retrying" || key === "dead") && failedOfGroupAddress(queue, summary.group, key);
  return el("td", {class: some ? "number" : "number zero", "data-column": key}, href ? el("a", {href}, text) : text);
});

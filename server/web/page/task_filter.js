// Which tasks the reader wants to see: from the page's address to a TaskFilter of the API.

import {DURATION_HINT, parseDuration} from "./format.js";

const PARAMETERS = ["state", "group", "header", "worker", "older", "cause"];

// What is wrong with the text of a filter; empty if nothing is.
export function problemOf(name, text) {
  if (name === "older" && text && parseDuration(text) === undefined) return DURATION_HINT;
  if (name === "header" && text && !/^[^=]+=/.test(text)) return "Write the header as name=value.";
  return "";
}

// What the reader filters by, as a TaskFilter. Throws if a part is not understood: without it, more tasks would match.
export function filterOf(query) {
  for (const [key, text] of query) {
    if (!PARAMETERS.includes(key))
      throw new Error(`The address has "${key}", which is none of the filters ${PARAMETERS.join(", ")}.`);
    if (query.getAll(key).some((other) => other !== text)) throw new Error(`The address has "${key}" twice.`);
    if (problemOf(key, text)) throw new Error(`The filter "${key}" is not understood. ${problemOf(key, text)}`);
  }
  if (query.get("cause") && query.get("state") !== "dead") throw new Error("The filter \"cause\" needs state=dead.");
  const [name, ...value] = (query.get("header") ?? "").split("=");
  const age = parseDuration(query.get("older") ?? "");
  return {
    ...(query.get("group") && {group: query.get("group")}),
    ...(query.get("worker") && {worker_id: query.get("worker")}),
    ...(name && {headers: {[name]: value.join("=")}}),
    ...(age && {min_age: `${age}s`}),
    ...(query.get("cause") && {cause: query.get("cause")}),
  };
}

// The filter, for tasks in this state only. Older nodes would ignore a cause, but they refuse its state.
export function inState(filter, state) {
  return {...filter, states: [filter.cause ? "TASK_STATE_DEAD_OF_CAUSE" : `TASK_STATE_${state.toUpperCase()}`]};
}

// A TaskFilter as parameters of a GET.
export function parametersOf({headers = {}, ...filter}) {
  return Object.fromEntries([
    ...Object.entries(filter).map(([name, value]) => [`filter.${name}`, value]),
    ...Object.entries(headers).map(([name, value]) => [`filter.headers.${name}`, value]),
  ]);
}

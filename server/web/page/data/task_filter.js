// Which tasks the reader wants to see: from the page's address to a TaskFilter of the API.

import {DURATION_HINT, parseDuration} from "../base/format.js";

// The states that the reader can list, and those of the API. The last three are in the queue's history.
const STATES = {
  ready: ["READY"],
  leased: ["LEASED"],
  delayed: ["DELAYED"],
  retrying: ["RETRYING"],
  dead: ["DEAD"],
  ended: ["ACKED", "CANCELLED"],
  done: ["ACKED"],
  cancelled: ["CANCELLED"],
};
export const ENDED_STATES = ["ended", "done", "cancelled"];
export const isEnded = (state) => ENDED_STATES.includes(state);

// The filters that only some states have.
const STATES_OF = {
  cause: ["dead", "retrying"],
  id: ENDED_STATES,
  within: ENDED_STATES
};
const PARAMETERS = ["state", "group", "header", "worker", "older", ...Object.keys(STATES_OF)];

// The names of the filters that this state does not have.
export const filtersNotFor = (state) => Object.keys(STATES_OF).filter((name) => !STATES_OF[name].includes(state));

// What is wrong with the text of a filter; empty if nothing is.
export function problemOf(name, text) {
  if (name === "state" && !Object.hasOwn(STATES, text)) return `Choose from ${Object.keys(STATES).join(", ")}.`;
  if (name === "older" && text && parseDuration(text) === undefined) return DURATION_HINT;
  if (name === "within" && text && !parseDuration(text)) return DURATION_HINT;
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
  const misplaced = filtersNotFor(query.get("state")).find((key) => query.get(key));
  if (misplaced) throw new Error(`The filter "${misplaced}" needs state=${STATES_OF[misplaced][0]}.`);
  const [name, ...value] = (query.get("header") ?? "").split("=");
  const age = parseDuration(query.get("older") ?? "");
  return {
    ...(query.get("group") && {group: query.get("group")}),
    ...(query.get("worker") && {worker_id: query.get("worker")}),
    ...(name && {headers: {[name]: value.join("=")}}),
    ...(age && {min_age: `${age}s`}),
    ...(query.get("within") && {max_age: `${parseDuration(query.get("within"))}s`}),
    ...(query.get("cause") && {cause: query.get("cause")}),
  };
}

// The filter, for tasks in this state only.
export function inState(filter, state) {
  return {...filter, states: STATES[state].map((name) => `TASK_STATE_${name}`)};
}

// A TaskFilter as parameters of a GET.
export function parametersOf({headers = {}, ...filter}) {
  return Object.fromEntries([
    ...Object.entries(filter).map(([name, value]) => [`filter.${name}`, value]),
    ...Object.entries(headers).map(([name, value]) => [`filter.headers.${name}`, value]),
  ]);
}

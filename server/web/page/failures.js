// Why tasks failed: the reason of an attempt, and the causes of a queue's dead letters. The nodes group them.

import {changeTasks, labelOf} from "./actions.js";
import {queuePath, read} from "./api.js";
import {el} from "./dom.js";
import {ago, count, counted, moment} from "./format.js";
import {shortTaskLink} from "./links.js";
import {inState, parametersOf} from "./task_filter.js";

const COUNTED_TASKS_MAX = 20_000;

const ENDS = {
  ATTEMPT_END_EXPIRED: "The lease expired: the worker died, hung, or was too slow",
  ATTEMPT_END_TOO_LATE: "Not delivered before its ttl ended",
};

export function reasonOf(attempt) {
  if (!attempt) return "No attempt is remembered";
  return ENDS[attempt.end] || attempt.reason || "The worker gave no reason";
}

// Returns a ListCausesResponse with the filter that it is for, or null if the node is older than 0.4.0.
export async function readFailures(queue, chosen, signal) {
  const filter = {...chosen, cause: undefined};
  try {
    const query = {...parametersOf(filter), max_tasks: COUNTED_TASKS_MAX};
    return {causes: [], ...await read(queuePath(queue, "/causes"), query, signal), filter};
  } catch (error) {
    if (error.http === 404) return null;
    throw error;
  }
}

function times({first_time: first, last_time: last}) {
  const [from, to] = [first, last].map(ago);
  return el("span", {title: `${moment(first)} to ${moment(last)}`}, from === to ? to : `first ${from}, last ${to}`);
}

// Its id chooses just the tasks that were counted, so its buttons leave those alone that die later.
function causeRow(cause, queue, filter, {chosen, show, after}) {
  const single = Number(cause.tasks) === 1;
  const reason = (single ? cause.example_reason : cause.pattern) || "The worker gave no reason";
  const change = (kind) => async () => {
    const tasks = {filter: inState({...filter, cause: cause.id}, "dead")};
    await changeTasks(kind, queue, tasks, `${counted(cause.tasks, "dead letter")} with “${reason}”`);
    after();
  };
  return el("li", {"data-key": cause.kind, "aria-current": chosen?.startsWith(cause.kind) && "true"},
      el("b", {class: "number"}, count(cause.tasks)),
      el("span", {class: "reason"}, el("span", {title: cause.example_reason}, reason),
          el("small", {}, times(cause), single ? ": " : ", such as ", shortTaskLink(queue, cause.example_task_id))),
      el("span", {class: "act"}, el("button", {class: "quiet", onclick: () => show(cause.id)}, "Show tasks"),
          el("button", {onclick: change("redrive")}, labelOf("redrive", "tasks")),
          el("button", {class: "quiet", onclick: change("cancel")}, labelOf("cancel", "tasks"))));
}

// A row for each cause. `view` has the id of the `chosen` cause, and two functions: `show` lists the tasks of a cause,
// and `after` is called when the dialog of an action has closed.
export function failureTable(failures, queue, view) {
  if (!failures?.causes.length) return null;
  const {causes, tasks, incomplete, filter} = failures;
  const others = causes.reduce((rest, cause) => rest - Number(cause.tasks), Number(tasks));
  return el("section", {class: "failures", "data-key": "failures"},
      el("h2", {}, "Why they failed", incomplete && el("small", {}, `only the oldest ${count(tasks)} are counted`)),
      el("ul", {}, causes.map((cause) => causeRow(cause, queue, filter, view))),
      others > 0 && el("p", {class: "empty"}, `Not shown: ${counted(others, "dead letter")} with rarer causes.`));
}

// Why tasks failed: the reason of an attempt, and the causes of a queue's retries and dead letters.

import {changeTasks, labelOf, runRetries} from "../actions/actions.js";
import {el} from "../base/dom.js";
import {ago, count, counted, moment} from "../base/format.js";
import {queuePath, read} from "../data/api.js";
import {inState, parametersOf} from "../data/task_filter.js";
import {failedOfGroupAddress, shortTaskLink} from "../widgets/links.js";

const COUNTED_TASKS_MAX = 20_000;
const GROUPS_NAMED = 3;

const KINDS = {
  retrying: {title: "Why tasks are retried", tasks: "retries", change: "run", label: "Run retries"},
  dead: {title: "Why tasks are dead", tasks: "dead letters", change: "redrive", label: "Redrive"},
};

// The states that have causes.
export const FAILED_STATES = Object.keys(KINDS);

export function reasonOf(attempt) {
  if (!attempt) return "No attempt is remembered";
  if (attempt.end === "ATTEMPT_END_TOO_LATE") return "Not delivered before its ttl ended";
  if (attempt.end === "ATTEMPT_END_EXPIRED" && attempt.reason === "lease expired") {
    return "The lease expired: the worker died, hung, or was too slow";
  }
  return attempt.reason || "The worker gave no reason";
}

// Returns a ListCausesResponse with the state and filter that it is for.
export async function readFailures(queue, {state, filter: chosen, maxCauses}, signal) {
  const filter = {...chosen};
  delete filter.cause;
  const parameters = parametersOf(state === "dead" ? filter : inState(filter, state));
  const query = {...parameters, max_causes: maxCauses, max_tasks: COUNTED_TASKS_MAX};
  return {causes: [], ...await read(queuePath(queue, "/causes"), query, signal), state, filter};
}

function times({first_time: first, last_time: last}) {
  const [from, to] = [first, last].map(ago);
  return el("span", {title: `${moment(first)} to ${moment(last)}`}, from === to ? to : `first ${from}, last ${to}`);
}

// A real reason comes first, because the pattern also hides what is the same in all tasks, such as a host.
export function causeText(cause, queue, ...more) {
  const {example_reason: reason, pattern} = cause;
  const single = Number(cause.tasks) === 1;
  return el("span", {class: "reason"}, el("span", {}, reason || pattern || "The worker gave no reason"),
      !single && reason && pattern !== reason && el("small", {}, `and others like “${pattern}”`), more,
      el("small", {}, times(cause), single ? ": " : ", such as ", shortTaskLink(queue, cause.example_task_id)));
}

// The groups that have the most of a cause's `tasks`. `addressOf` makes the link of a name.
export function groupsText(groups, tasks, addressOf) {
  const named = (groups ?? []).slice(0, GROUPS_NAMED);
  const sizeOf = ({dead, retrying}) => Number(dead) + Number(retrying);
  const link = (part) => [el("a", {href: addressOf(part.group)}, part.group), `\u00a0(${count(sizeOf(part))})`];
  const others = named.reduce((rest, part) => rest - sizeOf(part), Number(tasks));
  return named.length > 0 &&
      el("small", {class: "of-groups"}, named.length > 1 ? "groups " : "group ",
          named.map((part, i) => [i > 0 && ", ", link(part)]), others > 0 && ` and ${counted(others, "other task")}`);
}

// Its id chooses just the dead letters that were counted, so its buttons leave those alone that die later.
function causeRow(cause, queue, {state, filter}, {chosen, show, after}) {
  const {tasks, change: again, label} = KINDS[state];
  const change = (kind) => async () => {
    const some = {filter: inState({...filter, cause: cause.id}, state)};
    await changeTasks(kind, queue, some, `the ${tasks} with this cause`, cause.example_reason);
    after();
  };
  const groups =
      !filter.group && groupsText(cause.groups, cause.tasks, (group) => failedOfGroupAddress(queue, group, state));
  return el("li", {"data-key": cause.kind, "aria-current": chosen?.startsWith(cause.kind) && "true"},
      el("b", {class: "number"}, count(cause.tasks)), causeText(cause, queue, groups),
      el("span", {class: "act"}, el("button", {class: "quiet", onclick: () => show(state, cause.id)}, "Show tasks"),
          el("button", {onclick: change(again)}, label),
          el("button", {class: "quiet", onclick: change("cancel")}, labelOf("cancel", "tasks"))));
}

// A row for each cause. `view` has the id of the `chosen` cause, and two functions: `show` lists the tasks of a cause,
// and `after` is called when the dialog of an action has closed.
export function failureTable(failures, queue, view) {
  if (!failures?.causes.length) return null;
  const {causes, tasks, incomplete, state, filter} = failures;
  const others = causes.reduce((rest, cause) => rest - Number(cause.tasks), Number(tasks));
  const runAll = async () => (await runRetries(queue, filter)) && view.after();
  return el("section", {class: "failures", "data-key": state},
      el("header", {class: "title"},
          el("h2", {}, KINDS[state].title,
              incomplete && el("small", {}, `only the oldest ${count(tasks)} are counted`)),
          state === "retrying" && el("button", {onclick: runAll}, "Run all retries")),
      el("ul", {}, causes.map((cause) => causeRow(cause, queue, failures, view))),
      others > 0 && el("p", {class: "empty"}, `Not shown: ${counted(others, "task")} with rarer causes.`));
}

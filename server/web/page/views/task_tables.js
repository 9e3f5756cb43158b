// The table of a queue's tasks in one state.

import {el} from "../base/dom.js";
import {ago, between, bytes, count, duration, moment, seconds, until} from "../base/format.js";
import {isEnded} from "../data/task_filter.js";
import {taskLink, workerLink} from "../widgets/links.js";
import {progressText, taskProgress} from "../widgets/progress.js";
import {waitCell} from "../widgets/waiting.js";

import {reasonOf} from "./failures.js";

const NOT_DELAYED = {
  TASK_STATE_READY: "ready",
  TASK_STATE_LEASED: "running"
};

// The column that matters most in each state: its name, and what it has for a task.
const TIMES = {
  ready: ["Age", (task) => duration(seconds(task.age))],
  leased: ["Lease ends in", (task) => until(task.due_time)],
  delayed: ["Ready in", (task) => until(task.due_time)],
  retrying: ["Next attempt", (task) => NOT_DELAYED[task.state] ?? `in ${until(task.due_time)}`],
  dead: ["Failed", (task) => (task.last_attempt ? ago(task.last_attempt.end_time) : "–")],
};
const timeOf = (state) => (isEnded(state) ? ["Ended", (task) => moment(task.end_time)] : TIMES[state]);

const detail = (name, text, content = text) =>
    el("td", {class: "detail", "data-name": name, title: text || undefined}, text ? content : "–");

function payloadCell({text, payload_bytes: size} = {}) {
  if (!Number(size)) return el("td", {class: "detail zero"}, size ? "empty" : "–");
  if (!text) return el("td", {class: "detail zero", title: "Not text"}, `${bytes(size)}, binary`);
  const start = new TextEncoder().encode(text).length < Number(size) ? `${text}…` : text;
  return el("td", {class: "detail preview mono", title: `${bytes(size)}: ${start}`}, start);
}

// These columns appear if a listed task has something for them.
const DETAILS = [
  {
    name: "Outcome",
    look: "outcome-column",
    has: ({task}) => task.end_time,
    cell: ({task}) => detail("Outcome", task.state === "TASK_STATE_ACKED" ? "done" : task.end_reason || "cancelled"),
  },
  {
    name: "Took",
    look: "took",
    has: ({task}) => task.lease_time,
    cell: ({task}) => detail("Took", task.lease_time && between(task.lease_time, task.end_time)),
  },
  {name: "Payload", has: ({preview}) => preview, cell: ({preview}) => payloadCell(preview)},
  {
    name: "Waits for",
    has: ({task}) => task.waits_for?.length,
    cell: ({task}, queue) => waitCell(task.waits_for, queue),
  },
  {
    name: "Worker",
    has: ({task}) => task.worker_id,
    cell: ({task}) => detail("Worker", task.worker_id, workerLink(task.worker_id)),
  },
  {
    name: "Last failure",
    has: ({task}) => task.last_attempt && task.state !== "TASK_STATE_LEASED" && !task.end_time,
    cell: ({task}) => detail("Last failure", task.last_attempt && reasonOf(task.last_attempt)),
  },
  {
    name: "Progress",
    has: ({task}) => task.progress,
    cell: ({task: {progress}}) =>
        detail("Progress", progress && progressText(progress), progress && taskProgress(progress)),
  },
  {
    name: "Group",
    look: "group",
    has: ({task}) => task.group,
    cell: ({task}) => detail("Group", task.group),
  },
];

function taskRow(listed, queue, state, details) {
  const {task} = listed;
  return el("tr", {"data-key": `${task.task_id} ${task.history_number}`},
      el("th", {scope: "row", class: "mono", title: task.task_id}, taskLink(queue, task.task_id, task.history_number)),
      el("td", {
        class: "number",
        "data-name": timeOf(state)[0],
        title: task.enqueue_time && `Added ${moment(task.enqueue_time)}`,
      },
          timeOf(state)[1](task)),
      el("td", {class: "number"}, count(task.attempt)), details.map(({cell}) => cell(listed, queue)));
}

// `page`: { tasks, next }, or undefined while it is read.
export function taskTable(page, queue, state) {
  if (!page) return el("p", {class: "empty"}, "Reading …");
  if (!page.tasks.length)
    return el("p", {class: "empty"},
        page.next ? "None among the first tasks. There are more to look at." : "No task matches.");
  const details = DETAILS.filter(({has}) => page.tasks.some(has));
  return el("table", {class: "tasks"},
      el("thead", {},
          el("tr", {}, el("th", {scope: "col", class: "id"}, "Task"),
              el("th", {scope: "col", class: "number time"}, timeOf(state)[0]),
              el("th", {scope: "col", class: "number attempt"}, "Attempt"),
              details.map(({name, look}) => el("th", {scope: "col", class: look}, name)))),
      el("tbody", {}, page.tasks.map((listed) => taskRow(listed, queue, state, details))));
}

// What a waiting task waits for, and what to do about it. The nodes decide that; the page only adds links and advice.

import {el} from "../base/dom.js";
import {moment, until} from "../base/format.js";

import {filaCommand, option} from "./commands.js";
import {shortTaskLink, taskLink, workerLink, workersAddress} from "./links.js";

// For lists, which have no room for a sentence.
/** @type {Named<string>} */
const LABELS = {
  WAIT_KIND_NO_WORKER: "A worker: there is none",
  WAIT_KIND_WORKERS_BUSY: "A free worker",
  WAIT_KIND_PAUSE: "The end of the pause",
  WAIT_KIND_RATE: "The queue's rate",
  WAIT_KIND_QUEUE_LIMIT: "The queue's limit",
  WAIT_KIND_GROUP_LIMIT: "Its group's limit",
  WAIT_KIND_GROUP_ORDER: "Its turn in the group",
  WAIT_KIND_DELAY: "Its delay",
  WAIT_KIND_RETRY: "Its retry",
  WAIT_KIND_SUSPECT: "A rule for suspects",
  WAIT_KIND_PRIORITY: "Higher priorities",
  WAIT_KIND_SNOOZE: "Its snooze",
  WAIT_KIND_GROUP_PAUSE: "Its group's pause",
  WAIT_KIND_GROUP_SNOOZE: "Its group's snooze",
  WAIT_KIND_GROUP_RATE: "Its group's rate",
  WAIT_KIND_DISK_LOW: "Disk space",
  WAIT_KIND_KEY: "A running task with its key",
};

// These don't end until somebody acts.
/** @type {(reason: api.WaitReason) => boolean} */
const isStuck = ({kind}) => ["WAIT_KIND_NO_WORKER", "WAIT_KIND_PAUSE", "WAIT_KIND_GROUP_PAUSE"].includes(kind);

// A line must not break between the dashes of an option.
/** @type {(text: string) => Content} */
const command = (text) => el(
    "code", {}, text.split(/(--\w+)/).map((part, index) => (index % 2 ? el("span", {class: "option"}, part) : part)));

// The command has a gap that a shell refuses. Any runnable example would use up the reader's real tasks.
/** @type {(queue: string) => Content} */
export const startAWorker = (queue) => el("p", {class: "advice"}, "Run a worker with a client library, or with ",
    command(`${filaCommand(["work", ...option("--queue", queue), "--count", "0"])} --exec <your command>`), ". ",
    el("a", {href: workersAddress()}, "See the workers of other queues"));

// The nodes put commands between backticks.
/** @type {(text: string) => Content} */
const withCommands = (text) =>
    text.split(/`(fila [^`]+)`/).map((part, index) => (index % 2 ? el("code", {}, part) : part));

/** @type {(queue: string, id: string) => Content} */
const monoLink = (queue, id) => el("span", {class: "mono"}, taskLink(queue, id));
/** @type {(worker: string) => Content} */
const at = (worker) => worker && [" at ", workerLink(worker)];

// Splits a reason's text where it begins to name tasks, and turns the names into links. The wording is the node's, so
// the tasks that are not found in it are returned as `others`.
/** @type {(reason: api.WaitReason, queue: string) => {sentence: string, holders: Content[], others: api.Blocker[]}} */
function linked({text, blocking = []}, queue) {
  /** @type {Content[]} */
  const parts = [];
  const others = [];
  let rest = text;
  /** @type {(noun: string, name: string, element: Content) => boolean} */
  const link = (noun, name, element) => {
    const start = rest.indexOf(`${noun} ${name}`);
    if (start < 0) return false;
    parts.push(rest.slice(0, start), `${noun} `, element);
    rest = rest.slice(start + `${noun} ${name}`.length);
    return true;
  };
  for (const task of blocking) {
    const {task_id: id, worker_id: worker} = task;
    if (others.length || !link(parts.length ? "task" : "Task", id, monoLink(queue, id)))
      others.push(task);
    else if (worker)
      link("worker", worker, workerLink(worker));
  }
  const [sentence, ...holders] = [...parts, rest];
  return {sentence: String(sentence), holders, others};
}

/** @type {(reason: api.WaitReason, queue: string) => Content} */
function explained(reason, queue) {
  const {kind, until: end} = reason;
  const {sentence, holders, others} = linked(reason, queue);
  return el("li", {}, el("p", {}, withCommands(sentence)),
      holders.length > 0 && el("p", {class: "advice blocking"}, holders),
      end && el("p", {class: "advice"}, el("time", {datetime: end, title: moment(end)}, `${until(end)} to go`)),
      others.map((task) => el("p", {class: "advice blocking"}, monoLink(queue, task.task_id), at(task.worker_id))),
      kind === "WAIT_KIND_NO_WORKER" && startAWorker(queue),
      kind === "WAIT_KIND_WORKERS_BUSY" &&
          el("p", {class: "advice"}, el("a", {href: workersAddress(queue)}, "See what they work on")));
}

// The box that answers "why is it not running?".
/** @type {(reasons: api.WaitReason[], queue: string, heading?: Content) => Content} */
export const waitBox = (reasons, queue, heading) =>
    el("div", {class: `why ${reasons.some(isStuck) ? "warn" : "wait"}`, "data-key": "why"},
        heading && el("p", {class: "advice"}, heading),
        el("ul", {class: "reasons"}, reasons.map((reason) => explained(reason, queue))));

// The same for a row of a list: the most important reason, and how many more there are.
/** @type {(reasons: api.WaitReason[]|undefined, queue: string) => Content} */
export function waitCell(reasons, queue) {
  if (!reasons?.length) return el("td", {class: "detail"}, "–");
  const [first] = reasons;
  const [blocker, ...others] = first.blocking ?? [];
  return el("td", {class: "detail waits", "data-name": "Waits for", title: reasons.map(({text}) => text).join("\n")},
      el("span", {class: isStuck(first) && "stuck"}, LABELS[first.kind] ?? first.text),
      reasons.length > 1 && ` and ${reasons.length - 1} more`,
      blocker &&
          el("small", {}, shortTaskLink(queue, blocker.task_id), at(blocker.worker_id), others.length > 0 && ", …"));
}

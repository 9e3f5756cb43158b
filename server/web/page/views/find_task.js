// Finds a task by its id alone. An id is unique only within a queue, so there can be several.

import {el, render} from "../base/dom.js";
import {moment} from "../base/format.js";
import {findTask, hasToken} from "../data/api.js";
import {taskAddress} from "../widgets/links.js";

const DENIED = "To find a task, you need the permission admin for its queue.";

/** @type {() => Content} */
export function findField() {
  /** @type {(event: EventOf<HTMLFormElement>) => void} */
  const onsubmit = (event) => {
    event.preventDefault();
    const address = `#/tasks/${encodeURIComponent(event.target.find.value)}`;
    event.target.reset();
    if (location.hash === address) dispatchEvent(new Event("hashchange"));  // to search again
    location.hash = address;
  };
  const label = "Find a task by id";
  return el("form", {class: "find", role: "search", onsubmit},
      el("input", {name: "find", placeholder: label, "aria-label": label, autocomplete: "off", required: true}));
}

// Spaces can be part of an id, but more often they were pasted with it.
/** @type {(id: string, signal: AbortSignal) => Promise<api.FoundTasks>} */
async function find(id, signal) {
  const found = await findTask(id, signal);
  return found.tasks?.length || [id, ""].includes(id.trim()) ? found : findTask(id.trim(), signal);
}

/** @type {(task: api.Task) => string} */
const addressOf = (task) => taskAddress(task.queue, task.task_id, task.history_number);

/** @type {(task: api.Task) => Content} */
function row(task) {
  const state = task.state.replace("TASK_STATE_", "").replace("ACKED", "done").toLowerCase();
  return el("tr", {}, el("th", {scope: "row"}, el("a", {href: addressOf(task)}, task.queue)),
      el("td", {}, task.retrying ? "retrying" : state),
      el("td", {}, task.enqueue_time ? moment(task.enqueue_time) : "–"));
}

/** @type {(tasks: api.Task[]) => Content} */
function table(tasks) {
  if (!tasks.length) {
    return el("p", {class: "empty"}, "No task with this id was found",
        hasToken() && " in the queues for which you have the permission admin",
        ". A queue without a history soon forgets the tasks that have ended.");
  }
  return el("table", {},
      el("thead", {}, el("tr", {}, ["Queue", "State", "Added"].map((name) => el("th", {scope: "col"}, name)))),
      el("tbody", {}, tasks.map(row)));
}

/** @type {View<{id: string}>} */
export const foundTasks = {
  async show(main, {id}, signal) {
    /** @type {(...content: Content[]) => void} */
    const draw = (...content) => render(main, el("header", {class: "title"}, el("h1", {class: "mono"}, id)), content);
    draw(el("p", {class: "empty"}, "Searching …"));
    /** @type {Partial<api.FoundTasks> & {error?: Problem}} */
    const {tasks = [], incomplete, error} = await find(id, signal).catch((failure) => ({error: failure}));
    if (signal.aborted) return;
    if (error) return draw(el("p", {class: "problem"}, error.http === 403 ? DENIED : error.message));
    if (tasks.length === 1 && !incomplete) return location.replace(addressOf(tasks[0]));
    draw(incomplete && el("p", {class: "caution"}, "Not all queues were searched."), table(tasks));
  },
};

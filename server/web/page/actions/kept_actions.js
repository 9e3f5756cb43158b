// What can be done to a task in a queue's history. Its number there tells it from others with the same id.

import {call, queuePath} from "../data/api.js";
import {option} from "../widgets/commands.js";
import {ask} from "../widgets/dialog.js";

// Browsers only offer crypto.randomUUID to pages from this machine, or over HTTPS.
export const newTaskId = () =>
    Array.from(crypto.getRandomValues(new Uint8Array(12)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @type {(verb: string, task: api.Task) => string[]} */
const words = (verb, {queue,
  task_id: id,
  history_number: number}) => ["task", verb, "--queue", queue, ...option("--task-id", id), "--number", number];

// Adds a copy with the id `copy`, so a repeat adds no second one.
/** @type {(task: api.Task, copy: string) => Promise<boolean>} */
export function rerunTask(task, copy) {
  const body = {task_id: task.task_id, history_number: task.history_number, new_task_id: copy};
  return ask({
    title: "Run this task again?",
    text: "This adds a copy with a new id, and the same payload, headers, priority, group and time limit.",
    verb: "Run again",
    fila: [...words("rerun", task), "--new-id", copy],
    grpcurl: ["AdminService/RerunTask", {queue: task.queue, ...body}],
    run: async () => {
      await call("POST", queuePath(task.queue, "/tasks:rerun"), {body});
      return "The copy is added.";
    },
  });
}

/** @type {(task: api.Task) => Promise<boolean>} */
export function eraseTask(task) {
  const selection = {task_ids: [task.task_id], filter: {history_number: task.history_number}};
  return ask({
    title: "Erase this task?",
    text: "This removes it from the history, with its payload, result and attempts, and can't be undone. Other tasks " +
        "with the same id stay.",
    verb: "Erase the task",
    danger: true,
    fila: words("erase", task),
    grpcurl: ["AdminService/EraseTasks", {queue: task.queue, selection}],
    run: async () => {
      let token = "";
      do {
        const body = {selection: {...selection, page_token: token}};
        token = (await call("POST", queuePath(task.queue, "/tasks:erase"), {body})).next_page_token;
      } while (token);
      return "The task is erased.";
    },
  });
}

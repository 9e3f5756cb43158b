// Reads the tasks that a queue's view lists. A node looks at up to 1,000 tasks per call, so a search takes many calls.

import {queuePath, read} from "./api.js";

const PAGE_TASKS_MAX = 1000;
const SEARCH_CALLS_MAX = 100;  // between two rests

/** @typedef {{parameters: object, wanted: number, from?: string}} Which */

// Returns up to `wanted` tasks, from the page `from` on. It makes no more than `wanted` calls.
/** @type {(queue: string, which: Which, signal: AbortSignal) => Promise<{tasks: {task: api.Task}[], next: string}>} */
export async function readTasks(queue, {parameters, wanted, from = ""}, signal) {
  const tasks = [];
  let next = from;
  for (let calls = 0; calls < wanted && tasks.length < wanted; calls += 1) {
    const size = Math.min(wanted - tasks.length, PAGE_TASKS_MAX);
    const query = {...parameters, with_preview: true, page_size: size, page_token: next};
    const answer = await read(queuePath(queue, "/tasks"), query, signal);
    tasks.push(...(answer.tasks ?? []));
    next = answer.next_page_token;
    if (!next) break;
  }
  return {tasks, next};
}

// Finds where the tasks of a group begin. No task joins a group before that place, so it is looked for only once.
export class GroupStart {
  from = "";  // the page of its oldest task, or how far the search is
  /** @type {string|undefined} */
  state;  // of that task, when it was found
  searching = true;

  /** @param {string} queue @param {string} group */
  constructor(queue, group) {
    this.queue = queue;
    this.group = group;
  }

  // Goes on with the search, unless it has ended.
  /** @type {(signal: AbortSignal) => Promise<void>} */
  async search(signal) {
    for (let calls = 0; this.searching && calls < SEARCH_CALLS_MAX; calls += 1) {
      const query = {"filter.group": this.group, page_size: 1, page_token: this.from};
      const {tasks: [first] = [], next_page_token: next} = await read(queuePath(this.queue, "/tasks"), query, signal);
      this.state = first?.task.state.replace("TASK_STATE_", "").toLowerCase();
      this.searching = !first && Boolean(next);
      if (this.searching) this.from = next;
    }
  }
}

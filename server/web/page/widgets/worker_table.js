// Reads workers, and shows them as rows.

import {el} from "../base/dom.js";
import {ago, count, counted, seconds} from "../base/format.js";
import {call} from "../data/api.js";

import {queueLink, shortTaskLink, workerLink, workersAddress} from "./links.js";
import {progressText, taskProgress} from "./progress.js";

const PAGE_WORKERS_MAX = 1000;
const LINES_MAX = 3;  // queues or tasks in a row; the worker's own view has more

// Returns up to `wanted` workers by id. It stops at a page with the id `last`.
/** @type {(which: {queue?: string, wanted: number, last?: string}, signal: AbortSignal) => Promise<WorkerList>} */
export async function readWorkers({queue, wanted, last}, signal) {
  /** @type {api.Worker[]} */
  const workers = [];
  /** @type {Set<number>} */
  const missing = new Set();
  for (let next = "";;) {
    const query = {queue, page_size: Math.min(wanted - workers.length, PAGE_WORKERS_MAX), page_token: next};
    /** @type {api.Workers} */
    const page = await call("GET", "/v1/workers", {query, signal});
    workers.push(...page.workers);
    for (const node of page.missing_nodes) missing.add(node);
    next = page.next_page_token;
    if (!next || workers.length >= wanted || page.workers.some((worker) => worker.worker_id === last))
      return {workers, total: page.total_workers, missing: [...missing]};
  }
}

// Why there is no list. A missing permission is no fault.
/** @type {(error: Problem) => Content} */
export function workersProblem(error) {
  if (error.http === 403)
    return el("p", {class: "empty", "data-key": "problem"}, "To see these workers, you need the permission monitor.");
  return el("p", {class: "problem", "data-key": "problem"}, `The workers can't be read: ${error.message}`);
}

/** @type {(ids: number[]) => Content} */
export const missingNodes = (ids) => ids.length > 0 &&
    el("p", {class: "caution", "data-key": "missing"},
        `${ids.length === 1 ? "Node" : "Nodes"} ${ids.join(", ")} did not answer. Idle workers that call only ${
            ids.length === 1 ? "this node" : "these nodes"} are missing.`);

// "now", "12 s ago"
/** @type {(worker: api.Worker) => string} */
export function lastHeard(worker) {
  if (worker.waiting) return "now";
  return worker.last_heard ? ago(Date.now() - 1000 * seconds(worker.last_heard)) : "–";
}

/** @type {(worker: api.Worker) => string} */
export const doing = ({leased, waiting}) => (Number(leased) ? counted(leased, "task") : waiting ? "idle" : "no task");

/** @type {(...content: Content[]) => Content} */
const line = (...content) => el("div", {}, content);
/** @type {(content: Content) => Content} */
const name = (content) => el("div", {class: "name"}, content);
/** @type {(number: number) => Content} */
const andMore = (number) => number > 0 && el("div", {class: "zero"}, `and ${count(number)} more`);

/** @type {(worker: api.Worker) => Content} */
function heldTasks(worker) {
  const tasks = worker.tasks.slice(0, LINES_MAX);
  if (!tasks.length) return el("span", {class: !Number(worker.leased) && "zero"}, doing(worker));
  /** @type {(task: api.HeldTask) => Content} */
  const held = ({queue, task_id: id, progress}) => el("div", {class: "held"}, el("span", {}, shortTaskLink(queue, id)),
      progress && el("span", {title: progressText(progress)}, taskProgress(progress)));
  return [tasks.map(held), andMore(Number(worker.leased) - tasks.length)];
}

// Several workers can be without an id.
/** @type {(worker: api.Worker, ...cells: Content[]) => Content} */
const row = (worker, ...cells) => el("tr", {"data-key": worker.worker_id || undefined},
    el("th", {scope: "row", title: worker.worker_id}, name(workerLink(worker.worker_id))), cells);

/** @type {(worker: api.Worker) => Content} */
export const workerRow = (worker) => row(worker,
    el("td", {title: [worker.host, worker.address].filter(Boolean).join(", ")},
        name(worker.host || worker.address || "–")),
    el("td", {class: "library", title: worker.library}, worker.library || "–"),
    el("td", {class: "names", "data-name": "Queues"},
        worker.queues.slice(0, LINES_MAX).map((queue) => line(queueLink(queue))),
        andMore(worker.queues.length - LINES_MAX)),
    el("td", {class: "holds", "data-name": "Tasks"}, heldTasks(worker)),
    el("td", {class: "number"}, lastHeard(worker)));

// For a queue's view: its first workers, and its number for autoscalers. `list` is absent until it has been read.
/** @type {(queue: string, stats: api.QueueStats, found: FoundWorkers) => Content} */
export function queueWorkers(queue, stats, {list, problem}) {
  const total = list?.total ?? stats.workers;
  const demand = `demand: ${counted(stats.demand, "task")}`;
  const hint = "Demand is the number for autoscalers: leased tasks, and ready ones that no pause or limit holds back";
  /** @type {(worker: api.Worker) => Content} */
  const brief = (worker) =>
      row(worker, [doing(worker), lastHeard(worker)].map((text) => el("td", {class: "number"}, text)));
  return el("section", {class: "crew", "data-key": "workers"},
      el("h2", {}, total === undefined ? "Workers" : counted(total, "worker"), el("small", {title: hint}, demand)),
      problem && workersProblem(problem), list && missingNodes(list.missing), list && list.workers.length > 0 && [
        el("table", {class: "brief"},
            el("thead", {}, el("tr", {}, el("th", {scope: "col"}, "Worker"), ["Holds",
              "Last heard"].map((text) => el("th", {scope: "col", class: "number"}, text)))),
            el("tbody", {}, list.workers.map(brief))),
        el("p", {class: "follow"},
            el("a", {href: workersAddress(queue)},
                list.total > list.workers.length ? `All ${count(list.total)} workers` : "More about them"))
      ]);
}

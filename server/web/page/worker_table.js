// Reads workers, and shows them as rows.

import {call} from "./api.js";
import {el} from "./dom.js";
import {ago, count, counted, seconds} from "./format.js";
import {queueLink, shortTaskLink, workerLink, workersAddress} from "./links.js";
import {progressText, taskProgress} from "./progress.js";

const PAGE_WORKERS_MAX = 1000;
const LINES_MAX = 3;  // queues or tasks in a row; the worker's own view has more

// Returns { workers, total, missing } with up to `wanted` workers by id. It stops at a page with the id `last`.
export async function readWorkers({queue, wanted, last}, signal) {
  const workers = [];
  const missing = new Set();
  for (let next = "";;) {
    const query = {queue, page_size: Math.min(wanted - workers.length, PAGE_WORKERS_MAX), page_token: next};
    const page = await call("GET", "/v1/workers", {query, signal});
    workers.push(...page.workers);
    for (const node of page.missing_nodes) missing.add(node);
    next = page.next_page_token;
    if (!next || workers.length >= wanted || page.workers.some((worker) => worker.worker_id === last))
      return {workers, total: page.total_workers, missing: [...missing]};
  }
}

// Why there is no list. An upgrade and a missing permission are no faults.
export function workersProblem(error) {
  const note = (text) => el("p", {class: "empty", "data-key": "problem"}, text);
  if (error.http === 404 || error.reason === "UPGRADE_NEEDED") {
    const node = error.metadata.node_id;
    return note(`Workers are listed once all nodes are upgraded.${node ? ` Node ${node} has an older version.` : ""}`);
  }
  if (error.http === 403) return note("To see these workers, you need the permission monitor.");
  return el("p", {class: "problem", "data-key": "problem"}, `The workers can't be read: ${error.message}`);
}

export const missingNodes = (ids) => ids.length > 0 &&
    el("p", {class: "caution", "data-key": "missing"},
        `${ids.length === 1 ? "Node" : "Nodes"} ${ids.join(", ")} did not answer. Idle workers that call only ${
            ids.length === 1 ? "this node" : "these nodes"} are missing.`);

// "now", "12 s ago"
export function lastHeard(worker) {
  if (worker.waiting) return "now";
  return worker.last_heard ? ago(Date.now() - 1000 * seconds(worker.last_heard)) : "–";
}

export const doing = ({leased, waiting}) => (Number(leased) ? counted(leased, "task") : waiting ? "idle" : "no task");

const line = (...content) => el("div", {}, content);
const name = (content) => el("div", {class: "name"}, content);
const andMore = (number) => number > 0 && el("div", {class: "zero"}, `and ${count(number)} more`);

function heldTasks(worker) {
  const tasks = worker.tasks.slice(0, LINES_MAX);
  if (!tasks.length) return el("span", {class: !Number(worker.leased) && "zero"}, doing(worker));
  const held = ({queue, task_id: id, progress}) => el("div", {class: "held"}, el("span", {}, shortTaskLink(queue, id)),
      progress && el("span", {title: progressText(progress)}, taskProgress(progress)));
  return [tasks.map(held), andMore(Number(worker.leased) - tasks.length)];
}

// Several workers can be without an id.
const row = (worker, ...cells) => el("tr", {"data-key": worker.worker_id || undefined},
    el("th", {scope: "row", title: worker.worker_id}, name(workerLink(worker.worker_id))), cells);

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
export function queueWorkers(queue, stats, {list, problem}) {
  const total = list?.total ?? stats.workers;
  const demand = stats.demand !== undefined && `demand: ${counted(stats.demand, "task")}`;
  const hint = "Demand is the number for autoscalers: leased tasks, and ready ones that no pause or limit holds back";
  const brief = (worker) =>
      row(worker, [doing(worker), lastHeard(worker)].map((text) => el("td", {class: "number"}, text)));
  return el("section", {class: "crew", "data-key": "workers"},
      el("h2", {}, total === undefined ? "Workers" : counted(total, "worker"), el("small", {title: hint}, demand)),
      problem && workersProblem(problem), list && missingNodes(list.missing), list?.workers.length > 0 && [
        el("table", {class: "brief"},
            el("thead", {}, el("tr", {}, el("th", {scope: "col"}, "Worker"), ["Holds",
              "Last heard"].map((text) => el("th", {scope: "col", class: "number"}, text)))),
            el("tbody", {}, list.workers.map(brief))),
        el("p", {class: "follow"},
            el("a", {href: workersAddress(queue)},
                total > list.workers.length ? `All ${count(total)} workers` : "More about them"))
      ]);
}

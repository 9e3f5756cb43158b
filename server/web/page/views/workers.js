// The views of all workers, and of one.

import {el, render} from "../base/dom.js";
import {count, counted, duration, seconds} from "../base/format.js";
import {repeat, restAfter} from "../data/live.js";
import {queueAddress, queueLink, taskLink, workersAddress} from "../widgets/links.js";
import {progressText, taskProgress} from "../widgets/progress.js";
import {doing, lastHeard, missingNodes, readWorkers, workerRow, workersProblem} from "../widgets/worker_table.js";

const FIRST_ROWS = 100;
const WORKERS_READ_MAX = 10_000;
const PAUSE_MILLISECONDS = 2_000;
const PAUSE_PER_WORKER_MILLISECONDS = 3;

/** @typedef {{name: string, look?: string, sort?: string, rank?: (worker: api.Worker) => number}} Column */

// Keeps its result up to date. Each call makes all nodes work, so it rests longer after more workers.
/** @type {(which: {queue?: string, last?: string}, listener: () => void, signal: AbortSignal) => FoundWorkers} */
function watchWorkers(which, listener, signal) {
  /** @type {FoundWorkers} */
  const found = {};
  const least = () => Math.max(PAUSE_MILLISECONDS, (found.list?.workers.length ?? 0) * PAUSE_PER_WORKER_MILLISECONDS);
  repeat(async () => {
    try {
      found.list = await readWorkers({...which, wanted: WORKERS_READ_MAX}, signal);
      found.problem = null;
    } catch (error) {
      found.problem = error;
    }
    if (!signal.aborted) listener();
  }, (/** @type {number} */ took) => restAfter(took, least()), signal);
  return found;
}

// The nodes return the workers by id. Each other order has the largest number first.
/** @type {Column[]} */
const COLUMNS = [
  {name: "Worker", sort: "id"},
  {name: "Host", look: "host"},
  {name: "Library", look: "library"},
  {name: "Queues"},
  {name: "Tasks", look: "holds", sort: "tasks", rank: (worker) => Number(worker.leased)},
  {name: "Last heard", look: "number", sort: "heard", rank: (worker) => seconds(worker.last_heard)},
];

/** @type {(worker: api.Worker) => string[]} */
const wordsOf = (worker) => [worker.worker_id, worker.host, worker.address, worker.library, ...worker.queues,
    ...worker.tasks.map((task) => task.task_id)];

class WorkersView {
  #rows = FIRST_ROWS;

  /** @param {HTMLElement} main @param {URLSearchParams} query @param {AbortSignal} signal */
  constructor(main, query, signal) {
    this.main = main;
    this.queue = query.get("queue") || undefined;
    this.search = query.get("search") ?? "";
    this.sort = query.get("sort") ?? "id";
    this.found = watchWorkers({queue: this.queue}, () => this.#draw(), signal);
    this.#draw();
  }

  // Keeps what the reader chose in the page's address, so it can be shared.
  /** @type {(change: {search?: string, sort?: string}) => void} */
  #remember(change) {
    const {queue, search, sort} = Object.assign(this, change);
    const query = new URLSearchParams({...(queue && {queue}), ...(search && {search}), ...(sort !== "id" && {sort})});
    history.replaceState(null, "", `${workersAddress()}${query.size ? `?${query}` : ""}`);
    this.#rows = FIRST_ROWS;
    this.#draw();
  }

  #matching() {
    const word = this.search.trim().toLowerCase();
    const {rank = () => 0} = COLUMNS.find(({sort}) => sort === this.sort) ?? COLUMNS[0];
    return (this.found.list?.workers ?? [])
        .filter((worker) => wordsOf(worker).some((text) => text.toLowerCase().includes(word)))
        .sort((one, other) => rank(other) - rank(one));
  }

  /** @type {(list: WorkerList, matching: api.Worker[]) => string} */
  #summary({workers, total}, matching) {
    const all = workers.length < total ? `the first ${count(workers.length)} of ${counted(total, "worker")}`
                                       : counted(workers.length, "worker");
    const busy = matching.filter((worker) => Number(worker.leased)).length;
    return `${matching.length < workers.length ? `${count(matching.length)} of ` : ""}${all}${
        matching.length ? `, ${count(busy)} with tasks` : ""}`;
  }

  /** @type {(workers: api.Worker[]) => Content} */
  #table(workers) {
    /** @type {(column: Column) => Content} */
    const head = ({name, look, sort}) => {
      const sorted = sort === this.sort && (sort === "id" ? "ascending" : "descending");
      return el("th", {scope: "col", class: look, "aria-sort": sorted},
          sort ? el("button", {onclick: () => this.#remember({sort})}, name) : name);
    };
    return el("table", {"data-key": "table"}, el("thead", {}, el("tr", {}, COLUMNS.map(head))),
        el("tbody", {}, workers.map(workerRow)));
  }

  #empty() {
    if (this.found.list?.workers.length) return "No worker has this in its id, host, library, queues or tasks.";
    if (this.queue) return "No worker takes tasks from this queue.";
    return "No worker yet. A program appears here as soon as it asks for a task.";
  }

  #draw() {
    const {list, problem} = this.found;
    const matching = this.#matching();
    const more = () => {
      this.#rows *= 2;
      this.#draw();
    };
    const search = el("input", {
      type: "search",
      placeholder: "Search",
      value: this.search,
      "aria-label": "Search workers",
      title: "Key /",
      oninput: (/** @type {EventOf<HTMLInputElement>} */ event) => this.#remember({search: event.target.value}),
    });
    render(this.main, this.queue && el("p", {class: "back"}, el("a", {href: workersAddress()}, "All workers")),
        el("header", {class: "title"}, el("h1", {}, "Workers", this.queue && [" of ", queueLink(this.queue)]),
            el("p", {class: "summary", role: "status"}, list && this.#summary(list, matching)), search),
        problem && workersProblem(problem), list && missingNodes(list.missing),
        matching.length > 0 ? this.#table(matching.slice(0, this.#rows))
                            : !problem && el("p", {class: "empty"}, list ? this.#empty() : "Reading …"),
        matching.length > this.#rows &&
            el("p", {class: "follow", "data-key": "more"}, el("button", {onclick: more}, "Show more")));
  }
}

/** @type {View<{query: URLSearchParams}>} */
export const workerTable = {
  title: "Workers",
  name: "workers",
  show: (main, {query}, signal) => new WorkersView(main, query, signal),
};

/** @type {(worker: api.Worker) => Content} */
function facts(worker) {
  const rows = [
    ["Host", worker.host], ["Address", worker.address], ["Library", worker.library], ["Last heard", lastHeard(worker)],
    ["Holds", doing(worker)], ["Queues", worker.queues.map((name, index) => [index > 0 && ", ", queueLink(name)])]
  ].filter(([, value]) => value.length);
  return el(
      "dl", {class: "settings"}, rows.map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

/** @type {(worker: api.Worker) => Content} */
function heldTasks({worker_id: id, tasks, leased, queues}) {
  /** @type {(task: api.HeldTask) => Content} */
  const row = (task) => el("tr", {"data-key": `${task.queue}\n${task.task_id}`},
      el("th", {scope: "row", class: "mono", title: task.task_id}, taskLink(task.queue, task.task_id)),
      el("td", {class: "number", "data-name": "Held for"}, duration(seconds(task.held_for))),
      el("td", {class: "number"}, count(task.attempt)),
      el("td", {class: "detail", title: task.queue}, queueLink(task.queue)),
      el("td", {class: "detail", title: task.progress && progressText(task.progress)},
          task.progress ? taskProgress(task.progress) : "–"));
  /** @type {(queue: string, index: number) => Content} */
  const all = (queue, index) => [index > 0 && ", ",
      el("a", {href: `${queueAddress(queue)}?${new URLSearchParams({state: "leased", worker: id})}`}, queue)];
  const columns = [["Task", "id"], ["Held for", "number time"], ["Attempt", "number attempt"], ["Queue"], ["Progress"]];
  const hasMore = tasks.length < Number(leased);
  return el("section", {}, el("h2", {}, "Tasks", hasMore && el("small", {}, `${tasks.length} of ${count(leased)}`)),
      el("table", {class: "tasks"},
          el("thead", {}, el("tr", {}, columns.map(([name, look]) => el("th", {scope: "col", class: look}, name)))),
          el("tbody", {}, tasks.map(row))),
      hasMore && el("p", {class: "follow"}, "All its tasks in: ", queues.map(all)));
}

/** @type {(found: FoundWorkers, id: string) => Content} */
function details({list, problem}, id) {
  if (!list) return !problem && el("p", {class: "empty"}, "Reading …");
  const worker = list.workers.find((one) => one.worker_id === id);
  if (worker) return [facts(worker), worker.tasks.length > 0 && heldTasks(worker)];
  return el("p", {class: "empty"},
      list.workers.length < list.total ? `It is not among the first ${count(list.workers.length)} workers.`
                                       : "No worker with this id holds a task or has called lately.");
}

/** @type {View<{id: string}>} */
export const oneWorker = {
  name: "task",
  show(main, {id}, signal) {
    const draw = () => render(main, el("p", {class: "back"}, el("a", {href: workersAddress()}, "Workers")),
        el("header", {class: "title"}, el("h1", {class: "mono"}, id)), found.problem && workersProblem(found.problem),
        found.list && missingNodes(found.list.missing), details(found, id));
    const found = watchWorkers({last: id}, draw, signal);
    draw();
  },
};

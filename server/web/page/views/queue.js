// One queue: its tasks by state, what they wait for, why they fail, and what can be done about it.

import {allThatMatch, CHANGES_OF, changeTasks, deleteQueue, pauseQueue, purgeQueue, resumeQueue, runDelayed, runRetries, verbOf} from "../actions/actions.js";
import {changeSettings, hasHistory, settingList} from "../actions/settings.js";
import {el, render} from "../base/dom.js";
import {bytes, count, counted, countIfKnown, duration, rate, seconds} from "../base/format.js";
import {queuePath, read} from "../data/api.js";
import {repeat, restAfter} from "../data/live.js";
import {ratesOf} from "../data/rates.js";
import {ENDED_STATES, filterOf, filtersNotFor, inState, isEnded, parametersOf} from "../data/task_filter.js";
import {GroupStart, readTasks} from "../data/task_list.js";
import {filaCommand} from "../widgets/commands.js";
import {filterForm} from "../widgets/filter_form.js";
import {taskLink} from "../widgets/links.js";
import {waitBox} from "../widgets/waiting.js";
import {queueWorkers, readWorkers} from "../widgets/worker_table.js";

import {FAILED_STATES, failureTable, readFailures} from "./failures.js";
import {groupsOf} from "./groups.js";
import {taskTable} from "./task_tables.js";

const PAGE_TASKS = 25;
const WORKERS_SHOWN = 5;
const CAUSES_OF_OTHER_TAB = 3;
const REFRESH_MILLISECONDS = 3_000;
const RECOUNT_MILLISECONDS = 30_000;
const STATES = ["ready", "leased", "delayed", "dead"];
const MEANINGS = {
  ready: "Can be delivered now",
  leased: "Workers have them",
  delayed: "Will be ready later",
  retrying: "Failed, and will be tried again. They also count as delayed, ready or leased",
  dead: "Failed for good",
};
const TABS = Object.keys(MEANINGS);

class QueueView {
  #stats;  // GetQueueStatsResponse
  #rates;
  #page;           // { tasks, next }; undefined while it is read
  #failures = {};  // state → { found, readFor }
  #problem = null;
  #wanted = PAGE_TASKS;
  #explained = false;
  #arriving;
  #groups;
  #groupStart;    // of the group that the reader filters by
  #workers = {};  // { list, problem }
  #admin;         // whether the reader has this permission here; undefined until a node has said so

  constructor(main, name, query, signal) {
    Object.assign(this, {main, name, query, signal});
    this.#arriving = query.has("group") || query.has("worker") || query.has("cause");
    this.#groups = groupsOf(name, () => this.#draw());
    const pause = (took) => (this.#groupStart?.searching && !this.#problem ? 0 : restAfter(took, REFRESH_MILLISECONDS));
    this.refresh = repeat(() => this.#read(), pause, signal);
    // On its own, because it waits for nodes that are down.
    repeat(() => this.#readWorkers(), (took) => restAfter(took, REFRESH_MILLISECONDS), signal);
    this.#draw();
  }

  // A busy queue always has a few retries.
  get #mostlyRetries() {
    const {retrying = 0, ready = 0, leased = 0} = this.#stats ?? {};
    return 2 * Number(retrying) > Number(ready) + Number(leased);
  }

  // Without a choice, shows where people should look first.
  get #state() {
    const tasks = (state) => Number(this.#stats?.[state] ?? 0);
    const first =
        this.#mostlyRetries && tasks("retrying") > tasks("dead") ? "retrying" : ["dead", ...STATES].find(tasks);
    return this.query.get("state") ?? this.#groupStart?.state ?? first ?? "ready";
  }

  async #read() {
    try {
      this.#stats = await read(queuePath(this.name), {}, this.signal);
      this.#rates = ratesOf(this.#stats, this.#rates);
      // The node would log each refusal.
      if (this.#admin !== false) await this.#readAsAdmin();
      this.#problem = null;
    } catch (error) {
      this.#problem = error;
    }
    this.#draw();
  }

  async #readAsAdmin() {
    try {
      await this.#readTasks();
      this.#admin = true;
      this.#groups.countIfDue();
      if (this.query.get("group")) await this.#groups.look(this.query.get("group"));
      for (const state of FAILED_STATES) await this.#readFailures(state);
    } catch (error) {
      if (error.http !== 403) throw error;
      this.#admin = false;
    }
  }

  async #readTasks() {
    const asked = String(this.query);
    const filter = filterOf(this.query);
    // The history finds a group's tasks without a search.
    const group = isEnded(this.#state) ? undefined : filter.group;
    if (group !== this.#groupStart?.group) this.#groupStart = group && new GroupStart(this.name, group);
    const start = this.#groupStart;
    await start?.search(this.signal);
    if (start?.searching) return;
    const state = this.#state;
    const parameters = {...parametersOf(inState(filter, state)), task_id: this.query.get("id") || undefined};
    const page = await readTasks(this.name, {parameters, wanted: this.#wanted, from: start?.from}, this.signal);
    if (state === this.#state && asked === String(this.query)) this.#page = page;
  }

  async #readWorkers() {
    this.#workers = await readWorkers({queue: this.name, wanted: WORKERS_SHOWN},
        this.signal).then((list) => ({list}), (problem) => ({problem}));
    this.#draw();
  }

  // Until the reader chooses a tab, both kinds of causes show, so old dead letters can't hide today's error. Counting
  // them is work for the node, so it happens rarely while the number of tasks stays the same.
  async #readFailures(state) {
    const asked = String(this.query);
    const round = Math.floor(performance.now() / RECOUNT_MILLISECONDS);
    const listed = state === this.#state;
    const wanted = listed || (!this.query.has("state") && Number(this.#stats[state]) > 0);
    const readFor = wanted && `${this.#stats[state]} ${round} ${listed} ${asked}`;
    if (readFor === this.#failures[state]?.readFor) return;
    const request = {state, filter: filterOf(this.query), maxCauses: listed ? undefined : CAUSES_OF_OTHER_TAB};
    const found = wanted ? await readFailures(this.name, request, this.signal) : null;
    // Their buttons must not act on tasks that the reader has filtered out meanwhile.
    if (asked === String(this.query)) this.#failures[state] = {found, readFor};
  }

  // Keeps what the reader chose in the page's address, so it can be shared.
  #choose(key, value) {
    if (key === "state") filtersNotFor(value).forEach((name) => this.query.delete(name));
    // A cause's id belongs to the state and filters that it was counted with.
    if (key !== "cause") this.query.delete("cause");
    if (value)
      this.query.set(key, value);
    else
      this.query.delete(key);
    const query = this.query.size ? `?${this.query}` : "";
    history.replaceState(null, "", `#/queues/${encodeURIComponent(this.name)}${query}`);
    this.#page = undefined;
    this.#failures = {};
    this.#wanted = PAGE_TASKS;
    this.#draw();
    this.refresh();
  }

  // A button for an action that asks first, and returns whether it was done.
  #button(label, action, look = "quiet") {
    return el("button", {class: look, onclick: async () => (await action()) && this.refresh()}, label);
  }

  #header(total) {
    const {name} = this;
    const stats = this.#stats;
    const {added, ended} = this.#rates;
    const remove = async () => (await deleteQueue(name, total, stats)) && (location.hash = "#/queues");
    return el("header", {class: "title"}, el("h1", {}, name),
        el("p", {class: "summary"}, stats.deliveries_paused && el("span", {class: "tag"}, "paused"),
            stats.enqueues_paused && el("span", {class: "tag"}, "refuses tasks"),
            `${counted(total, "task")}, ${bytes(stats.bytes)}`,
            Number(stats.ready) > 0 && `, the oldest waits for ${duration(seconds(stats.oldest_age))}`,
            added + ended > 0 && `; ${rate(added)} added and ${rate(ended)} ended per second`),
        this.#admin !== false &&
            el("span", {class: "actions"},
                stats.deliveries_paused || stats.enqueues_paused
                    ? this.#button("Resume", () => resumeQueue(name), "")
                    : this.#button("Pause", () => pauseQueue(name, "deliveries"), ""),
                !stats.enqueues_paused && this.#button("Refuse new tasks", () => pauseQueue(name, "enqueues")),
                total > 0 && this.#button("Purge", () => purgeQueue(name, total, stats)),
                el("button", {class: "quiet", onclick: remove}, "Delete")));
  }

  #tabs() {
    const retries = Number(this.#stats.retrying_delayed);
    const tab = (state) => {
      const number = this.#stats[state];
      const properties = {
        "aria-pressed": String(state === this.#state),
        title: MEANINGS[state],
        class: state === "dead" && Number(number) ? "bad" : "",
        onclick: () => this.#choose("state", state),
      };
      return el("button", properties, el("b", {}, state === "retrying" ? countIfKnown(number) : count(number)), state,
          state === "delayed" && retries > 0 && `, with ${counted(retries, "retry", "retries")}`);
    };
    const {kept, settings} = this.#stats;
    const ended = {
      "aria-pressed": String(isEnded(this.#state)),
      title: "Done or cancelled",
      onclick: () => this.#choose("state", "ended"),
    };
    return el("div", {class: "tabs", role: "group", "aria-label": "State"}, TABS.map(tab),
        el("button", ended, el("b", {}, hasHistory(settings) ? count(kept) : "–"), "in the history"));
  }

  // The tabs are out of sight after a link to a group, and their counts are those of the whole queue.
  #states(group) {
    const states = group ? [...TABS, ...ENDED_STATES] : isEnded(this.#state) ? ENDED_STATES : [];
    const button = (state) => el("button",
        {class: "quiet", "aria-pressed": String(state === this.#state), onclick: () => this.#choose("state", state)},
        state);
    return states.length > 0 &&
        el("span", {class: "states", role: "group", "aria-label": "State of the listed tasks"}, states.map(button));
  }

  // Changes everything that the filters match.
  #bulk() {
    const state = this.#state;
    const change = (kind) => () => {
      const filter = filterOf(this.query);
      if (kind === "run")
        return state === "delayed" ? runDelayed(this.name, filter, this.#stats) : runRetries(this.name, filter);
      // The other changes only concern tasks in one state anyway.
      const narrowed = kind === "cancel" || filter.cause ? inState(filter, state) : filter;
      return changeTasks(kind, this.name, {filter: narrowed}, allThatMatch(`${state} tasks`, filter));
    };
    return el("p", {class: "bulk"},
        state === "delayed" && Number(this.#stats.retrying_delayed) !== 0 &&
            this.#button("Run only the retries", () => runRetries(this.name, filterOf(this.query)), ""),
        CHANGES_OF[state].map(
            (kind) => this.#button(`${verbOf(kind)} all`, change(kind), kind === "cancel" ? "quiet" : "")));
  }

  #causes() {
    const show = (state, id) => {
      this.query.set("state", state);
      this.#arriving = true;
      this.#choose("cause", id);
    };
    const after = () => {
      for (const failures of Object.values(this.#failures)) failures.readFor = "";
      this.refresh();
    };
    const view = {chosen: this.query.get("cause"), show, after};
    return FAILED_STATES.map((state) => failureTable(this.#failures[state]?.found, this.name, view));
  }

  #why() {
    const {waits_for: reasons, oldest_task_id: id, ready} = this.#stats;
    // Once the box is there, it stays. In a busy queue it would come and go, and move all that is below it.
    if (!reasons?.length)
      return this.#explained &&
          el("div", {class: "why", "data-key": "why"}, "Nothing is known to hold a task back now.");
    this.#explained = true;
    const task = id && el("span", {class: "mono oldest"}, taskLink(this.name, id));
    return waitBox(reasons, this.name, [`Why the oldest ${Number(ready) ? "ready" : "delayed"} task waits `, task]);
  }

  #noHistory() {
    return el("section", {"data-key": "tasks"}, el("h2", {}, "Ended tasks"),
        el("p", {class: "empty"},
            "This queue keeps no history. To keep the tasks that end from now on, set “History keeps tasks for” in " +
                "the settings below, or run: ",
            el("code", {}, filaCommand(["queue", "update", this.name, "--keep-done", "7d"]))));
  }

  #tasks() {
    if (this.#admin === false) {
      return el("section", {"data-key": "tasks"}, el("h2", {}, "Tasks"),
          el("p", {class: "empty"},
              "To see the tasks and groups of this queue, you need the permission admin for it."));
    }
    const {kept, kept_bytes: size, settings} = this.#stats;
    const ended = isEnded(this.#state);
    if (ended && !hasHistory(settings)) return this.#noHistory();
    const page = this.#page;
    const group = this.query.get("group");
    const cause = this.query.get("cause");
    const more = () => {
      this.#wanted += 2 * PAGE_TASKS;
      this.refresh();
    };
    return el("section", {"data-key": "tasks"},
        el("header", {class: "title"},
            el("h2", {}, `${this.#state} tasks`, group && el("small", {}, `of the group ${group}`),
                cause && el("small", {}, "with one cause")),
            cause && el("button", {class: "quiet", onclick: () => this.#choose("cause", "")}, "Show all causes"),
            this.#states(group), !ended && page?.tasks.length > 0 && this.#bulk()),
        ended &&
            el("p", {class: "summary kept"},
                `The history has ${counted(kept, "task")}, ${bytes(size)}. The newest come first.`),
        filterForm(this.name, this.query, this.#state, (name, text) => this.#choose(name, text)),
        this.#groups.controlsOf(group), taskTable(page, this.name, this.#state),
        page?.next && el("p", {class: "follow"}, el("button", {onclick: more}, "Show more")));
  }

  #draw() {
    if (this.signal.aborted) return;
    const stats = this.#stats;
    if (!stats) {
      const text = this.#problem?.message ?? "Reading …";
      return render(
          this.main, el("header", {class: "title"}, el("h1", {}, this.name)), el("p", {class: "empty"}, text));
    }
    const groups = {chosen: this.query.get("group"), expected: this.#page?.tasks.some(({task}) => task.group)};
    render(this.main, this.#header(STATES.reduce((sum, state) => sum + Number(stats[state] ?? 0), 0)),
        this.#problem && el("p", {class: "problem", "data-key": "problem"}, this.#problem.message),
        // The error matters more than the oldest task, which can be one for tomorrow.
        this.#mostlyRetries ? [this.#tabs(), this.#causes(), this.#why()] : [this.#why(), this.#tabs(), this.#causes()],
        el("div", {class: "pair", "data-key": "pair"}, queueWorkers(this.name, stats, this.#workers),
            this.#groups.section(groups)),
        this.#tasks(), this.#groups.restrictedSection(),
        el("section", {"data-key": "settings"}, el("h2", {}, "Settings"), settingList(stats.settings),
            this.#admin !== false &&
                el("p", {}, this.#button("Change settings", () => changeSettings(this.name, stats.settings), ""))));
    // A link to the tasks of a group, a worker or a cause must show them, and they are further down.
    if (this.#arriving && this.#page) {
      this.#arriving = false;
      this.main.querySelector("section[data-key=tasks]").scrollIntoView();
    }
  }
}

export const queue = {
  name: "queue",
  show: (main, {queue: name, query}, signal) => new QueueView(main, name, query, signal),
};

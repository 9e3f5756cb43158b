// The fullest groups of a queue, and those that are held or have settings of their own.
// Counting a million takes seconds, so the page does that seldom, and in the background.

import {canResume, groupControls} from "../actions/group_controls.js";
import {el} from "../base/dom.js";
import {ago, count, counted} from "../base/format.js";
import {call, queuePath, read} from "../data/api.js";
import {groupCells, groupHeads} from "../widgets/group_counts.js";
import {groupAddress} from "../widgets/links.js";

const FIRST_GROUPS = 5;
const GROUPS_MAX = 1000;  // the most that a node returns
const COUNT_MILLISECONDS = 60_000;
const REST_MILLISECONDS_MIN = 10_000;
const RESTS_PER_COUNT = 100;
/** @type {api.Groups} */
const NO_GROUPS = {
  groups: [],
  index: "0",
  total_groups: "0"
};

/** @type {(summary: api.Group) => unknown} */
const isRestricted = ({settings, waits_for: reasons}) => settings || reasons?.length;
// Rates and limits hold many groups for a moment, so those that somebody has singled out come first.
/** @type {(summary: api.Group) => number} */
const rank = (summary) => (canResume(summary) ? 0 : summary.settings ? 1 : 2);

class Groups {
  /** @type {api.Groups|undefined} */
  #answer;
  /** @type {api.Groups|undefined} */
  #restricted;  // has the restricted groups among others
  /** @type {Map<string, {summary: api.Group, index: number}>} */
  #singles = new Map();  // by name, for groups that were read alone
  /** @type {Problem|null} */
  #problem = null;
  #countedAt = 0;
  #dueAt = 0;
  #counting = false;
  #shown = {fullest: FIRST_GROUPS, restricted: FIRST_GROUPS};
  onChange = () => {};

  /** @param {string} queue */
  constructor(queue) {
    this.queue = queue;
  }

  countIfDue() {
    if (Date.now() >= this.#dueAt) this.#count();
  }

  async #count() {
    if (this.#counting) return;
    this.#counting = true;
    this.onChange();
    const start = Date.now();
    try {
      // It has no signal, because the next view of this queue can use the answer.
      /** @type {(query?: object) => Promise<api.Groups>} */
      const list = (query) =>
          read(queuePath(this.queue, "/groups"), {max_groups: GROUPS_MAX, ...query}, undefined, COUNT_MILLISECONDS);
      const all = this.#answer = await list();
      this.#countedAt = Date.now();
      this.#restricted = Number(all.total_groups) > GROUPS_MAX ? await list({only_restricted: true}) : all;
      this.#problem = null;
    } catch (error) {
      this.#problem = error;
    }
    this.#dueAt = Date.now() + Math.max(REST_MILLISECONDS_MIN, (Date.now() - start) * RESTS_PER_COUNT);
    this.#counting = false;
    this.onChange();
  }

  // Reads one group, which is quick.
  /** @type {(group: string, consistency?: string) => Promise<void>} */
  async look(group, consistency = "READ_CONSISTENCY_LOCAL") {
    try {
      const {groups, index} = await call("GET", queuePath(this.queue, "/groups"), {query: {group, consistency}});
      if (Number(index) < (this.#singles.get(group)?.index ?? 0)) return;
      this.#singles.set(group, {summary: groups?.[0] ?? {group}, index: Number(index)});
    } catch {
      this.#singles.delete(group);  // the list of tasks reports a wrong name or a lost node
    }
    this.onChange();
  }

  /** @type {(summaries: api.Group[]) => Content} */
  #controls(summaries) {
    return groupControls(this.queue, summaries, (group) => this.look(group, "READ_CONSISTENCY_LINEARIZABLE"));
  }

  // Nothing until `look` has read this group.
  /** @type {(group: string) => Content} */
  controlsOf(group) {
    const single = this.#singles.get(group);
    return single && this.#controls([single.summary]);
  }

  /** @type {(list: "fullest"|"restricted", total: number) => Content} */
  #more(list, total) {
    const onclick = () => {
      this.#shown[list] *= 4;
      this.onChange();
    };
    return total > this.#shown[list] && el("button", {"data-key": "more", onclick}, "More groups");
  }

  // Nothing if no group is held or has settings of its own.
  restrictedSection() {
    const {groups, index, total_groups: total} = this.#restricted ?? NO_GROUPS;
    const known = new Map(groups.map((summary) => [summary.group, summary]));
    for (const [group, single] of this.#singles)
      if (single.index > Number(index)) known.set(group, single.summary);
    const all = [...known.values()].filter(isRestricted).sort((one, other) => rank(one) - rank(other));
    if (!all.length) return null;
    const amount = Number(total) > GROUPS_MAX ? `the fullest of ${count(total)}` : counted(all.length, "group");
    return el("section", {class: "restricted", "data-key": "restricted"},
        el("h2", {}, "Groups with holds or own limits", el("small", {}, amount)),
        this.#controls(all.slice(0, this.#shown.restricted)),
        el("p", {class: "follow bulk", "data-key": "follow"}, this.#more("restricted", all.length)));
  }

  /** @type {(groups: api.Group[], chosen: string|null) => Content} */
  #table(groups, chosen) {
    /** @type {(summary: api.Group) => Content} */
    const row = (summary) => {
      const {group} = summary;
      const href = groupAddress(this.queue, summary);
      return el("tr", {"data-key": group},
          el("th", {scope: "row"}, el("a", {href, title: group, "aria-current": group === chosen && "true"}, group)),
          groupCells(this.queue, summary));
    };
    return el("table", {class: "brief"}, el("thead", {}, el("tr", {}, el("th", {scope: "col"}, "Group"), groupHeads())),
        el("tbody", {}, groups.map(row)));
  }

  // Nothing for a queue without groups. `chosen`: the group whose tasks are listed. `expected`: a listed task has one.
  /** @type {(listed: {chosen: string|null, expected?: boolean}) => Content} */
  section({chosen, expected}) {
    const all = this.#answer?.groups ?? [];
    if (!all.length && !(expected && (this.#problem || (this.#counting && !this.#answer)))) return null;
    return el("section", {class: "groups", "data-key": "groups"},
        el("h2", {}, "Fullest groups",
            all.length > 0 &&
                el("small", {}, `${counted(this.#answer?.total_groups, "group")}, counted ${ago(this.#countedAt)}`)),
        this.#problem && el("p", {class: "empty"}, `They can't be counted: ${this.#problem.message}`),
        all.length > 0 && this.#table(all.slice(0, this.#shown.fullest), chosen),
        el("p", {class: "follow bulk", "data-key": "follow"}, this.#more("fullest", all.length),
            el("button", {"data-key": "count", disabled: this.#counting, onclick: () => this.#count()},
                this.#counting ? "Counting …" : "Count again")));
  }
}

/** @type {Groups|undefined} */
let last;

// The groups of a queue. They outlive its view, so a visit to a group or a task does not count them again.
/** @type {(queue: string, onChange: () => void) => Groups} */
export function groupsOf(queue, onChange) {
  if (last?.queue !== queue) last = new Groups(queue);
  return Object.assign(last, {onChange});
}

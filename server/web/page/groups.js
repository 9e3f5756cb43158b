// The fullest groups of a queue. Counting a million takes seconds, so the page does that seldom, and in the background.

import {queuePath, read} from "./api.js";
import {el} from "./dom.js";
import {ago, count, counted} from "./format.js";
import {queueAddress} from "./links.js";

const FIRST_GROUPS = 5;
const GROUPS_MAX = 1000;  // the most that a node returns
const COUNT_MILLISECONDS = 60_000;
const REST_MILLISECONDS_MIN = 10_000;
const RESTS_PER_COUNT = 100;

class Groups {
  #answer;  // ListGroupsResponse
  #problem = null;
  #countedAt = 0;
  #dueAt = 0;
  #counting = false;
  #shown = FIRST_GROUPS;
  onChange = () => {};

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
      const query = {max_groups: GROUPS_MAX};
      this.#answer = await read(queuePath(this.queue, "/groups"), query, undefined, COUNT_MILLISECONDS);
      this.#countedAt = Date.now();
      this.#problem = null;
    } catch (error) {
      // A node of an earlier version has no such call.
      this.#problem = error.http === 404 ? null : error;
    }
    this.#dueAt = Date.now() + Math.max(REST_MILLISECONDS_MIN, (Date.now() - start) * RESTS_PER_COUNT);
    this.#counting = false;
    this.onChange();
  }

  #table(groups, chosen) {
    const row = ({group, tasks, ready, in_progress: inProgress}) => {
      const href =
          `${queueAddress(this.queue)}?${new URLSearchParams({group, ...(Number(ready) && {state: "ready"})})}`;
      return el("tr", {"data-key": group},
          el("th", {scope: "row"}, el("a", {href, title: group, "aria-current": group === chosen && "true"}, group)),
          [tasks, ready, inProgress].map(
              (number) => el("td", {class: Number(number ?? 0) ? "number" : "number zero"}, count(number))));
    };
    const head = (name, title) => el("th", {scope: "col", class: "number", title}, name);
    return el("table", {class: "brief"},
        el("thead", {},
            el("tr", {}, el("th", {scope: "col"}, "Group"), head("Tasks", "Dead letters included"), head("Ready"),
                head("In progress", "Leased, or waiting for a retry"))),
        el("tbody", {}, groups.map(row)));
  }

  // Nothing for a queue without groups. `chosen`: the group whose tasks are listed. `expected`: a listed task has one.
  section({chosen, expected}) {
    const all = this.#answer?.groups ?? [];
    if (!all.length && !(expected && (this.#problem || (this.#counting && !this.#answer)))) return null;
    const more = () => {
      this.#shown *= 4;
      this.onChange();
    };
    return el("section", {class: "groups", "data-key": "groups"},
        el("h2", {}, "Fullest groups",
            all.length > 0 &&
                el("small", {}, `${counted(this.#answer.total_groups, "group")}, counted ${ago(this.#countedAt)}`)),
        this.#problem && el("p", {class: "empty"}, `They can't be counted: ${this.#problem.message}`),
        all.length > 0 && this.#table(all.slice(0, this.#shown), chosen),
        el("p", {class: "follow bulk", "data-key": "follow"},
            all.length > this.#shown && el("button", {"data-key": "more", onclick: more}, "More groups"),
            el("button", {"data-key": "count", disabled: this.#counting, onclick: () => this.#count()},
                this.#counting ? "Counting …" : "Count again")));
  }
}

let last;

// The groups of a queue. They outlive its view, so a visit to a group or a task does not count them again.
export function groupsOf(queue, onChange) {
  if (last?.queue !== queue) last = new Groups(queue);
  return Object.assign(last, {onChange});
}

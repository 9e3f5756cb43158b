// "What went wrong last night?": the causes of the retries and dead letters in all queues, for a span of time
// and perhaps one group.

import {changeEverywhere, listFailures} from "../actions/everywhere.js";
import {el, render} from "../base/dom.js";
import {count, counted, moment} from "../base/format.js";
import {hasToken} from "../data/api.js";
import {cluster} from "../data/cluster.js";
import {failedAttempts, readDay} from "../data/day.js";
import {repeat} from "../data/live.js";
import {addressWithGroup, groupField, groupOf} from "../widgets/group_field.js";
import {queueAddress} from "../widgets/links.js";
import {spanForm, spanOf} from "../widgets/time_span.js";

import {causeText, groupsText} from "./failures.js";

const REFRESH_MILLISECONDS = 60_000;  // a node reads up to 100,000 tasks for this
const WORKERS_MILLISECONDS = 5_000;   // a retry counts until a worker has finished it
const QUEUES_NAMED = 3;
const DENIED = "To see why tasks failed, you need the permission admin for their queues.";

/** @typedef {{list: api.Failures, minutes: Timed<api.Minute>[], span: api.Scope, time: number}} Shown */
/** @typedef {(kind: "run"|"redrive", failure: api.Failure, span: api.Scope) => Promise<void>} Change */

/** @type {(failed: api.Failed) => number} */
const tasksOf = ({dead, retrying}) => Number(dead) + Number(retrying);

// "2 retries and 1 dead letter"
/** @type {(failed: api.Failed) => string} */
function both({dead, retrying}) {
  const parts =
      [Number(retrying) && counted(retrying, "retry", "retries"), Number(dead) && counted(dead, "dead letter")];
  return parts.filter(Boolean).join(" and ");
}

/** @type {(failure: api.Failure, group?: string) => Content} */
function where(failure, group) {
  const {kind: cause, queues, total_queues: total} = failure;
  /** @type {(part: api.QueueFailures, i: number) => Content} */
  const link = (part, i) => {
    const query =
        new URLSearchParams({state: Number(part.retrying) ? "retrying" : "dead", cause, ...(group && {group})});
    return [
      i > 0 && ", ", el("a", {href: `${queueAddress(part.queue)}?${query}`, title: both(part)}, part.queue),
      total > 1 && `\u00a0(${count(tasksOf(part))})`
    ];
  };
  return el("small", {}, `${both(failure)} in `, queues.map(link),
      total > queues.length && ` and ${counted(total - queues.length, "more queue")}`);
}

/** @type {(failure: api.Failure, span: api.Scope, query: URLSearchParams, change: Change) => Content} */
function row(failure, span, query, change) {
  const {group} = span;
  /** @type {(name: string) => string} */
  const addressOf = (name) => addressWithGroup("#/failures", query, name);
  /** @type {(kind: "run"|"redrive", label: string) => Content} */
  const button = (kind, label) => el("button", {onclick: () => change(kind, failure, span)}, label);
  return el("li", {"data-key": failure.kind}, el("b", {class: "number"}, count(tasksOf(failure))),
      causeText({...failure, tasks: tasksOf(failure)}, failure.example_queue, where(failure, group),
          !group && groupsText(failure.groups, tasksOf(failure), addressOf)),
      el("span", {class: "act"}, Number(failure.retrying) > 0 && button("run", "Run retries"), " ",
          Number(failure.dead) > 0 && button("redrive", "Redrive")));
}

/** @type {(list: api.Failures) => Content} */
function partial({incomplete_queues: names = [], queues_left_out: leftOut}) {
  const more = names.length > QUEUES_NAMED ? ` and ${counted(names.length - QUEUES_NAMED, "more queue")}` : "";
  return el("p", {class: "caution", "data-key": "partial"}, "Only a part was counted.",
      names.length > 0 && ` There are more failed tasks in ${names.slice(0, QUEUES_NAMED).join(", ")}${more}.`,
      leftOut && " Some queues were not searched.");
}

/** @type {(minutes: Timed<api.Minute>[], span: api.Span) => string} */
function attemptsText(minutes, {ended_from: from, ended_before: to}) {
  const known = failedAttempts(minutes, from ? Date.parse(from) : 0, to ? Date.parse(to) : Infinity);
  if (!known) return "";
  return ` The charts count ${counted(known.attempts, "failed attempt")} in this span${
      known.since ? `, but only reach back to ${moment(known.since)}` : ""}.`;
}

/** @type {(shown: Shown, query: URLSearchParams, change: Change) => Content} */
function table({list, minutes, span}, query, change) {
  const {failures = []} = list;
  const others = failures.reduce((rest, failure) => rest - tasksOf(failure), tasksOf(list));
  return [
    list.incomplete && partial(list),
    el("ul", {class: "failures", "data-key": "failures"}, failures.map((failure) => row(failure, span, query, change))),
    others > 0 && el("p", {class: "empty"}, `Not shown: ${counted(others, "task")} with rarer causes.`),
    el("p", {class: "empty"}, "Tasks that have since succeeded or were cancelled are not listed.",
        hasToken() && " Neither are queues for which you lack the permission admin.", attemptsText(minutes, span)),
  ];
}

class FailuresView {
  /** @type {Shown|undefined} */
  #shown;
  /** @type {Problem|null|undefined} */
  #problem;
  #reading = true;
  #changed = false;  // the next read must show what the reader has done

  /** @param {HTMLElement} main @param {URLSearchParams} query @param {AbortSignal} signal */
  constructor(main, query, signal) {
    this.main = main;
    this.query = query;
    this.times = new URLSearchParams([...query].filter(([name]) => name !== "group"));
    this.signal = signal;
    this.refresh = repeat(() => this.#read(), REFRESH_MILLISECONDS, signal);
  }

  async #read() {
    const consistency = this.#changed ? undefined : "READ_CONSISTENCY_LOCAL";
    this.#changed = false;
    this.#reading = true;
    this.#draw();
    try {
      const group = groupOf(this.query);
      const span = {...spanOf(this.times), ...(group && {group})};
      const list = await listFailures({...span, consistency}, this.signal);
      // The charts know no groups.
      const minutes = cluster.denied || group ? [] : await readDay(this.signal).catch(() => []);
      this.#shown = {list, minutes, span, time: Date.now()};
      this.#problem = null;
    } catch (error) {
      this.#problem = error;
    }
    this.#reading = false;
    this.#draw();
  }

  /** @type {Change} */
  async #change(kind, failure, span) {
    const done = await changeEverywhere(kind, failure, span);
    this.#changed = true;  // also after an error, a part can be done
    this.refresh();
    if (done) setTimeout(this.refresh, WORKERS_MILLISECONDS);
  }

  #summary() {
    if (this.#reading) return "Reading …";
    const {list, time} = this.#shown ?? {};
    return list && `${both(list) || "No retries or dead letters"} found at ${moment(time)}`;
  }

  #draw() {
    if (this.signal.aborted) return;
    const denied = this.#problem?.http === 403;
    const group = this.query.get("group") ?? "";
    render(this.main,
        el("header", {class: "title"}, el("h1", {}, "Failures"),
            el("p", {class: "summary", role: "status"}, this.#summary()),
            el("button", {onclick: () => this.refresh()}, "Count again")),
        spanForm(this.times, (times) => (location.hash = addressWithGroup("#/failures", times, group))),
        groupField(group, (chosen) => (location.hash = addressWithGroup("#/failures", this.times, chosen))),
        this.#problem &&
            el("p", {class: denied ? "empty" : "problem", "data-key": "problem"},
                denied ? DENIED : this.#problem.message),
        this.#shown && table(this.#shown, this.times, (kind, failure, span) => this.#change(kind, failure, span)));
  }
}

/** @type {View<{query: URLSearchParams}>} */
export const allFailures = {
  title: "Failures",
  show: (main, {query}, signal) => new FailuresView(main, query, signal),
};

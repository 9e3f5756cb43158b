// Sets of tasks: all of them with their progress, and one with what it waits for.

import {acceptFailures, cancelMembers, closeSet, deleteSet, redriveMembers} from "../actions/set_actions.js";
import {el, render} from "../base/dom.js";
import {count, counted, duration, seconds} from "../base/format.js";
import {read} from "../data/api.js";
import {repeat, restAfter} from "../data/live.js";
import {MEMBER_CHOICES, readMembers, setPath, stateOf} from "../data/sets.js";
import {queueLink, setAddress, setLink, taskLink} from "../widgets/links.js";
import {listing} from "../widgets/listing.js";
import {progressBar} from "../widgets/progress.js";

const FIRST_MEMBERS = 100;
const REFRESH_MILLISECONDS = 2_000;

/** @typedef {import("../data/sets.js").MemberList} MemberList */

/** @type {(set: api.TaskSet) => number[]} */
const countsOf = (set) => [set.pending, set.done, set.failed].map((number) => Number(number ?? 0));

/** @type {(set: api.TaskSet) => Content} */
function progress(set) {
  const [pending, done, failed] = countsOf(set);
  const total = pending + done + failed;
  return [progressBar(total, done, failed), `${count(done + failed)} of ${count(total)}`];
}

/** @type {(set: api.TaskSet) => Content} */
const failedCount = ({name, failed}) =>
    (Number(failed) ? el("a", {href: setAddress(name, "failed")}, count(failed)) : "0");

/** @type {(set: api.TaskSet) => Content} */
function cells(set) {
  const [pending, done, failed] = countsOf(set);
  /** @type {(value: number, look: string, shown?: Content) => Content} */
  const number = (value, look, shown = count(value)) =>
      el("td", {class: `number ${value ? look : `${look} zero`}`}, shown);
  return [
    el("th", {scope: "row"}, setLink(set.name)), el("td", {}, stateOf(set)), el("td", {}, progress(set)),
    number(pending, "wide"), number(done, "wide"), number(failed, failed ? "bad" : "", failedCount(set)),
    el("td", {class: "wide long"}, queueLink(set.queue))
  ];
}

function openField() {
  /** @type {(event: EventOf<HTMLInputElement>) => unknown} */
  const open = ({target: {value}}) => value.trim() && (location.hash = setAddress(value.trim()));
  return el("input", {placeholder: "Open a set by name", "aria-label": "Open a set by name", onchange: open});
}

export const setTable = listing({
  title: "Sets",
  noun: "set",
  columns: [
    ["Set"], ["State"], ["Ended"], ["Pending", "number wide"], ["Done", "number wide"], ["Failed", "number"],
    ["Follow-up goes to", "wide"]
  ],
  row: cells,
  nameOf: (set) => set.name,
  example: "fila set open album --queue zip",
  field: openField,
});

// One sentence that answers "what does it wait for?", and how good that is.
/** @type {(set: api.TaskSet) => string[]} */
function why(set) {
  const [pending, , failed] = countsOf(set);
  if (stateOf(set) === "open") return ["wait", "It is open, and can't finish until somebody closes it."];
  if (stateOf(set) === "closed") return ["wait", `It is closed, and waits for ${counted(pending, "member")}.`];
  if (stateOf(set) === "failed") return ["bad", `It requires success, but ${counted(failed, "member")} failed.`];
  return failed ? ["bad", `It has finished, but ${counted(failed, "member")} failed.`] : ["good", "It has finished."];
}

/** @type {(set: api.TaskSet) => Content} */
function facts(set) {
  const [pending, done] = countsOf(set).map(count);
  const rows = [
    ["Ended", progress(set)], ["Pending", pending], ["Done", done], ["Failed", failedCount(set)],
    ["Requires", set.require_success && "success of all members"], ["Opened by", set.from_outbox && "an outbox"],
    ["Follow-up goes to", queueLink(set.queue)], ["Parent set", set.parent && setLink(set.parent)],
    ["Follow-up", stateOf(set) === "finished" && taskLink(set.queue, set.task_id)],
    ["Forgotten if idle for", stateOf(set) === "open" && duration(seconds(set.abandon_after))]
  ].filter(([, value]) => value);
  return el(
      "dl", {class: "settings"}, rows.map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

// The follow-up task of an inner set exists only once that set has finished.
/** @type {(member: api.SetMember) => Content} */
function memberRow(member) {
  const {queue, task_id: id, inner_set: inner} = member;
  const failed = ["dead", "cancelled"].includes(stateOf(member));
  const innerLink = () => el("a", {href: setAddress(id.startsWith("set:") ? id : inner)}, inner);
  return el("tr", {}, el("th", {scope: "row", class: "long"}, inner ? ["set ", innerLink()] : taskLink(queue, id)),
      el("td", {class: failed && "bad"}, stateOf(member)), el("td", {class: "long"}, queueLink(queue)));
}

/** @type {(name: string, choice: string, list: MemberList, showMore: () => void) => Content} */
function memberSection(name, choice, {members, more, problem}, showMore) {
  /** @type {(state: string) => Content} */
  const button = (state) => el("button", {
    class: "quiet",
    "aria-pressed": String(state === choice),
    onclick: () => (location.hash = setAddress(name, state))
  },
      state);
  const head = el("thead", {}, el("tr", {}, ["Task", "State", "Queue"].map((text) => el("th", {scope: "col"}, text))));
  const none = more ? "None among the first members." : "None.";
  return el("section", {class: "members"}, el("h2", {}, "Members"),
      el("p", {class: "states", role: "group", "aria-label": "State of the listed members"},
          Object.keys(MEMBER_CHOICES).map(button)),
      members.length ? el("table", {}, head, el("tbody", {}, members.map(memberRow)))
                     : el("p", {class: "empty"}, problem?.message ?? none),
      more && el("p", {class: "follow"}, el("button", {onclick: showMore}, "Show more")));
}

/** @type {(set: api.TaskSet, list: MemberList, refresh: () => void) => Content} */
function buttons(set, {members, problem}, refresh) {
  const [pending, , failed] = countsOf(set);
  const state = stateOf(set);
  const hasMembers = problem?.reason !== "SET_HAS_ONLY_COUNTS";
  const mayHaveDead = failed > 0 || members.some((member) => member.inner_set && stateOf(member) !== "done");
  /** @type {(label: string, action: (set: api.TaskSet) => Promise<boolean>, look?: string) => Content} */
  const button = (label, action, look) =>
      el("button", {class: look, "data-key": label, onclick: async () => (await action(set)) && refresh()}, label);
  const remove = async () => (await deleteSet(set)) && (location.hash = "#/sets");
  return [
    state === "open" && button("Close", closeSet), hasMembers && mayHaveDead && button("Redrive", redriveMembers),
    state === "failed" && button("Accept failures", acceptFailures),
    hasMembers && pending > 0 && button("Cancel members", cancelMembers, "quiet"),
    state !== "finished" && el("button", {class: "quiet", "data-key": "Delete", onclick: remove}, "Delete")
  ];
}

/** @type {View<{id: string, query: URLSearchParams}>} */
export const oneSet = {
  name: "task",
  show(main, {id: name, query}, signal) {
    const choice = Object.keys(MEMBER_CHOICES).find((state) => state === query.get("state")) ?? "all";
    let wanted = FIRST_MEMBERS;
    const showMore = () => {
      wanted *= 2;
      refresh();
    };
    /** @type {(title: string, actions: Content, ...content: Content[]) => void} */
    const draw = (title, actions, ...content) =>
        render(main, el("p", {class: "back"}, el("a", {href: "#/sets"}, "Sets")),
            el("header", {class: "title"}, el("h1", {class: "mono"}, title), el("span", {class: "actions"}, actions)),
            content);
    draw(name, null, el("p", {class: "empty"}, "Reading …"));
    const refresh = repeat(async () => {
      /** @type {{set: api.TaskSet, error?: Problem}} */
      const {set, error} = await read(setPath(name), {}, signal).catch((failure) => ({error: failure}));
      if (signal.aborted) return;
      if (error) return draw(name, null, el("p", {class: "problem"}, error.message));
      const list =
          await readMembers(set, choice, wanted, signal).catch((problem) => ({members: [], more: false, problem}));
      if (signal.aborted) return;
      const [level, sentence] = why(set);
      draw(set.name, buttons(set, list, refresh), el("p", {class: `why ${level}`, role: "status"}, sentence),
          el("section", {}, el("h2", {}, "Details"), facts(set)), memberSection(name, choice, list, showMore));
    }, (/** @type {number} */ took) => restAfter(took, REFRESH_MILLISECONDS), signal);
  },
};

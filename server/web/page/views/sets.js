// Sets of tasks: all of them with their progress, and one with what it waits for.

import {el, render} from "../base/dom.js";
import {count, counted, duration, seconds} from "../base/format.js";
import {call, read} from "../data/api.js";
import {repeat} from "../data/live.js";
import {ask} from "../widgets/dialog.js";
import {queueLink, setAddress, setLink, taskLink} from "../widgets/links.js";
import {listing} from "../widgets/listing.js";
import {progressBar} from "../widgets/progress.js";

const REFRESH_MILLISECONDS = 2_000;

/** @type {(name: string, rest?: string) => string} */
const setPath = (name, rest = "") => `/v1/sets/${encodeURIComponent(name)}${rest}`;
/** @type {(set: api.TaskSet) => string} */
const stateOf = (set) => set.state.replace("SET_STATE_", "").toLowerCase();
/** @type {(set: api.TaskSet) => number[]} */
const countsOf = (set) => [set.pending, set.done, set.failed].map((number) => Number(number ?? 0));

/** @type {(set: api.TaskSet) => Content} */
function progress(set) {
  const [pending, done, failed] = countsOf(set);
  const total = pending + done + failed;
  return [progressBar(total, done, failed), `${count(done + failed)} of ${count(total)}`];
}

/** @type {(set: api.TaskSet) => Content} */
function cells(set) {
  const [pending, done, failed] = countsOf(set);
  /** @type {(value: number, look: string) => Content} */
  const number = (value, look) => el("td", {class: `number ${value ? look : `${look} zero`}`}, count(value));
  return [
    el("th", {scope: "row"}, setLink(set.name)), el("td", {}, stateOf(set)), el("td", {}, progress(set)),
    number(pending, "wide"), number(done, "wide"), number(failed, failed ? "bad" : ""),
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

/** @type {(set: api.TaskSet) => Promise<boolean>} */
function closeSet({name, queue}) {
  return ask({
    title: `Close ${name}?`,
    text: `As soon as no member is pending, its follow-up task is added to ${queue}. It can't be opened again.`,
    verb: "Close the set",
    danger: true,
    fila: ["set", "close", name],
    grpcurl: ["SetService/CloseSet", {name}],
    run: async () => `${name} is ${stateOf((await call("POST", setPath(name, ":close"), {body: {}})).set)}.`,
  });
}

/** @type {(set: api.TaskSet) => Promise<boolean>} */
function deleteSet({name, parent}) {
  const inParent = parent ? `, and counts as a failed member of ${parent}` : "";
  return ask({
    title: `Delete ${name}?`,
    text: `Its follow-up task is never added${inParent}. Its members stay in their queues.`,
    verb: "Delete the set",
    danger: true,
    fila: ["set", "delete", name],
    grpcurl: ["SetService/DeleteSet", {name}],
    run: async () => {
      await call("DELETE", setPath(name));
      return `${name} is deleted.`;
    },
  });
}

// One sentence that answers "what does it wait for?", and how good that is.
/** @type {(set: api.TaskSet) => string[]} */
function why(set) {
  const [pending, , failed] = countsOf(set);
  if (stateOf(set) === "open") return ["wait", "It is open, and can't finish until somebody closes it."];
  if (stateOf(set) === "closed") return ["wait", `It is closed, and waits for ${counted(pending, "member")}.`];
  return failed ? ["bad", `It has finished, but ${counted(failed, "member")} failed.`] : ["good", "It has finished."];
}

/** @type {(set: api.TaskSet) => Content} */
function facts(set) {
  const [pending, done, failed] = countsOf(set).map(count);
  const rows = [
    ["Ended", progress(set)], ["Pending", pending], ["Done", done], ["Failed", failed],
    ["Redriven members", set.count_redriven ? "count again" : "stay failed"],
    ["Follow-up goes to", queueLink(set.queue)], ["Parent set", set.parent && setLink(set.parent)],
    ["Follow-up", stateOf(set) === "finished" && taskLink(set.queue, set.task_id)],
    ["Forgotten if idle for", stateOf(set) === "open" && duration(seconds(set.abandon_after))]
  ].filter(([, value]) => value);
  return el(
      "dl", {class: "settings"}, rows.map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))));
}

/** @type {View<{id: string}>} */
export const oneSet = {
  name: "task",
  show(main, {id: name}, signal) {
    /** @type {(actions: Content, ...content: Content[]) => void} */
    const draw = (actions, ...content) => render(main, el("p", {class: "back"}, el("a", {href: "#/sets"}, "Sets")),
        el("header", {class: "title"}, el("h1", {class: "mono"}, name), el("span", {class: "actions"}, actions)),
        content);
    draw(null, el("p", {class: "empty"}, "Reading …"));
    const refresh = repeat(async () => {
      /** @type {{set: api.TaskSet, error?: Problem}} */
      const {set, error} = await read(setPath(name), {}, signal).catch((failure) => ({error: failure}));
      if (signal.aborted) return;
      if (error) return draw(null, el("p", {class: "problem"}, error.message));
      const [level, sentence] = why(set);
      const close = async () => (await closeSet(set)) && refresh();
      const remove = async () => (await deleteSet(set)) && (location.hash = "#/sets");
      const actions = [
        stateOf(set) === "open" && el("button", {onclick: close}, "Close"),
        stateOf(set) !== "finished" && el("button", {class: "quiet", onclick: remove}, "Delete")
      ];
      draw(actions, el("p", {class: `why ${level}`, role: "status"}, sentence),
          el("section", {}, el("h2", {}, "Details"), facts(set)));
    }, REFRESH_MILLISECONDS, signal);
  },
};

// A card for each node below the diagram: the end of its log, and whether it holds or waits for the critical section.

import {el} from "../base/dom.js";
import {count} from "../base/format.js";
import {figure, t} from "../base/translation.js";

const ENTRIES_SHOWN = 8;  // a narrow card shows the last of them
/** @type {Named<string[]>} */
const SECTION = {
  held: ["holds", " the section"],
  wanted: ["waits", " for the section"]
};
const MEANS = {
  committed: "committed",
  prepared: "prepared: on this disk, but not known to be committed",
  unsaved: "not on this disk yet",
};

// `end` is the same for all cards, so an entry has the same place in each, and a node that lags shows a gap.
/** @type {(log: Log, end: number) => Content} */
function entries({last, prepared, committed, epochs}, end) {
  const until = end - last < ENTRIES_SHOWN / 2 ? end : last;
  const indexes = Array.from({length: Math.min(ENTRIES_SHOWN, until)}, (_, i) => until - i);
  return indexes.map((index) => {
    if (index > last) return el("li", {class: "missing", "aria-hidden": "true"});
    const state = index > prepared ? "unsaved" : index > committed ? "prepared" : "committed";
    const epoch = epochs.at(index - last - 1);
    const title = t(epoch ? "Entry {index} of epoch {epoch} is {state}" : "Entry {index} is {state}",
        {index: figure(count(index)), epoch, state: t(MEANS[state])});
    return el("li", {class: state, title}, el("b", {}, index < 10_000 ? index : `…${String(index).slice(-3)}`),
        el("small", {}, epoch));
  });
}

/** @type {(log: Log) => string} */
const indexesOf = ({prepared, committed}) => t("prepared\u00a0{prepared}, committed\u00a0{committed}",
    {prepared: figure(count(prepared)), committed: figure(count(committed))});

// `log` and `section` are as in NodeStates.
/** @type {(nodes: {id: number, state: string, log?: Log, section?: string, tools: Content}[]) => Content} */
export function nodeCards(nodes) {
  const end = Math.max(0, ...nodes.map(({log}) => log?.last ?? 0));
  return nodes.map(
      ({id, state, log, section = "", tools}) => el("section", {class: `card ${state}`, "data-key": id},
          el("h2", {}, t("Node {id}", {id}), el("small", {}, t(state)),
              SECTION[section] &&
                  el("span", {class: `section is-${section}`},
                      SECTION[section].map((words) => el("span", {}, t(words))))),
          el("ol", {class: "log", "aria-label": t("The end of its log, newest first")}, log && entries(log, end)),
          el("p", {class: "indexes"}, log ? indexesOf(log) : t("Its log is not known.")), tools));
}

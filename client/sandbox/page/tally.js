// The numbers that say whether the cluster has kept its promise.

import {el} from "../base/dom.js";

import {language, say} from "./language.js";
import {press} from "./presses.js";
import {act} from "./sandbox.js";

/** @type {box.Counter[]} */
const SHOWN = ["confirmed", "done", "waiting", "repeated", "lost"];

const reset = () => act(press("tally.reset"), {do: "reset"});

/** @type {(counts: box.Tally) => Content} */
export function tally(counts) {
  /** @type {(key: box.Counter) => Content} */
  const figure = (key) => el("div", {class: `${key} ${counts[key] ? "some" : ""}`, title: say(`${key}_means`)},
      el("dt", {}, say(key)), el("dd", {}, counts[key].toLocaleString(language())));
  const notes = [
    counts.unconfirmed > 0 && say("unconfirmed", {count: counts.unconfirmed}),
    counts.elsewhere > 0 && say("elsewhere", {count: counts.elsewhere}),
    say(counts.checked ? "checked" : "unchecked"),
  ];
  return [
    el("dl", {class: "tally"}, SHOWN.map(figure)),
    el("button", {class: "quiet", title: say("reset_means"), onclick: reset}, say("reset")),
    el("p", {class: "tally-notes"}, notes.filter(Boolean).join(" "))
  ];
}

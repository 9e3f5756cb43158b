// The buttons with which people use the cluster and break it.

import {el} from "../base/dom.js";

import {say} from "./language.js";
import {press} from "./presses.js";
import {act, stateNow} from "./sandbox.js";
import {askToWipe} from "./wipe.js";

// `name` is as in presses.js. `more` follows the label.
/** @type {(name: string, action: box.Action, properties?: object, more?: string) => Content} */
function button(name, action, properties = {}, more = "") {
  const key = name.split(".")[1];
  const run = () => act(press(name, action.node ? [action.node] : action.between), action);
  const onclick = action.do === "wipe" ? () => askToWipe(run) : run;
  return el("button", {title: say(`${key}_means`), onclick, ...properties}, say(key), more);
}

// For a node's card.
/** @type {(id: number) => Content} */
export function nodeTools(id) {
  const {state, url} = stateNow().nodes.find((node) => node.id === id) ?? {};
  const start = {do: "start", node: id};
  return el("p", {class: "tools"},
      state === "down" ? button("node.restart", start, {class: "main"}) : button("node.kill", {do: "kill", node: id}),
      state === "frozen" ? button("node.thaw", start, {class: "main"})
                         : button("node.freeze", {do: "freeze", node: id}, {disabled: state === "down"}),
      button("node.send_here", {do: "send", count: 1, node: id}, {disabled: state === "down"}),
      state === "up" && url &&
          el("a", {href: url, target: "_blank", title: say("page_means"), "aria-label": say("page_means")}, "↗"));
}

/** @typedef {(value: string) => box.Action} ActionOf */

// One of several values.
/** @type {(place: string, name: string, values: string[], chosen: string, actionOf: ActionOf) => Content} */
function choice(place, name, values, chosen, actionOf) {
  return el("span", {class: "choice", role: "group", "aria-label": name}, name && el("b", {}, name),
      values.map((value) => button(
                     `${place}.${value}`, actionOf(value), {class: value, "aria-pressed": String(value === chosen)})));
}

/** @type {(key: string, ...content: Content[]) => Content} */
const row = (key, ...content) => el("div", {class: `row ${key}`}, el("h2", {}, say(key)), el("div", {}, content));

/** @type {(state: box.State) => Content} */
export function panel({links, mutex_mode: mode, steady, workers}) {
  /** @type {(link: box.Link) => Content} */
  const linkChoice = ({between, state}) => choice(
      "link", between.join("–"), ["works", "slow", "cut"], state, (wanted) => ({do: "link", between, state: wanted}));
  return [
    row("tasks", button("tasks.send_one", {do: "send", count: 1}), button("tasks.send_ten", {do: "send", count: 10}),
        button(steady ? "tasks.steady_off" : "tasks.steady", {do: "steady", on: !steady}, {class: steady && "main"})),
    row("workers", button("workers.worker", {do: "worker"}), button("workers.dying_worker", {do: "dying_worker"}),
        button("workers.stop_workers", {do: "stop_workers"}, {disabled: !workers}, ` (${workers})`)),
    row("links", links.map(linkChoice)),
    row("mutex", choice("mutex", "", ["cached", "classic"], mode, (wanted) => ({do: "mutex", mode: wanted}))),
    row("all", button("all.heal", {do: "heal"}), button("all.wipe", {do: "wipe"}, {class: "bad"})),
  ];
}

// The buttons with which people use the cluster and break it.

import {el} from "../dom.js";

import {say} from "./language.js";
import {act, sandbox} from "./sandbox.js";

const button = (key, action, properties) =>
    el("button", {title: say(`${key}_means`), onclick: () => act(action), ...properties}, say(key));

// For a node's card.
export function nodeTools(id) {
  const {state, url} = sandbox.state.nodes.find((node) => node.id === id);
  const start = {do: "start", node: id};
  return el("p", {class: "tools"},
      state === "down" ? button("restart", start, {class: "main"}) : button("kill", {do: "kill", node: id}),
      state === "frozen" ? button("thaw", start, {class: "main"})
                         : button("freeze", {do: "freeze", node: id}, {disabled: state === "down"}),
      button("send_here", {do: "send", count: 1, node: id}, {disabled: state === "down"}),
      state === "up" &&
          el("a", {href: url, target: "_blank", title: say("page_means"), "aria-label": say("page_means")}, "↗"));
}

// One of several values. `actionOf` makes the action for a value.
function choice(name, values, chosen, actionOf) {
  return el("span", {class: "choice", role: "group", "aria-label": name}, name && el("b", {}, name),
      values.map((value) => button(value, actionOf(value), {class: value, "aria-pressed": String(value === chosen)})));
}

const row = (key, ...content) => el("div", {class: `row ${key}`}, el("h2", {}, say(key)), el("div", {}, content));

export function panel({links, mutex_mode: mode, steady, workers}) {
  const linkChoice = ({between, state}) =>
      choice(between.join("–"), ["works", "slow", "cut"], state, (wanted) => ({do: "link", between, state: wanted}));
  return [
    row("tasks", button("send_one", {do: "send", count: 1}), button("send_ten", {do: "send", count: 10}),
        button("steady", {do: "steady", on: !steady}, {"aria-pressed": String(steady)})),
    row("workers", button("worker", {do: "worker"}), button("dying_worker", {do: "dying_worker"}),
        el("button", {onclick: () => act({do: "stop_workers"}), disabled: !workers},
            say("stop_workers", {count: workers}))),
    row("links", links.map(linkChoice)),
    row("mutex", choice("", ["cached", "classic"], mode, (wanted) => ({do: "mutex", mode: wanted}))),
    row("all", button("heal", {do: "heal"}), button("wipe", {do: "wipe"}, {class: "bad"})),
  ];
}

// Puts the sandbox's page together: the tally, the nodes' own protocol view, the controls and the tour.

import {el, render} from "../base/dom.js";
import {themeButton, watchTheme} from "../base/theme.js";
import {ProtocolView} from "../protocol/protocol.js";

import {nodeTools, panel} from "./controls.js";
import {language, otherLanguage, say, switchLanguage} from "./language.js";
import {rowOf} from "./presses.js";
import {onChange, sandbox, watch} from "./sandbox.js";
import {tally} from "./tally.js";
import {Tour} from "./tour.js";

const forever = new AbortController().signal;

// As a NodeSource.
const source = {
  feed: (/** @type {ProtocolView} */ view) => watch((events) => view.add(events, false), forever),
  lanes: () => (sandbox.state?.nodes ?? []).map(({id, state, leader}) => ({
    id,
    up: state === "up",
    leads: leader === id,
    why: state === "up" ? undefined : state,
    note: leader ? "" : "no leader",
  })),
  toolsOf: nodeTools,
};

const view = new ProtocolView(source, forever);
const tour = new Tour(view, draw);
const controls = el("section", {class: "panel"});
const guide = el("section", {class: "tour"});
view.stage.prepend(view.controls);
// People who press a button want to see its effect.
/** @type {(event: EventOf<Element>) => unknown} */
const goLive = ({target}) => target.closest("button") && view.pause(false);
for (const part of [view.cards, controls]) part.addEventListener("click", goLive);
document.getElementById("sandbox")?.append(el("div", {class: "bench"}, view.stage, controls),
    el("div", {class: "side"}, guide, el("div", {class: "told"}, view.aside, view.list)));

function draw() {
  const changeLanguage = () => {
    switchLanguage();
    view.redraw();
    draw();
  };
  document.documentElement.lang = language();
  render(document.getElementById("bar"), el("h1", {class: "brand"}, "Fila", el("small", {}, "sandbox")),
      sandbox.state && tally(sandbox.state.tally),
      el("button", {class: "quiet", lang: otherLanguage().code, onclick: changeLanguage}, otherLanguage().name),
      themeButton());
  render(document.getElementById("done"), sandbox.problem && say(sandbox.problem));
  if (!sandbox.state) return;
  view.diagram.tidy = sandbox.state.nodes.length > 3;
  view.diagram.cuts = sandbox.state.cuts;
  view.setPresses(sandbox.state.presses.map(rowOf).reverse());
  render(controls, panel(sandbox.state));
  render(guide, tour.show());
}

onChange(draw, forever);
watchTheme(draw);

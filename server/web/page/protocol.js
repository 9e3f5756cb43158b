// The protocol, live: follows the events of every node that the browser can reach, and lets people move through them.

import {way} from "./api.js";
import {cluster, onChange} from "./cluster.js";
import {Diagram} from "./diagram.js";
import {el, render} from "./dom.js";
import {clock, details} from "./event_details.js";
import {listen} from "./gestures.js";
import {isUp} from "./health.js";
import {History} from "./history.js";
import {follow} from "./live.js";
import {ALGORITHMS} from "./meanings.js";
import {allNodes, standingOf} from "./members.js";
import {Scrubber} from "./scrubber.js";

const RECENT = 1000;  // all that a node keeps
const STORY_MAX = 60;
const ZOOM_STEP = 1.4;
const GLIDE = 0.14;  // the part of the way to the newest event that each frame goes

const still = matchMedia("(prefers-reduced-motion: reduce)");

class ProtocolView {
  paused = false;
  #chosen = new Set(Object.keys(ALGORITHMS).filter((algorithm) => algorithm !== "heartbeat"));
  #history = new History(this.#chosen);
  #story = [];        // the events that tell what happened, newest first
  #open = new Map();  // url → whether its events arrive
  #seen = new Set();  // the ids that have a line

  constructor(main, signal) {
    this.signal = signal;
    const label = "Space-time diagram of the messages between the nodes. The list below tells the same in words.";
    this.canvas = el("canvas", {class: "diagram", tabindex: "0", role: "img", "aria-label": label});
    this.strip = el("canvas", {class: "strip", "aria-hidden": "true"});
    this.diagram = new Diagram(this.canvas, this.#history);
    this.scrubber = new Scrubber(this.strip, this.#history);
    this.controls = el("div", {class: "controls"});
    this.legend = el("div", {class: "legend", role: "group", "aria-label": "Show"});
    this.aside = el("section", {"aria-live": "polite"});
    this.list = el("section", {class: "story"});
    main.append(el("header", {class: "title"}, el("h1", {}, "Protocol"), this.controls),
        el("div", {class: "stage"}, this.legend, this.canvas, this.strip),
        el("div", {class: "pair"}, this.aside, this.list));
    listen(this, signal);
    onChange(() => this.#followNew(), signal);
    this.#followNew();
    this.pause(false);
    this.select(null);
    this.#drawStory();
    requestAnimationFrame((now) => this.#frame(now));
  }

  pause(wanted) {
    this.paused = wanted;
    this.#drawControls();
  }

  // Shows the details of an item; null: of none.
  select(item) {
    this.diagram.selected = item;
    if (item) this.pause(true);
    render(this.aside, details(item));
  }

  zoom(steps) {
    this.diagram.scale(ZOOM_STEP ** steps);
  }

  move(columns) {
    this.goTo(this.diagram.end + columns);
  }

  // Stands still with this column at the end of the picture.
  goTo(column) {
    this.pause(true);
    this.diagram.end = Math.min(this.#history.last, Math.max(this.#history.first + 1, column));
  }

  // Shows or hides the events of an algorithm, and stays at the same moment.
  #toggle(algorithm) {
    const history = this.#history;
    if (!this.#chosen.delete(algorithm)) this.#chosen.add(algorithm);
    const at = history.visible[history.indexAt(this.diagram.end)]?.at;
    history.choose(this.#chosen);
    this.diagram.end = this.paused && at !== undefined ? history.columnOf(at) : history.last;
    this.#drawControls();
  }

  // Learns of nodes while it runs: the first one says where the others are.
  #followNew() {
    for (const url of way.urls) {
      if (this.#open.has(url)) continue;
      this.#open.set(url, false);
      let first = true;
      const onEvents = (events) => {
        this.#history.add(events, first, performance.now());
        first = false;
      };
      const onOpen = (arrives) => {
        if (!arrives) first = true;
        if (this.#open.get(url) === arrives) return;
        this.#open.set(url, arrives);
        this.#drawControls();
      };
      follow(url, {recent: RECENT}, {onEvents, onOpen}, this.signal);
    }
  }

  // The lines of the diagram. A node that has left keeps its line, because its messages are still there.
  #lanes() {
    const nodes = allNodes(cluster.status);
    for (const node of nodes)
      if (standingOf(node) !== "absent") this.#seen.add(node.node_id);
    return [...this.#seen].sort((one, other) => one - other).map((id) => {
      const node = nodes.find((one) => one.node_id === id);
      if (!node) return {id, up: false, leads: false, standing: "absent"};
      return {id, up: isUp(node), leads: id === cluster.status.leader_id, standing: standingOf(node)};
    });
  }

  #frame(now) {
    if (this.signal.aborted) return;
    const {diagram} = this;
    const fresh = this.#history.settle(now).filter((item) => item.telling);
    if (fresh.length) {
      this.#story = [...this.#story, ...fresh].sort((a, b) => b.at - a.at).slice(0, STORY_MAX);
      this.#drawStory();
    }
    if (!this.paused) {
      const rest = this.#history.last - diagram.end;
      // Glide to the newest event, but don't chase it across several screens.
      const jump = still.matches || rest > diagram.columns * 2 || rest < 0.02;
      diagram.end += jump ? rest : rest * GLIDE;
    }
    diagram.draw(this.#lanes());
    this.scrubber.draw(diagram.end - diagram.columns, diagram.end, now);
    requestAnimationFrame((next) => this.#frame(next));
  }

  #drawControls() {
    const button = (text, title, onclick, properties) => el("button", {title, onclick, ...properties}, text);
    const arrive = [...this.#open.values()].filter(Boolean).length;
    render(this.controls,
        button(this.paused ? "Go live" : "Pause", "Space", () => this.pause(!this.paused),
            {class: this.paused ? "main" : ""}),
        button("−", "Key -", () => this.zoom(-1), {"aria-label": "Zoom out"}),
        button("+", "Key +", () => this.zoom(1), {"aria-label": "Zoom in"}),
        arrive < this.#open.size &&
            el("small", {}, `${arrive} of ${this.#open.size} nodes send their events to this page.`));
    render(this.legend, Object.entries(ALGORITHMS).map(([key, name]) => {
      const properties = {"aria-pressed": String(this.#chosen.has(key)), onclick: () => this.#toggle(key)};
      return el("button", properties, el("span", {class: `dot ${key}`}), name);
    }));
  }

  #drawStory() {
    const line = (item) => {
      const onclick = () => {
        this.select(item);
        this.goTo(this.#history.columnOf(item.at) + this.diagram.columns / 2);
      };
      return el("li", {},
          el("button", {onclick}, el("span", {class: `dot ${item.algorithm}`}), el("time", {}, clock(item)),
              el("span", {}, el("b", {}, `Node ${item.node}`), ` ${item.did}`)));
    };
    render(this.list, el("h2", {}, "What happened"),
        this.#story.length ? el("ol", {}, this.#story.map(line))
                           : el("p", {class: "empty"}, "Nothing yet. Stop a node to see an election."));
  }
}

export const protocol = {
  title: "Protocol",
  name: "protocol",
  show: (main, _, signal) => new ProtocolView(main, signal),
};

// The protocol, live: shows the nodes' events, and lets people move through them.

import {el, render} from "../base/dom.js";
import {t} from "../base/translation.js";

import {Diagram} from "./diagram.js";
import {clock, details} from "./event_details.js";
import {listen} from "./gestures.js";
import {History} from "./history.js";
import {ALGORITHMS, didOf, shortId} from "./meanings.js";
import {nodeCards} from "./node_cards.js";
import {NodeSource} from "./node_source.js";
import {Scrubber} from "./scrubber.js";
import {isStep, trailOf} from "./task_trail.js";

const STORY_MAX = 60;
const ZOOM_STEP = 1.4;
const GLIDE = 0.14;              // the part of the way to the newest event that each frame goes
const TRAIL_MILLISECONDS = 250;  // between two searches for the task that is followed
const NO_ELECTION = "These nodes remember no election.";
const PAUSED = "The diagram and the logs stand still.";
const LABEL = "Space-time diagram of the messages between the nodes. The list below tells the same in words.";
const COLUMNS_BESIDE = 4;  // on each side of an election
// The others would soon push an election out of sight.
export const SHOWN_AT_FIRST =
    Object.keys(ALGORITHMS).filter((algorithm) => !["heartbeat", "clock"].includes(algorithm));

const still = matchMedia("(prefers-reduced-motion: reduce)");

// Its owner puts `controls`, `stage`, `aside` and `list` on the page. `source` is like a NodeSource, and can have
// `toolsOf(id)` for the nodes' cards.
export class ProtocolView {
  paused = false;
  #chosen = new Set(SHOWN_AT_FIRST);
  history = new History(this.#chosen);
  #story = [];   // the events that tell what happened, newest first
  #task = null;  // the one that is followed: { queue, task_id }, or {} for the next one
  #presses = [];
  #trailAt = 0;
  #note = "";
  #cardsShown = "";

  constructor(source, signal) {
    this.source = source;
    this.signal = signal;
    this.canvas = el("canvas", {class: "diagram", tabindex: "0", role: "img"});
    this.strip = el("canvas", {class: "strip", "aria-hidden": "true"});
    this.diagram = new Diagram(this.canvas, this.history);
    this.scrubber = new Scrubber(this.strip, this.history);
    this.controls = el("div", {class: "controls"});
    this.legend = el("div", {class: "legend", role: "group"});
    this.cards = el("div", {class: "cards"});
    this.stage = el("div", {class: "stage"}, this.legend, this.canvas, this.strip, this.cards);
    this.aside = el("section", {class: "details", "aria-live": "polite"});
    this.list = el("section", {class: "story"});
    listen(this, signal);
    source.feed(this, signal);
    this.redraw();
    requestAnimationFrame((now) => this.#frame(now));
  }

  // Writes all texts again. Call it when the translation has changed.
  redraw() {
    this.canvas.setAttribute("aria-label", t(LABEL));
    this.legend.setAttribute("aria-label", t("Show"));
    this.#cardsShown = "";
    this.select(this.diagram.selected);
    this.#drawControls();
    this.#drawStory();
  }

  // Takes events of one node, as History does.
  add(events, first) {
    this.history.add(events, first, performance.now());
  }

  // Lists buttons that people pressed among the events: [{ when, where, label }], newest first.
  setPresses(presses) {
    if (JSON.stringify(presses) === JSON.stringify(this.#presses)) return;
    this.#presses = presses;
    this.#drawStory();
  }

  // Says something beside the controls.
  tell(note) {
    this.#note = note;
    this.#drawControls();
  }

  pause(wanted) {
    this.paused = wanted;
    if (!wanted) this.select(null);
    this.#drawControls();
  }

  // Shows the details of an item; null: of none.
  select(item) {
    this.diagram.selected = item;
    if (item) this.pause(true);
    this.aside.classList.toggle("chosen", Boolean(item));
    render(this.aside, details(item, (task) => this.follow(task)));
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
    this.diagram.end = Math.min(this.history.last, Math.max(this.history.first + 1, column));
  }

  // Shows these algorithms, and stays at the same moment.
  choose(algorithms) {
    const {history, diagram} = this;
    const at = history.placeOf(diagram.end);
    if (this.#task) diagram.resetZoom();
    this.#task = null;
    this.#chosen = new Set(algorithms);
    history.choose(this.#chosen);
    diagram.end = this.paused && at !== undefined ? history.columnOf(at) : history.last;
    this.#drawControls();
  }

  showLastElection() {
    const election = this.history.lastElection();
    if (!election) return this.tell(NO_ELECTION);
    if (this.#note === NO_ELECTION) this.tell("");
    this.choose([...this.#chosen, "election"]);
    this.select(null);
    const [from, to] = [election.from, election.to].map((at) => this.history.columnOf(at));
    this.diagram.fit(to - from + 2 * COLUMNS_BESIDE);
    this.goTo(to + COLUMNS_BESIDE);
  }

  // Shows only what belongs to a task. Without one, that is the newest task, or else the next.
  follow(task) {
    this.#task = task ?? {};
    this.#trailAt = -Infinity;
    this.pause(false);
  }

  #findTrail(now) {
    const {history, diagram} = this;
    this.#trailAt = now;
    if (!this.#task.task_id) {
      this.#task = history.items.findLast((item) => item.name === "task_step")?.fields ?? {};
      this.#drawControls();
    }
    const before = history.visible;
    const trail = this.#task.task_id ? trailOf(history.items, this.#task) : [];
    if (trail.length === before.length && trail.every((item, i) => item === before[i])) return;
    history.choose(this.#chosen, trail);
    this.#drawControls();
    if (this.paused) return;
    diagram.fit(history.last - history.first + 2);
    diagram.end = history.last;
  }

  #frame(now) {
    if (this.signal.aborted) return;
    const {diagram, history} = this;
    const fresh = history.settle(now).filter((item) => item.telling);
    if (fresh.length) {
      // A node without a majority calls one election after the other.
      const isNew = (item, i, all) => item.name !== "election_start" ||
          all.find((older, j) => j > i && older.node === item.node)?.name !== item.name;
      this.#story =
          [...this.#story, ...fresh].sort((a, b) => b.when - a.when || b.at - a.at).filter(isNew).slice(0, STORY_MAX);
      this.#drawStory();
    }
    if (this.#task && now - this.#trailAt > TRAIL_MILLISECONDS) this.#findTrail(now);
    if (!this.paused) {
      const rest = history.last - diagram.end;
      // Glide to the newest event, but don't chase it across several screens.
      const jump = still.matches || rest > diagram.columns * 2 || rest < 0.02;
      diagram.end += jump ? rest : rest * GLIDE;
    }
    const lanes = this.source.lanes();
    diagram.draw(lanes);
    this.scrubber.draw(diagram.end - diagram.columns, diagram.end, now);
    this.#drawCards(lanes);
    requestAnimationFrame((next) => this.#frame(next));
  }

  // As of the chosen item, or of the end of the picture.
  #drawCards(lanes) {
    const {diagram, history} = this;
    const place = !this.paused ? Infinity : diagram.selected?.at ?? history.placeOf(Math.floor(diagram.end));
    const nodes = lanes.map((lane) => {
      const state = diagram.states.get(lane.id);
      const down = state === "down" || state === lane.why;
      const log = history.states.logOf(lane.id, place) ?? (this.paused ? undefined : lane.log);
      return {id: lane.id, state, log, section: down ? undefined : history.states.sectionOf(lane.id, place)};
    });
    const shown = JSON.stringify([nodes, lanes]);
    if (shown === this.#cardsShown) return;
    this.#cardsShown = shown;
    this.canvas.style.setProperty("--lanes", lanes.length);
    render(this.cards, nodeCards(nodes.map((node) => ({...node, tools: this.source.toolsOf?.(node.id)}))));
  }

  #drawControls() {
    const button = (text, title, onclick, properties) =>
        el("button", {title: title && t(title), onclick, ...properties}, t(text));
    render(this.controls,
        button(this.paused ? "Go live" : "Pause", "Space", () => this.pause(!this.paused),
            {class: this.paused ? "main" : ""}),
        button("−", "Key -", () => this.zoom(-1), {"aria-label": t("Zoom out")}),
        button("+", "Key +", () => this.zoom(1), {"aria-label": t("Zoom in")}),
        button("Last election", undefined, () => this.showLastElection()),
        button("Follow a task", "Shows only the messages of the newest task", () => this.follow()),
        el("small", {}, t(this.#note) || (this.paused && t(PAUSED))));
    render(this.legend, this.#task ? this.#following() : Object.keys(ALGORITHMS).map((key) => this.#switchOf(key)));
  }

  #switchOf(algorithm) {
    const isOn = this.#chosen.has(algorithm);
    const onclick = () =>
        this.choose(isOn ? [...this.#chosen].filter((one) => one !== algorithm) : [...this.#chosen, algorithm]);
    return el("button", {"aria-pressed": String(isOn), onclick}, el("span", {class: `dot ${algorithm}`}),
        t(ALGORITHMS[algorithm]));
  }

  #following() {
    const {queue, task_id: id} = this.#task;
    const steps = this.history.visible.filter(isStep).map((item) => didOf(item).split(" ", 1)[0]).join(", ") ||
        t("waiting for its next step");
    const text = id ? [t("Following "), el("b", {}, shortId(id)), t(" in {queue}: {steps}", {queue, steps})]
                    : t("Waiting for a task. With tokens, this needs the permission admin for its queue.");
    return [
      el("p", {class: "following"}, text),
      el("button", {class: "quiet", onclick: () => this.choose(this.#chosen)}, t("Show everything"))
    ];
  }

  #drawStory() {
    const line = (item) => {
      const onclick = () => {
        this.choose([...this.#chosen, item.algorithm]);
        this.select(item);
        this.goTo(this.history.columnOf(item.at) + this.diagram.columns / 2);
      };
      return el("li", {},
          el("button", {onclick}, el("span", {class: `dot ${item.algorithm}`}),
              el("time", {}, clock(item.received ? item.when : item.time)),
              el("span", {}, el("b", {}, t("Node {id}", {id: item.node})), ` ${didOf(item)}`)));
    };
    const pressLine = ({when, where, label}) => {
      const column = () => this.history.visible.findLast((item) => item.when < when)?.column ?? 0;
      const onclick = () => this.goTo(column() + this.diagram.columns / 2);
      return el("li", {class: "press"},
          el("button", {onclick}, el("span", {class: "dot"}), el("time", {}, clock(when)),
              el("span", {}, el("b", {}, where), " ", el("kbd", {}, label))));
    };
    // Within a millisecond, a press is the cause.
    const rows = [...this.#story, ...this.#presses].sort((a, b) => Math.floor(b.when) - Math.floor(a.when));
    render(this.list, el("h2", {}, t("What happened")),
        rows.length ? el("ol", {}, rows.map((row) => (row.label ? pressLine(row) : line(row))))
                    : el("p", {class: "empty"}, t("Nothing yet. Stop a node to see an election.")));
  }
}

export const protocol = {
  title: "Protocol",
  name: "protocol",
  show(main, {query}, signal) {
    const view = new ProtocolView(new NodeSource(), signal);
    const before = "Messages are shown from the moment when you opened this view. Of the time before, the nodes only " +
        "remember events.";
    main.append(el("header", {class: "title"}, el("h1", {}, "Protocol"), view.controls),
        el("div", {class: "watch"}, view.stage,
            el("div", {}, view.aside, el("p", {class: "hint help"}, before), view.list)));
    if (query.has("task")) view.follow({queue: query.get("queue"), task_id: query.get("task")});
  },
};

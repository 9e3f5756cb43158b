// The guided tour: shows a step, runs its moves, and ticks each one off when its result has really been seen.

import {el} from "../base/dom.js";
import {fill} from "../base/translation.js";
import {SHOWN_AT_FIRST} from "../protocol/protocol.js";

import {say, words} from "./language.js";
import {press} from "./presses.js";
import {act, stateNow, until} from "./sandbox.js";
import {STEPS} from "./steps.js";
import {askToWipe} from "./wipe.js";

const NAMES = Object.keys(STEPS);

// What the moves of one step can do. All waiting ends when `signal` aborts.
export class Scene {
  signal = new AbortController().signal;
  /** @type {Set<Item>} */
  known = new Set();
  tally = stateNow().tally;

  /** @param {ProtocolView} view */
  constructor(view) {
    this.view = view;
    this.ids = stateNow().nodes.map((node) => node.id);
    this.top = Math.max(...this.ids);  // it leads when all is well
  }

  // From now on, `saw` and `tally` are about what comes later. Earlier events can still be on their way to the diagram.
  async mark() {
    const {history} = this.view;
    const readAt = await this.until(() => performance.now());
    await this.until(() => history.waitingSince > readAt);
    this.known = new Set(history.items);
    this.tally = stateNow().tally;
  }

  /** @type {(...actions: box.Action[]) => Promise<string[]>} */
  async act(...actions) {
    const tasks = await act(...actions);
    if (!tasks) throw new DOMException("The reader was told why.", "AbortError");
    this.signal.throwIfAborted();
    return tasks;
  }

  /** @type {<T>(condition: (state: box.State) => T|false|undefined) => Promise<T>} */
  until(condition) {
    return until(condition, this.signal);
  }

  // Resolves with the first event of this name that passes the test.
  /** @type {(name: string, test?: (item: Item) => unknown) => Promise<Item>} */
  saw(name, test = () => true) {
    return this.until(
        () => this.view.history.items.find((item) => item.name === name && !this.known.has(item) && test(item)));
  }

  // Sends tasks, and waits for their receipts.
  /** @type {(options?: {node?: number, count?: number}) => Promise<string[]>} */
  async send(options = {}) {
    const tasks = await this.act({do: "send", count: 1, ...options});
    await this.confirmed();
    return tasks;
  }

  confirmed() {
    return this.until(({tally}) => !tally.unconfirmed);
  }

  settled() {
    return this.until(({nodes}) => nodes.every((node) => node.leader === this.top));
  }

  // Repairs what earlier steps or the reader have broken.
  /** @type {(mode: string) => Promise<void>} */
  async reset(mode) {
    await this.act({do: "steady", on: false}, {do: "stop_workers"}, {do: "mutex", mode}, {do: "heal"});
    await this.settled();
    await this.until(({workers, tally}) => !workers && !tally.unconfirmed);
    this.live(SHOWN_AT_FIRST);
    await this.mark();
  }

  /** @type {(algorithms: string[]) => void} */
  live(algorithms) {
    this.view.choose(algorithms);
    this.view.diagram.resetZoom();
    this.view.pause(false);
  }

  /** @type {(task: string) => void} */
  follow(task) {
    this.view.follow({queue: "sandbox", task_id: task});
  }

  // Stops the picture at an event, and explains it.
  /** @type {(item: Item) => void} */
  point(item) {
    const {view} = this;
    view.select(item);
    view.goTo(view.history.columnOf(item.at) + view.diagram.columns / 2);
  }
}

export class Tour {
  #step = Math.max(0, NAMES.indexOf(location.hash.slice(1)));
  #seen = 0;  // of the step's moves
  /** @type {Scene?} */
  #scene = null;
  /** @type {AbortController?} */
  #running = null;  // while a move runs

  /** @param {ProtocolView} view @param {() => void} redraw */
  constructor(view, redraw) {
    this.view = view;
    this.redraw = redraw;
  }

  /** @type {(step: number) => void} */
  #go(step) {
    this.#running?.abort();
    [this.#step, this.#seen, this.#running] = [step, 0, null];
    history.replaceState(null, "", `#${NAMES[step]}`);
    this.redraw();
  }

  // The first move begins the step anew.
  /** @type {(index: number) => Promise<void>} */
  async #run(index) {
    const {moves, mode = "cached"} = STEPS[NAMES[this.#step]];
    this.#running?.abort();
    const running = this.#running = new AbortController();
    this.#seen = index;
    if (index === 0 || !this.#scene) this.#scene = new Scene(this.view);
    const scene = this.#scene;
    scene.signal = running.signal;
    this.redraw();
    try {
      await scene.act(press(`tour.${NAMES[this.#step]}.${index}`));
      if (index === 0) await scene.reset(mode);
      await moves[index](scene);
      this.#seen = index + 1;
    } catch (error) {
      if (error.name !== "AbortError") throw error;
    } finally {
      if (this.#running === running) this.#running = null;
      this.redraw();
    }
  }

  show() {
    const [step, seen] = [this.#step, this.#seen];
    const {title, text, moves} = words().tour[NAMES[step]];
    /** @type {(sentence: string) => string} */
    const filled = (sentence) => fill(sentence, {top: stateNow().nodes.length});
    // Only the newest move says what to look at.
    const current = this.#running ? seen : seen - 1;
    /** @type {(texts: string[], i: number) => Content} */
    const move = ([label, look], i) => el("li", {class: i < seen ? "seen"
          : i === current                                        ? "running"
                                                                 : ""},
        el("button", {
          class: i === seen && !this.#running ? "main" : "",
          disabled: i > 0 && (i !== seen || Boolean(this.#running)),
          onclick: () => (i === STEPS[NAMES[step]].wipingMove ? askToWipe(() => this.#run(i)) : this.#run(i)),
        },
            filled(label)),
        el("span", {class: "mark"}, i < seen ? say("seen") : i === current && say("watching")),
        i === current && this.#running && el("small", {class: "late"}, say("late")),
        i === current && el("p", {class: "look", role: "status"}, filled(look)));
    /** @type {(key: string, by: number, properties?: object) => Content} */
    const turn = (key, by, properties) =>
        el("button", {disabled: !NAMES[step + by], onclick: () => this.#go(step + by), ...properties}, say(key));
    return [
      el("header", {}, el("small", {}, say("step", {number: step + 1, count: NAMES.length})), turn("back", -1),
          turn("next", 1, {class: seen === moves.length && NAMES[step + 1] ? "main" : ""})),
      el("h2", {}, title),
      el("p", {}, filled(text)),
      el("ol", {"data-key": NAMES[step]}, moves.map(move)),
    ];
  }
}

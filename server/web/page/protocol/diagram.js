// Draws the space-time diagram: each node a line, each message an arrow from its sending to its receipt.
//
// Only what is in sight is drawn, so the number of events does not matter. On narrow screens, time runs down.

import {t} from "../base/translation.js";

import {drawLabels} from "./arrow_labels.js";
import {relatedTo} from "./causes.js";
import {drawCut} from "./cut_links.js";
import {LabelSpace} from "./label_space.js";
import {didOf, labelOf} from "./meanings.js";
import {fit, palette} from "./palette.js";

const GUTTER = 72;          // for the names of the nodes
const EDGE = 56;            // across, before the first line
const CLOCK_EDGE = 104;     // instead, if the times stand there
const LAST_EDGE = 42;       // after the last line
const AHEAD = 28;           // between the newest event and the edge
const MARGIN_COLUMNS = 80;  // arrows that begin or end this far out of sight are still drawn
const ZOOM = {
  min: 3,
  max: 60,
  start: 24,
  labels: 10  // from here on
};
const HIT_PIXELS = 9;
const RELATED_ITEMS_MAX = 3000;  // so far before and after the selected one, causes and effects are shown
const UNRELATED_ALPHA = 0.16;
// Two places for the words of an event, from its node's line. Those of the outer lines are out of the arrows' way.
const LABEL_PIXELS = {
  first: [-10, -24],
  inner: [-8, 17],
  last: [19, 34]
};
const CUT_LABEL_PIXELS = LABEL_PIXELS.last[1];  // cut links share this place with the events
const CUT_PIXELS = 6;                           // between an event and a cut that follows it
// An arrow next to these says the same.
const UNLABELLED = new Set(["commit_learned", "request_cs", "reply_cs", "flush_postponed"]);
const TIME_PIXELS = 130;
const CLOCK = new Intl.DateTimeFormat(
    "en-GB", {hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 2});
const FONT = "12px system-ui, sans-serif";

export class Diagram {
  zoom = ZOOM.start;  // pixels per column
  end = 0;            // the column at the end of the picture
  length = 0;         // in pixels along the time, as last drawn
  selected = null;
  hovered = null;
  tidy = false;  // whether the arrows' labels also stay clear of the words of events
  cuts = [];     // { time_ms, links }, in order: from each time on, exactly these links were cut

  constructor(canvas, history) {
    this.canvas = canvas;
    this.history = history;
  }

  get columns() {
    return Math.max(1, (this.length - GUTTER - AHEAD) / this.zoom);
  }

  scale(factor) {
    this.zoom = Math.min(ZOOM.max, Math.max(ZOOM.min, this.zoom * factor));
  }

  // Zooms so that this many columns are in sight, as far as their labels stay readable.
  fit(columns) {
    this.zoom = Math.min(ZOOM.max, Math.max(ZOOM.labels, (this.length - GUTTER - AHEAD) / columns));
  }

  resetZoom() {
    this.zoom = ZOOM.start;
  }

  // `nodes`: { id, up, leads, standing, why, note } in the order of their lines. `why` can replace the word "down",
  // and `note` is about a node that is up.
  draw(nodes) {
    const {context, width, height} = fit(this.canvas);
    this.down = width < 560;
    this.length = this.down ? height : width;
    const across = this.down ? width : height;
    const first = this.down ? CLOCK_EDGE : EDGE;
    const space = (across - first - LAST_EDGE) / Math.max(1, nodes.length - 1);
    this.lanes = new Map(nodes.map((node, i) => [node.id, nodes.length === 1 ? across / 2 : first + i * space]));
    this.context = context;
    this.colors = palette();
    context.font = FONT;
    context.lineCap = "round";
    const from = this.history.indexAt(Math.floor(this.end - this.columns) - MARGIN_COLUMNS);
    const to = this.history.indexAt(Math.ceil(this.end) + MARGIN_COLUMNS);
    this.shown = this.history.visible.slice(from, to);
    this.#remember(nodes);
    this.#drawLines(nodes);
    this.#drawCuts();
    this.#drawTimes();
    this.#relate();
    this.#drawArrows();
    // The words of events win: they either take their space first, or cover the labels.
    this.space = new LabelSpace();
    if (this.tidy) this.#drawEvents();
    if (this.zoom >= ZOOM.labels) this.#drawLabels();
    if (!this.tidy) this.#drawEvents();
    if (this.hovered && this.hovered !== this.selected) this.#drawChosen(this.hovered);
    if (this.selected) this.#drawChosen(this.selected);
    this.#drawNames(nodes);
  }

  // Finds who led and who was down, and which of them at the end of the picture.
  #remember(nodes) {
    const {history} = this;
    const newest = history.placeOf(history.last);
    this.terms = history.lives.terms();
    this.voteless = history.lives.voteless(nodes.filter((node) => node.standing).map(({id}) => id));
    this.silences = newest === undefined
        ? []
        : history.lives.silences(nodes.filter((node) => !node.up && !node.standing).map(({id}) => id), newest);
    const at = this.selected?.at ?? history.placeOf(Math.floor(this.end));
    const during = (spans, id) => spans.some((span) => span.id === id && span.from <= at && at < span.to);
    const live = !this.selected && this.end > history.last - 1;
    this.states = new Map(nodes.map(({id, up, leads, standing, why = "down", note = ""}) => {
      if (live) return [id, standing ?? (!up ? why : leads ? "leads" : note)];
      if (during(this.voteless, id)) return [id, "no vote"];
      return [id, during(this.silences, id) ? why : during(this.terms, id) ? "leads" : ""];
    }));
  }

  // Finds what the selected item has to do with.
  #relate() {
    const {selected, history} = this;
    if (this.relatedWith?.selected === selected && this.relatedWith.version === history.version) return;
    this.relatedWith = {selected, version: history.version};
    const around = selected ? history.indexAt(selected.column) : 0;
    const items = history.visible.slice(Math.max(0, around - RELATED_ITEMS_MAX), around + RELATED_ITEMS_MAX);
    this.isRelated = selected ? relatedTo(selected, items) : () => true;
  }

  // Where an event is: [x, y].
  #point(column, node) {
    const along = this.length - AHEAD - (this.end - column) * this.zoom;
    const across = this.lanes.get(node) ?? -100;
    return this.down ? [across, along] : [along, across];
  }

  #segment(from, to) {
    this.context.moveTo(...from);
    this.context.lineTo(...to);
  }

  #along(start, end, across) {
    this.#segment(this.down ? [across, start] : [start, across], this.down ? [across, end] : [end, across]);
  }

  // Where a column is along the time, or else the nearest edge of the picture.
  #inSight(column) {
    return Math.min(this.length, Math.max(GUTTER, this.length - AHEAD - (this.end - column) * this.zoom));
  }

  // A part of a node's line, between two places in the order of events.
  #part(id, from, to) {
    const place = (at) => (Number.isFinite(at) ? this.history.columnOf(at) : at);
    const [start, end] = [this.#inSight(place(from)), this.#inSight(place(to))];
    if (end <= start) return;
    this.context.beginPath();
    this.#along(start, end, this.lanes.get(id));
    this.context.stroke();
  }

  // Thick while the node leads, dashed while it has no vote, dotted while it is down.
  #drawLines(nodes) {
    const {context, colors} = this;
    const stroke = (color, width, dash, draw) => {
      context.strokeStyle = color;
      context.lineWidth = width;
      context.setLineDash(dash);
      draw();
    };
    for (const {id} of nodes) stroke(colors.line, 1.5, [], () => this.#part(id, -Infinity, Infinity));
    for (const {id, from, to} of this.terms) stroke(colors.accent, 3, [], () => this.#part(id, from, to));
    for (const {id, from, to} of this.silences) {
      stroke(colors.paper, 5, [], () => this.#part(id, from, to));
      stroke(colors.bad, 1.5, [2, 6], () => this.#part(id, from, to));
    }
    for (const {id, from, to} of this.voteless) {
      stroke(colors.paper, 5, [], () => this.#part(id, from, to));
      stroke(colors.members, 1.5, [8, 7], () => this.#part(id, from, to));
    }
    context.setLineDash([]);
  }

  #drawCuts() {
    // Just after the last event before that time.
    const alongAt = (time) => {
      const column = this.shown.findLast((item) => item.when < Math.floor(time))?.column ?? -Infinity;
      return this.#inSight(column + Math.min(0.5, CUT_PIXELS / this.zoom));
    };
    const edges = [...this.cuts.map((cut) => alongAt(cut.time_ms)), this.length];
    const periods = this.cuts.map(({links}, i) => ({links, start: edges[i], end: edges[i + 1]}))
                        .filter(({links, start, end}) => links.length && start < end);
    const {lanes, down} = this;
    const labelAt = Math.max(...lanes.values()) + CUT_LABEL_PIXELS;
    this.cutLabelsEnd = 0;
    for (const period of periods)
      this.cutLabelsEnd = drawCut(this.context, period, {lanes, down, labelAt, color: this.colors.bad});
  }

  #drawTimes() {
    const {context, colors} = this;
    context.fillStyle = colors.soft;
    let free = GUTTER;
    let newest = 0;  // the order is Lamport's, so an event of a node that is cut off can stand before earlier ones
    for (const item of this.shown) {
      const [x, y] = this.#point(item.column, item.node);
      const along = this.down ? y : x;
      if (!(item.time >= newest) || along < free || along > this.length) continue;
      const text = CLOCK.format(item.time);
      if (this.down)
        context.fillText(text, 4, along + 4);
      else if (along + 74 < this.length)
        context.fillText(text, along, 14);
      free = along + TIME_PIXELS;
      newest = item.time;
    }
  }

  // Both ends of a message. One is unknown if the message was lost or is on its way, or if that node can't be asked.
  #ends(item) {
    const {twin} = item;
    const send = item.sent ? item : twin;
    const receipt = item.sent ? twin : item;
    const from = Number(send?.node ?? receipt.fields.from);
    const to = Number(receipt?.node ?? send.fields.to);
    const start =
        this.#point(send ? Math.min(send.column, receipt ? receipt.column - 0.5 : Infinity) : receipt.column - 1, from);
    const end = this.#point(receipt?.column ?? send.column + 1, to);
    return {start, end, whole: Boolean(twin)};
  }

  // Each message once: at its receipt, if that is known. Leaves out those to a node that never came.
  #messages() {
    return this.shown.filter(
        (item) => item.message && !(item.sent && (item.twin || !this.lanes.has(Number(item.fields.to)))));
  }

  #drawLabels() {
    const along = this.down ? 1 : 0;
    const isInSight = ({start, end}) => end[along] > 0 && start[along] < this.length + GUTTER;
    const inSight = this.#messages().map((item) => ({item, ...this.#ends(item)})).filter(isInSight);
    const arrows = inSight.map(({item, start, end}) => ({
      start,
      end,
      text: labelOf(item.fields),
      color: this.colors[item.algorithm],
      alpha: this.isRelated(item) ? 1 : UNRELATED_ALPHA * 2,
    }));
    drawLabels(this.context, arrows,
        {lanes: [...this.lanes.values()], down: this.down, paper: this.colors.paper, space: this.space});
  }

  #drawArrows() {
    const {context, colors} = this;
    const groups = new Map();
    for (const item of this.#messages()) {
      const key = `${item.algorithm} ${item.twin ? "whole" : "half"} ${this.isRelated(item)}`;
      if (!groups.has(key)) groups.set(key, []);
      groups.get(key).push(item);
    }
    for (const [key, items] of groups) {
      const [algorithm, ends, related] = key.split(" ");
      const half = ends === "half";
      context.strokeStyle = context.fillStyle = colors[algorithm];
      context.globalAlpha = related === "false" ? UNRELATED_ALPHA
          : half                                ? 0.35
          : algorithm === "heartbeat"           ? 0.6
                                                : 0.95;
      context.lineWidth = 1.5;
      context.setLineDash(half ? [3, 4] : []);
      context.beginPath();
      for (const item of items) {
        const {start, end} = this.#ends(item);
        this.#segment(start, end);
      }
      context.stroke();
      context.setLineDash([]);
      if (!half) this.#drawHeads(items);
    }
    context.globalAlpha = 1;
  }

  #drawHeads(items) {
    const size = Math.min(7, 3 + this.zoom / 4);
    this.context.beginPath();
    for (const item of items) {
      const {start, end: [x, y]} = this.#ends(item);
      const angle = Math.atan2(y - start[1], x - start[0]);
      this.context.moveTo(x, y);
      this.context.lineTo(x - size * Math.cos(angle - 0.4), y - size * Math.sin(angle - 0.4));
      this.context.lineTo(x - size * Math.cos(angle + 0.4), y - size * Math.sin(angle + 0.4));
    }
    this.context.fill();
  }

  // Events that no message carries: a mark on the line, with its words where there is room.
  #drawEvents() {
    const {context, colors} = this;
    const free = new Map();
    const ids = [...this.lanes.keys()];
    free.set(`${ids.at(-1)} ${CUT_LABEL_PIXELS}`, this.cutLabelsEnd);
    for (const item of this.shown) {
      if (item.message) continue;
      const [x, y] = this.#point(item.column, item.node);
      context.fillStyle = colors[item.algorithm];
      context.globalAlpha = this.isRelated(item) ? 1 : UNRELATED_ALPHA * 2;
      context.beginPath();
      context.arc(x, y, item.logged ? 5 : 3, 0, 7);
      context.fill();
      if (UNLABELLED.has(item.name) || this.down || x < GUTTER || x > this.length) continue;
      const did = didOf(item);
      const wide = context.measureText(did).width;
      const left = Math.min(x - 4, this.length - wide);
      const line = item.node === ids[0] ? "first" : item.node === ids.at(-1) ? "last" : "inner";
      const side = LABEL_PIXELS[line].find((by) => left >= (free.get(`${item.node} ${by}`) ?? 0));
      if (side === undefined) continue;
      context.fillStyle = colors.paper;  // so that arrows don't cross the words
      context.fillRect(left - 2, y + side - 11, wide + 4, 15);
      context.fillStyle = colors[item.algorithm];
      context.fillText(did, left, y + side);
      this.space.take({middle: [left + wide / 2, y + side - 4], width: wide});
      free.set(`${item.node} ${side}`, left + wide + 8);
    }
    context.globalAlpha = 1;
  }

  #drawChosen(item) {
    const {context, colors} = this;
    context.strokeStyle = context.fillStyle = colors[item.algorithm];
    context.lineWidth = 3.5;
    const points =
        item.message ? [this.#ends(item).start, this.#ends(item).end] : [this.#point(item.column, item.node)];
    if (item.message) {
      context.beginPath();
      this.#segment(...points);
      context.stroke();
    }
    for (const [x, y] of points) {
      context.beginPath();
      context.arc(x, y, 6, 0, 7);
      context.fill();
    }
  }

  // Over everything else, so that arrows pass behind the names.
  #drawNames(nodes) {
    const {context, colors} = this;
    context.fillStyle = colors.paper;
    if (this.down)
      context.fillRect(0, 0, this.canvas.clientWidth, 34);
    else
      context.fillRect(0, 24, GUTTER - 6, this.canvas.clientHeight);
    context.textAlign = this.down ? "center" : "left";
    for (const node of nodes) {
      const across = this.lanes.get(node.id);
      const [x, y] = this.down ? [across, 16] : [0, across];
      const state = this.states.get(node.id);
      const down = state === "down" || state === node.why;
      context.fillStyle = down ? colors.bad : colors.ink;
      context.font = `600 13px system-ui, sans-serif`;
      context.fillText(t("Node {id}", node), x, y);
      context.font = FONT;
      context.fillStyle = down ? colors.bad : colors.soft;
      context.fillText(t(state), x, y + 15);
    }
    context.textAlign = "left";
  }

  // What is at this place of the canvas, or null.
  itemAt(x, y) {
    let best = null;
    let least = HIT_PIXELS;
    for (const item of this.shown ?? []) {
      if (item.message && item.sent && item.twin) continue;
      const point = this.#point(item.column, item.node);
      const {start, end} = item.message ? this.#ends(item) : {start: point, end: point};
      // Marks lie over the arrows, so they win.
      const far = distance([x, y], start, end) + (item.message ? 1 : 0);
      if (far < least) [best, least] = [item, far];
    }
    return best;
  }
}

// From a point to the segment between two others.
function distance([x, y], [x1, y1], [x2, y2]) {
  const [dx, dy] = [x2 - x1, y2 - y1];
  const share = Math.min(1, Math.max(0, ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1)));
  return Math.hypot(x - x1 - share * dx, y - y1 - share * dy);
}

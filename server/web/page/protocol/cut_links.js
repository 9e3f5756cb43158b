// Draws a period in which links were cut: a tint over the diagram, and a crossed-out line for each of the links.

import {t} from "../base/translation.js";

const APART_PIXELS = 12;  // between two links
const CROSS_PIXELS = 4;
const TINT_ALPHA = 0.09;
const SQUEEZE_MAX = 1.5;

/** @typedef {(along: number, across: number) => Point} ToPoint */
/** @typedef {{start: number, end: number, links: number[][]}} Period */
/** @typedef {{lanes: Map<number, number>, down: boolean, labelAt: number, color: string}} Layout */

/** @type {(context: CanvasRenderingContext2D, point: ToPoint, along: number, ends: number[], cross: number) => void} */
function drawLink(context, point, along, [one, other], cross) {
  /** @type {(dash: number[], from: Point, to: Point) => void} */
  const line = (dash, from, to) => {
    context.setLineDash(dash);
    context.beginPath();
    context.moveTo(...point(...from));
    context.lineTo(...point(...to));
    context.stroke();
  };
  line([2, 5], [along, one], [along, other]);
  for (const end of [one, other]) context.fillRect(...point(along - 3, end - 3), 6, 6);
  for (const by of [-CROSS_PIXELS, CROSS_PIXELS])
    line([], [along - by, cross - CROSS_PIXELS], [along + by, cross + CROSS_PIXELS]);
}

// `start`, `end`: in pixels along the time. `links`: pairs of ids, the lower one first. `lanes`: id → where its line
// is. `down`: whether time runs down. `labelAt`: where the words stand, across. Returns where they end.
/** @type {(context: CanvasRenderingContext2D, period: Period, layout: Layout) => number} */
export function drawCut(context, {start, end, links}, {lanes, down, labelAt, color}) {
  /** @type {ToPoint} */
  const point = (along, across) => (down ? [across, along] : [along, across]);
  const [first, second] = lanes.values();
  context.save();
  context.fillStyle = context.strokeStyle = color;
  context.lineWidth = 2;
  context.globalAlpha = TINT_ALPHA;
  context.fillRect(...point(start, first), ...point(end - start, labelAt + 5 - first));
  context.globalAlpha = 1;
  const apart = Math.min(APART_PIXELS, (end - start) / links.length);
  links.forEach((link, i) => {
    const ends = link.map((id) => lanes.get(id) ?? NaN);
    drawLink(context, point, start + i * apart, ends, ends[0] + (second - first) / 2);
  });
  const names = links.map((link) => link.join("–")).join(", ");
  const text = [t(links.length > 1 ? "links {names} cut" : "link {names} cut", {names}), names].find(
      (one) => context.measureText(one).width < (end - start) * SQUEEZE_MAX);
  context.translate(...point(start + 2, down ? labelAt - 8 : labelAt));
  if (down) context.rotate(Math.PI / 2);
  if (text) context.fillText(text, 0, 0, end - start - 4);
  context.restore();
  return start + context.measureText(text ?? "").width + APART_PIXELS;
}

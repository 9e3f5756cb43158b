// Writes a few words along each arrow of the diagram, where there is room.

const APART_PIXELS = 14;  // between two labels
const BESIDE_PIXELS = 4;  // between a label and its arrow
const MIDDLE_PIXELS = 8;  // from an arrow to the middle of its letters
const SQUEEZE_MAX = 1.6;
const EVENT_PIXELS = 16;  // beside an inner line, for the words of its events

/** @typedef {{start: Point, end: Point, text: string, color: string, alpha: number}} Arrow */
/** @typedef {{lanes: number[], down: boolean, paper: string, space: import("./label_space.js").LabelSpace?}} Layout */
/** @typedef {{middle: number, size: number, taken: number[]}} Gap */

// `arrows` are in order. `lanes`: where the nodes' lines are, ascending. `down`: whether time runs down. A label stands
// between two neighbouring lines, so it crosses none. With `space`, it also touches no other words.
/** @type {(context: CanvasRenderingContext2D, arrows: Arrow[], layout: Layout) => void} */
export function drawLabels(context, arrows, {lanes, down, paper, space}) {
  const [along, across] = down ? [1, 0] : [0, 1];
  /** @type {Gap[]} */
  const gaps = lanes.slice(1).map((lane, i) => {
    const free = down || lane - lanes[i] < 6 * EVENT_PIXELS ? 0 : EVENT_PIXELS;
    const [from, to] = [lanes[i] + (i > 0 ? free : 0), lane - (i < lanes.length - 2 ? free : 0)];
    return {middle: (from + to) / 2, size: to - from, taken: []};
  });
  context.save();
  context.textAlign = "center";
  context.lineJoin = "round";
  context.lineWidth = 4;
  context.strokeStyle = paper;  // a halo, for the arrows that cross the words
  for (const {start, end, text, color, alpha} of arrows) {
    const [dx, dy] = [end[0] - start[0], end[1] - start[1]];
    /** @type {(gap: Gap) => number} */
    const shareIn = ({middle}) => (middle - start[across]) / (end[across] - start[across]);
    /** @type {(gap: Gap) => Point} */
    const pointIn = (gap) => [start[0] + shareIn(gap) * dx, start[1] + shareIn(gap) * dy];
    const [angle, {width}] = [Math.atan(dy / dx), context.measureText(text)];
    /** @type {(gap: Gap) => number} */
    const roomIn = (gap) => Math.hypot(dx, dy) * gap.size / Math.abs(down ? dx : dy) - 2 * BESIDE_PIXELS;
    /** @type {(gap: Gap) => Label} */
    const labelIn = (gap) => {
      const [x, y] = pointIn(gap);
      const [aside, up] = [MIDDLE_PIXELS * Math.sin(angle), MIDDLE_PIXELS * Math.cos(angle)];
      return {middle: [x + aside, y - up], angle, width: Math.min(width, roomIn(gap))};
    };
    /** @type {(gap: Gap) => boolean} */
    const isApart = (gap) => gap.taken.every((at) => Math.abs(at - pointIn(gap)[along]) >= APART_PIXELS);
    /** @type {(gap: Gap) => boolean} */
    const isFree = (gap) => shareIn(gap) > 0 && shareIn(gap) < 1 && (space ? space.isFree(labelIn(gap)) : isApart(gap));
    // The gap next to the receiver is the emptier one, because a node sends to all others at once.
    const gap = end[across] > start[across] ? gaps.findLast(isFree) : gaps.find(isFree);
    if (!gap) continue;
    gap.taken.push(pointIn(gap)[along]);
    const room = roomIn(gap);
    if (width > room * SQUEEZE_MAX) continue;
    space?.take(labelIn(gap));
    context.save();
    context.translate(...pointIn(gap));
    context.rotate(angle);
    context.globalAlpha = alpha;
    context.fillStyle = color;
    context.strokeText(text, 0, -BESIDE_PIXELS, room);
    context.fillText(text, 0, -BESIDE_PIXELS, room);
    context.restore();
  }
  context.restore();
}

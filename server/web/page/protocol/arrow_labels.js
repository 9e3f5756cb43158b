// Writes a few words along each arrow of the diagram, where there is room.

const BESIDE_PIXELS = 4;  // between a label and its arrow
const MIDDLE_PIXELS = 8;  // from an arrow to the middle of its letters
const SQUEEZE_MAX = 1.6;
const EVENT_PIXELS = 16;  // beside an inner line, for the words of its events

/** @typedef {{start: Point, end: Point, text: string, color: string, alpha: number}} Arrow */
/** @typedef {{lanes: number[], down: boolean, paper: string, space: import("./label_space.js").LabelSpace}} Layout */
/** @typedef {{middle: number, size: number}} Gap */

// The places in a gap, best first: the side of the arrow, the shift towards an end of the gap, and the squeeze.
const PLACES = [1, SQUEEZE_MAX].flatMap(
    (squeeze) => [MIDDLE_PIXELS, -MIDDLE_PIXELS].flatMap((side) => [0, 1, -1].map((shift) => [side, shift, squeeze])));

// Where a label of this width can stand, best first. `across` is the axis that crosses the nodes' lines.
/** @type {(arrow: Arrow, width: number, gaps: Gap[], across: number) => Generator<Required<Label>>} */
function* placesOf({start, end}, width, gaps, across) {
  const [dx, dy] = [end[0] - start[0], end[1] - start[1]];
  const [angle, length, span] = [Math.atan(dy / dx), Math.hypot(dx, dy), end[across] - start[across]];
  // The gap next to the receiver is the emptier one, because a node sends to all others at once.
  const ordered = span > 0 ? [...gaps].reverse() : gaps;
  for (const [side, shift, squeeze] of PLACES) {
    for (const {middle, size} of ordered) {
      const [centre, room] = [(middle - start[across]) / span, length * size / Math.abs(span) - 2 * BESIDE_PIXELS];
      if (!(centre > 0 && centre < 1) || width > room * SQUEEZE_MAX) continue;
      const wide = Math.min(width / squeeze, room);
      const share = centre + shift * (room - wide) / length / 2;
      const [x, y] = [start[0] + share * dx, start[1] + share * dy];
      yield {middle: [x + side * Math.sin(angle), y - side * Math.cos(angle)], angle, width: wide};
    }
  }
}

// `arrows` are in order. `lanes`: where the nodes' lines are, ascending. `down`: whether time runs down. A label stands
// between two neighbouring lines, so it crosses none, and touches no words that `space` has.
/** @type {(context: CanvasRenderingContext2D, arrows: Arrow[], layout: Layout) => void} */
export function drawLabels(context, arrows, {lanes, down, paper, space}) {
  const gaps = lanes.slice(1).map((lane, i) => {
    const free = down || lane - lanes[i] < 6 * EVENT_PIXELS ? 0 : EVENT_PIXELS;
    const [from, to] = [lanes[i] + (i > 0 ? free : 0), lane - (i < lanes.length - 2 ? free : 0)];
    return {middle: (from + to) / 2, size: to - from};
  });
  context.save();
  context.textAlign = "center";
  context.lineJoin = "round";
  context.lineWidth = 4;
  context.strokeStyle = paper;  // a halo, for the arrows that cross the words
  for (const arrow of arrows) {
    const label = space.takeFirst(placesOf(arrow, context.measureText(arrow.text).width, gaps, down ? 0 : 1));
    if (!label) continue;
    context.save();
    context.translate(...label.middle);
    context.rotate(label.angle);
    context.globalAlpha = arrow.alpha;
    context.fillStyle = arrow.color;
    context.strokeText(arrow.text, 0, MIDDLE_PIXELS - BESIDE_PIXELS, label.width);
    context.fillText(arrow.text, 0, MIDDLE_PIXELS - BESIDE_PIXELS, label.width);
    context.restore();
  }
  context.restore();
}

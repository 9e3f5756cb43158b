// Writes a few words along each arrow of the diagram, where there is room.

const APART_PIXELS = 14;  // between two labels
const BESIDE_PIXELS = 4;  // between a label and its arrow
const MIDDLE_PIXELS = 8;  // from an arrow to the middle of its letters
const SQUEEZE_MAX = 1.6;
const EVENT_PIXELS = 16;  // beside an inner line, for the words of its events

// `arrows`: [{ start, end, text, color, alpha }], in order. `lanes`: where the nodes' lines are, ascending. `down`:
// whether time runs down. A label stands between two neighbouring lines, so it crosses none. With `space`, a
// LabelSpace, it also touches no other words.
export function drawLabels(context, arrows, {lanes, down, paper, space}) {
  const [along, across] = down ? [1, 0] : [0, 1];
  const gaps = lanes.slice(1).map((lane, i) => {
    const free = down || lane - lanes[i] < 6 * EVENT_PIXELS ? 0 : EVENT_PIXELS;
    const [from, to] = [lanes[i] + (i > 0 ? free : 0), lane - (lane < lanes.at(-1) ? free : 0)];
    return {middle: (from + to) / 2, size: to - from, taken: []};
  });
  context.save();
  context.textAlign = "center";
  context.lineJoin = "round";
  context.lineWidth = 4;
  context.strokeStyle = paper;  // a halo, for the arrows that cross the words
  for (const {start, end, text, color, alpha} of arrows) {
    const pointIn = ({middle}) => {
      const share = (middle - start[across]) / (end[across] - start[across]);
      return share > 0 && share < 1 ? start.map((value, axis) => value + share * (end[axis] - value)) : null;
    };
    const [dx, dy] = [end[0] - start[0], end[1] - start[1]];
    const [angle, {width}] = [Math.atan(dy / dx), context.measureText(text)];
    const roomIn = (gap) => Math.hypot(dx, dy) * gap.size / Math.abs(down ? dx : dy) - 2 * BESIDE_PIXELS;
    const labelIn = (gap) => {
      const [x, y] = pointIn(gap);
      const middle = [x + MIDDLE_PIXELS * Math.sin(angle), y - MIDDLE_PIXELS * Math.cos(angle)];
      return {middle, angle, width: Math.min(width, roomIn(gap))};
    };
    const isApart = (gap) => gap.taken.every((at) => Math.abs(at - pointIn(gap)[along]) >= APART_PIXELS);
    const isFree = (gap) => pointIn(gap) && (space ? space.isFree(labelIn(gap)) : isApart(gap));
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

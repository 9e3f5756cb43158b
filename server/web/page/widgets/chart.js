// Small charts. They share one time axis, so what happens together stands in one line.

import {el, svg} from "../base/dom.js";

const WIDTH = 300;
const HEIGHT = 48;
const TOP = 3;  // so that the line's upper half is not cut off

// `points` are { time, value }, oldest first; where two are further apart than `gap`, the line breaks. `marks` are
// { start, end } to shade. All times are in milliseconds.
export function sparkline({points, from, to, gap, marks, hover}) {
  const highest = Math.max(...points.map((point) => point.value), 0) || 1;
  const x = (time) => (Math.min(Math.max((time - from) / (to - from), 0), 1) * WIDTH).toFixed(1);
  const y = (value) => (HEIGHT - 1 - (value / highest) * (HEIGHT - 1 - TOP)).toFixed(1);
  const runs = [];
  points.forEach((point, i) => {
    if (i === 0 || point.time - points[i - 1].time > gap) runs.push([]);
    runs.at(-1).push(point);
  });
  const line = runs.map((run) => `M${run.map((point) => `${x(point.time)},${y(point.value)}`).join("L")}`).join("");
  const area =
      runs.map(
              (run) => `M${x(run[0].time)},${HEIGHT}L${
                  run.map((point) => `${x(point.time)},${y(point.value)}`).join("L")}L${x(run.at(-1).time)},${HEIGHT}Z`)
          .join("");
  return svg("svg",
      {class: "spark", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true"},
      marks.map(({start, end}) => svg("rect", {
        class: "spark-mark",
        x: x(start),
        y: 0,
        height: HEIGHT,
        width: Math.max(x(end) - x(start), 1.5),
      })),
      svg("path", {class: "spark-area", d: area}), svg("path", {class: "spark-line", d: line}),
      hover !== undefined && svg("line", {class: "spark-cursor", x1: x(hover), x2: x(hover), y1: 0, y2: HEIGHT}));
}

// How full something is, from 0 to 1.
export function meter(share, label) {
  return el("span", {class: share > 0.9 ? "meter full" : "meter", role: "img", "aria-label": label},
      el("span", {style: {width: `${Math.round(share * 100)}%`}}));
}

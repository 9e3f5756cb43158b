// The last minutes or hours of the whole cluster, in charts that share one time axis.

import {el} from "../base/dom.js";
import {count, duration, moment, rate} from "../base/format.js";
import {cluster, outages} from "../data/cluster.js";
import {MINUTE, peaksOf, readDay, withTimes} from "../data/day.js";
import {repeat} from "../data/live.js";
import {sparkline} from "../widgets/chart.js";

// By their names in the page's address. A point of a chart is the peak of `step` minutes, so the pointer can hit it.
const SPANS = [
  {name: "15m", label: "15 minutes", minutes: 15},
  {name: "3h", label: "3 hours", minutes: 180, step: 1},
  {name: "24h", label: "24 hours", minutes: 1440, step: 10},
];

const CHARTS = [
  {name: "Added", key: "enqueued", show: (value) => `${rate(value)}/s`},
  {name: "Finished", key: "acked", show: (value) => `${rate(value)}/s`},
  {name: "Failed", key: "failed", show: (value) => `${rate(value)}/s`},
  {name: "Tasks", key: "tasks", show: (value) => count(Math.round(value))},
  {name: "Longest wait", key: "oldest_age", show: (value) => (value ? duration(value) : "–")},
];

// The moment that the pointer is at, in all charts; undefined without one.
let hover;

// From when to when the charts go. A young cluster has little to show, so its axis is shorter.
function axis(samples, minutes) {
  const to = samples.at(-1)?.at ?? Date.now();
  return {from: Math.max(to - minutes * MINUTE, Math.min(samples[0]?.at ?? to, to - MINUTE)), to};
}

// The times without a leader that the charts show.
function marksIn({from, to}) {
  return outages()
      .map(({at, seconds}) => ({start: at, end: seconds === null ? to : at + seconds * 1000}))
      .filter(({start, end}) => end > from && start < to);
}

function nearest(samples, time) {
  const far = (sample) => Math.abs(sample.at - time);
  return samples.reduce((best, sample) => (far(sample) < far(best) ? sample : best), samples[0]);
}

function chartOf(chart, samples, shown, options) {
  const points = samples.map((sample) => ({time: sample.at, value: sample[chart.key]}));
  return el("div", {class: options.failing && chart.key === "failed" ? "chart bad" : "chart"}, el("h2", {}, chart.name),
      el("output", {}, shown ? chart.show(shown[chart.key]) : "–"),
      points.length > 0 && el("small", {}, `peak ${chart.show(Math.max(...points.map((point) => point.value)))}`),
      el("div", {class: "plot", onpointermove: options.onMove, onpointerleave: options.onLeave},
          sparkline({points, ...options})));
}

// The samples to draw, and the milliseconds between two. The recent ones keep a long span up to date.
function samplesIn({minutes, step}, day, recent) {
  if (!step || !day.length) return {samples: recent, apart: (cluster.state?.interval ?? 5) * 1000};
  const inside = day.filter(({at}) => at >= day.at(-1).at - minutes * MINUTE);
  const apart = Math.min(step, Math.ceil((step * inside.length) / minutes)) * MINUTE;
  const peaks = peaksOf([...inside, ...recent], apart, CHARTS.map(({key}) => key));
  return {samples: [...peaks, ...recent.slice(-1)], apart};
}

function spanButtons(chosen, choose) {
  const button = (span) =>
      el("button", {class: "quiet", "aria-pressed": String(span === chosen), onclick: () => choose(span)}, span.label);
  return el("span", {class: "states", role: "group", "aria-label": "How far back"}, SPANS.map(button));
}

function charts({span, day, problem, failing, choose, redraw}) {
  const recent = withTimes(cluster.state?.samples ?? []);
  const {samples, apart} = samplesIn(span, day, recent);
  const {from, to} = axis(samples, span.minutes);
  const marks = marksIn({from, to});
  const shown = hover === undefined ? samples.at(-1) : nearest(samples, hover);
  const options = {
    from,
    to,
    marks,
    hover,
    failing,
    gap: apart * 2.5,
    onMove(event) {
      const box = event.currentTarget.getBoundingClientRect();
      hover = from + ((event.clientX - box.left) / box.width) * (to - from);
      redraw();
    },
    onLeave() {
      hover = undefined;
      redraw();
    },
  };
  const note = problem ?? (day.length > 0 && `Each point is the peak of ${duration(apart / 1000)}.`);
  return el("section", {"data-key": "charts", "aria-label": "Charts"},
      el("p", {class: "axis reach"}, el("span", {}, span.step && note), spanButtons(span, choose)),
      el("div", {class: "charts"}, CHARTS.map((chart) => chartOf(chart, samples, shown, options))),
      el("p", {class: "axis"}, el("span", {}, `${duration(Math.round((to - from) / MINUTE) * 60)} ago`),
          hover !== undefined && shown ? el("span", {}, moment(shown.at))
                                       : marks.length > 0 && el("span", {class: "axis-mark"}, "no leader"),
          el("span", {}, "now")));
}

// Returns a function that makes the charts, starting with the span of this name. Calls `redraw` when they change.
export function watchCharts(name, redraw, signal) {
  let span = SPANS.find((one) => one.name === name) ?? SPANS[0];
  let day = [];
  let problem;
  const refresh = repeat(async () => {
    if (!span.step || cluster.denied) return;
    try {
      day = await readDay(signal);
      problem = undefined;
    } catch (error) {
      problem = error.message;
    }
    redraw();
  }, MINUTE, signal);
  const choose = (chosen) => {
    span = chosen;
    const query = new URLSearchParams(location.hash.split("?")[1]);
    query.set("span", span.name);
    history.replaceState(null, "", `#/?${query}`);
    refresh();
    redraw();
  };
  return ({failing}) => charts({span, day, problem, failing, choose, redraw});
}

// How fast tasks enter and leave a queue, from two readings of its counts.

import {rate} from "../base/format.js";

const SECONDS_MIN = 1;  // over less time, one task looks like a flood

/** @typedef {{total: number, open: number, at: number}} Reading */
/** @typedef {{reading: Reading, added: number, ended: number, growth: number}} Rates */

// `before`: what this function returned for the previous reading, if any.
// `added`, `ended` and `growth` are per second. Dead letters have ended.
/** @type {(counts: api.QueueStats, before?: Rates, now?: number) => Rates} */
export function ratesOf(counts, before, now = performance.now()) {
  const total = Number(counts.added ?? 0);
  const open = [counts.ready, counts.leased, counts.delayed].reduce((sum, number) => sum + Number(number ?? 0), 0);
  const reading = {total, open, at: now};
  // The counter falls if the queue was deleted and created again, or another node answers, which is behind.
  if (!before || total < before.reading.total) return {reading, added: 0, ended: 0, growth: 0};
  const seconds = (now - before.reading.at) / 1000;
  if (seconds < SECONDS_MIN) return before;
  const added = (total - before.reading.total) / seconds;
  const growth = (open - before.reading.open) / seconds;
  // Redriven tasks make a queue grow without being added.
  return {reading, added, ended: Math.max(0, added - growth), growth};
}

/** @type {(value: number) => string} */
export const perSecond = (value) => (value < 0.005 ? "–" : `${rate(value)}/s`);

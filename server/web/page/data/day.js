// The last 24 hours, as the node that answers has seen them since it started.

import {call} from "./api.js";

export const MINUTE = 60_000;

/** @type {<T extends api.Sample>(samples: T[]) => Timed<T>[]} */
export const withTimes = (samples) => samples.map((sample) => ({...sample, at: Date.parse(sample.time)}));

// A sample for each minute, oldest first, with its peaks and its `failed_attempts`.
/** @type {(signal: AbortSignal) => Promise<Timed<api.Minute>[]>} */
export const readDay = async (signal) => withTimes((await call("GET", "/web/day", {signal})).minutes);

// One sample for each `step` milliseconds, with the highest value for each of the keys.
/** @type {(samples: Named<number>[], step: number, keys: string[]) => Named<number>[]} */
export function peaksOf(samples, step, keys) {
  /** @type {Map<number, Named<number>>} */
  const peaks = new Map();
  for (const sample of samples) {
    const at = sample.at - (sample.at % step);
    const peak = peaks.get(at) ?? {at};
    for (const key of keys) peak[key] = Math.max(peak[key] ?? 0, sample[key]);
    peaks.set(at, peak);
  }
  return [...peaks.values()].sort((one, other) => one.at - other.at);
}

// How many attempts failed between two times, in whole minutes. `since` is set if the minutes begin later.
// Null if none of them is in that span.
/** @type {(minutes: Timed<api.Minute>[], from: number, to: number) => {attempts: number, since: number|false}|null} */
export function failedAttempts(minutes, from, to) {
  const inside = minutes.filter(({at}) => at + MINUTE > from && at < to);
  if (!inside.length) return null;
  const attempts = inside.reduce((sum, minute) => sum + minute.failed_attempts, 0);
  return {attempts, since: minutes[0].at > from && minutes[0].at};
}

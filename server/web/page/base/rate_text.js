// Rates as people read and type them. `fila` prints the same words (common/text/rate_text.cc), and reads all that these do.

const DAY = 86400;
const COUNT_MAX = 10_000_000;  // above it, a number is whole by chance
/** @type {[string, number][]} */
const UNITS = [["second", 1], ["minute", 60], ["hour", 3600], ["day", DAY]];
/** @type {[string, number][]} */
const LONG_UNITS = [["week", 7 * DAY], ["30 days", 30 * DAY]];
/** @type {[RegExp, number][]} */
const TYPED_UNITS = [
  [/^(s|secs?|seconds?)$/, 1],
  [/^(m|mins?|minutes?)$/, 60],
  [/^(h|hrs?|hours?)$/, 3600],
  [/^(d|days?)$/, DAY],
  [/^(w|wk|weeks?)$/, 7 * DAY],
  [/^(mo|months?)$/, 30 * DAY],
];

export const RATE_HINT = "Write a rate, such as 5 or 0.5 (per second), 6/h, 1/10m or 1 per day.";

/** @typedef {[number, (text: string) => string]} Form a number, and how to say it */

// Nodes store a rate as a fraction, which changes its last digits.
/** @type {(one: number, other: number) => boolean} */
const isSameRate = (one, other) => Math.abs(one - other) <= one * 1e-8;

/** @type {(number: number) => boolean} */
const isWhole = (number) => number > 0.5 && isSameRate(number, Math.round(number));

// "2.5 per second", "6 per hour" or "1 per 30 days", for a rate above 0. `show` writes a number.
/** @type {(perSecond: number, show?: (number: number) => string) => string} */
export function rateInWords(perSecond, show = String) {
  /** @type {(units: [string, number][]) => Form[]} */
  const counts = (units) => units.map(([unit, size]) => [perSecond * size, (count) => `${count} per ${unit}`]);
  /** @type {Form[]} */
  const periods = UNITS.map(([unit, size]) => [1 / (perSecond * size), (period) => `1 per ${period} ${unit}s`]);
  /** @type {(forms: Form[]) => Form[]} */
  const whole = (forms) =>
      forms.filter(([number]) => isWhole(number) && Math.round(number) <= COUNT_MAX).map(([number, as
      ]) => [Math.round(number), as]);
  if (isWhole(perSecond * 1000) && (perSecond > 1 || whole(counts(UNITS)).length === 0)) {
    return `${show(Math.round(perSecond * 1000) / 1000)} per second`;
  }
  const rare = perSecond < 1 ? whole([...counts(LONG_UNITS), ...periods]).sort(([a], [b]) => a - b) : [];
  const [number, as] =
      [...whole(counts(UNITS)), ...rare, ...counts(UNITS).filter(([count]) => count >= 1), ...periods.slice(-1)][0];
  return as (show(Number(number.toPrecision(12))));
}

// "0.5", "6/h" or "1 per 10 minutes", per second. Undefined if it is no rate.
/** @type {(text: string) => number|undefined} */
export function parseRate(text) {
  const [, count, times = "1", unit = "s"] =
      text.match(/^(\d+(?:\.\d+)?)(?: *(?:\/| per ) *(\d+(?:\.\d+)?)? *([a-z]+))?$/) ?? [];
  const perSecond = Number(count) / (Number(times) * (TYPED_UNITS.find(([names]) => names.test(unit))?.[1] ?? NaN));
  return Number.isFinite(perSecond) ? perSecond : undefined;
}

// Nodes show the default burst as a number. Sent back, it would be a chosen one, which no longer follows the rate.
/** @type {(rate?: api.Rate) => number} */
export const chosenBurst = (rate) => (!rate || rate.default_burst ? 0 : rate.burst);

// Numbers, times and bytes for people.

const NUMBER = new Intl.NumberFormat("en");
const CLOCK = new Intl.DateTimeFormat("en-GB", {hour: "2-digit", minute: "2-digit", second: "2-digit"});
const DAY = new Intl.DateTimeFormat(
    "en-GB", {day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit"});
const UNITS = [[86400, "d"], [3600, "h"], [60, "min"], [1, "s"]];
const DAY_MILLISECONDS = 86400_000;
const INDENTS_MAX = 32;  // or a deeply nested payload would become gigabytes of spaces

export const count = (number) => NUMBER.format(Number(number ?? 0));

export const countIfKnown = (number) => (number === undefined ? "–" : count(number));

// "1 task", "2,000 tasks"
export const counted = (number, noun, plural = `${noun}s`) =>
    `${count(number)} ${Number(number) === 1 ? noun : plural}`;

// Three digits are enough: 0.25, 12.5, 1,250.
export function rate(perSecond) {
  const digits = perSecond === 0 || perSecond >= 100 ? 0 : perSecond >= 10 ? 1 : 2;
  return NUMBER.format(Number(perSecond.toFixed(digits)));
}

// The two largest units: "0.4 s", "3 min 12 s", "2 d 5 h".
export function duration(seconds) {
  if (seconds < 0.0995) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 9.95) return `${seconds.toFixed(seconds < 0.995 ? 2 : 1).replace(/\.?0+$/, "")} s`;
  const whole = Math.round(seconds);
  const first = UNITS.findIndex(([size]) => whole >= size);
  const [size, unit] = UNITS[first];
  const rest = UNITS[first + 1];
  const second = rest && Math.floor((whole % size) / rest[0]);
  return `${Math.floor(whole / size)} ${unit}${second ? ` ${second} ${rest[1]}` : ""}`;
}

// A duration of the API, such as "1.5s", in seconds.
export const seconds = (text) => parseFloat(text ?? "0");

// Durations as people type them, for `fila` too.
const TYPED_UNITS = [[86400, "d"], [3600, "h"], [60, "m"], [1, "s"], [0.001, "ms"]];
export const DURATION_HINT = "Write a time with its unit, such as 500ms, 10s, 1m30s, 1h or 2d.";

// "1m30s" in seconds. Undefined if it is no duration.
export function parseDuration(text) {
  if (text === "0") return 0;
  if (!/^(\d+(\.\d+)?(ms|[smhd]))+$/.test(text)) return undefined;
  const parts = [...text.matchAll(/([\d.]+)([a-z]+)/g)];
  const total = parts.reduce((sum, [, n, unit]) => sum + n * TYPED_UNITS.find(([, one]) => one === unit)[0], 0);
  return Number(total.toFixed(3));
}

// Seconds as such a text: "1m30s". Empty for 0.
export function shortDuration(whole) {
  let rest = Math.round(whole * 1000);
  return TYPED_UNITS
      .map(([size, unit]) => {
        const number = Math.floor(rest / (size * 1000));
        rest -= number * size * 1000;
        return number ? `${number}${unit}` : "";
      })
      .join("");
}

// "12 s ago", "3 min ago"
export function ago(time) {
  const passed = Math.floor((Date.now() - new Date(time)) / 1000);
  if (passed < 2) return "just now";
  const [size, unit] = UNITS.find(([of]) => passed >= of);
  return `${Math.floor(passed / size)} ${unit} ago`;
}

// How long it is until a moment: "12 s".
export const until = (time) => duration(Math.max(0, (Date.parse(time) - Date.now()) / 1000));

// How long it is from one moment to another.
export const between = (start, end) => duration(Math.max(0, (Date.parse(end) - Date.parse(start)) / 1000));

// The time of day; with the date if that is another day.
export function moment(time) {
  const date = new Date(time);
  return (Math.abs(Date.now() - date) < DAY_MILLISECONDS / 2 ? CLOCK : DAY).format(date);
}

export function bytes(number) {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let value = Number(number ?? 0);
  while (value >= 999.5 && units.length > 1) {
    value /= 1000;
    units.shift();
  }
  return `${value.toFixed(value < 9.95 && units[0] !== "B" ? 1 : 0)} ${units[0]}`;
}

// What base64 stands for: its text if that is readable, else its first bytes in hexadecimal.
export function content(base64) {
  const raw = Uint8Array.from(atob(base64 ?? ""), (character) => character.charCodeAt(0));
  try {
    const text = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true}).decode(raw);
    if (!/[\u0000-\u0008\u000e-\u001f]/.test(text))
      return {size: raw.length, text, kind: isJson(text) ? "JSON" : "text"};
  } catch {
    // Not UTF-8.
  }
  const shown = [...raw.slice(0, 512)].map((byte) => byte.toString(16).padStart(2, "0"));
  const lines = [];
  while (shown.length) lines.push(shown.splice(0, 16).join(" "));
  return {size: raw.length, text: lines.join("\n") + (raw.length > 512 ? "\n…" : ""), kind: "binary"};
}

// JSON with a line for each value. Only white space changes: parsing it would round numbers and move or drop keys.
export function indented(json) {
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, INDENTS_MAX))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\[\s*\]|\{\s*\}|[[\]{},:]|\s+/g, (token) => {
    if (token.startsWith("\"")) return token;
    if (token === ":") return ": ";
    if (token === ",") return `,${line()}`;
    if (token === "[" || token === "{") {
      depth += 1;
      return token + line();
    }
    if (token !== "]" && token !== "}") return token.replace(/\s/g, "");
    depth -= 1;
    return line() + token;
  });
}

function isJson(text) {
  if (!/^\s*[[{]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

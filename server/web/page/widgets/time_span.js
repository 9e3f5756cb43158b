// The span of time that the view of failures covers: from the page's address to the API, and the form that chooses it.

import {el} from "../base/dom.js";
import {DURATION_HINT, parseDuration} from "../base/format.js";

const PRESETS = [["1h", "1 hour"], ["12h", "12 hours"], ["24h", "24 hours"], ["7d", "7 days"], ["all", "Any time"]];

/** @type {(query: URLSearchParams) => string} */
const presetOf = (query) => query.get("span") ?? (query.size ? "" : "24h");

// NaN if it is no time. Date.parse alone would find a date in almost any text.
/** @type {(text: string) => number} */
const parseTime = (text) => (/^[2-9]\d{3}-\d\d-\d\dT\d\d:\d\d/.test(text) ? Date.parse(text) : NaN);

/** @type {(query: URLSearchParams, name: string) => api.Time|undefined} */
function timeOf(query, name) {
  if (!query.has(name)) return undefined;
  const time = parseTime(query.get(name) ?? "");
  if (Number.isNaN(time)) throw new Error(`"${name}" is not understood. Write a time such as 2027-01-31T22:00Z.`);
  return new Date(time).toISOString();
}

// Throws if a part is not understood: without it, more tasks would match.
/** @type {(query: URLSearchParams) => api.Span} */
export function spanOf(query) {
  if (!["", "span", "from", "to", "from,to"].includes([...query.keys()].sort().join()))
    throw new Error("The address can have either \"span\", or \"from\" and \"to\".");
  const preset = presetOf(query);
  if (preset === "all") return {};
  if (preset) {
    const seconds = parseDuration(preset);
    if (!seconds) throw new Error(`"span" is not understood. ${DURATION_HINT}`);
    return {ended_from: new Date(Math.max(0, Date.now() - seconds * 1000)).toISOString()};
  }
  const [from, to] = [timeOf(query, "from"), timeOf(query, "to")];
  if (from && to && from >= to) throw new Error("\"From\" must be before \"To\".");
  return {ended_from: from, ended_before: to};
}

// The fields have the reader's time zone. The address has UTC, so that it can be shared.
/** @type {(label: string, name: string, query: URLSearchParams) => Content} */
function timeField(label, name, query) {
  const time = parseTime(query.get(name) ?? "");
  const value = time ? new Date(time - new Date(time).getTimezoneOffset() * 60_000).toISOString().slice(0, 16) : "";
  return el("label", {}, label, el("input", {type: "datetime-local", name, value, max: "9999-01-01T00:00"}));
}

// `choose` gets the new query of the address.
/** @type {(query: URLSearchParams, choose: (query: string) => void) => Content} */
export function spanForm(query, choose) {
  /** @type {(event: EventOf<HTMLFormElement>) => void} */
  const onsubmit = (event) => {
    event.preventDefault();
    const times = [...new FormData(event.target)].filter(([, text]) => text);
    choose(times.map(([name, text]) => `${name}=${new Date(String(text)).toISOString().slice(0, 16)}Z`).join("&"));
  };
  /** @type {(preset: string[]) => Content} */
  const button = ([span, label]) => el("button", {
    type: "button",
    class: "quiet",
    "aria-pressed": String(span === presetOf(query)),
    onclick: () => choose(`span=${span}`),
  },
      label);
  return el("form", {class: "span", "data-key": "span", onsubmit},
      el("span", {class: "states", role: "group", "aria-label": "How far back"}, PRESETS.map(button)),
      timeField("From", "from", query), timeField("To", "to", query), el("button", {}, "Show"));
}

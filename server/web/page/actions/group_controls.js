// One group: its own settings, what holds it, and the buttons that change both.

import {el} from "../base/dom.js";
import {count, counted, until} from "../base/format.js";
import {chosenBurst, parseRate} from "../base/rate_text.js";
import {call, queuePath} from "../data/api.js";
import {option} from "../widgets/commands.js";
import {ask} from "../widgets/dialog.js";
import {failedOfGroupAddress, groupAddress} from "../widgets/links.js";

import {field, number, perSecond} from "./settings.js";

/** @type {Named<(end?: api.Time) => string>} */
const HOLDS = {
  WAIT_KIND_GROUP_PAUSE: () => "paused",
  WAIT_KIND_GROUP_SNOOZE: (end) => `snoozed for ${until(end)}`,
  WAIT_KIND_GROUP_RATE: () => "held by its rate",
  WAIT_KIND_GROUP_LIMIT: () => "at its limit",
};

const WEIGHT_MAX = 100;
const weight = {
  parse: (/** @type {string} */ text) => {
    const value = number.parse(text) ?? 0;
    return value >= 1 && value <= WEIGHT_MAX ? value : undefined;
  },
  hint: `Write a whole number from 1 to ${WEIGHT_MAX}.`,
  empty: "1",
};

// Unlike in a queue's form, an empty field is not 0.
const FIELDS = [
  {...perSecond, key: "rate", name: "Delivery rate", zero: "the queue's setting"},
  {...number, key: "burst", name: "In a burst, at most", zero: "as many as in 0.1 s"},
  {...number, key: "max_leased", name: "Leased tasks, at most", zero: "the queue's setting"},
  {...number, key: "max_tasks", name: "Tasks, at most", zero: "the queue's setting"},
  {...weight, key: "weight", name: `Weight, 1 to ${WEIGHT_MAX}`, zero: "1"},
].map((one) => ({...one, write: String, required: false, choices: undefined}));

/** @typedef {{verb: string, paused: boolean, text: string}} Switch */
/** @typedef {Named<HTMLInputElement>} Fields */
/** @typedef {{words?: string[]|null, request?: api.GroupUpdate, problem?: string}} Change */

// Paused or snoozed.
/** @type {(summary: api.Group) => boolean} */
export const canResume = ({settings, waits_for: reasons = []}) =>
    Boolean(settings?.paused) || reasons.some(({kind}) => kind === "WAIT_KIND_GROUP_SNOOZE");

/** @type {(verb: string, queue: string, group: string) => string[]} */
const wordsFor = (verb, queue, group) => ["group", verb, "--queue", queue, ...option("--group", group)];

// grpcurl takes a field mask only as an object, and HTTP only as text.
/** @type {(mask: {paths: string[]}) => string} */
const maskText = ({paths}) => paths.join().replace("max_leased", "maxLeased").replace("max_tasks", "maxTasks");

// Browsers and proxies rewrite a path with a name such as "..", so the name goes into the query.
/** @type {(request: api.GroupUpdate) => Promise<unknown>} */
const update = ({queue, group, settings, update_mask: mask}) =>
    call("PATCH", queuePath(queue, "/groups/-"), {query: {group, update_mask: mask && maskText(mask)}, body: settings});

const PAUSE = {
  verb: "Pause",
  paused: true,
  text: "Workers get no more of its tasks. They can finish those they have, and other groups go on.",
};
const RESUME = {
  verb: "Resume",
  paused: false,
  text: "This ends its pause or snooze. Its rate and limit still apply, and a snoozed task keeps its own delay.",
};

/** @type {(queue: string, group: string, change: Switch) => Promise<boolean>} */
function pauseOrResume(queue, group, {verb, paused, text}) {
  const request = {queue, group, settings: {paused}};
  return ask({
    title: `${verb} the group ${group}?`,
    text,
    verb,
    fila: wordsFor(verb.toLowerCase(), queue, group),
    grpcurl: ["AdminService/UpdateGroup", request],
    run: async () => {
      await update(request);
      return `The group ${group} is ${paused ? "paused" : "resumed"}.`;
    },
  });
}

// What the form changes, or else its problem. `before` has the first texts of its fields.
/** @type {(elements: Fields|undefined, before: Named<string>, queue: string, group: string) => Change} */
function changeIn(elements, before, queue, group) {
  const now = Object.fromEntries(FIELDS.map(({key}) => [key, elements?.[key].value.trim() ?? before[key]]));
  /** @type {(key: string) => boolean} */
  const changed = (key) => now[key] !== before[key];
  if (FIELDS.some(({key, parse}) => now[key] && parse(now[key]) === undefined)) return {problem: "A field is wrong."};
  const rate = parseRate(now.rate) ?? 0;
  if (changed("burst") && Number(now.burst) && !rate) return {problem: "A burst needs a rate."};
  const burst = rate && Number(now.burst);
  const parts = [
    {
      key: "rate",
      value: {per_second: rate, burst},
      words: ["--rate", now.rate, ...(burst ? ["--burst", now.burst] : [])],
    },
    {key: "max_leased", value: Number(now.max_leased), words: ["--max-leased", now.max_leased]},
    {key: "max_tasks", value: Number(now.max_tasks), words: ["--max-tasks", now.max_tasks]},
    {key: "weight", value: Number(now.weight), words: ["--weight", now.weight]},
  ].filter(({key}) => changed(key) || (key === "rate" && changed("burst")));
  if (!parts.length) return {problem: "Nothing has changed."};
  const given = parts.filter(({key}) => now[key]);
  const request = {queue, group, settings: Object.fromEntries(given.map(({key, value}) => [key, value]))};
  if (given.length === parts.length)
    return {request, words: [...wordsFor("update", queue, group), ...parts.flatMap(({words}) => words)]};
  return {
    request: {...request, update_mask: {paths: parts.map(({key}) => key)}},
    // No single command both changes a setting and resets another.
    words: given.length ? null : [...wordsFor("reset", queue, group), ...parts.map(({words}) => words[0])],
  };
}

/** @type {(queue: string, summary: api.Group) => Promise<boolean>} */
function changeLimits(queue, {group, settings}) {
  const {rate, max_leased: limit} = settings ?? {};
  const before = {
    rate: rate ? perSecond.write(rate) || "0" : "",
    burst: String(chosenBurst(rate) || ""),
    max_leased: String(limit ?? ""),
    max_tasks: String(settings?.max_tasks ?? ""),
    weight: String(settings?.weight ?? ""),
  };
  return ask({
    title: `Limits of the group ${group}`,
    text:
        "They replace what the queue allows each group. 0 means no limit. With weight 3, it gets three times as many " +
        "workers as a group with weight 1. Empty a field to reset it.",
    verb: "Save",
    fields: FIELDS.map((one) => field(one, before)),
    /** @type {(elements?: Fields) => unknown[]} */
    commands: (elements) => {
      const {words = [], request} = changeIn(elements, before, queue, group);
      return [words, ["AdminService/UpdateGroup", request]];
    },
    /** @type {(progress: unknown, signal: AbortSignal, elements: Fields) => Promise<string>} */
    run: async (progress, signal, elements) => {
      const {problem, request} = changeIn(elements, before, queue, group);
      if (!request) throw new Error(problem);
      await update(request);
      return `The limits of the group ${group} are saved.`;
    },
  });
}

/** @type {(settings?: api.GroupSettings) => unknown[]} */
function ownSettings(settings) {
  const {rate, max_leased: limit, max_tasks: size, weight: share} = settings ?? {};
  return [
    rate && `own rate: ${rate.per_second ? perSecond.show(rate) : "no limit"}`,
    limit !== undefined && `own limit: ${limit ? `${count(limit)} leased` : "none"}`,
    size !== undefined && `own size: ${Number(size) ? `at most ${counted(size, "task")}` : "any"}`,
    share !== undefined && `weight: ${share}`,
  ].filter(Boolean);
}

// Such as ", 2 retries, 1 dead letter", with links.
/** @type {(queue: string, summary: api.Group) => Content} */
function failedLinks(queue, {group, retrying, dead}) {
  /** @type {(state: keyof api.Failed, text: string) => Content} */
  const link = (state, text) => [", ", el("a", {href: failedOfGroupAddress(queue, group, state)}, text)];
  return [
    Number(retrying) > 0 && link("retrying", counted(retrying, "retry", "retries")),
    Number(dead) > 0 && link("dead", counted(dead, "dead letter")),
  ];
}

// A row for each group. `after` gets the name of a group that was changed.
/** @type {(queue: string, summaries: api.Group[], after: (group: string) => void) => Content} */
export function groupControls(queue, summaries, after) {
  /** @type {(summary: api.Group) => Content} */
  const row = (summary) => {
    const {group, tasks, settings, waits_for: reasons = []} = summary;
    /** @type {(label: string, action: () => Promise<boolean>, look?: string) => Content} */
    const button = (label, action, look) =>
        el("button", {class: look, onclick: async () => (await action()) && after(group)}, label);
    /** @type {(reason: api.WaitReason) => Content} */
    const tag = ({kind, text, until: end}) => el("span", {class: "tag", title: text}, HOLDS[kind]?.(end) ?? text);
    const changes = [RESUME, PAUSE].filter(({paused}) => (paused ? !settings?.paused : canResume(summary)));
    return el("li", {"data-key": group},
        el("div", {}, el("a", {href: groupAddress(queue, summary)}, group), reasons.map(tag),
            el("small", {}, counted(tasks, "task"), failedLinks(queue, summary),
                ownSettings(settings).map((text) => `; ${text}`))),
        el("span", {class: "act"},
            changes.map((change) => button(change.verb, () => pauseOrResume(queue, group, change))),
            button("Change limits", () => changeLimits(queue, summary), "quiet")));
  };
  return el("ul", {class: "group-controls", "data-key": "controls"}, summaries.map(row));
}

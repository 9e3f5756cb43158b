// One group: its own settings, what holds it, and the buttons that change both.

import {call, queuePath} from "./api.js";
import {option} from "./commands.js";
import {ask} from "./dialog.js";
import {el} from "./dom.js";
import {count, counted, until} from "./format.js";
import {groupAddress} from "./links.js";
import {chosenBurst, parseRate, roundingNote} from "./rate_text.js";
import {field, number, perSecond} from "./settings.js";

const HOLDS = {
  WAIT_KIND_GROUP_PAUSE: () => "paused",
  WAIT_KIND_GROUP_SNOOZE: (end) => `snoozed for ${until(end)}`,
  WAIT_KIND_GROUP_RATE: () => "held by its rate",
  WAIT_KIND_GROUP_LIMIT: () => "at its limit",
};

// Unlike in a queue's form, an empty field is not 0.
const FIELDS = [
  {...perSecond, key: "rate", name: "Delivery rate", zero: "the queue's setting"},
  {...number, key: "burst", name: "In a burst, at most", zero: "as many as in 0.1 s"},
  {...number, key: "max_leased", name: "Leased tasks, at most", zero: "the queue's setting"},
].map((one) => ({...one, write: String}));

// Paused or snoozed.
export const canResume = ({settings, waits_for: reasons = []}) =>
    Boolean(settings?.paused) || reasons.some(({kind}) => kind === "WAIT_KIND_GROUP_SNOOZE");

const wordsFor = (verb, queue, group) => ["group", verb, "--queue", queue, ...option("--group", group)];

// grpcurl takes a field mask only as an object, and HTTP only as text.
const maskText = ({paths}) => paths.join().replace("max_leased", "maxLeased");

// Browsers and proxies rewrite a path with a name such as "..", so the name goes into the query.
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

// What the form changes: { words, request }, or { problem }. `before` has the first texts of its fields.
function changeIn(elements, before, queue, group) {
  const now = Object.fromEntries(FIELDS.map(({key}) => [key, elements?.[key].value.trim() ?? before[key]]));
  const changed = (key) => now[key] !== before[key];
  if (FIELDS.some(({key, parse}) => now[key] && parse(now[key]) === undefined)) return {problem: "A field is wrong."};
  const rate = parseRate(now.rate) ?? 0;
  if (changed("burst") && Number(now.burst) && !rate) return {problem: "A burst needs a rate."};
  const burst = rate && Number(now.burst);
  const parts = [
    (changed("rate") || changed("burst")) && {
      key: "rate",
      value: {per_second: rate, burst},
      words: ["--rate", now.rate, ...(burst ? ["--burst", now.burst] : [])],
    },
    changed("max_leased") &&
        {key: "max_leased", value: Number(now.max_leased), words: ["--max-leased", now.max_leased]},
  ].filter(Boolean);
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

function changeLimits(queue, {group, settings: {rate, max_leased: limit} = {}}) {
  const before = {
    rate: rate ? perSecond.write(rate) || "0" : "",
    burst: String(chosenBurst(rate) || ""),
    max_leased: String(limit ?? "")
  };
  return ask({
    title: `Limits of the group ${group}`,
    text: "They replace what the queue allows each group. 0 means no limit. Empty a field to reset it.",
    verb: "Save",
    fields: FIELDS.map((one) => field(one, before)),
    commands: (elements) => {
      const {words = [], request} = changeIn(elements, before, queue, group);
      return [words, ["AdminService/UpdateGroup", request]];
    },
    run: async (progress, signal, elements) => {
      const {problem, request} = changeIn(elements, before, queue, group);
      if (problem) throw new Error(problem);
      const saved = await update(request);
      return `The limits of the group ${group} are saved.${roundingNote(request.settings.rate, saved.settings?.rate)}`;
    },
  });
}

function ownSettings({rate, max_leased: limit} = {}) {
  return [
    rate && `own rate: ${rate.per_second ? perSecond.show(rate) : "no limit"}`,
    limit !== undefined && `own limit: ${limit ? `${count(limit)} leased` : "none"}`,
  ].filter(Boolean);
}

// A row for each GroupSummary. `after` gets the name of a group that was changed.
export function groupControls(queue, summaries, after) {
  const row = (summary) => {
    const {group, tasks, settings, waits_for: reasons = []} = summary;
    const button = (label, action, look) =>
        el("button", {class: look, onclick: async () => (await action()) && after(group)}, label);
    const tag = ({kind, text, until: end}) => el("span", {class: "tag", title: text}, HOLDS[kind]?.(end) ?? text);
    const changes = [canResume(summary) && RESUME, !settings?.paused && PAUSE].filter(Boolean);
    return el("li", {"data-key": group},
        el("div", {}, el("a", {href: groupAddress(queue, summary)}, group), reasons.map(tag),
            el("small", {}, [counted(tasks, "task"), ...ownSettings(settings)].join("; "))),
        el("span", {class: "act"},
            changes.map((change) => button(change.verb, () => pauseOrResume(queue, group, change))),
            button("Change limits", () => changeLimits(queue, summary), "quiet")));
  };
  return el("ul", {class: "group-controls", "data-key": "controls"}, summaries.map(row));
}

// What a queue decides for its tasks: shown, and changed in a form.

import {el} from "../base/dom.js";
import {bytes, count, duration, DURATION_HINT, parseDuration, seconds, shortDuration} from "../base/format.js";
import {parseRate, RATE_HINT, rateInWords} from "../base/rate_text.js";
import {call, queuePath} from "../data/api.js";
import {ask} from "../widgets/dialog.js";

// Kinds of values. `show` is for people. `write` makes the text of a field, which `fila` also understands; "" is 0.
// `parse` makes a value of the API from such a text, or returns undefined, and `hint` says what is possible.
const time = {
  show: (value) => duration(seconds(value)),
  write: (value) => shortDuration(seconds(value)),
  parse: (text) => (parseDuration(text) === undefined ? undefined : `${parseDuration(text)}s`),
  hint: DURATION_HINT,
};
export const number = {
  show: count,
  write: (value) => (Number(value ?? 0) ? String(value) : ""),
  parse: (text) => (/^\d+$/.test(text) ? Number(text) : undefined),
  hint: "Write a whole number, such as 1000.",
};
export const perSecond = {
  show: ({per_second: rate, burst}) =>
      rateInWords(rate, count) + (burst > 1 ? `, in bursts of up to ${count(burst)}` : ""),
  write: (rate) => (rate?.per_second ? rateInWords(rate.per_second) : ""),
  parse: (text) => (parseRate(text) === undefined ? undefined : {per_second: parseRate(text)}),
  hint: RATE_HINT,
};
// `choices`: [text, value, what it means]; the first is the default.
const choice = (...choices) => ({
  choices,
  show: (value) => (choices.find(([, one]) => one === value) ?? choices[0])[2],
  write: (value) => (choices.find(([, one]) => one === value) ?? choices[0])[0],
  parse: (text) => choices.find(([one]) => one === text)[1],
});

// In the order in which people need them. `zero` is what 0 means.
const SETTINGS = [
  {key: "max_attempts", name: "Attempts", zero: "no limit", flag: "--max-attempts", ...number},
  {key: "lease_duration", name: "Lease", zero: "the node's default", flag: "--lease", ...time},
  {key: "time_limit", name: "An attempt may take", zero: "any time", flag: "--time-limit", ...time},
  {
    key: "retry_delay",
    name: "Retry delay",
    zero: "0.1 s, doubling",
    flag: "--retry-delay",
    ...time,
    show: (value) => `at least ${time.show(value)}; workers can ask for more`,
  },
  {
    key: "retry_delay_max",
    name: "Retry delay doubles up to",
    zero: "7 min, or the retry delay if longer",
    flag: "--retry-delay-max",
    ...time
  },
  {key: "default_ttl", name: "Tasks expire after", zero: "never", flag: "--ttl", ...time},
  {
    key: "expired_tasks",
    name: "Expired tasks",
    flag: "--expired",
    ...choice(["dead", "EXPIRED_TASKS_DEAD", "become dead letters"], ["drop", "EXPIRED_TASKS_DROP", "are dropped"])
  },
  {key: "dead_letter_retention", name: "Dead letters are kept", zero: "forever", flag: "--dead-retention", ...time},
  {key: "keep_done", name: "History keeps tasks for", zero: "no history", flag: "--keep-done", ...time},
  {
    key: "keep_done_bytes",
    name: "History bytes, at most",
    zero: "the default",
    flag: "--keep-done-bytes",
    ...number,
    show: bytes
  },
  {key: "dedup_window", name: "Finished ids are kept", required: true, flag: "--dedup-window", ...time},
  {key: "max_tasks", name: "Tasks, at most", zero: "no limit", flag: "--max-tasks", ...number},
  {
    key: "max_tasks_per_group",
    name: "Tasks per group, at most",
    zero: "no limit",
    flag: "--max-tasks-per-group",
    ...number
  },
  {key: "max_bytes", name: "Bytes, at most", zero: "no limit", flag: "--max-bytes", ...number, show: bytes},
  {key: "max_leased", name: "Leased tasks, at most", zero: "no limit", flag: "--max-leased", ...number},
  {
    key: "max_leased_per_group",
    name: "Leased per group, at most",
    zero: "no limit",
    flag: "--max-leased-per-group",
    ...number
  },
  {key: "rate", name: "Delivery rate", zero: "no limit", flag: "--rate", ...perSecond},
  {key: "rate_per_group", name: "Delivery rate per group", zero: "no limit", flag: "--rate-per-group", ...perSecond},
  {
    key: "ordered_groups",
    name: "Groups",
    flag: "--ordered-groups",
    ...choice(["no", false, "side by side"], ["yes", true, "one task at a time, in order"])
  },
];

// These two reach the tasks in the queue only on request.
const isExpiry = ({key}) => key === "default_ttl" || key === "dead_letter_retention";
const EXISTING = {
  key: "existing",
  name: "Tasks and dead letters in the queue",
  ...choice(["no", false, "keep their expiry"], ["yes", true, "get the new expiry"]),
};

export const hasHistory = (settings) => seconds(settings?.keep_done) > 0;

export function settingList(settings = {}) {
  const row = ({key, name, zero, show, write}) =>
      el("div", {}, el("dt", {}, name), el("dd", {}, write(settings[key]) ? show(settings[key]) : zero));
  return el("dl", {class: "settings"}, SETTINGS.map(row));
}

// An empty field is checked as if it had the text `empty`.
export function field({key, name, zero, required, choices, write, parse, hint, empty = "0"}, settings) {
  const value = write(settings[key]);
  const check = ({target}) => target.setCustomValidity(parse(target.value.trim() || empty) === undefined ? hint : "");
  const input = choices
      ? el("select", {name: key}, choices.map(([text, , meaning]) => el("option", {value: text}, meaning)))
      : el("input", {name: key, value, required, placeholder: zero, autocomplete: "off", oninput: check});
  input.value = value;
  return el("label", {}, name, input);
}

const reachesExisting = (elements) => elements?.existing.value === "yes";

// The settings that differ from `settings` in the form: [{ key, flag, text, value }]. None while a field is wrong.
function changes(elements, settings) {
  if (!elements || [...elements].some((element) => !element.validity.valid)) return [];
  const all = SETTINGS.map((setting) => ({...setting, text: elements[setting.key].value.trim()}));
  const differs = ({key, write, text}) => text !== write(settings[key]);
  // An expiry that was saved earlier can still be applied to the tasks in the queue.
  const again = reachesExisting(elements) && !all.filter(differs).some(isExpiry);
  return all.filter((setting) => differs(setting) || (again && isExpiry(setting)))
      .map(({key, flag, parse, text}) => ({key, flag, text: text || "0", value: parse(text || "0")}));
}

const asMessage = (changed) => Object.fromEntries(changed.map(({key, value}) => [key, value]));
const existingField = (elements) => (reachesExisting(elements) ? {apply_to_existing: true} : {});

export function changeSettings(queue, settings) {
  return ask({
    title: `Settings of ${queue}`,
    text: "They apply from now on, also to waiting tasks. Delays and attempts that have begun go on. Tasks and dead " +
        "letters keep their expiry, unless you change the last field: the new one counts from when each was first due " +
        "or died, so they can expire at once. A shorter or smaller history drops the tasks that no longer fit.",
    verb: "Save",
    fields: [...SETTINGS, EXISTING].map((setting) => field(setting, settings)),
    commands: (elements) => {
      const changed = changes(elements, settings);
      const words = changed.flatMap(({flag, text}) => [flag, text]);
      return [
        changed.length ? ["queue", "update", queue, ...words, ...(reachesExisting(elements) ? ["--existing"] : [])]
                       : [],
        ["AdminService/UpdateQueue", {queue, settings: asMessage(changed), ...existingField(elements)}],
      ];
    },
    run: async (progress, signal, elements) => {
      const changed = changes(elements, settings);
      if (!changed.length) throw new Error("Nothing has changed.");
      const query = existingField(elements);
      await call("PATCH", queuePath(queue), {query, body: asMessage(changed)});
      const kept = changed.some(isExpiry) && !query.apply_to_existing;
      return `The settings of ${queue} are saved.${kept ? " Tasks already in the queue keep their expiry." : ""}`;
    },
  });
}

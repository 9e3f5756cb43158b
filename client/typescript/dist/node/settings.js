"use strict";
// A queue's settings. docs/reference/api.md explains each.
Object.defineProperty(exports, "__esModule", { value: true });
exports.settingsIn = exports.updateOf = void 0;
const encoding_js_1 = require("./encoding.js");
const options_js_1 = require("./options.js");
function flagOf(name, value) {
    if (typeof value !== "boolean")
        throw new TypeError(`${name} must be true or false`);
    return value;
}
const TIME = { write: encoding_js_1.durationOf, read: encoding_js_1.millisecondsIn };
const COUNT = { write: (name, value) => (0, encoding_js_1.countOf)(name, value), read: (value) => (0, encoding_js_1.exact)(String(value ?? 0)) };
const RATE = {
    write(name, rate) {
        (0, options_js_1.checked)(name, rate, { perSecond: options_js_1.CHECKED_LATER, burst: options_js_1.CHECKED_LATER });
        if (!Number.isFinite(rate.perSecond))
            throw new TypeError(`${name} must look like {perSecond: 10}`);
        return { per_second: rate.perSecond, burst: (0, encoding_js_1.countOf)(`${name}.burst`, rate.burst ?? 0) };
    },
    read: (rate) => rate?.per_second && !rate.default_burst ? { perSecond: rate.per_second, burst: rate.burst } : { perSecond: rate?.per_second ?? 0 },
};
const KINDS = {
    maxAttempts: COUNT, leaseDuration: TIME, retryDelay: TIME, retryDelayMax: TIME, dedupWindow: TIME, defaultTtl: TIME,
    deadLetterRetention: TIME, maxTasks: COUNT, maxBytes: COUNT, maxLeased: COUNT, maxLeasedPerGroup: COUNT, rate: RATE,
    ratePerGroup: RATE, timeLimit: TIME, keepDone: TIME, keepDoneBytes: COUNT, maxTasksPerGroup: COUNT,
    orderedGroups: { write: flagOf, read: Boolean },
    dropExpired: {
        write: (name, value) => flagOf(name, value) ? "EXPIRED_TASKS_DROP" : "EXPIRED_TASKS_DEAD",
        read: (value) => value === "EXPIRED_TASKS_DROP",
    },
};
const apiNameOf = (name) => name === "dropExpired" ? "expiredTasks" : name;
const fieldOf = (name) => apiNameOf(name).replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
/** @internal The body and the mask of an update. A null is left out of the body, which restores the default. */
function updateOf(changes) {
    const all = { ...changes, ...(0, options_js_1.valuesOf)("configure", changes, Object.keys(KINDS)) };
    const given = Object.entries(all).filter(([, value]) => value !== undefined), body = {};
    for (const [name, value] of given) {
        if (!Object.hasOwn(KINDS, name))
            throw new TypeError(`a queue has no setting ${name}; it has ${Object.keys(KINDS).join(", ")}`);
        if (value !== null)
            body[fieldOf(name)] = KINDS[name].write(name, value);
    }
    return { body, mask: given.map(([name]) => apiNameOf(name)).join(",") };
}
exports.updateOf = updateOf;
/** @internal */
function settingsIn(message) {
    const entries = Object.entries(KINDS).map(([name, kind]) => [name, kind.read(message[fieldOf(name)])]);
    return Object.fromEntries(entries);
}
exports.settingsIn = settingsIn;

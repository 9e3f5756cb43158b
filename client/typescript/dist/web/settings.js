import { countOf, durationOf, exact, millisecondsIn } from "./encoding.js";
import { checked, CHECKED_LATER, valuesOf } from "./options.js";
function flagOf(name, value) {
    if (typeof value !== "boolean")
        throw new TypeError(`${name} must be true or false`);
    return value;
}
const TIME = { write: durationOf, read: millisecondsIn };
const COUNT = { write: (name, value) => countOf(name, value), read: (value) => exact(String(value ?? 0)) };
const RATE = {
    write(name, rate) {
        checked(name, rate, { perSecond: CHECKED_LATER, burst: CHECKED_LATER });
        if (!Number.isFinite(rate.perSecond))
            throw new TypeError(`${name} must look like {perSecond: 10}`);
        return { per_second: rate.perSecond, burst: countOf(`${name}.burst`, rate.burst ?? 0) };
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
export function updateOf(changes) {
    const all = { ...changes, ...valuesOf("configure", changes, Object.keys(KINDS)) };
    const given = Object.entries(all).filter(([, value]) => value !== undefined), body = {};
    for (const [name, value] of given) {
        if (!Object.hasOwn(KINDS, name))
            throw new TypeError(`a queue has no setting ${name}; it has ${Object.keys(KINDS).join(", ")}`);
        if (value !== null)
            body[fieldOf(name)] = KINDS[name].write(name, value);
    }
    return { body, mask: given.map(([name]) => apiNameOf(name)).join(",") };
}
export function settingsIn(message) {
    const entries = Object.entries(KINDS).map(([name, kind]) => [name, kind.read(message[fieldOf(name)])]);
    return Object.fromEntries(entries);
}

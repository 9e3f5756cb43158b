"use strict";
// What a worker prefetches, and how it settles a task. Pure. Times are in milliseconds. The workers in all languages are
// tested against the same tables, in tests/support/policy.
Object.defineProperty(exports, "__esModule", { value: true });
exports.stopPatience = exports.afterRefusal = exports.retryDelay = exports.tasksWanted = exports.reserveWithin = exports.reserveFor = exports.waitMost = exports.patienceOf = exports.TIDY_UP = void 0;
const encoding_js_1 = require("./encoding.js");
const DEQUEUE_TASKS = 1000;
const NEVER_ADDED = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "PERMISSION_DENIED"];
const URGENT = 50;
const WORK_SHARE = 0.4; // of its tasks' patience, which a reserve can last
exports.TIDY_UP = 5000; // for the calls of a stopping worker that no verdict depends on; it outlasts an election
/** How long all of them can wait in a worker without harm to a rate, a last attempt or a time limit. */
const patienceOf = (tasks) => tasks.reduce((least, { no_reserve, last_attempt, time_limit }) => Math.min(least, no_reserve || last_attempt ? URGENT : time_limit ? Math.max((0, encoding_js_1.millisecondsIn)(time_limit) / 100, URGENT) : Infinity), Infinity);
exports.patienceOf = patienceOf;
/** How long a task waits to begin. After that, all waiting tasks go back. `prefetch` is the user's setting. */
const waitMost = (patience, prefetch) => Math.min(patience, prefetch ? 10000 : 500);
exports.waitMost = waitMost;
/** How many tasks the handlers finish in the time `work`. */
const reserveFor = (work, slots, perTask = Infinity) => slots * Math.floor(work / Math.max(perTask, 0.001));
exports.reserveFor = reserveFor;
/** How many prefetched tasks will begin in time. Until the handlers' speed is known, only urgent tasks get no reserve. */
const reserveWithin = (patience, slots, perTask) => perTask === undefined && patience > URGENT ? Infinity : (0, exports.reserveFor)(WORK_SHARE * patience, slots, perTask);
exports.reserveWithin = reserveWithin;
/** For a worker that would like `reserve` more tasks than it has slots. */
function tasksWanted(slots, inHand, reserve) {
    const room = Math.min(slots + reserve - inHand, DEQUEUE_TASKS), free = Math.max(slots - inHand, 0);
    // While all slots are busy, a dequeue for only a few tasks is not worth it.
    const count = room <= 0 || (!free && room < Math.min(Math.floor(reserve / 2), DEQUEUE_TASKS)) ? 0 : room;
    return { count, prefetch: Math.max(count - free, 0) };
}
exports.tasksWanted = tasksWanted;
/** The backoff of a queue without retry settings. */
const retryDelay = (attempt) => Math.min(100 * 2 ** (attempt - 1), 420000) * (1 + Math.random() / 4);
exports.retryDelay = retryDelay;
/** What becomes of a task that is done, if the call that adds its follow-up tasks fails. */
function afterRefusal(error, isStopping) {
    if (error.maybeDone)
        return "repeat";
    if (NEVER_ADDED.includes(error.code) || error.reason === "SET_NOT_OPEN")
        return "reject";
    if (!error.temporary)
        return "retry";
    return isStopping && error.code === "RESOURCE_EXHAUSTED" ? "return" : "repeat";
}
exports.afterRefusal = afterRefusal;
/** How long a stopping worker tries to deliver its acks after its last handler. */
const stopPatience = (graceLeft) => graceLeft === Infinity ? 60000 : Math.max(graceLeft, 3000);
exports.stopPatience = stopPatience;

"use strict";
// What a worker prefetches, and how it settles a task. Pure. Times are in milliseconds. The workers in all languages are
// tested against the same tables, in tests/support/policy.
Object.defineProperty(exports, "__esModule", { value: true });
exports.stopPatience = exports.afterRefusal = exports.retryDelay = exports.tasksWanted = exports.reserveFor = exports.waitMost = exports.isUrgent = exports.SHORT_WORK = void 0;
const DEQUEUE_TASKS = 1000;
const NEVER_ADDED = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "PERMISSION_DENIED"];
exports.SHORT_WORK = 20;
/** Whether waiting in a worker would cost it something: its place in a rate, its time limit or its last attempt. */
const isUrgent = (leased) => Boolean(leased.no_reserve || leased.time_limit || leased.last_attempt);
exports.isUrgent = isUrgent;
/** How long a task can wait to begin. After that, all waiting tasks go back. `prefetch` is the user's setting. */
const waitMost = (urgent, prefetch) => urgent ? 50 : prefetch ? 10000 : 500;
exports.waitMost = waitMost;
/** How many tasks the handlers finish in the time `work`. */
const reserveFor = (work, slots, perTask = Infinity) => slots * Math.floor(work / Math.max(perTask, 0.001));
exports.reserveFor = reserveFor;
/** For a worker that would like `reserve` more tasks than it has slots. */
function tasksWanted(slots, inHand, reserve) {
    const room = Math.min(slots + reserve - inHand, DEQUEUE_TASKS), free = Math.max(slots - inHand, 0);
    // While all slots are busy, a dequeue for only a few tasks is not worth it.
    const count = room <= 0 || (!free && room < Math.min(Math.floor(reserve / 2), DEQUEUE_TASKS)) ? 0 : room;
    return { count, prefetch: Math.max(count - free, 0) };
}
exports.tasksWanted = tasksWanted;
/** The backoff of a queue without retry settings, for nodes older than 0.5.0. */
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

import { millisecondsIn } from "./encoding.js";
const DEQUEUE_TASKS = 1000;
const NEVER_ADDED = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "PERMISSION_DENIED"];
const URGENT = 50;
const WORK_SHARE = 0.4;
export const TIDY_UP = 5000;
export const patienceOf = (tasks) => tasks.reduce((least, { no_reserve, last_attempt, time_limit }) => Math.min(least, no_reserve || last_attempt ? URGENT : time_limit ? Math.max(millisecondsIn(time_limit) / 100, URGENT) : Infinity), Infinity);
export const waitMost = (patience, prefetch) => Math.min(patience, prefetch ? 10000 : 500);
export const reserveFor = (work, slots, perTask = Infinity) => slots * Math.floor(work / Math.max(perTask, 0.001));
export const reserveWithin = (patience, slots, perTask) => perTask === undefined && patience > URGENT ? Infinity : reserveFor(WORK_SHARE * patience, slots, perTask);
export function tasksWanted(slots, inHand, reserve) {
    const room = Math.min(slots + reserve - inHand, DEQUEUE_TASKS), free = Math.max(slots - inHand, 0);
    const count = room <= 0 || (!free && room < Math.min(Math.floor(reserve / 2), DEQUEUE_TASKS)) ? 0 : room;
    return { count, prefetch: Math.max(count - free, 0) };
}
export const retryDelay = (attempt) => Math.min(100 * 2 ** (attempt - 1), 420000) * (1 + Math.random() / 4);
export function afterRefusal(error, isStopping) {
    if (error.maybeDone)
        return "repeat";
    if (NEVER_ADDED.includes(error.code) || error.reason === "SET_NOT_OPEN")
        return "reject";
    if (!error.temporary)
        return "retry";
    return isStopping && error.code === "RESOURCE_EXHAUSTED" ? "return" : "repeat";
}
export const stopPatience = (graceLeft) => graceLeft === Infinity ? 60000 : Math.max(graceLeft, 3000);

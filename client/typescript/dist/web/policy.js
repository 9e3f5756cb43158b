const DEQUEUE_TASKS = 1000;
const NEVER_ADDED = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "PERMISSION_DENIED"];
export const SHORT_WORK = 20;
export const isUrgent = (leased) => Boolean(leased.no_reserve || leased.time_limit || leased.last_attempt);
export const waitMost = (urgent, prefetch) => urgent ? 50 : prefetch ? 10000 : 500;
export const reserveFor = (work, slots, perTask = Infinity) => slots * Math.floor(work / Math.max(perTask, 0.001));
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

import { millisecondsIn } from "./encoding.js";
function expiresEarly(task) {
    if (!task?.ttl)
        return false;
    const ttl = millisecondsIn(task.ttl), delay = task.deliver_at ? Date.parse(task.deliver_at) - Date.now() : millisecondsIn(task.delay);
    return ttl > 0 && ttl <= Math.min(delay, millisecondsIn(task.max_delay) || Infinity);
}
export function hasEarlyExpiry(request) {
    const listOf = (value) => Array.isArray(value) ? value : [];
    return expiresEarly(request?.task) || listOf(request?.tasks).some(expiresEarly) || listOf(request?.follow_ups).some(hasEarlyExpiry);
}

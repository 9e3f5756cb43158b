"use strict";
// Finds tasks whose ttl ends within their delay. Nodes accept them, but never deliver them.
Object.defineProperty(exports, "__esModule", { value: true });
exports.hasEarlyExpiry = void 0;
const encoding_js_1 = require("./encoding.js");
function expiresEarly(task) {
    if (!task?.ttl)
        return false;
    const ttl = (0, encoding_js_1.millisecondsIn)(task.ttl), delay = task.deliver_at ? Date.parse(task.deliver_at) - Date.now() : (0, encoding_js_1.millisecondsIn)(task.delay);
    return ttl > 0 && ttl <= Math.min(delay, (0, encoding_js_1.millisecondsIn)(task.max_delay) || Infinity);
}
/** @internal The request can have any form, because users can write their own. */
function hasEarlyExpiry(request) {
    const listOf = (value) => Array.isArray(value) ? value : [];
    return expiresEarly(request?.task) || listOf(request?.tasks).some(expiresEarly) || listOf(request?.follow_ups).some(hasEarlyExpiry);
}
exports.hasEarlyExpiry = hasEarlyExpiry;

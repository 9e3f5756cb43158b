"use strict";
// What a handler gets, and how it can end.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Reject = exports.Snooze = exports.Retry = void 0;
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const TIMESTAMP_LEAST = 1e12;
/** Thrown by a handler to try the task again after so many milliseconds, instead of after the backoff. */
class Retry extends Error {
    constructor(delay, reason = "", options) {
        super(reason, optionsOf("Retry", { delay, reason, options }));
        this.delay = delay;
        this.name = "Retry";
        (0, options_js_1.checkedArguments)("Retry", [...arguments], 3);
    }
}
exports.Retry = Retry;
/** Thrown by a handler if nothing has failed, but it is too early. The task returns after so many milliseconds, and this attempt does not count. */
class Snooze extends Error {
    constructor(delay, reason = "", options) {
        super(reason, optionsOf("Snooze", { delay, reason, options }, { wholeGroup: options_js_1.FLAG }));
        this.delay = delay;
        this.name = "Snooze";
        (0, options_js_1.checkedArguments)("Snooze", [...arguments], 3);
        if (delay > TIMESTAMP_LEAST && delay < Infinity)
            throw new RangeError("Snooze takes milliseconds from now, not a timestamp");
        this.wholeGroup = options?.wholeGroup ?? false;
    }
}
exports.Snooze = Snooze;
/** Thrown by a handler if the task can never succeed. It becomes a dead letter at once. */
class Reject extends Error {
    constructor(reason, options) {
        super(reason, optionsOf("Reject", { options }));
        this.name = "Reject";
        (0, options_js_1.checkedArguments)("Reject", [...arguments], 2);
    }
}
exports.Reject = Reject;
(0, errors_js_1.shareAmongCopies)({ Retry, Snooze, Reject });
/** A missing delay, or NaN, means the queue's backoff. An error in the place of the options is the cause. */
function optionsOf(name, { delay, reason, options }, rules = {}) {
    if (typeof (delay ?? 0) !== "number" || (0, options_js_1.isPlain)(reason))
        throw new TypeError(`${name} takes a number of milliseconds, a reason, and then options`);
    return (0, options_js_1.tagOf)(options) === "Error" || options instanceof Error ? { cause: options } : (0, options_js_1.checked)(name, options, { ...rules, cause: options_js_1.CHECKED_LATER });
}

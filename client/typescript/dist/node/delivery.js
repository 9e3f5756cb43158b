"use strict";
// What a handler gets, and how it can end.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Reject = exports.Snooze = exports.Retry = exports.mistakes = void 0;
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const TIMESTAMP_LEAST = 1e12;
/** @internal What was wrong with the arguments of a Retry, Snooze or Reject, for the worker to log. */
exports.mistakes = new WeakMap();
/** Thrown by a handler to try the task again after so many milliseconds, instead of after the backoff. */
class Retry extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Retry";
        noteMistake(this, options, {}, delay, reason);
    }
}
exports.Retry = Retry;
/** Thrown by a handler if nothing has failed, but it is too early. The task returns after so many milliseconds, and this attempt does not count. */
class Snooze extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Snooze";
        noteMistake(this, options, { wholeGroup: options_js_1.FLAG }, delay, reason);
        if (delay > TIMESTAMP_LEAST && delay < Infinity)
            throw new RangeError("Snooze takes milliseconds from now, not a timestamp");
        this.wholeGroup = Boolean(options?.wholeGroup);
    }
}
exports.Snooze = Snooze;
/** Thrown by a handler if the task can never succeed. It becomes a dead letter at once. */
class Reject extends Error {
    constructor(reason, options) {
        super(reason, withCause(options));
        this.name = "Reject";
        noteMistake(this, options, {});
    }
}
exports.Reject = Reject;
(0, errors_js_1.shareAmongCopies)({ Retry, Snooze, Reject });
/** An error in the place of the options is the cause. */
function withCause(options) {
    return (0, options_js_1.tagOf)(options) === "Error" || options instanceof Error ? { cause: options } : options;
}
/** Never throws, because the handler would then fail in place of its verdict. A delay that is no number means the queue's backoff. */
function noteMistake(verdict, options, rules, delay, reason) {
    try {
        (0, options_js_1.checked)(verdict.name, withCause(options), { ...rules, cause: options_js_1.CHECKED_LATER });
    }
    catch (error) {
        exports.mistakes.set(verdict, error.message);
    }
    if (typeof (delay ?? 0) !== "number" || (0, options_js_1.isPlain)(reason))
        exports.mistakes.set(verdict, `${verdict.name} takes a number of milliseconds, a reason, and then options`);
}

"use strict";
// What a handler gets, and how it can end.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Reject = exports.Snooze = exports.Retry = exports.mistakes = void 0;
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const TIMESTAMP_LEAST = 1e12;
/** @internal What was wrong with the arguments of a Retry, Snooze or Reject. The worker that gets it has the logger. */
exports.mistakes = new WeakMap();
/** Thrown by a handler to try the task again after so many milliseconds, instead of after the backoff. */
class Retry extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Retry";
        check(this, [...arguments], 3);
    }
}
exports.Retry = Retry;
/** Thrown by a handler if nothing has failed, but it is too early. The task returns after so many milliseconds, and this attempt does not count. */
class Snooze extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Snooze";
        check(this, [...arguments], 3, { wholeGroup: options_js_1.FLAG });
        if (delay > TIMESTAMP_LEAST && delay < Infinity)
            throw new RangeError("Snooze takes milliseconds from now, not a timestamp");
        this.wholeGroup = options?.wholeGroup ?? false;
    }
}
exports.Snooze = Snooze;
/** Thrown by a handler if the task can never succeed. It becomes a dead letter at once. */
class Reject extends Error {
    constructor(reason, options) {
        super(reason, withCause(options));
        this.name = "Reject";
        check(this, [...arguments], 2);
    }
}
exports.Reject = Reject;
(0, errors_js_1.shareAmongCopies)({ Retry, Snooze, Reject });
/** An error in the place of the options is the cause. */
function withCause(options) {
    return (0, options_js_1.tagOf)(options) === "Error" || options instanceof Error ? { cause: options } : options;
}
/** The options are the last of `most` arguments. A delay that is no number means the queue's backoff. */
function check(error, given, most, rules = {}) {
    const note = (problem) => exports.mistakes.set(error, problem), [delay, reason] = error instanceof Reject ? [] : given;
    (0, options_js_1.checkedArguments)(error.name, given, most, note);
    (0, options_js_1.checked)(error.name, withCause(given[most - 1]), { ...rules, cause: options_js_1.CHECKED_LATER }, note);
    if (typeof (delay ?? 0) !== "number" || (0, options_js_1.isPlain)(reason))
        note(`${error.name} takes a number of milliseconds, a reason, and then options`);
}

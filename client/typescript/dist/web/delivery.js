import { shareAmongCopies } from "./errors.js";
import { checked, CHECKED_LATER, checkedArguments, FLAG, isPlain, tagOf } from "./options.js";
const TIMESTAMP_LEAST = 1e12;
export const mistakes = new WeakMap();
export class Retry extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Retry";
        check(this, [...arguments], 3);
    }
}
export class Snooze extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Snooze";
        check(this, [...arguments], 3, { wholeGroup: FLAG });
        if (delay > TIMESTAMP_LEAST && delay < Infinity)
            throw new RangeError("Snooze takes milliseconds from now, not a timestamp");
        this.wholeGroup = options?.wholeGroup ?? false;
    }
}
export class Reject extends Error {
    constructor(reason, options) {
        super(reason, withCause(options));
        this.name = "Reject";
        check(this, [...arguments], 2);
    }
}
shareAmongCopies({ Retry, Snooze, Reject });
function withCause(options) {
    return tagOf(options) === "Error" || options instanceof Error ? { cause: options } : options;
}
function check(error, given, most, rules = {}) {
    const note = (problem) => mistakes.set(error, problem), [delay, reason] = error instanceof Reject ? [] : given;
    checkedArguments(error.name, given, most, note);
    checked(error.name, withCause(given[most - 1]), { ...rules, cause: CHECKED_LATER }, note);
    if (typeof (delay ?? 0) !== "number" || isPlain(reason))
        note(`${error.name} takes a number of milliseconds, a reason, and then options`);
}

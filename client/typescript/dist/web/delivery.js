import { shareAmongCopies } from "./errors.js";
import { checked, CHECKED_LATER, FLAG, isPlain, tagOf } from "./options.js";
const TIMESTAMP_LEAST = 1e12;
export const mistakes = new WeakMap();
export class Retry extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Retry";
        noteMistake(this, options, {}, delay, reason);
    }
}
export class Snooze extends Error {
    constructor(delay, reason = "", options) {
        super(reason, withCause(options));
        this.delay = delay;
        this.name = "Snooze";
        noteMistake(this, options, { wholeGroup: FLAG }, delay, reason);
        if (delay > TIMESTAMP_LEAST && delay < Infinity)
            throw new RangeError("Snooze takes milliseconds from now, not a timestamp");
        this.wholeGroup = Boolean(options?.wholeGroup);
    }
}
export class Reject extends Error {
    constructor(reason, options) {
        super(reason, withCause(options));
        this.name = "Reject";
        noteMistake(this, options, {});
    }
}
shareAmongCopies({ Retry, Snooze, Reject });
function withCause(options) {
    return tagOf(options) === "Error" || options instanceof Error ? { cause: options } : options;
}
function noteMistake(verdict, options, rules, delay, reason) {
    try {
        checked(verdict.name, withCause(options), { ...rules, cause: CHECKED_LATER });
    }
    catch (error) {
        mistakes.set(verdict, error.message);
    }
    if (typeof (delay ?? 0) !== "number" || isPlain(reason))
        mistakes.set(verdict, `${verdict.name} takes a number of milliseconds, a reason, and then options`);
}

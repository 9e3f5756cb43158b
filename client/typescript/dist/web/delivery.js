import { shareAmongCopies } from "./errors.js";
import { checked, CHECKED_LATER, checkedArguments, FLAG, isPlain, tagOf } from "./options.js";
const TIMESTAMP_LEAST = 1e12;
export class Retry extends Error {
    constructor(delay, reason = "", options) {
        super(reason, optionsOf("Retry", { delay, reason, options }));
        this.delay = delay;
        this.name = "Retry";
        checkedArguments("Retry", [...arguments], 3);
    }
}
export class Snooze extends Error {
    constructor(delay, reason = "", options) {
        super(reason, optionsOf("Snooze", { delay, reason, options }, { wholeGroup: FLAG }));
        this.delay = delay;
        this.name = "Snooze";
        checkedArguments("Snooze", [...arguments], 3);
        if (delay > TIMESTAMP_LEAST && delay < Infinity)
            throw new RangeError("Snooze takes milliseconds from now, not a timestamp");
        this.wholeGroup = options?.wholeGroup ?? false;
    }
}
export class Reject extends Error {
    constructor(reason, options) {
        super(reason, optionsOf("Reject", { options }));
        this.name = "Reject";
        checkedArguments("Reject", [...arguments], 2);
    }
}
shareAmongCopies({ Retry, Snooze, Reject });
function optionsOf(name, { delay, reason, options }, rules = {}) {
    if (typeof (delay ?? 0) !== "number" || isPlain(reason))
        throw new TypeError(`${name} takes a number of milliseconds, a reason, and then options`);
    return tagOf(options) === "Error" || options instanceof Error ? { cause: options } : checked(name, options, { ...rules, cause: CHECKED_LATER });
}

"use strict";
// Ends a wait at its own timeout, also while its calls get no answer.
//
// Many waits take turns, and one whose turn comes late may find that its task had ended in time. So none is cut off while
// that line moves.
Object.defineProperty(exports, "__esModule", { value: true });
exports.waitFor = void 0;
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const timers_js_1 = require("./timers.js");
const LAST_ANSWER = 200; // the node ends the wait at the timeout, and its answer has to come back
const FIRST_ANSWER = 1000; // even a timeout of 0 connects and asks once
const CROWD = 2; // more for each other wait with a timeout, whose calls can be ahead
let waits = 0;
/** `wait` gets the time at which it should give up by itself. */
async function waitFor(calls, what, options, wait) {
    const { timeout = Infinity, signal } = (0, options_js_1.checked)("a wait", options, { timeout: options_js_1.TIME, signal: options_js_1.SIGNAL });
    if (!(timeout < 2 ** 31))
        return wait((0, timers_js_1.now)() + timeout, signal);
    signal?.throwIfAborted();
    const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
    const patience = Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), due = (0, timers_js_1.now)() + patience;
    const expire = () => {
        const left = Math.max(due, calls.polledAt + FIRST_ANSWER) + CROWD * (waits - 1) - (0, timers_js_1.now)();
        if (left > 0)
            cancel = (0, timers_js_1.deadline)(left, expire);
        else
            controller.abort(new errors_js_1.NotDone(`no node has said within ${timeout} ms whether ${what} has ended`));
    };
    let cancel = (0, timers_js_1.deadline)(patience, expire);
    signal?.addEventListener("abort", passOn);
    waits++;
    try {
        return await wait((0, timers_js_1.now)() + timeout, controller.signal);
    }
    finally {
        waits--;
        cancel();
        signal?.removeEventListener("abort", passOn);
    }
}
exports.waitFor = waitFor;

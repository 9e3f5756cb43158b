"use strict";
// Waits for the end of a task or a set, and gives up at its own timeout, also while its calls get no answer.
//
// Many waits take turns, and one whose turn comes late may find that its task had ended in time. So none is cut off while
// that line moves.
Object.defineProperty(exports, "__esModule", { value: true });
exports.waitFor = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const timers_js_1 = require("./timers.js");
const WAIT_MOST = 10000; // for one call
const WAITS_MOST = 64; // of each kind; each takes one of a node's HTTP connections, so further ones poll
const POLL_FIRST = 20, POLL_MOST = { task: 4000, set: 1000 };
const LAST_ANSWER = 200; // the node ends the wait at the timeout, and its answer has to come back
const FIRST_ANSWER = 1000; // even a timeout of 0 connects and asks once
const CROWD = 2; // more for each other wait with a timeout, whose calls can be ahead
let waits = 0;
/** Returns the last answer. If that shows no end, the time is over. */
async function waitFor(calls, options, question) {
    const { timeout = Infinity, signal } = (0, options_js_1.checked)("a wait", options, { timeout: options_js_1.TIME, signal: options_js_1.SIGNAL });
    if (!(timeout < 2 ** 31))
        return askUntil(calls, question, (0, timers_js_1.now)() + timeout, signal);
    signal?.throwIfAborted();
    const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
    const patience = Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), due = (0, timers_js_1.now)() + patience;
    const expire = () => {
        const left = Math.max(due, calls.polledAt + FIRST_ANSWER) + CROWD * (waits - 1) - (0, timers_js_1.now)();
        if (left > 0)
            cancel = (0, timers_js_1.deadline)(left, expire);
        else
            controller.abort(new errors_js_1.NotDone(`no node has said within ${timeout} ms whether ${question.about} has ended`));
    };
    let cancel = (0, timers_js_1.deadline)(patience, expire);
    signal?.addEventListener("abort", passOn);
    waits++;
    try {
        return await askUntil(calls, question, (0, timers_js_1.now)() + timeout, controller.signal);
    }
    finally {
        waits--;
        cancel();
        signal?.removeEventListener("abort", passOn);
    }
}
exports.waitFor = waitFor;
async function askUntil(calls, { kind, ask, hasEnded }, until, signal) {
    for (let pause = POLL_FIRST;;) {
        const began = (0, timers_js_1.now)(), places = Number(calls.waits[kind] < WAITS_MOST), wait = places * Math.max(0, Math.min(until - began, WAIT_MOST));
        calls.waits[kind] += places;
        const answer = await ask((0, encoding_js_1.durationOf)("timeout", wait), { signal, isPoll: !wait }).finally(() => calls.waits[kind] -= places);
        if (hasEnded(answer) || (0, timers_js_1.now)() >= until)
            return answer;
        const wasHeld = wait > 0 && (0, timers_js_1.now)() >= began + wait; // a node can also answer early, as when it stops
        if (!wasHeld)
            await (0, timers_js_1.sleep)(Math.min((0, timers_js_1.jitter)(pause), until - (0, timers_js_1.now)()), signal);
        pause = wasHeld ? POLL_FIRST : Math.min(2 * pause, POLL_MOST[kind]);
    }
}

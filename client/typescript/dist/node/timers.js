"use strict";
// Time, in milliseconds. Code on the program's thread must not use the global timers, which its tests may fake.
Object.defineProperty(exports, "__esModule", { value: true });
exports.jitter = exports.sleep = exports.inBackground = exports.deadline = exports.cancel = exports.nextTurn = exports.after = exports.now = exports.clock = void 0;
const LONGEST = 2 ** 31 - 1; // setTimeout would take more as 1
const CATCH_UP_LEAST = 10, CATCH_UP_MOST = 1000;
/** As they were at the import. node_clock.ts replaces those that were fakes even then. */
exports.clock = {
    now: performance.now.bind(performance),
    set: setTimeout.bind(globalThis),
    clear: clearTimeout.bind(globalThis),
    soon: (globalThis.setImmediate ?? setTimeout).bind(globalThis),
};
const now = () => exports.clock.now();
exports.now = now;
const after = (milliseconds, action) => exports.clock.set(action, Math.max(0, Math.min(Math.ceil(milliseconds), LONGEST)));
exports.after = after;
const nextTurn = () => new Promise((resolve) => exports.clock.soon(resolve));
exports.nextTurn = nextTurn;
function cancel(timer) {
    if (timer !== undefined)
        exports.clock.clear(timer);
}
exports.cancel = cancel;
/**
 * Returns the function that cancels it. After a blocked event loop, timers come before the answers that have arrived
 * meanwhile, so a late one gives them time to catch up.
 */
function deadline(milliseconds, expire) {
    const due = (0, exports.now)() + milliseconds;
    let timer = (0, exports.after)(milliseconds, () => timer = (0, exports.after)(Math.max(CATCH_UP_LEAST, Math.min((0, exports.now)() - due, CATCH_UP_MOST)), expire));
    return () => cancel(timer);
}
exports.deadline = deadline;
/** Lets the process end although the timer is set. */
function inBackground(timer) {
    timer.unref?.();
    return timer;
}
exports.inBackground = inBackground;
/** Rejects with the signal's reason. */
function sleep(milliseconds, signal) {
    return new Promise((resolve, reject) => {
        if (signal?.aborted)
            return reject(signal.reason);
        const abort = () => {
            cancel(timer);
            reject(signal?.reason);
        };
        const timer = (0, exports.after)(milliseconds, () => {
            signal?.removeEventListener("abort", abort);
            resolve();
        });
        signal?.addEventListener("abort", abort, { once: true });
    });
}
exports.sleep = sleep;
/** Between half of the pause and all of it. */
const jitter = (pause) => pause * (0.5 + Math.random() / 2);
exports.jitter = jitter;

import { NotDone } from "./errors.js";
import { checked, SIGNAL, TIME, tolerated } from "./options.js";
import { deadline, now } from "./timers.js";
const LAST_ANSWER = 200;
const FIRST_ANSWER = 1000;
export async function waitFor(calls, what, options, wait) {
    const { timeout: given = Infinity, signal } = checked("a wait", options, { timeout: tolerated(TIME), signal: SIGNAL }, calls.complain);
    const timeout = Number(given);
    if (!(timeout < 2 ** 31))
        return wait(now() + timeout, signal);
    signal?.throwIfAborted();
    const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
    const expire = () => {
        const left = calls.polledAt + FIRST_ANSWER - now();
        if (left > 0)
            cancel = deadline(left, expire);
        else
            controller.abort(new NotDone(`no node has said within ${timeout} ms whether ${what} has ended`));
    };
    let cancel = deadline(Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), expire);
    signal?.addEventListener("abort", passOn);
    try {
        return await wait(now() + timeout, controller.signal);
    }
    finally {
        cancel();
        signal?.removeEventListener("abort", passOn);
    }
}

import { NotDone } from "./errors.js";
import { checked, SIGNAL, TIME } from "./options.js";
import { deadline, now } from "./timers.js";
const LAST_ANSWER = 200;
const FIRST_ANSWER = 1000;
const CROWD = 2;
let waits = 0;
export async function waitFor(calls, what, options, wait) {
    const { timeout = Infinity, signal } = checked("a wait", options, { timeout: TIME, signal: SIGNAL });
    if (!(timeout < 2 ** 31))
        return wait(now() + timeout, signal);
    signal?.throwIfAborted();
    const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
    const patience = Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), due = now() + patience;
    const expire = () => {
        const left = Math.max(due, calls.polledAt + FIRST_ANSWER) + CROWD * (waits - 1) - now();
        if (left > 0)
            cancel = deadline(left, expire);
        else
            controller.abort(new NotDone(`no node has said within ${timeout} ms whether ${what} has ended`));
    };
    let cancel = deadline(patience, expire);
    signal?.addEventListener("abort", passOn);
    waits++;
    try {
        return await wait(now() + timeout, controller.signal);
    }
    finally {
        waits--;
        cancel();
        signal?.removeEventListener("abort", passOn);
    }
}

import { NotDone } from "./errors.js";
import { checked, SIGNAL, TIME } from "./options.js";
import { deadline, now } from "./timers.js";
const LAST_ANSWER = 200;
const FIRST_ANSWER = 1000;
export async function waitFor(what, options, wait) {
    const { timeout = Infinity, signal } = checked("a wait", options, { timeout: TIME, signal: SIGNAL });
    if (timeout >= 2 ** 31)
        return wait(now() + timeout, signal);
    signal?.throwIfAborted();
    const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
    const cancel = deadline(Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), () => controller.abort(new NotDone(`no node has said within ${timeout} ms whether ${what} has ended`)));
    signal?.addEventListener("abort", passOn);
    try {
        return await wait(now() + timeout, controller.signal);
    }
    finally {
        cancel();
        signal?.removeEventListener("abort", passOn);
    }
}

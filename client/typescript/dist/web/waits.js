import { durationOf } from "./encoding.js";
import { NotDone } from "./errors.js";
import { checked, SIGNAL, TIME } from "./options.js";
import { deadline, jitter, now, sleep } from "./timers.js";
const WAIT_MOST = 10000;
const WAITS_MOST = 64;
const POLL_FIRST = 20, POLL_MOST = { task: 4000, set: 1000 };
const LAST_ANSWER = 200;
const FIRST_ANSWER = 1000;
const CROWD = 2;
let waits = 0;
export async function waitFor(calls, options, question) {
    const { timeout = Infinity, signal } = checked("a wait", options, { timeout: TIME, signal: SIGNAL });
    if (!(timeout < 2 ** 31))
        return askUntil(calls, question, now() + timeout, signal);
    signal?.throwIfAborted();
    const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
    const patience = Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), due = now() + patience;
    const expire = () => {
        const left = Math.max(due, calls.polledAt + FIRST_ANSWER) + CROWD * (waits - 1) - now();
        if (left > 0)
            cancel = deadline(left, expire);
        else
            controller.abort(new NotDone(`no node has said within ${timeout} ms whether ${question.about} has ended`));
    };
    let cancel = deadline(patience, expire);
    signal?.addEventListener("abort", passOn);
    waits++;
    try {
        return await askUntil(calls, question, now() + timeout, controller.signal);
    }
    finally {
        waits--;
        cancel();
        signal?.removeEventListener("abort", passOn);
    }
}
async function askUntil(calls, { kind, ask, hasEnded }, until, signal) {
    for (let pause = POLL_FIRST;;) {
        const began = now(), places = Number(calls.waits[kind] < WAITS_MOST), wait = places * Math.max(0, Math.min(until - began, WAIT_MOST));
        calls.waits[kind] += places;
        const answer = await ask(durationOf("timeout", wait), { signal, isPoll: !wait }).finally(() => calls.waits[kind] -= places);
        if (hasEnded(answer) || now() >= until)
            return answer;
        const wasHeld = wait > 0 && now() >= began + wait;
        if (!wasHeld)
            await sleep(Math.min(jitter(pause), until - now()), signal);
        pause = wasHeld ? POLL_FIRST : Math.min(2 * pause, POLL_MOST[kind]);
    }
}

// Waits for the end of a task or a set, and gives up at its own timeout, also while its calls get no answer.
//
// Many waits take turns, and one whose turn comes late may find that its task had ended in time. So none is cut off while
// that line moves.

import type {CallOptions, Calls} from "./calls.js";
import {durationOf} from "./encoding.js";
import {NotDone} from "./errors.js";
import {checked, SIGNAL, TIME} from "./options.js";
import {deadline, jitter, now, sleep} from "./timers.js";

const WAIT_MOST = 10_000;  // for one call
const WAITS_MOST = 64;  // of each kind; each takes one of a node's HTTP connections, so further ones poll
const POLL_FIRST = 20, POLL_MOST = {task: 4000, set: 1000};
const LAST_ANSWER = 200;  // the node ends the wait at the timeout, and its answer has to come back
const FIRST_ANSWER = 1000;  // even a timeout of 0 connects and asks once
const CROWD = 2;  // more for each other wait with a timeout, whose calls can be ahead

let waits = 0;

export interface WaitOptions {
  /** Milliseconds until it throws NotDone. Default: no limit. */
  timeout?: number;
  /** Ends the wait, which then throws the signal's reason. */
  signal?: AbortSignal;
}

export interface Question<Answer> {
  kind: "task" | "set";
  /** Such as "task 17". */
  about: string;
  /** Makes one call, which lets the node wait for this duration. */
  ask(wait: string, options: CallOptions): Promise<Answer>;
  hasEnded(answer: Answer): boolean;
}

/** Returns the last answer. If that shows no end, the time is over. */
export async function waitFor<Answer>(calls: Calls, options: WaitOptions | undefined, question: Question<Answer>): Promise<Answer> {
  const {timeout = Infinity, signal} = checked("a wait", options, {timeout: TIME, signal: SIGNAL});
  if (!(timeout < 2 ** 31)) return askUntil(calls, question, now() + timeout, signal);
  signal?.throwIfAborted();
  const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
  const patience = Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), due = now() + patience;
  const expire = () => {
    const left = Math.max(due, calls.polledAt + FIRST_ANSWER) + CROWD * (waits - 1) - now();
    if (left > 0) cancel = deadline(left, expire);
    else controller.abort(new NotDone(`no node has said within ${timeout} ms whether ${question.about} has ended`));
  };
  let cancel = deadline(patience, expire);
  signal?.addEventListener("abort", passOn);
  waits++;
  try {
    return await askUntil(calls, question, now() + timeout, controller.signal);
  } finally {
    waits--;
    cancel();
    signal?.removeEventListener("abort", passOn);
  }
}

async function askUntil<Answer>(calls: Calls, {kind, ask, hasEnded}: Question<Answer>, until: number, signal?: AbortSignal): Promise<Answer> {
  for (let pause = POLL_FIRST; ;) {
    const began = now(), places = Number(calls.waits[kind] < WAITS_MOST), wait = places * Math.max(0, Math.min(until - began, WAIT_MOST));
    calls.waits[kind] += places;
    const answer = await ask(durationOf("timeout", wait), {signal, isPoll: !wait}).finally(() => calls.waits[kind] -= places);
    if (hasEnded(answer) || now() >= until) return answer;
    const wasHeld = wait > 0 && now() >= began + wait;  // a node can also answer early, as when it stops
    if (!wasHeld) await sleep(Math.min(jitter(pause), until - now()), signal);
    pause = wasHeld ? POLL_FIRST : Math.min(2 * pause, POLL_MOST[kind]);
  }
}

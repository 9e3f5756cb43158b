// Ends a wait at its own timeout, also while its calls get no answer.
//
// Many waits take turns, and one whose turn comes late may find that its task had ended in time. So none is cut off while
// that line moves.

import type {Calls} from "./calls.js";
import {NotDone} from "./errors.js";
import {checked, SIGNAL, TIME} from "./options.js";
import {deadline, now} from "./timers.js";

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

/** `wait` gets the time at which it should give up by itself. */
export async function waitFor<Value>(calls: Calls, what: string, options: WaitOptions | undefined,
                                     wait: (until: number, signal?: AbortSignal) => Promise<Value>): Promise<Value> {
  const {timeout = Infinity, signal} = checked("a wait", options, {timeout: TIME, signal: SIGNAL});
  if (!(timeout < 2 ** 31)) return wait(now() + timeout, signal);
  signal?.throwIfAborted();
  const controller = new AbortController(), passOn = () => controller.abort(signal?.reason);
  const patience = Math.max(timeout + LAST_ANSWER, FIRST_ANSWER), due = now() + patience;
  const expire = () => {
    const left = Math.max(due, calls.polledAt + FIRST_ANSWER) + CROWD * (waits - 1) - now();
    if (left > 0) cancel = deadline(left, expire);
    else controller.abort(new NotDone(`no node has said within ${timeout} ms whether ${what} has ended`));
  };
  let cancel = deadline(patience, expire);
  signal?.addEventListener("abort", passOn);
  waits++;
  try {
    return await wait(now() + timeout, controller.signal);
  } finally {
    waits--;
    cancel();
    signal?.removeEventListener("abort", passOn);
  }
}

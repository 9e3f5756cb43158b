// Talks to the sandbox's program: reads its state and the nodes' events, and sends it actions.

import {call, Refused} from "../data/api.js";
import {repeat} from "../data/live.js";

const READ_MILLISECONDS = 150;
const PROBLEM_MILLISECONDS = 5_000;

export const sandbox = {
  /** @type {box.State?} */
  state: null,  // the newest answer
  problem: "",  // the key of a sentence for the reader
  reads: 0,     // that have begun
  read: 0,      // the number of the one that gave `state`
};

// The state, for the parts of the page that exist only after the first answer.
export const stateNow = () => /** @type {box.State} */ (sandbox.state);

const changes = new EventTarget();
let readNow = () => {};
let problemTimer = 0;

// Calls `listener` after each change, until the signal aborts.
/** @type {(listener: () => void, signal: AbortSignal) => void} */
export const onChange = (listener, signal) => changes.addEventListener("change", listener, {signal});

/** @type {(problem: string) => void} */
function tell(problem) {
  sandbox.problem = problem;
  changes.dispatchEvent(new Event("change"));
}

// `onEvents` gets lists of events, each of one node.
/** @type {(onEvents: (events: api.Event[]) => void, signal: AbortSignal) => void} */
export function watch(onEvents, signal) {
  readNow = repeat(async () => {
    const read = ++sandbox.reads;
    const query = {events_known: sandbox.state?.events_known ?? 0};
    /** @type {box.State?} */
    const state = await call("GET", "/sandbox/state", {query}).catch(() => null);
    if (!state) return tell("gone");
    if (sandbox.state && sandbox.state.run !== state.run) return location.reload();
    let start = 0;
    state.events.forEach((event, i) => {
      if (state.events[i + 1]?.node_id === event.node_id) return;
      onEvents(state.events.slice(start, i + 1));
      start = i + 1;
    });
    Object.assign(sandbox, {state, read});
    tell(sandbox.problem === "gone" ? "" : sandbox.problem);
  }, READ_MILLISECONDS, signal);
}

// Resolves with the condition's value once that is true of a state that was read after this call.
/** @type {<T>(condition: (state: box.State) => T|false|undefined, signal: AbortSignal) => Promise<T>} */
export function until(condition, signal) {
  const before = sandbox.reads;
  const done = new AbortController();
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    signal.addEventListener("abort", () => reject(signal.reason), {signal: done.signal});
    onChange(() => {
      const value = sandbox.read > before && condition(stateNow());
      if (!value) return;
      done.abort();
      resolve(value);
      // @ts-ignore: tsc 4.8 doesn't know AbortSignal.any
    }, AbortSignal.any([signal, done.signal]));
  });
}

// Returns the ids of the tasks that were sent. After a failure, it tells the reader, and returns null.
/** @type {(...actions: box.Action[]) => Promise<string[]|null>} */
export async function act(...actions) {
  try {
    return (await call("POST", "/sandbox/actions", {body: actions})).tasks;
  } catch (error) {
    if (error instanceof Refused && !error.reason) throw error;  // a mistake of this page
    tell(error instanceof Refused ? `too_many_${error.reason}` : "gone");
    clearTimeout(problemTimer);
    problemTimer = setTimeout(() => tell(""), PROBLEM_MILLISECONDS);
    return null;
  } finally {
    readNow();
  }
}

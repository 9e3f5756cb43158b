// Keeps things up to date while somebody looks. A hidden tab asks for nothing.

import {stream, way} from "./api.js";

const PAUSES_PER_READ = 20;
const PAUSE_MILLISECONDS_MAX = 8_000;  // a single slow read says little
const RETRY_MILLISECONDS = 1_000;
const RETRY_MILLISECONDS_MAX = 4_000;

// For `repeat`: rests at least `least` milliseconds, and the longer the more work it is for the node.
export const restAfter = (took, least) => Math.max(least, Math.min(took * PAUSES_PER_READ, PAUSE_MILLISECONDS_MAX));

// Runs `work` now, and again `pause` milliseconds after it has ended, until the signal aborts. `pause` can be a
// function of how long the work took. Returns a function that makes it run at once.
export function repeat(work, pause, signal) {
  let timer = 0;
  let running = false;
  let again = false;
  async function run() {
    clearTimeout(timer);
    // With a token, the page starts anew.
    if (signal.aborted || document.hidden || way.tokenMissing) return;
    again = running;
    if (running) return;
    running = true;
    const start = performance.now();
    try {
      await work(signal);
    } finally {  // a mistake in one round must not stop the page
      running = false;
      const rest = typeof pause === "function" ? pause(performance.now() - start) : pause;
      timer = setTimeout(run, again ? 0 : rest);
    }
  }
  document.addEventListener("visibilitychange", run, {signal});
  run();
  return run;
}

const sleep = (milliseconds) => new Promise((done) => setTimeout(done, milliseconds));

const visible = (signal) => new Promise((done) => {
  if (!document.hidden || signal.aborted) return done();
  document.addEventListener("visibilitychange", done, {once: true, signal});
  signal.addEventListener("abort", done, {once: true});
});

// Follows a node's events until the signal aborts: `onEvents` gets lists of them, and `onOpen` learns whether they
// arrive. After a failure, it tries again, less and less often.
export async function follow(node, query, {onEvents, onOpen}, signal) {
  let pause = RETRY_MILLISECONDS;
  while (!signal.aborted) {
    await visible(signal);
    const hidden = new AbortController();
    const close = () => document.hidden && hidden.abort();
    document.addEventListener("visibilitychange", close, {signal});
    try {
      const events = stream(node, "/v1/cluster/events", query, AbortSignal.any([signal, hidden.signal]));
      for await (const message of events) {
        pause = RETRY_MILLISECONDS;
        onOpen(true);
        if (message.events?.length) onEvents(message.events);
      }
    } catch {
      // The node is gone, refuses, or found this page too slow: a new stream starts with the recent events.
    }
    document.removeEventListener("visibilitychange", close);
    if (signal.aborted) return;
    if (hidden.signal.aborted) continue;
    onOpen(false);
    await sleep(pause);
    pause = Math.min(pause * 1.5, RETRY_MILLISECONDS_MAX);
  }
}

// The counts of all queues. Reading 10,000 of them takes a moment, so the page asks the less often the longer it takes.

import {seconds} from "../base/format.js";

import {read} from "./api.js";
import {repeat, restAfter} from "./live.js";
import {ratesOf} from "./rates.js";

const PAUSE_MILLISECONDS = 2_000;
const PAUSE_PER_QUEUE_MILLISECONDS = 3;

// `all` is undefined until the first answer, and not complete while `partial` is true.
export const queues = {
  all: undefined,
  partial: false,
  failure: null
};

// The numbers are strings, as 64-bit numbers are in the API's JSON.
function summary(queue, before, now) {
  const [ready, leased, delayed, dead] =
      [queue.ready, queue.leased, queue.delayed, queue.dead].map((n) => Number(n ?? 0));
  const open = ready + leased + delayed;
  const rates = ratesOf(queue, before?.rates, now);
  const blocked = ready > 0 && Number(queue.demand) === 0;  // nothing runs, and no worker would get a task
  return {
    name: queue.queue,
    ready,
    leased,
    delayed,
    retrying: queue.retrying && Number(queue.retrying),  // undefined if that is not known
    dead,
    open,
    oldest: ready ? seconds(queue.oldest_age) : 0,
    workers: queue.workers,  // undefined if that is not known
    stranded: queue.workers === 0 && !queue.deliveries_paused && !blocked ? ready : 0,  // tasks that only lack a worker
    blocked,
    rates,
    added: rates.added,
    ended: rates.ended,
    growth: rates.growth,
    stopped: Boolean(queue.deliveries_paused),
    closed: Boolean(queue.enqueues_paused),
  };
}

async function readAll(signal, listener) {
  try {
    const before = new Map(queues.all?.map((queue) => [queue.name, queue]));
    const all = [];
    let token = "";
    do {
      const page = await read("/v1/queues", {page_size: 1000, page_token: token}, signal);
      const now = performance.now();
      for (const queue of page.queues ?? []) all.push(summary(queue, before.get(queue.queue), now));
      token = page.next_page_token;
      // The first time, show what is there already.
      if (token && (!queues.all || queues.partial)) {
        Object.assign(queues, {all: [...all], partial: true});
        listener();
      }
    } while (token && !signal.aborted);
    if (signal.aborted) return;
    queues.partial = false;
    queues.all = all;
    queues.failure = null;
  } catch (error) {
    if (signal.aborted) return;
    queues.failure = error;
  }
  listener();
}

// Keeps `queues` up to date until the signal aborts. Returns a function that reads them at once.
export function watchQueues(listener, signal) {
  const least = () => Math.max(PAUSE_MILLISECONDS, (queues.all?.length ?? 0) * PAUSE_PER_QUEUE_MILLISECONDS);
  const pause = (took) => restAfter(took, least());
  return repeat(() => readAll(signal, listener), pause, signal);
}

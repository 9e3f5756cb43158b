// Time, in milliseconds. Code on the program's thread must not use the global timers, which its tests may fake.

export type Timer = ReturnType<typeof setTimeout>;

const LONGEST = 2 ** 31 - 1;  // setTimeout would take more as 1
const CATCH_UP_LEAST = 10, CATCH_UP_MOST = 1000;

/** As they were at the import. node_clock.ts replaces those that were fakes even then. */
export const clock = {
  now: performance.now.bind(performance),
  set: setTimeout.bind(globalThis) as (action: () => void, milliseconds: number) => Timer,
  clear: clearTimeout.bind(globalThis) as (timer: Timer) => void,
  soon: ((globalThis as {setImmediate?: unknown}).setImmediate as typeof setTimeout ?? setTimeout).bind(globalThis) as (action: () => void) => void,
};

export const now = (): number => clock.now();
export const after = (milliseconds: number, action: () => void): Timer => clock.set(action, Math.max(0, Math.min(Math.ceil(milliseconds), LONGEST)));
export const nextTurn = (): Promise<void> => new Promise((resolve) => clock.soon(resolve));

export function cancel(timer?: Timer): void {
  if (timer !== undefined) clock.clear(timer);
}

/**
 * Returns the function that cancels it. After a blocked event loop, timers come before the answers that have arrived
 * meanwhile, so a late one gives them time to catch up.
 */
export function deadline(milliseconds: number, expire: () => void): () => void {
  const due = now() + milliseconds;
  let timer = after(milliseconds, () => timer = after(Math.max(CATCH_UP_LEAST, Math.min(now() - due, CATCH_UP_MOST)), expire));
  return () => cancel(timer);
}

/** Lets the process end although the timer is set. */
export function inBackground(timer: Timer): Timer {
  (timer as {unref?: () => void}).unref?.();
  return timer;
}

/** Rejects with the signal's reason. */
export function sleep(milliseconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const abort = () => {
      cancel(timer);
      reject(signal?.reason);
    };
    const timer = after(milliseconds, () => {
      signal?.removeEventListener("abort", abort);
      resolve();
    });
    signal?.addEventListener("abort", abort, {once: true});
  });
}

/** Between half of the pause and all of it. */
export const jitter = (pause: number): number => pause * (0.5 + Math.random() / 2);

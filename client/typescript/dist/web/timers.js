const LONGEST = 2 ** 31 - 1;
const CATCH_UP_LEAST = 10, CATCH_UP_MOST = 1000;
export const clock = {
    now: performance.now.bind(performance),
    set: setTimeout.bind(globalThis),
    clear: clearTimeout.bind(globalThis),
    soon: (globalThis.setImmediate ?? setTimeout).bind(globalThis),
};
export const now = () => clock.now();
export const after = (milliseconds, action) => clock.set(action, Math.max(0, Math.min(Math.ceil(milliseconds), LONGEST)));
export const nextTurn = () => new Promise((resolve) => clock.soon(resolve));
export function cancel(timer) {
    if (timer !== undefined)
        clock.clear(timer);
}
export function deadline(milliseconds, expire) {
    const due = now() + milliseconds;
    let timer = after(milliseconds, () => timer = after(Math.max(CATCH_UP_LEAST, Math.min(now() - due, CATCH_UP_MOST)), expire));
    return () => cancel(timer);
}
export function inBackground(timer) {
    timer.unref?.();
    return timer;
}
export function sleep(milliseconds, signal) {
    return new Promise((resolve, reject) => {
        if (signal?.aborted)
            return reject(signal.reason);
        const abort = () => {
            cancel(timer);
            reject(signal?.reason);
        };
        const timer = after(milliseconds, () => {
            signal?.removeEventListener("abort", abort);
            resolve();
        });
        signal?.addEventListener("abort", abort, { once: true });
    });
}
export const jitter = (pause) => pause * (0.5 + Math.random() / 2);

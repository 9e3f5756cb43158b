export declare type Timer = ReturnType<typeof setTimeout>;
/** As they were at the import. node_clock.ts replaces those that were fakes even then. */
export declare const clock: {
    now: () => number;
    set: (action: () => void, milliseconds: number) => Timer;
    clear: (timer: Timer) => void;
    soon: (action: () => void) => void;
};
export declare const now: () => number;
export declare const after: (milliseconds: number, action: () => void) => Timer;
export declare const nextTurn: () => Promise<void>;
export declare function cancel(timer?: Timer): void;
/**
 * Returns the function that cancels it. After a blocked event loop, timers come before the answers that have arrived
 * meanwhile, so a late one gives them time to catch up.
 */
export declare function deadline(milliseconds: number, expire: () => void): () => void;
/** Lets the process end although the timer is set. */
export declare function inBackground(timer: Timer): Timer;
/** Rejects with the signal's reason. */
export declare function sleep(milliseconds: number, signal?: AbortSignal): Promise<void>;
/** Between half of the pause and all of it. */
export declare const jitter: (pause: number) => number;

import type { FilaError } from "./errors.js";
import type { Leased } from "./keeper_messages.js";
export declare const TIDY_UP = 5000;
/** A dequeue's max_tasks and prefetch. */
export interface Wanted {
    count: number;
    prefetch: number;
}
/** How long all of them can wait in a worker without harm to a rate, a last attempt or a time limit. */
export declare const patienceOf: (tasks: Leased[]) => number;
/** How long a task waits to begin. After that, all waiting tasks go back. `prefetch` is the user's setting. */
export declare const waitMost: (patience: number, prefetch?: number) => number;
/** How many tasks the handlers finish in the time `work`. */
export declare const reserveFor: (work: number, slots: number, perTask?: number) => number;
/** How many prefetched tasks will begin in time. Until the handlers' speed is known, only urgent tasks get no reserve. */
export declare const reserveWithin: (patience: number, slots: number, perTask?: number) => number;
/** For a worker that would like `reserve` more tasks than it has slots. */
export declare function tasksWanted(slots: number, inHand: number, reserve: number): Wanted;
/** The backoff of a queue without retry settings. */
export declare const retryDelay: (attempt: number) => number;
/** What becomes of a task that is done, if the call that adds its follow-up tasks fails. */
export declare function afterRefusal(error: FilaError, isStopping: boolean): "repeat" | "return" | "retry" | "reject";
/** How long a stopping worker tries to deliver its acks after its last handler. */
export declare const stopPatience: (graceLeft: number) => number;

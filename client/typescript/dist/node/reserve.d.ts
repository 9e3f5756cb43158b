import { Batch, Leased, Ticket } from "./keeper_messages.js";
import { Wanted } from "./policy.js";
export interface Waiting extends Ticket {
    leased: Leased;
    since: number;
    until: number;
}
export declare class Reserve {
    private readonly prefetch;
    private readonly slots;
    private waiting;
    private perTask?;
    private backlog;
    private quietTasks;
    private patience;
    private tasksLeft;
    private awaitsSlot;
    /** Without `prefetch`, it follows the speed of the handlers. */
    constructor(prefetch: number | undefined, slots: number);
    get length(): number;
    /** When it must go back. */
    get deadline(): number;
    wanted(running: number): Wanted;
    /** The answer to a dequeue for `wanted` tasks, which the keeper got at `since`. */
    add({ tasks, claims }: Batch, wanted: number, since: number): void;
    /** If the keeper has taken that task back, the rest must follow. */
    next(): Waiting | undefined;
    /** One of so many overlapping handlers has ended after this time. Quick ones that run alone may have had the thread to themselves. */
    finished(time: number, running: number): void;
    /** Takes these tasks out, and returns the lease tokens of those that the keeper has not taken back. */
    remove(isUnwanted: (leased: Leased) => boolean): string[];
    /** For a reserve that goes back. It also forgets how fast the handlers were. */
    clear(): string[];
}

import { GroupSpeeds } from "./group_speeds.js";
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
    /** The worker reports its handlers to it. */
    readonly groups: GroupSpeeds;
    private waiting;
    private perTask?;
    private backlog;
    private quietTasks;
    private patience;
    private tasksLeft;
    private awaitsSlot;
    private hasPrefetched;
    private trialEnds;
    /** Without `prefetch`, it follows the speed of the handlers. */
    constructor(prefetch: number | undefined, slots: number);
    get length(): number;
    /** When it must go back. */
    get deadline(): number;
    wanted(running: number): Wanted;
    /** The answer to a dequeue, which the keeper got at `since`. */
    add({ tasks, claims }: Batch, { count, prefetch }: Wanted, since: number): void;
    /** For a free slot. If the keeper has taken that task back, the rest must follow. */
    next(now: number): Waiting | undefined;
    /** Whether a task that has just ended counts for finished(). Ask before `groups` hears of its end. */
    setsPace(group: string): boolean;
    /** One of so many overlapping handlers has ended after this time. Quick ones that run alone may have had the thread to themselves. */
    finished(time: number, running: number): void;
    /** Takes these tasks out, and returns the lease tokens of those that the keeper has not taken back. */
    remove(isUnwanted: (leased: Leased) => boolean): string[];
    /** For a reserve that goes back. It also forgets how fast the handlers were. */
    clear(): string[];
}

import { Calls } from "./calls.js";
import { Outcome, Report, Ticket } from "./keeper_messages.js";
export interface Lease extends Ticket {
    id: string;
    token: string;
    beginBy: number;
    due: number;
    until: number;
    isSettling: boolean;
    progress?: Report;
}
/** Enough to settle a task, also after the keeper has given up its lease. */
declare type Settled = Pick<Lease, "id" | "token">;
export declare function referenceTo(lease: Settled, progress?: Report): object;
export declare class Settler {
    private readonly calls;
    private readonly queue;
    private readonly leases;
    private readonly stopping;
    private readonly verdicts;
    private open;
    private returns;
    private waiters;
    private readonly unconfirmed;
    private readonly quickAcks;
    private readonly givenUp;
    constructor(calls: Calls, queue: string, leases: Map<string, Lease>, stopping: AbortSignal);
    add(outcomes: Outcome[]): void;
    /** Until the worker may take more tasks. */
    room(): Promise<void>;
    /** An ack is on its way although its lease may be over. It counts only if no dequeue overtakes it. */
    get isLate(): boolean;
    afterLateAcks(): Promise<void>;
    /** Until the node knows of the other groups' quick tasks that are done by now (slow_group.ts). */
    afterQuickAcks(slowGroup: string): Promise<void>;
    /**
     * Until all is settled, but no longer than `patience`. A verdict can outlast its lease, which a restarted cluster keeps for a
     * while. Returns how many acks no node has confirmed.
     */
    finish(patience: number): Promise<number>;
    private claim;
    private addSuccess;
    /** The group's other tasks go back after its snooze, or this worker would get them again. */
    private addFailure;
    private trackReturn;
    private track;
    private change;
    private changed;
    private giveBack;
    private nack;
    /** While the next tasks are refused, for example because their queue is full, this one waits with its lease. */
    private complete;
    /** Returns no results if it has failed for good. */
    private update;
    private ended;
}
export {};

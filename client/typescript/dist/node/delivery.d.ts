import type { Content } from "./encoding.js";
import type { NewTask } from "./tasks.js";
/** A task that a worker has. Its lease is extended for as long as the handler runs. */
export interface Task<Data = unknown> {
    readonly queue: string;
    /** The same in every attempt. */
    readonly id: string;
    /** The payload, in the queue's format. */
    readonly data: Data;
    /** The payload as it is stored. A string stands for its UTF-8. */
    readonly payload: Content;
    readonly headers: Readonly<Record<string, string>>;
    /** 1 for the first delivery, and one more for each later one. A snoozed one does not count. */
    readonly attempt: number;
    /** If this attempt fails, the task becomes a dead letter. */
    readonly lastAttempt?: boolean;
    /** How often it was snoozed. */
    readonly snoozes: number;
    /** Identifies this lease. Each later lease of the task has a greater one. */
    readonly leaseToken: bigint;
    readonly priority: number;
    readonly group: string;
    /** The set of which it is a member. */
    readonly set: string;
    /** In a set's follow-up task: that set, for client.sets.members. */
    readonly finishedSet?: {
        name: string;
        done: number;
        failed: number;
        readonly followUp?: {
            queue: string;
            id: string;
        };
    };
    readonly enqueuedAt: Date;
    /** The producer's W3C trace context. Next tasks without their own get it. */
    readonly traceparent: string;
    readonly tracestate: string;
    /**
     * Aborts at the time limit, after a cancel or a lost lease, and at the end of a stopping worker's grace period. A handler
     * that uses it may then return early, so what it returns after that does not count.
     */
    readonly signal: AbortSignal;
    /** Reports how far the handler is. Call it as often as you like: the cluster gets about one report a second. */
    progress(done: number | bigint, total?: number | bigint, note?: string): void;
    /** These tasks, from Queue.task(), are added if and only if this one succeeds. There can be up to 1,000. */
    addNext(...tasks: NewTask[]): void;
}
/** What a worker's handler really gets. Task lacks these members, so that tests can make one without them. */
export interface ResumableTask<Data = unknown> extends Task<Data> {
    /** What saveCheckpoint() last got, in this delivery or an earlier one. Undefined if there is none. */
    readonly checkpoint: unknown;
    /**
     * Saves where the next delivery should go on: plain JSON values, up to 4 KiB; undefined removes it. Resolves when a majority
     * of the nodes has it; while none answers, it tries for as long as the lease lasts. A value that would come back as another
     * type, such as a Date, throws at once. It rejects with the reason LEASE_LOST.
     */
    saveCheckpoint(value: unknown): Promise<void>;
    /** The worker has begun to stop. The handler can finish, or hand the task back with `throw new Snooze(0)`, which uses no attempt. */
    readonly stopping: boolean;
    /** Aborts at that moment. If that makes the handler throw, as in fetch or a timer, the task is handed back. */
    readonly stoppingSignal: AbortSignal;
}
export interface ResumableHandler<Data, Result> {
    (task: ResumableTask<Data>): Result | Promise<Result>;
    /** Every function has this. With a property, the compiler lets a subclass override `work` for a plain Handler. */
    readonly length: number;
}
/** Declared as a method, so that it can hold a ResumableHandler too. */
export declare type Handler<Data, Result> = {
    handle(task: Task<Data>): Result | Promise<Result>;
}["handle"];
/** Thrown by a handler to try the task again after so many milliseconds, instead of after the backoff. */
export declare class Retry extends Error {
    readonly delay: number;
    name: string;
    constructor(delay: number, reason?: string, options?: {
        cause?: unknown;
    });
}
/** Thrown by a handler if nothing has failed, but it is too early. The task returns after so many milliseconds, and this attempt does not count. */
export declare class Snooze extends Error {
    readonly delay: number;
    name: string;
    /** No other task of its group is delivered during that time either. */
    readonly wholeGroup: boolean;
    constructor(delay: number, reason?: string, options?: {
        wholeGroup?: boolean;
        cause?: unknown;
    });
}
/** Thrown by a handler if the task can never succeed. It becomes a dead letter at once. */
export declare class Reject extends Error {
    name: string;
    constructor(reason?: string, options?: {
        cause?: unknown;
    });
}

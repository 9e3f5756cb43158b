import { Content } from "./encoding.js";
/** An id, a group or a key. */
export declare type Label = string | number | bigint;
export declare type State = "ready" | "leased" | "delayed" | "done" | "dead" | "cancelled";
/** Times are in milliseconds. */
export interface TaskOptions {
    /**
     * Adding the same task with this id again has no effect, until 10 minutes after it is done. But it brings back a cancelled
     * task or a dead letter. Default: a new UUID.
     */
    id?: Label;
    /** Strings for the worker, beside the payload. */
    headers?: Record<string, string>;
    /** Deliver it after this time. Less than 0 means at once. */
    delay?: number;
    /** Or at this time. */
    at?: Date;
    /** 0-9. Higher ones are delivered first. */
    priority?: number;
    /** Don't deliver it later than this after its enqueue. It must be longer than the delay. Default: the queue decides. */
    ttl?: number;
    /** Groups take turns, such as "customer-17". */
    group?: Label;
    /** An attempt that takes longer fails. Default: the queue decides. */
    timeLimit?: number;
    /** It becomes a member of this set. */
    set?: string;
    /** It replaces the queue's task with this key, unless that was ever delivered. */
    replaceKey?: Label;
    /** With replaceKey: it is due at most this long after the first task of the series was added. */
    maxDelay?: number;
    /** A W3C trace context for the worker. */
    traceparent?: string;
    /** The W3C trace state that goes with it. */
    tracestate?: string;
}
/** A task that is not added yet, from Queue.task(). A hook can change its options. */
export interface NewTask {
    readonly queue: string;
    readonly payload: Content;
    readonly options: TaskOptions & {
        headers: Record<string, string>;
    };
}
/** Proof that a majority of the nodes has a task on disk. */
export interface Receipt {
    queue: string;
    id: string;
    /** An earlier call had already added the task. */
    duplicate: boolean;
    /** For a duplicate: what has become of that task. It is dead or cancelled only if it was replaced, or ended during this call. */
    firstState?: State;
    /** If the task will not run as you asked: the reason, such as "ID_OF_CANCELLED_TASK". Not enumerable. */
    readonly warning?: string;
}

import type { Files } from "./credentials.js";
import type { Code, FilaError } from "./errors.js";
export interface Connection {
    urls: string[];
    files: Files;
    discover: boolean;
    guardsToken: boolean;
}
export interface KeeperSettings extends Connection {
    queue: string;
    lease?: number;
    prefetch?: number;
    timeout: number;
    stuck: number;
}
/** A LeasedTask of the API. */
export interface Leased {
    task_id: string;
    lease_token: string;
    payload?: string;
    payload_text?: string;
    headers: Record<string, string>;
    attempt: number;
    enqueue_time: string;
    time_limit?: string;
    set?: string;
    traceparent?: string;
    tracestate?: string;
    snoozes?: number;
    group?: string;
    priority?: number;
    no_reserve?: boolean;
    last_attempt?: boolean;
    lease_duration: string;
    checkpoint?: string;
    checkpoint_text?: string;
}
/** The tasks of one dequeue. */
export interface Batch {
    tasks: Leased[];
    claims: Int32Array;
    at: number;
}
export interface Ticket {
    claims: Int32Array;
    index: number;
}
export declare const sharedCells: (count: number) => Int32Array;
/** True only once, in either thread. So the keeper can return a task while the worker is blocked, and it will not begin. */
export declare const claim: ({ claims, index }: Ticket) => boolean;
export declare const isClaimed: ({ claims, index }: Ticket) => boolean;
/** Milliseconds, by a clock that all threads share. */
export declare const sharedNow: () => number;
export interface Report {
    done: string;
    total: string;
    note: string;
}
export interface Nack {
    reason: string;
    delay?: string;
    backoff?: boolean;
    reject?: boolean;
    snooze?: boolean;
    whole_group?: boolean;
    stack_trace?: string;
}
export interface FollowUp {
    queue: string;
    task: object;
}
/** How an attempt has ended. With `drop`, the cluster has ended it. A `done` can still follow that. Only a quick task has a `quickGroup`. */
export declare type Outcome = {
    token: string;
    progress?: Report;
} & ({
    kind: "done";
    id: string;
    result: Record<string, string>;
    next: FollowUp[];
    quickGroup?: string;
} | {
    kind: "failed";
    nack: Nack;
    unbegun: string[];
} | {
    kind: "unbegun" | "drop";
});
/**
 * With `answered`, the worker's thread waits until that cell is set. So the dequeue does not wait for tasks.
 * With `slowGroup`, it follows the acks of the other groups' quick tasks.
 */
export declare type Take = {
    kind: "take";
    count: number;
    prefetch: number;
    answered?: Int32Array;
    slowGroup?: string;
};
export declare type ToKeeper = Take | {
    kind: "settle";
    outcomes: Outcome[];
} | {
    kind: "progress";
    token: string;
    progress: Report;
} | {
    kind: "stop";
} | {
    kind: "close";
    patience: number;
};
export declare type ToWorker = {
    kind: "tasks";
} & Batch | // answers each take, also after a stop
{
    kind: "lost";
    tokens: string[];
} | // of tasks that have begun; each is answered with a drop
{
    kind: "log";
    level: "warn" | "error";
    text: string;
} | {
    kind: "warning";
    reason: string;
    text: string;
} | // of a node
{
    kind: "failed";
    message: string;
    code: Code;
    facts: Partial<FilaError>;
} | {
    kind: "closed";
};
export declare const STOPPED: Nack;
export declare const NEXT_REFUSED = "its follow-up tasks can't be added: ";

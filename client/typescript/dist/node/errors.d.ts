declare const CODES: readonly ["OK", "CANCELLED", "UNKNOWN", "INVALID_ARGUMENT", "DEADLINE_EXCEEDED", "NOT_FOUND", "ALREADY_EXISTS", "PERMISSION_DENIED", "RESOURCE_EXHAUSTED", "FAILED_PRECONDITION", "ABORTED", "OUT_OF_RANGE", "UNIMPLEMENTED", "INTERNAL", "UNAVAILABLE", "DATA_LOSS", "UNAUTHENTICATED"];
export declare type Code = typeof CODES[number];
/** A call has failed. */
export declare class FilaError extends Error {
    readonly code: Code;
    name: string;
    /** Fila's reason, such as "QUEUE_FULL". Empty if the error does not come from a node. */
    reason: string;
    /** More about the reason. */
    metadata: Record<string, string>;
    /** The call may have taken effect. It is safe to repeat it with the same ids. */
    maybeDone: boolean;
    /** The same call can succeed later, without anybody changing anything. */
    temporary: boolean;
    /** Milliseconds after which another try can succeed, if the node said so. */
    retryAfter: number;
    constructor(message: string, code: Code, facts?: Partial<FilaError>);
}
/** Some tasks of a batch were not added. Both lists have one entry for each task. */
export declare class BatchError<Receipt = unknown> extends FilaError {
    readonly receipts: (Receipt | undefined)[];
    readonly errors: (Error | undefined)[];
    name: string;
    constructor(receipts: (Receipt | undefined)[], errors: (Error | undefined)[]);
}
/** The task has ended without a result. */
export declare class TaskFailed extends Error {
    readonly state: "dead" | "cancelled";
    readonly replacedBy: string;
    name: string;
    /** @param replacedBy the id of the newer task with the same replaceKey, if that has cancelled this one */
    constructor(message: string, state: "dead" | "cancelled", replacedBy?: string);
}
/** The set requires success, and only failed members are left. It goes on if they are redriven. */
export declare class SetFailed extends Error {
    name: string;
}
/** The task or set has not ended in time. It goes on. */
export declare class NotDone extends Error {
    name: string;
}
/** The task is done, but its result was too large, could not be encoded, or is not in the queue's format. */
export declare class ResultLost extends Error {
    name: string;
}
export {};

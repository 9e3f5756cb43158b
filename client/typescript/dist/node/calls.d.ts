import { Cluster } from "./cluster.js";
import { FilaError } from "./errors.js";
import { Transport } from "./transport.js";
import { Warn } from "./warnings.js";
/** Such as `console`, or a logger of pino or winston. */
export interface Logger {
    warn(message: string): void;
    error(message: string): void;
}
export interface CallOptions {
    /** Replaces the client's. */
    timeout?: number;
    /** Ends the call, which then throws the signal's reason. */
    signal?: AbortSignal;
    /** It is part of a wait, which has its own timeout. So the client's counts only from its turn. */
    isPoll?: boolean;
    /** Called after a try that may have taken effect. */
    onDoubt?: () => void;
    /** Each try waits for this, once there is a node to call. */
    hold?: () => Promise<void>;
    /** Called before each try, and returns its request. */
    onTry?: () => object;
    /** Called after each try that has failed. */
    onFailure?: (error: FilaError) => void;
    /** Whether this failure ends the call, although it is temporary. */
    endsWith?: (error: FilaError) => boolean;
    /** The parts of the request to which the library has given a request_id. */
    identified?: readonly {
        request_id?: unknown;
    }[];
}
export declare class Calls {
    readonly cluster: Cluster;
    private readonly transport;
    readonly timeout: number;
    readonly logger: Logger;
    private readonly habits;
    /** When a node last answered a poll. */
    polledAt: number;
    /** The calls of waitFor that a node may hold. */
    readonly waits: {
        task: number;
        set: number;
    };
    private warnedAt;
    private readonly warnedOf;
    private readonly turns;
    private readonly changes;
    /** Nobody waits for the calls of a keeper. So those are `patient`: a try can outlast the timeout, as on a slow link. */
    constructor(cluster: Cluster, transport: Transport, timeout: number, logger: Logger, habits?: {
        patient?: boolean;
        warnOnce?: Warn;
    });
    /** For the warnings of nodes, and a handler's harmless mistakes. A keeper passes them on to its client. */
    readonly warnOnce: Warn;
    /** `path` follows /v1/. Throws a FilaError. */
    call<Response>(method: string, path: string, request?: object, options?: CallOptions): Promise<Response>;
    /** Lets flush() wait for a change that takes more than one call. */
    track<Value>(change: Promise<Value>): Promise<Value>;
    /** Until each change that has begun so far has its outcome. */
    flush(): Promise<void>;
    private repeat;
    /** Waits until there is a node to call, and then for a turn. `run` gets the length of the second wait. */
    private inTurn;
    private bodyFor;
    private attempt;
    private warn;
}
/** Returns the function that gives the next pause between tries. */
export declare function pauses(): () => number;
export declare const pauseAfter: (error: FilaError, pause: number) => number;
/** A later try would be cut off, which turns a clear refusal into an unknown outcome. */
export declare const timeForRepeats: (timeout: number) => number;
/** The error for the caller, who needs to know about all tries. */
export declare function final(error: FilaError, maybeDone: boolean, milliseconds: number): FilaError;
/** The items of all pages of a list. */
export declare function listAll<Item>(calls: Calls, path: string, field: string): Promise<Item[]>;
/** "Not found" is no error after a try whose answer was lost, because that one has deleted it. */
export declare function remove(calls: Calls, path: string): Promise<void>;

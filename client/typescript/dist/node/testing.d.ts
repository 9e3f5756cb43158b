import type { ResumableHandler } from "./delivery.js";
import type { Hook } from "./hooks.js";
import { Client, Queue } from "./index.js";
import type { NewTask } from "./tasks.js";
/** Without filad and image, it takes $FILAD, or filad in $PATH, or else Docker. */
export interface TestNodeOptions {
    /** The path of filad. */
    filad?: string;
    /** Use Docker with this image, even if there is a filad. Default: $FILA_IMAGE, or "fila". It is never pulled. */
    image?: string;
    /** For the node, such as ["--max_attempts", "3"]. */
    flags?: readonly string[];
    /** For its `client`. */
    hooks?: readonly Hook[];
}
/**
 * A task in a queue. Its options have the id, the headers, and those others that are set, except maxDelay and the trace
 * context. While it is delayed, it has both `at` and `delay`, which counts from its enqueue.
 */
export interface EnqueuedTask<Data = unknown> extends NewTask {
    /** The payload, in the queue's format. */
    readonly data: Data;
}
/** From worker(). */
export interface TestWorker {
    readonly queue: Queue;
    readonly handler: ResumableHandler<unknown, unknown>;
}
/** Pairs a queue with its handler, for runTasks. The hooks of the queue's client apply, but that client is never called. */
export declare function worker<Data, Result>(queue: Queue<Data, Result>, handler: ResumableHandler<Data, Result>): TestWorker;
/** A cluster of one node, on 127.0.0.1. It acts on no other, and ends with this process, however that ends. */
export declare class TestNode {
    private readonly node;
    readonly client: Client;
    /** For a client's `servers`, or FILA_HTTP_SERVERS. The web page is there too. */
    readonly url: string;
    /** @param client takes no address, certificate or token from the environment */
    private constructor();
    /** Resolves when the node can serve. */
    static start(options?: TestNodeOptions): Promise<TestNode>;
    /** The queue's ready, delayed and running tasks, in the order in which they were added. It changes nothing. */
    enqueued<Data = unknown>(queue: string | Pick<Queue<Data>, "name" | "format" | "task">): Promise<EnqueuedTask<Data>[]>;
    /**
     * Runs the ready tasks of these workers, one at a time, and also those that they add. Returns how many have run. What a
     * handler throws ends the call and reaches the test, also Retry, Snooze and Reject. That task then waits for a day,
     * unless it is a dead letter. With `delayed`, it first makes the delayed tasks ready, and those that wait for another attempt.
     */
    runTasks(workers: TestWorker | readonly TestWorker[], options?: {
        delayed?: boolean;
    }): Promise<number>;
    /** Deletes all schedules and sets, and all queues with their tasks and settings. For tests that share a node. */
    clear(): Promise<void>;
    /** Closes its client, ends the node and deletes its data. It can be repeated. */
    close(): Promise<void>;
    /** Only spares a long wait. It is the cluster's id that keeps the client from the port's next owner. */
    private get running();
    /** Undefined if the queue does not exist. */
    private call;
}

import { Logger } from "./calls.js";
import { Hook } from "./hooks.js";
import { Queue, QueueOptions } from "./queue.js";
import { Schedules } from "./schedules.js";
import { Sets } from "./sets.js";
import { NewTask, Receipt } from "./tasks.js";
export interface ProducerOptions {
    /** The nodes' HTTP addresses, such as "10.0.0.1:8080,10.0.0.2:8080", or a proxy's URL. */
    servers?: string | readonly string[];
    /** Sent with every call. Without TLS, it goes only to loopback, unless FILA_CLIENT_ALLOW_INSECURE_TOKEN is true. */
    token?: string;
    /** For how many milliseconds a call is repeated until its outcome is known. Default: 30,000. */
    timeout?: number;
    /** The first is the outermost. */
    hooks?: readonly Hook[];
    /** Gets failed tasks and outages. Default: console. */
    logger?: Logger;
}
export declare class Producer {
    readonly sets: Sets;
    readonly schedules: Schedules;
    private readonly batches;
    /** The cluster creates a queue with its first task. */
    queue<Data = unknown, Result = unknown>(name: string, options?: QueueOptions): Queue<Data, Result>;
    /** As Queue.enqueue, for a task from Queue.task(). */
    enqueue(task: NewTask): Promise<Receipt>;
    /**
     * Adds any number of tasks from Queue.task(), to any queues. If some are refused, it adds the others, and throws a
     * BatchError. With `atomic`, it adds all or none, up to 1,000, and throws the error of one that is refused.
     */
    enqueueMany(tasks: Iterable<NewTask>, options?: {
        atomic?: boolean;
    }): Promise<Receipt[]>;
    /**
     * Makes any other call of the HTTP API, such as call("POST", "queues/mail:pause", {}). It is repeated like the others,
     * so give a new task, a dequeue, a purge or a redrive a request_id.
     *
     * A request's `wait` is added to the client's timeout. Each such call takes a connection, so use queue.wait for many tasks.
     * close() waits for a dequeue to end.
     */
    call<Response = Record<string, unknown>>(method: string, path: string, request?: object): Promise<Response>;
    /** Waits for the enqueues and other changes that have begun, and closes the connections. A program can also end without it. */
    close(): Promise<void>;
}

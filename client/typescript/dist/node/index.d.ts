import type { Handler, ResumableHandler } from "./delivery.js";
import { Producer, ProducerOptions } from "./producer.js";
import { Queue as PlainQueue, QueueOptions } from "./queue.js";
import { Worker, WorkerOptions } from "./worker.js";
export * from "./common.js";
export type { Handler, ResumableHandler, ResumableTask, Task } from "./delivery.js";
export { Reject, Retry, Snooze } from "./delivery.js";
export type { Worker, WorkerOptions } from "./worker.js";
export { WorkerStuck } from "./worker.js";
/** What is not given comes from FILA_HTTP_SERVERS and the variables FILA_CLIENT_…, as for the command `fila`. */
export interface ClientOptions extends ProducerOptions {
    /** A PEM file with the authorities to trust. Default for https: those of Node. */
    tlsCa?: string;
    /** A PEM file with this client's certificate, if the nodes require one. */
    tlsCert?: string;
    /** A PEM file with its key. */
    tlsKey?: string;
    /** A file with the token. Like the others, it can be replaced while the client runs. */
    tokenFile?: string;
    /** Whether it also uses the addresses that the nodes advertise. Default: yes, unless a server's URL has a path. */
    discover?: boolean;
}
/** Adds tasks, waits for their results, and runs workers. It connects at its first call. */
export declare class Client extends Producer {
    constructor(...given: [options?: ClientOptions]);
    queue<Data = unknown, Result = unknown>(name: string, options?: QueueOptions): Queue<Data, Result>;
    /** Stops its workers first. */
    close(): Promise<void>;
}
export declare class Queue<Data = unknown, Result = unknown> extends PlainQueue<Data, Result> {
    /** Starts a worker, which runs until it is stopped. The handler's return value is the task's result. */
    work(handler: ResumableHandler<Data, Result>, options?: WorkerOptions): Worker;
    /** Spies and fakes take their types from this last form, so tests can call the handler with a plain Task. */
    work(handler: ResumableHandler<Data, Result> & Handler<Data, Result>, options?: WorkerOptions): Worker;
}

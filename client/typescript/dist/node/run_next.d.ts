import type { Calls } from "./calls.js";
import type { ResumableHandler } from "./delivery.js";
import type { Queue } from "./index.js";
/** Returns whether a task was ready. It comes through `calls`; the queue's own client only lends its hooks and its logger. */
export declare function runNext(calls: Calls, queue: Queue, handler: ResumableHandler<unknown, unknown>): Promise<boolean>;

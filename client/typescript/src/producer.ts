// What a client can do in every runtime. index.ts adds workers.

import {Batches, isReceipt} from "./batches.js";
import {Calls, Logger} from "./calls.js";
import {Cluster} from "./cluster.js";
import {BatchError} from "./errors.js";
import {Queue, QueueOptions} from "./queue.js";
import {Schedules} from "./schedules.js";
import {Sets} from "./sets.js";
import {aroundEnqueue, checkedTask, Hook, NewTask, Receipt} from "./tasks.js";
import {Transport} from "./transport.js";

export interface ProducerOptions {
  /** The nodes' HTTP addresses, such as "10.0.0.1:8080,10.0.0.2:8080", or a proxy's URL. */
  servers?: string | readonly string[];
  /** Sent with every call. */
  token?: string;
  /** For how many milliseconds a call is repeated until its outcome is known. Default: 30,000. */
  timeout?: number;
  /** The first is the outermost. */
  hooks?: readonly Hook[];
  /** Gets failed tasks and outages. Default: console. */
  logger?: Logger;
}

export class Producer {
  readonly sets: Sets;
  readonly schedules: Schedules;
  /** @internal */
  readonly calls: Calls;
  /** @internal */
  readonly hooks: readonly Hook[];
  /** @internal The calls of Queue.wait that are open. */
  waits = 0;
  private readonly batches: Batches;

  /** @internal */
  constructor(urls: string[], transport: Transport, habits: {discover: boolean; lasting: boolean}, options: ProducerOptions) {
    const {timeout = 30_000, hooks = [], logger = console} = options;
    if (!(typeof timeout === "number" && timeout > 0)) throw new TypeError("timeout must be a number of milliseconds, above 0");
    this.calls = new Calls(new Cluster(urls, transport, habits), transport, timeout, logger);
    this.hooks = [...hooks];
    this.batches = new Batches(this.calls);
    this.sets = new Sets(this.calls, this.hooks);
    this.schedules = new Schedules(this.calls);
  }

  /** The cluster creates a queue with its first task. */
  queue<Data = unknown, Result = unknown>(name: string, options?: QueueOptions): Queue<Data, Result> {
    return new Queue(this, name, options);
  }

  /** As Queue.enqueue, for a task from Queue.task(). */
  async enqueue(task: NewTask): Promise<Receipt> {
    checkedTask(task);
    return this.calls.track(this.hooks.length ? aroundEnqueue(this.hooks, [task], () => this.batches.add(task)) : this.batches.add(task));
  }

  /**
   * Adds any number of tasks from Queue.task(), to any queues. If some are refused, it adds the others, and throws a
   * BatchError. With `atomic`, it adds all or none, up to 1,000, and throws the error of one that is refused.
   */
  async enqueueMany(tasks: Iterable<NewTask>, {atomic = false} = {}): Promise<Receipt[]> {
    const all = Array.from(tasks, checkedTask);
    return this.calls.track(aroundEnqueue(this.hooks, all, async () => {
      if (atomic) return this.batches.addAtomically(all);
      const outcomes = await this.batches.addMany(all);
      if (outcomes.every(isReceipt)) return outcomes;
      throw new BatchError(outcomes.map((each) => isReceipt(each) ? each : undefined), outcomes.map((each) => isReceipt(each) ? undefined : each));
    }));
  }

  /**
   * Makes any other call of the HTTP API, such as call("POST", "queues/mail:pause", {}). It is repeated like the others,
   * so give a purge or a redrive a request_id.
   */
  async call<Response = Record<string, unknown>>(method: string, path: string, request?: object): Promise<Response> {
    return this.calls.call(method, path.replace(/^\/?(v1\/)?/, ""), request);
  }

  /** Waits for the enqueues and other changes that have begun, and closes the connections. A program can also end without it. */
  async close(): Promise<void> {
    await this.calls.flush();
    this.calls.cluster.close();
  }
}

/** @internal A mistyped option, or one of another library, must not be ignored. */
export function checkOptions(kind: string, options: object, names: string[]): void {
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown) throw new TypeError(`${kind} has no option ${unknown}; it has ${names.join(", ")}`);
}

/** @internal */
export const PRODUCER_OPTIONS = ["servers", "token", "timeout", "hooks", "logger"];

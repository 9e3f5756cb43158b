// What a client can do in every runtime. index.ts adds workers.

import {Batches, isReceipt} from "./batches.js";
import {Calls, Logger} from "./calls.js";
import {Cluster, Habits} from "./cluster.js";
import {BatchError} from "./errors.js";
import {aroundEnqueue, Hook} from "./hooks.js";
import {checked, checkedArguments, FLAG, limitArguments, Rule, tagOf, TEXT} from "./options.js";
import {Queue, QueueOptions} from "./queue.js";
import {Schedules} from "./schedules.js";
import {Sets} from "./sets.js";
import {checkedTask, listOf, NewTask, Receipt} from "./tasks.js";
import {Transport} from "./transport.js";

const HOOK_METHODS = ["aroundEnqueue", "aroundHandler"];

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

export class Producer {
  readonly sets: Sets;
  readonly schedules: Schedules;
  /** @internal */
  readonly calls: Calls;
  /** @internal */
  readonly hooks: readonly Hook[];
  private readonly batches: Batches;

  /** @internal */
  constructor(urls: string[], transport: Transport, habits: Habits, options: ProducerOptions) {
    const {timeout = 30_000, hooks = [], logger = console} = options;
    this.hooks = [...hooks];
    if (!(this.hooks as []).every(isHook)) throw new TypeError("a hook must be an object with the method aroundEnqueue, aroundHandler or both");
    this.calls = new Calls(new Cluster(urls, transport, habits), transport, timeout, harmless(logger));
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
    task = checkedTask(task);
    const add = () => this.batches.add(task);
    return this.calls.track(this.hooks.length ? aroundEnqueue(this.hooks, this.calls.logger, [task], add) : add());
  }

  /**
   * Adds any number of tasks from Queue.task(), to any queues. If some are refused, it adds the others, and throws a
   * BatchError. With `atomic`, it adds all or none, up to 1,000, and throws the error of one that is refused.
   */
  async enqueueMany(tasks: Iterable<NewTask>, options?: {atomic?: boolean}): Promise<Receipt[]> {
    const {atomic} = checked("client.enqueueMany", options, {atomic: FLAG});
    const all = listOf(tasks, checkedTask);
    return this.calls.track(aroundEnqueue(this.hooks, this.calls.logger, all, async () => {
      if (atomic) return this.batches.addAtomically(all);
      const outcomes = await this.batches.addMany(all);
      if (outcomes.every(isReceipt)) return outcomes;
      throw new BatchError(outcomes.map((each) => isReceipt(each) ? each : undefined), outcomes.map((each) => isReceipt(each) ? undefined : each));
    }));
  }

  /**
   * Makes any other call of the HTTP API, such as call("POST", "queues/mail:pause", {}). It is repeated like the others,
   * so give a new task, a dequeue, a purge or a redrive a request_id.
   *
   * A request's `wait` is added to the client's timeout. Each such call takes a connection, so use queue.wait for many tasks.
   * close() waits for a dequeue to end.
   */
  async call<Response = Record<string, unknown>>(method: string, path: string, request?: object): Promise<Response> {
    if (/^(GET|DELETE)$/i.test(method) && Object.keys(request ?? {}).length) throw new TypeError(`${method} takes its fields in the path, after a "?"`);
    return this.calls.call(method, path.replace(/^\/?(v1\/)?/, ""), request);
  }

  /** Waits for the enqueues and other changes that have begun, and closes the connections. A program can also end without it. */
  async close(): Promise<void> {
    await this.calls.flush();
    this.calls.cluster.close();
  }
}
limitArguments(Producer.prototype, {queue: 2, enqueue: 1, enqueueMany: 2, call: 3, close: 0});

/** A logger that fails, at once or later, must not fail the work. */
function harmless(logger: Logger): Logger {
  const write = async (level: keyof Logger, message: string) => (logger[level] ?? logger.warn).call(logger, message);
  const at = (level: keyof Logger) => (message: string) => void write(level, message).catch(() => undefined);
  return {warn: at("warn"), error: at("error")};
}

/** It can have state and helpers, but they must be of use to one of the two methods. */
function isHook(hook: Record<string, unknown>): boolean {
  if (!["Object", "Module"].includes(tagOf(hook)) && !HOOK_METHODS.some((name) => hook?.[name])) return false;
  const names = [hook, Object.getPrototypeOf(hook) ?? {}].flatMap(Object.getOwnPropertyNames).filter((name) => !(name in {}));
  if (!HOOK_METHODS.some((name) => name in hook)) return names.length === 0;
  return names.every((name) => !/^around./.test(name) || !hook[name] || (HOOK_METHODS.includes(name) && typeof hook[name] === "function"));
}

/** @internal */
export const PRODUCER_OPTIONS: Record<keyof ProducerOptions, Rule> = {
  servers: [(value) => typeof value === "string" || Array.isArray(value), "a string or a list"],
  token: TEXT,
  timeout: [(value) => typeof value === "number" && value > 0, "a number of milliseconds, above 0"],
  hooks: [(value) => Symbol.iterator in Object(value), "a list of objects with aroundEnqueue or aroundHandler"],
  logger: [(value) => typeof Object(value).warn === "function", "an object with warn and error, such as console"],
};

/** @internal */
export function clientOptions<Options extends object>(given: unknown[], rules: Record<keyof Options, Rule>): Options {
  const [options] = checkedArguments("Client", given, 1) as Options[];
  if (options && typeof options !== "object") throw new TypeError('a client takes its options as an object, such as {servers: "10.0.0.1:8080"}');
  return checked("a client", options, rules);
}

// The entry "fila/testing": a real node for a test, from filad or from Docker.

import {randomInt} from "node:crypto";

import type {ResumableHandler} from "./delivery.js";
import {contentIn, decode, millisecondsIn} from "./encoding.js";
import {hasReason} from "./errors.js";
import type {Hook} from "./hooks.js";
import {Client, ClientOptions, Queue} from "./index.js";
import {checked, FLAG, Rule, TEXT} from "./options.js";
import {PRODUCER_OPTIONS} from "./producer.js";
import {runNext} from "./run_next.js";
import type {NewTask} from "./tasks.js";
import {Throwaway} from "./throwaway.js";

const STARTS_MOST = 5;  // another program can take a port between our check and the node's start
const WORDS: Rule = [(value) => Array.isArray(value) && value.every((word) => typeof word === "string"), "a list of strings"];
const UNFINISHED = ["READY", "DELAYED", "LEASED"].map((state) => `filter.states=TASK_STATE_${state}`).join("&");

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
export function worker<Data, Result>(queue: Queue<Data, Result>, handler: ResumableHandler<Data, Result>): TestWorker {
  if (!queue?.format || typeof handler !== "function") throw new TypeError("worker() takes a queue from client.queue(), and a handler");
  return {queue, handler} as TestWorker;
}

/** A cluster of one node, on 127.0.0.1. It acts on no other, and ends with this process, however that ends. */
export class TestNode {
  /** For a client's `servers`, or FILA_HTTP_SERVERS. The web page is there too. */
  readonly url: string;

  /** @param client takes no address, certificate or token from the environment */
  private constructor(private readonly node: Throwaway, readonly client: Client) {
    this.url = `http://${node.http}`;
  }

  /** Resolves when the node can serve. */
  static async start(options?: TestNodeOptions): Promise<TestNode> {
    const rules = {filad: TEXT, image: TEXT, flags: WORDS, hooks: PRODUCER_OPTIONS.hooks};
    const {filad, image, flags = [], hooks} = checked("a test node", options, rules);
    for (let starts = 1; ; starts++) {
      const id = randomInt(1000, 1_000_000);  // shows that the node at the port is ours
      const node = await Throwaway.start(filad, image, [...flags, "--id", String(id)]);
      const clusterId = await node.until(() => clusterLedBy(id, node.http));
      if (clusterId) {
        const client = plainClient(node.http, {hooks});
        client.calls.cluster.only = clusterId;
        return new TestNode(node, client);
      }
      const problem = node.runs ? `does not answer at ${node.http}; Docker must run on this machine` : "has ended", log = await node.end();
      if (starts === STARTS_MOST || !log.includes("in use")) throw new Error(`the test node ${problem}: ${log}`);
    }
  }

  /** The queue's ready, delayed and running tasks, in the order in which they were added. It changes nothing. */
  async enqueued<Data = unknown>(queue: string | Pick<Queue<Data>, "name" | "format" | "task">): Promise<EnqueuedTask<Data>[]> {
    const {name, format} = typeof queue === "string" ? this.client.queue(queue) : queue, found: Listed[] = [];
    for (let token: string | undefined = ""; token !== undefined;) {
      const query: string = `payloads=text&with_payload=true&page_size=1000&${UNFINISHED}&page_token=${encodeURIComponent(token)}`;
      const page: Page<{tasks: Listed[]}> = await this.call("GET", `queues/${name}/tasks?${query}`);
      found.push(...page?.tasks ?? []);
      token = page?.next_page_token || undefined;
    }
    return found.map((listed) => {
      const payload = contentIn(listed.payload_text, listed.payload);
      try {
        return {queue: name, payload, data: decode(payload, format) as Data, options: optionsOf(listed)};
      } catch (cause) {
        throw new TypeError(`task ${listed.task.task_id} does not have the format ${format}; give enqueued() a queue with another`, {cause});
      }
    });
  }

  /**
   * Runs the ready tasks of these workers, one at a time, and also those that they add. Returns how many have run. What a
   * handler throws ends the call and reaches the test, also Retry, Snooze and Reject. That task then waits for a day,
   * unless it is a dead letter. With `delayed`, it first makes the delayed tasks ready, and those that wait for another attempt.
   */
  async runTasks(workers: TestWorker | readonly TestWorker[], options?: {delayed?: boolean}): Promise<number> {
    const all = [workers].flat();
    if (!all.length || !all.every((each) => each?.handler)) throw new TypeError("runTasks takes worker(queue, handler), or a list of those");
    const {delayed} = checked("runTasks", options, {delayed: FLAG});
    for (const {queue} of delayed ? all : []) {
      for (let page_token: string | undefined = ""; page_token !== undefined;) {
        const page: Page<object> = await this.call("POST", `queues/${queue.name}/tasks:run`, {selection: {filter: {}, page_token}});
        page_token = page?.next_page_token || undefined;
      }
    }
    let total = 0;
    for (let before = -1; total > before;) {
      before = total;
      for (const {queue, handler} of all) total += Number(await runNext(this.running.calls, queue, handler));
    }
    return total;
  }

  /** Deletes all schedules and sets, and all queues with their tasks and settings. For tests that share a node. */
  async clear(): Promise<void> {
    const client = this.running;
    for (const {name} of await client.schedules.list()) await client.schedules.delete(name);
    for (const {name} of await client.sets.list()) await client.sets.delete(name);
    for (let queues; ({queues} = await client.call<{queues: {queue: string}[]}>("GET", "queues")).queues.length;) {
      for (const {queue} of queues) await this.call("DELETE", `queues/${queue}?force=true`);
    }
  }

  /** Closes its client, ends the node and deletes its data. It can be repeated. */
  async close(): Promise<void> {
    await this.client.close();
    await this.node.end();
  }

  /** Only spares a long wait. It is the cluster's id that keeps the client from the port's next owner. */
  private get running(): Client {
    if (!this.node.runs) throw new Error("the test node has ended");
    return this.client;
  }

  /** Undefined if the queue does not exist. */
  private async call<Response>(method: string, path: string, request?: object): Promise<Response | undefined> {
    return this.running.call<Response>(method, path, request).catch((error) => {
      if (hasReason(error, "QUEUE_NOT_FOUND")) return undefined;
      throw error;
    });
  }
}

type Page<Fields> = Fields & {next_page_token: string} | undefined;

/** A ListedTask of the API. */
interface Listed {
  task: Record<"task_id" | "state" | "enqueue_time" | "group" | "set" | "replace_key", string> &
    {priority: number; due_time: string; expire_time?: string; time_limit?: string};
  payload?: string;
  payload_text?: string;
  headers: Record<string, string>;
}

function optionsOf({task, headers}: Listed): NewTask["options"] {
  const sinceAdded = (time: string) => Date.parse(time) - Date.parse(task.enqueue_time);
  const options = {
    priority: task.priority, group: task.group, set: task.set, replaceKey: task.replace_key, timeLimit: millisecondsIn(task.time_limit),
    ttl: task.expire_time && sinceAdded(task.expire_time),
    ...task.state === "TASK_STATE_DELAYED" && {at: new Date(task.due_time), delay: sinceAdded(task.due_time)},
  };
  return {id: task.task_id, headers, ...Object.fromEntries(Object.entries(options).filter(([, value]) => value))};
}

function plainClient(servers: string, options: ClientOptions): Client {
  return new Client({servers, tlsCa: "", tlsCert: "", tlsKey: "", tokenFile: "", discover: false, ...options});
}

/** The id of the cluster at the address, if that node leads it. */
async function clusterLedBy(id: number, address: string): Promise<string | undefined> {
  const client = plainClient(address, {timeout: 1000, logger: {warn: () => undefined, error: () => undefined}});
  const status = await client.call<{leader_id: number; cluster_id: string}>("GET", "cluster").catch(() => undefined);
  await client.close();
  return status?.leader_id === id ? status.cluster_id : undefined;
}

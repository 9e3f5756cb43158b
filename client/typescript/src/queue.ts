// One queue, with the types of its payloads and results.

import type {Calls} from "./calls.js";
import {dateIn, encode, exact, Format, nameOf, wordIn} from "./encoding.js";
import {hasReason, NotDone, TaskFailed} from "./errors.js";
import {checked, limitArguments, oneOf} from "./options.js";
import {lost, ResultFields, resultIn} from "./results.js";
import {QueueSettings, settingsIn, updateOf} from "./settings.js";
import {copyOf, Label, labelOf, listOf, NewTask, Receipt, State, TaskOptions} from "./tasks.js";
import {waitFor, WaitOptions} from "./waits.js";

const prepared = new WeakSet<object>();  // by Queue.task(); as a payload, such a task would lose its options

const CALL_IDS = 1000;

export interface QueueOptions {
  /** Default: "json". */
  format?: Format;
}

/** A handler's report. */
export interface Progress {
  done: number | bigint;
  /** 0 if unknown. */
  total: number | bigint;
  note: string;
}

/** How far a task is. */
export interface TaskStatus<Result> {
  state: State;
  /** The number of its current or last attempt; 0 before the first. */
  attempt: number;
  enqueuedAt?: Date;
  /** If it is delayed. */
  dueAt?: Date;
  /** If it is a dead letter or in the queue's history. */
  endedAt?: Date;
  /** If it is leased. */
  progress?: Progress;
  /** If it is done. If the result is missing or incomplete, reading this throws ResultLost. */
  result?: Result;
  /** Why it was cancelled, why its last attempt failed, or why its result is missing. */
  reason: string;
  /** The id of the newer task with the same replaceKey, if that has cancelled it. */
  replacedBy: string;
}

export interface QueueStats {
  ready: number;
  leased: number;
  delayed: number;
  dead: number;
  /** The failed tasks among the delayed, ready and leased ones. Absent until the cluster has counted them. */
  retrying?: number;
  settings: QueueSettings;
}

interface Ending extends ResultFields {
  reason: string;
  replaced_by?: string;
}

interface StatusMessage extends Ending {
  state: string;
  attempt: number;
  enqueue_time?: string;
  due_time?: string;
  end_time?: string;
  progress?: {done: string; total: string; note: string};
}

type StatsMessage = Record<"ready" | "leased" | "delayed" | "dead", string> & {retrying?: string; settings: Record<string, unknown>};

/** What a queue uses of its client. */
interface Owner {
  /** @internal */
  readonly calls: Calls;
  enqueue(task: NewTask): Promise<Receipt>;
  enqueueMany(tasks: Iterable<NewTask>): Promise<Receipt[]>;
}

export class Queue<Data = unknown, Result = unknown> {
  readonly name: string;
  readonly format: Format;
  private readonly path: string;

  /** @internal */
  constructor(protected readonly client: Owner, name: string, options?: QueueOptions) {
    const {format = "json"} = checked("a queue", options, {format: oneOf("json", "text", "bytes")});
    [this.name, this.format, this.path] = [nameOf("queue", name), format, `queues/${name}`];
  }

  /** Adds a task, and resolves when a majority of the nodes has it on disk. Calls that overlap share a request. */
  async enqueue(data: Data, options?: TaskOptions): Promise<Receipt> {
    return this.client.enqueue(this.prepare(data, options));
  }

  /** Adds any number of tasks with the same options, in order. If some are refused, it throws a BatchError. */
  async enqueueMany(items: Iterable<Data>, options?: Omit<TaskOptions, "id">): Promise<Receipt[]> {
    return this.client.enqueueMany(listOf(items, (data) => this.prepare(data, options)));
  }

  /** Only prepares a task: for Client.enqueueMany, a set, a schedule, or a handler's addNext. */
  task(data: Data, options?: TaskOptions): NewTask {
    const task = this.prepare(data, options);
    prepared.add(task);
    return task;
  }

  private prepare(data: Data, options?: TaskOptions): NewTask {
    if (prepared.has(Object(data))) throw new TypeError("a queue takes payloads; give tasks from queue.task() to client.enqueue or client.enqueueMany");
    return {queue: this.name, payload: encode(data, this.format), options: copyOf(options)};
  }

  /** Waits until the task has ended, and returns its handler's result. Throws TaskFailed, ResultLost or NotDone. */
  async wait(task: Label | Receipt, options?: WaitOptions): Promise<Result> {
    const id = this.idOf(task), {calls} = this.client;
    const answer = await waitFor<Ending & {end: string}>(calls, options, {
      kind: "task",
      about: `task ${id}`,
      ask: (wait, given) => calls.call("POST", `${this.path}/tasks:wait?payloads=text`, {task_id: id, wait}, given),
      hasEnded: ({end}) => ["done", "dead", "cancelled"].includes(wordIn(end)),
    });
    const end = wordIn(answer.end), why = answer.reason && `: ${answer.reason}`;
    if (end === "done") {
      const {result, problem} = resultIn<Result>(answer, this.format, `client.queue("${this.name}"`);
      if (problem) throw lost(id, problem);
      return result as Result;
    }
    if (end === "dead") throw new TaskFailed(`task ${id} failed for good${why}`, end);
    if (answer.replaced_by) throw new TaskFailed(`task ${id} was replaced by task ${answer.replaced_by}`, "cancelled", answer.replaced_by);
    if (end === "cancelled") throw new TaskFailed(`task ${id} was cancelled${why}`, end);
    throw new NotDone(`task ${id} has not ended within ${options?.timeout} ms`);
  }

  /** Does not wait. Undefined once the queue has forgotten the task. It needs the permission `status`. */
  async status(task: Label | Receipt): Promise<TaskStatus<Result> | undefined> {
    const path = `${this.path}/statuses/-?payloads=text&task_id=${encodeURIComponent(this.idOf(task))}`;
    const found = await unlessUnknown(this.client.calls.call<StatusMessage>("GET", path));
    if (!found) return undefined;
    const state = wordIn(found.state).replace("acked", "done") as State, report = found.progress;
    const ending = state === "done" ? resultIn<Result>(found, this.format, `client.queue("${this.name}"`) : {};
    const status = {
      state, attempt: found.attempt, reason: ending.problem || found.reason, replacedBy: found.replaced_by ?? "",
      enqueuedAt: dateIn(found.enqueue_time), dueAt: dateIn(found.due_time), endedAt: dateIn(found.end_time),
      progress: report && {done: exact(report.done), total: exact(report.total), note: report.note},
      result: ending.result,
    };
    const get = () => {
      throw lost(this.idOf(task), ending.problem);
    };
    // Not enumerable, so that a program can still log the status, or send it on.
    return ending.problem ? Object.defineProperty(status, "result", {get, enumerable: false}) : status;
  }

  /** Cancels these tasks, and returns how many had not ended. An empty list cancels none. It needs `admin`. */
  async cancel(tasks: Label | Receipt | readonly (Label | Receipt)[]): Promise<number> {
    return this.client.calls.track(this.cancelAll((Array.isArray(tasks) ? tasks : [tasks]).map((task) => this.idOf(task))));
  }

  private async cancelAll(ids: string[]): Promise<number> {
    let cancelled = 0;
    for (let first = 0; first < ids.length; first += CALL_IDS) {
      const selection = {task_ids: ids.slice(first, first + CALL_IDS)};
      const answer = await unlessUnknown(this.client.calls.call<{cancelled: string}>("POST", `${this.path}/tasks:cancel`, {selection}));
      cancelled += Number(answer?.cancelled ?? 0);
    }
    return cancelled;
  }

  /** Undefined until the queue has had a task or a setting. It needs `monitor` or `admin`. */
  async stats(): Promise<QueueStats | undefined> {
    const found = await unlessUnknown(this.client.calls.call<StatsMessage>("GET", this.path));
    return found && {
      ready: Number(found.ready), leased: Number(found.leased), delayed: Number(found.delayed), dead: Number(found.dead),
      ...found.retrying && {retrying: Number(found.retrying)}, settings: settingsIn(found.settings),
    };
  }

  /** Changes these settings, and returns all. Null restores a default. It creates the queue if necessary, and needs `admin`. */
  async configure(changes: {[Name in keyof QueueSettings]?: QueueSettings[Name] | null}): Promise<QueueSettings> {
    return this.client.calls.track(this.change(changes));
  }

  private async change(changes: object): Promise<QueueSettings> {
    const calls = this.client.calls, {body, mask} = updateOf(changes);
    const update = () => mask ? calls.call<StatsMessage>("PATCH", `${this.path}?update_mask=${mask}`, body) : calls.call<StatsMessage>("GET", this.path);
    const found = await unlessUnknown(update());
    if (found) return settingsIn(found.settings);
    await calls.call("POST", "queues", {queue: this.name}).catch((error) => {
      if (!hasReason(error, "QUEUE_DIFFERS")) throw error;  // otherwise somebody was faster
    });
    return settingsIn((await update()).settings);
  }

  private idOf(task: Label | Receipt): string {
    if (!task || typeof task !== "object") return labelOf("a task's id", task);
    if (task.queue !== this.name) throw new TypeError(`this receipt is of queue ${task.queue}, not of ${this.name}`);
    return labelOf("a task's id", task.id);
  }
}
limitArguments(Queue.prototype, {enqueue: 2, enqueueMany: 2, task: 2, wait: 2, status: 1, cancel: 1, stats: 0, configure: 1});

async function unlessUnknown<Value>(call: Promise<Value>): Promise<Value | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasReason(error, "QUEUE_NOT_FOUND", "TASK_NOT_FOUND")) return undefined;
    throw error;
  }
}

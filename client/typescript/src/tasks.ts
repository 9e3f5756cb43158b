// Tasks on their way into a queue.

import {Content, contentField, countOf, durationOf, exactText} from "./encoding.js";
import {invalid} from "./errors.js";
import {tagOf, unknownOption, valuesOf} from "./options.js";

/** An id, a group or a key. */
export type Label = string | number | bigint;

export type State = "ready" | "leased" | "delayed" | "done" | "dead" | "cancelled";

/** Times are in milliseconds. */
export interface TaskOptions {
  /**
   * Adding the same task with this id again has no effect, until 10 minutes after it is done. But it brings back a cancelled
   * task or a dead letter. Default: a new UUID.
   */
  id?: Label;
  /** Strings for the worker, beside the payload. */
  headers?: Record<string, string>;
  /** Deliver it after this time. Less than 0 means at once. */
  delay?: number;
  /** Or at this time. */
  at?: Date;
  /** 0-9. Higher ones are delivered first. */
  priority?: number;
  /** Don't deliver it later than this after its enqueue. It must be longer than the delay. Default: the queue decides. */
  ttl?: number;
  /** Groups take turns, such as "customer-17". */
  group?: Label;
  /** An attempt that takes longer fails. Default: the queue decides. */
  timeLimit?: number;
  /** It becomes a member of this set. */
  set?: string;
  /** It replaces the queue's task with this key, unless that was ever delivered. */
  replaceKey?: Label;
  /** With replaceKey: it is due at most this long after the first task of the series was added. */
  maxDelay?: number;
  /** A W3C trace context for the worker. */
  traceparent?: string;
  /** The W3C trace state that goes with it. */
  tracestate?: string;
}

/** A task that is not added yet, from Queue.task(). A hook can change its options. */
export interface NewTask {
  readonly queue: string;
  readonly payload: Content;
  readonly options: TaskOptions & {headers: Record<string, string>};
}

/** Proof that a majority of the nodes has a task on disk. */
export interface Receipt {
  queue: string;
  id: string;
  /** An earlier call had already added the task. */
  duplicate: boolean;
  /** For a duplicate: what has become of that task. It is dead or cancelled only if it was replaced, or ended during this call. */
  firstState?: State;
  /** If the task will not run as you asked: the reason, such as "ID_OF_CANCELLED_TASK". Not enumerable. */
  readonly warning?: string;
}

/** @internal A NewTask of the API. */
export type Message = Record<string, unknown> & {task_id?: string; request_id?: string; replace_key?: string};

/** @internal */
export function labelOf(name: string, value: unknown): string {
  if (typeof value === "number" && !Number.isSafeInteger(value)) throw new TypeError(`${name} is not an exact whole number`);
  return typeof value === "number" || typeof value === "bigint" ? String(value) : exactText(name, value);
}

function headersOf(_: string, headers: unknown): unknown {
  const entries = Object.entries(headers as object);
  for (const [name, value] of entries) exactText(`the header ${exactText("a header's name", name)}`, value);
  return entries.length ? Object.fromEntries(entries) : undefined;
}

function timeOf(name: string, time: unknown): string {
  const isDate = tagOf(time) === "Date";  // a fake clock has another class
  const text = isDate && !Number.isNaN(Number(time)) ? (time as Date).toISOString() : "";
  if (!/^(?!0000)\d{4}-/.test(text)) throw new TypeError(`${name} must be a valid Date`);
  return text;
}

// For each option: its field, and what checks and converts its value.
const FIELDS: Record<keyof TaskOptions, [string, (name: string, value: never) => unknown]> = {
  id: ["task_id", labelOf], headers: ["headers", headersOf], at: ["deliver_at", timeOf],
  delay: ["delay", (name, value: number) => durationOf(name, value < 0 ? 0 : value)],
  priority: ["priority", (name, value) => Number(countOf(name, value, 9))],
  ttl: ["ttl", durationOf], timeLimit: ["time_limit", durationOf], maxDelay: ["max_delay", durationOf],
  group: ["group", labelOf], replaceKey: ["replace_key", labelOf], set: ["set", exactText],
  traceparent: ["traceparent", exactText], tracestate: ["tracestate", exactText],
};
const NAMES = Object.keys(FIELDS);

/** @internal Hooks can still change them, so messageOf checks their names and values. */
export function copyOf(given: TaskOptions | undefined): NewTask["options"] {
  const options = valuesOf("a task", given, NAMES);
  for (const name in options) if (typeof options[name] === "function" && !Object.hasOwn(Object(given), name)) delete options[name];
  const {headers} = options;
  if (headers && (tagOf(headers) !== "Object" || Symbol.iterator in Object(headers))) throw new TypeError("headers must be a plain object");
  if (options.at && tagOf(options.at) === "Date") options.at = new Date(Number(options.at));
  return Object.assign(options, {headers: {...headers as object}});
}

/** @internal Array.from would take a string apart, and find nothing in a promise or a single item. */
export function listOf<Item>(items: Iterable<Item>, taskOf: (item: Item) => NewTask): NewTask[] {
  if (items && typeof items === "object" && (Symbol.iterator in items || "length" in items)) return Array.from(items, taskOf);
  throw new TypeError(`enqueueMany takes a list, not ${tagOf(items)}`);
}

/** @internal Checks the form of each option, because a wrong one would fail all tasks of its request. */
export function messageOf(task: NewTask): Message {
  const message: Message = contentField("payload", task.payload);
  for (const [name, value] of Object.entries(task.options)) {
    if (value === undefined || value === null) continue;
    if (!Object.hasOwn(FIELDS, name)) throw unknownOption("a task", name, FIELDS);
    const [field, convert] = FIELDS[name as keyof TaskOptions];
    message[field] = convert(name, value as never);
  }
  if (message.delay && message.deliver_at) throw invalid("delay can't be used together with at");
  return message;
}

/** @internal Returns a copy, so that the caller and the hooks don't see each other's later changes. */
export function checkedTask(task: NewTask): NewTask {
  if (typeof task?.queue !== "string" || !task.options) throw new TypeError("a task must come from queue.task()");
  const stray = Object.keys(task).find((name) => name !== "queue" && name !== "payload" && name !== "options");
  if (stray) throw new TypeError(`a task has no field ${stray}; give its options to queue.task()`);
  const {queue, payload, options} = task;
  return {queue, payload: ArrayBuffer.isView(payload) ? new Uint8Array(payload) : payload, options: copyOf(options)};
}

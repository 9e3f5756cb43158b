// What a worker and its keeper say to each other. The keeper is a thread that makes all of the worker's calls, so that
// a handler that blocks the event loop keeps its lease.

import type {Files} from "./credentials.js";
import type {Code, FilaError} from "./errors.js";

export interface Connection {
  urls: string[];
  files: Files;
  discover: boolean;
}

export interface KeeperSettings extends Connection {
  queue: string;
  lease: number;
  timeout: number;
  stuck: number;
}

/** A LeasedTask of the API. Nodes of older releases lack some fields. */
export interface Leased {
  task_id: string;
  lease_token: string;
  payload?: string;
  payload_text?: string;
  headers: Record<string, string>;
  attempt: number;
  enqueue_time: string;
  time_limit?: string;
  set?: string;
  traceparent?: string;
  tracestate?: string;
  snoozes?: number;
  group?: string;
  priority?: number;
  no_reserve?: boolean;
}

export interface Report {
  done: string;
  total: string;
  note: string;
}

export interface Nack {
  reason: string;
  delay?: string;
  reject?: boolean;
  snooze?: boolean;
  whole_group?: boolean;
  stack_trace?: string;
}

/** How an attempt has ended. With `drop`, the cluster has ended it. */
export type Outcome = {token: string; progress?: Report} & (
  {kind: "done"; result: Record<string, string>; next: object[]} |
  {kind: "failed"; nack: Nack; unbegun: string[]} |
  {kind: "unbegun" | "drop"});

export type ToKeeper =
  {kind: "take"; count: number} |
  {kind: "settle"; outcomes: Outcome[]} |
  {kind: "progress"; token: string; progress: Report} |
  {kind: "stop" | "close"};

export type ToWorker =
  {kind: "tasks"; tasks: Leased[]; at: number} |  // answers each take, also after a stop; `at` is its Date.now()
  {kind: "lost"; tokens: string[]} |  // each is answered with a drop
  {kind: "log"; level: "warn" | "error"; text: string} |
  {kind: "failed"; message: string; code: Code; facts: Partial<FilaError>} |
  {kind: "closed"};

export const NEXT_REFUSED = "its follow-up tasks can't be added: ";

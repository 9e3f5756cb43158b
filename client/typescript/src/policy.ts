// What a worker prefetches, and how it settles a task. Pure. Times are in milliseconds. The workers in all languages are
// tested against the same tables, in tests/support/policy.

import {millisecondsIn} from "./encoding.js";
import type {FilaError} from "./errors.js";
import type {Leased} from "./keeper_messages.js";

const DEQUEUE_TASKS = 1000;
const NEVER_ADDED = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "PERMISSION_DENIED"];
const URGENT = 50;
const WORK_SHARE = 0.4;  // of its tasks' patience, which a reserve can last
export const TIDY_UP = 5000;  // for the calls of a stopping worker that no verdict depends on; it outlasts an election

/** A dequeue's max_tasks and prefetch. */
export interface Wanted {
  count: number;
  prefetch: number;
}

/** How long all of them can wait in a worker without harm to a rate, a last attempt or a time limit. */
export const patienceOf = (tasks: Leased[]): number => tasks.reduce((least, {no_reserve, last_attempt, time_limit}) =>
  Math.min(least, no_reserve || last_attempt ? URGENT : time_limit ? Math.max(millisecondsIn(time_limit) / 100, URGENT) : Infinity), Infinity);

/** How long a task waits to begin. After that, all waiting tasks go back. `prefetch` is the user's setting. */
export const waitMost = (patience: number, prefetch?: number): number => Math.min(patience, prefetch ? 10_000 : 500);

/** How many tasks the handlers finish in the time `work`. */
export const reserveFor = (work: number, slots: number, perTask = Infinity): number => slots * Math.floor(work / Math.max(perTask, 0.001));

/** How many prefetched tasks will begin in time. Until the handlers' speed is known, only urgent tasks get no reserve. */
export const reserveWithin = (patience: number, slots: number, perTask?: number): number =>
  perTask === undefined && patience > URGENT ? Infinity : reserveFor(WORK_SHARE * patience, slots, perTask);

/** For a worker that would like `reserve` more tasks than it has slots. */
export function tasksWanted(slots: number, inHand: number, reserve: number): Wanted {
  const room = Math.min(slots + reserve - inHand, DEQUEUE_TASKS), free = Math.max(slots - inHand, 0);
  // While all slots are busy, a dequeue for only a few tasks is not worth it.
  const count = room <= 0 || (!free && room < Math.min(Math.floor(reserve / 2), DEQUEUE_TASKS)) ? 0 : room;
  return {count, prefetch: Math.max(count - free, 0)};
}

/** The backoff of a queue without retry settings. */
export const retryDelay = (attempt: number): number => Math.min(100 * 2 ** (attempt - 1), 420_000) * (1 + Math.random() / 4);

/** What becomes of a task that is done, if the call that adds its follow-up tasks fails. */
export function afterRefusal(error: FilaError, isStopping: boolean): "repeat" | "return" | "retry" | "reject" {
  if (error.maybeDone) return "repeat";
  if (NEVER_ADDED.includes(error.code) || error.reason === "SET_NOT_OPEN") return "reject";
  if (!error.temporary) return "retry";
  return isStopping && error.code === "RESOURCE_EXHAUSTED" ? "return" : "repeat";
}

/** How long a stopping worker tries to deliver its acks after its last handler. */
export const stopPatience = (graceLeft: number): number => graceLeft === Infinity ? 60_000 : Math.max(graceLeft, 3000);

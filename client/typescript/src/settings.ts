// A queue's settings. docs/reference/api.md explains each.

import {countOf, durationOf, exact, millisecondsIn} from "./encoding.js";
import {checked, CHECKED_LATER, valuesOf} from "./options.js";

/** Limits deliveries. */
export interface Rate {
  perSecond: number;
  /** How many can come at once. Default: as many as in a tenth of a second. */
  burst?: number;
}

/** Times are in milliseconds. Unless it says otherwise, 0 means no limit. */
export interface QueueSettings {
  /** After these, a task is a dead letter. */
  maxAttempts: number;
  /** For workers that don't set their own. */
  leaseDuration: number;
  /** A failed task waits at least this long. */
  retryDelay: number;
  /** retryDelay doubles up to this. With 0, a task waits for the longer of retryDelay and the default backoff. */
  retryDelayMax: number;
  /** How long the id and result of a finished task are remembered. */
  dedupWindow: number;
  defaultTtl: number;
  /** Tasks whose ttl has ended are dropped, instead of becoming dead letters. */
  dropExpired: boolean;
  /** Each group runs one task at a time, in order. */
  orderedGroups: boolean;
  deadLetterRetention: number;
  maxTasks: number | bigint;
  /** Beyond this many of one group, its new tasks are refused. */
  maxTasksPerGroup: number | bigint;
  maxBytes: number | bigint;
  /** How many tasks all workers together can have. */
  maxLeased: number;
  maxLeasedPerGroup: number;
  rate: Rate;
  ratePerGroup: Rate;
  timeLimit: number;
  /** How long the history keeps an ended task. With 0, there is no history. */
  keepDone: number;
  /** The size of the history. 0 means 1 GiB. */
  keepDoneBytes: number | bigint;
}

interface Kind {
  write(name: string, value: never): unknown;
  read(value: never): unknown;
}

function flagOf(name: string, value: unknown): boolean {
  if (typeof value !== "boolean") throw new TypeError(`${name} must be true or false`);
  return value;
}

const TIME: Kind = {write: durationOf, read: millisecondsIn};
const COUNT: Kind = {write: (name, value) => countOf(name, value), read: (value) => exact(String(value ?? 0))};
const RATE: Kind = {
  write(name, rate: Rate) {
    checked(name, rate, {perSecond: CHECKED_LATER, burst: CHECKED_LATER});
    if (!Number.isFinite(rate.perSecond)) throw new TypeError(`${name} must look like {perSecond: 10}`);
    return {per_second: rate.perSecond, burst: countOf(`${name}.burst`, rate.burst ?? 0)};
  },
  read: (rate?: {per_second: number; burst: number; default_burst?: boolean}) =>
    rate?.per_second && !rate.default_burst ? {perSecond: rate.per_second, burst: rate.burst} : {perSecond: rate?.per_second ?? 0},
};
const KINDS: Record<keyof QueueSettings, Kind> = {
  maxAttempts: COUNT, leaseDuration: TIME, retryDelay: TIME, retryDelayMax: TIME, dedupWindow: TIME, defaultTtl: TIME,
  deadLetterRetention: TIME, maxTasks: COUNT, maxBytes: COUNT, maxLeased: COUNT, maxLeasedPerGroup: COUNT, rate: RATE,
  ratePerGroup: RATE, timeLimit: TIME, keepDone: TIME, keepDoneBytes: COUNT, maxTasksPerGroup: COUNT,
  orderedGroups: {write: flagOf, read: Boolean},
  dropExpired: {
    write: (name, value) => flagOf(name, value) ? "EXPIRED_TASKS_DROP" : "EXPIRED_TASKS_DEAD",
    read: (value) => value === "EXPIRED_TASKS_DROP",
  },
};

const apiNameOf = (name: string): string => name === "dropExpired" ? "expiredTasks" : name;
const fieldOf = (name: string): string => apiNameOf(name).replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/** @internal The body and the mask of an update. A null is left out of the body, which restores the default. */
export function updateOf(changes: object): {body: Record<string, unknown>; mask: string} {
  const all = {...changes, ...valuesOf("configure", changes, Object.keys(KINDS))};
  const given = Object.entries(all).filter(([, value]) => value !== undefined), body: Record<string, unknown> = {};
  for (const [name, value] of given) {
    if (!Object.hasOwn(KINDS, name)) throw new TypeError(`a queue has no setting ${name}; it has ${Object.keys(KINDS).join(", ")}`);
    if (value !== null) body[fieldOf(name)] = KINDS[name as keyof QueueSettings].write(name, value as never);
  }
  return {body, mask: given.map(([name]) => apiNameOf(name)).join(",")};
}

/** @internal */
export function settingsIn(message: Record<string, unknown>): QueueSettings {
  const entries = Object.entries(KINDS).map(([name, kind]) => [name, kind.read(message[fieldOf(name)] as never)]);
  return Object.fromEntries(entries) as QueueSettings;
}

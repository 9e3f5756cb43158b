// The tasks that a worker has leased in advance. Taking tasks costs a write to the replicated log, so quick handlers
// would mostly wait without them.

import {millisecondsIn} from "./encoding.js";
import type {Leased} from "./keeper_messages.js";
import {ShortReserve} from "./short_reserve.js";
import {now} from "./timers.js";

const PACE = 100;  // an automatic reserve has as many tasks as the handlers finish in this time
const AUTOMATIC_LEAST = 10, AUTOMATIC_MOST = 1000;
const KEEP_MOST = 500, KEEP_MARKED = 50;  // then a task goes back, so that another worker can have it
const TIME_LIMIT_SHARE = 0.01;
const PAUSE = 10_000;  // without a reserve, after one of full size has gone back

export interface Waiting {
  leased: Leased;
  since: number;
  until: number;
}

export class Reserve {
  private waiting: Waiting[] = [];
  private counts = {since: 0, current: 0, previous: 0};  // of finished tasks, in two periods of PACE
  private pausedUntil = 0;
  private readonly short: ShortReserve;

  /** Without `prefetch`, it follows the speed of the handlers. */
  constructor(private readonly prefetch: number | undefined, places: number) {
    this.short = new ShortReserve(places);
  }

  get length(): number {
    return this.waiting.length;
  }

  /** How many tasks it should have. */
  get size(): number {
    if (now() < this.pausedUntil) return 0;
    const {current, previous} = this.pace(), pace = Math.max(current, previous);
    return Math.min(this.prefetch ?? (pace < AUTOMATIC_LEAST ? 0 : Math.min(pace, AUTOMATIC_MOST)), this.short.limit);
  }

  get isShort(): boolean {
    return this.short.isActive;
  }

  /** When the first task must go back. */
  get deadline(): number {
    return this.waiting.reduce((first, each) => Math.min(first, each.until), Infinity);
  }

  /** The tasks of one dequeue, which have already waited for so long. If one has no_reserve, all must begin soon. */
  add(tasks: Leased[], waited: number): void {
    const since = now(), marked = tasks.filter((leased) => leased.no_reserve).length;
    const keep = marked ? KEEP_MARKED - waited : this.prefetch === undefined ? KEEP_MOST : Infinity;
    this.short.took(tasks.length, marked);
    for (const leased of tasks) {
      const ofLimit = leased.time_limit ? millisecondsIn(leased.time_limit) * TIME_LIMIT_SHARE : Infinity;
      this.waiting.push({leased, since, until: since + Math.min(keep, Math.max(ofLimit, KEEP_MARKED))});
    }
  }

  next(): Waiting | undefined {
    return this.waiting.shift();
  }

  /** One of so many running handlers has ended after this time. */
  finished(time: number, running: number): void {
    this.pace().current++;
    this.short.handled(time, running);
  }

  /** Takes these tasks out, and returns their lease tokens. */
  remove(isUnwanted: (leased: Leased) => boolean): string[] {
    const tokens = this.waiting.filter((each) => isUnwanted(each.leased)).map((each) => each.leased.lease_token);
    this.waiting = this.waiting.filter((each) => !isUnwanted(each.leased));
    return tokens;
  }

  /** All go back if one is late, so that they keep their order. */
  removeIfLate(): string[] {
    if (now() < this.deadline) return [];
    if (this.isShort) this.short.returned();
    else this.pausedUntil = now() + PAUSE;
    return this.remove(() => true);
  }

  private pace(): Reserve["counts"] {
    const age = now() - this.counts.since;
    if (age >= PACE) this.counts = {since: now(), current: 0, previous: age < 2 * PACE ? this.counts.current : 0};
    return this.counts;
  }
}

// The tasks that a worker has leased and not begun. Taking tasks costs a write to the replicated log, so quick handlers
// would mostly wait without them.
//
// The rule: the tasks of a dequeue begin by its deadline, or the whole reserve goes back, so tasks never overtake each
// other. To make returns rare, the reserve is no longer than the least patient of the recent tasks allows (policy.ts).
// client/cpp/work/short_reserve.h has the same rule.
//
// An automatic reserve also keeps the groups' shares of the slots (group_speeds.ts).

import {GroupSpeeds, SLOW} from "./group_speeds.js";
import {Batch, claim, Leased, Ticket} from "./keeper_messages.js";
import {patienceOf, reserveFor, reserveWithin, tasksWanted, waitMost, Wanted} from "./policy.js";

const WORK = 100;  // an automatic reserve lasts about this long
const AUTOMATIC_LEAST = 10, AUTOMATIC_MOST = 1000;
const QUICK = 20;  // a handler that takes longer has probably waited for something
// A task's patience counts until this many more patient ones have come in a row. The number doubles each time.
// Otherwise, a task that comes rarely could meet a long reserve every time, and never begin.
const FIRST_QUIET_TASKS = 1000;

export interface Waiting extends Ticket {
  leased: Leased;
  since: number;
  until: number;
}

export class Reserve {
  /** The worker reports its handlers to it. */
  readonly groups: GroupSpeeds;
  private waiting: Waiting[] = [];
  private perTask?: number;  // a moving average of the time from one start to the next in a slot
  private backlog = 0;  // a guess from the last dequeue
  private quietTasks = FIRST_QUIET_TASKS;
  private patience = Infinity;  // the least of the recent tasks
  private tasksLeft = 0;  // until that no longer counts
  private awaitsSlot = false;  // prefetching is of no use until a slot is free
  private hasPrefetched = false;  // since it was last empty. Otherwise, the node chose each task for a free slot
  private trialEnds = Infinity;  // the first task waits until then for its group to prove quick

  /** Without `prefetch`, it follows the speed of the handlers. */
  constructor(private readonly prefetch: number | undefined, private readonly slots: number) {
    this.groups = new GroupSpeeds(slots);
  }

  get length(): number {
    return this.waiting.length;
  }

  /** When it must go back. */
  get deadline(): number {
    return this.waiting.reduce((first, each) => Math.min(first, each.until), this.trialEnds);
  }

  wanted(running: number): Wanted {
    const {slots, perTask} = this, inHand = running + this.length, pace = reserveFor(WORK, slots, perTask);
    let size = this.prefetch ?? (pace < AUTOMATIC_LEAST ? 0 : Math.min(pace, this.backlog, AUTOMATIC_MOST));
    // Handlers share a thread, so they count as one quicker slot, and the tasks for the other slots wait for it too.
    size = Math.min(size, Math.max(reserveWithin(this.patience, 1, perTask && perTask / slots) - (slots - 1), 0));
    const wanted = tasksWanted(slots, inHand, this.awaitsSlot && inHand >= slots ? 0 : size);
    return wanted.prefetch && this.prefetch === undefined && !this.groups.allowsPrefetch() ? tasksWanted(slots, inHand, 0) : wanted;
  }

  /** The answer to a dequeue, which the keeper got at `since`. */
  add({tasks, claims}: Batch, {count, prefetch}: Wanted, since: number): void {
    this.hasPrefetched = (this.prefetch === undefined && tasks.length > count - prefetch) || (this.hasPrefetched && this.length > 0);
    const patience = patienceOf(tasks), until = since + waitMost(patience, this.prefetch);
    this.backlog = Math.max(tasks.length === count ? this.backlog : 0, 4 * tasks.length);
    this.awaitsSlot = !tasks.length || Boolean(tasks[tasks.length - 1].last_attempt);
    this.tasksLeft -= tasks.length;
    if (patience <= this.patience || this.tasksLeft <= 0) {
      if (patience > this.patience) this.quietTasks *= 2;
      [this.patience, this.tasksLeft] = [patience, this.quietTasks];
    }
    tasks.forEach((leased, index) => this.waiting.push({leased, claims, index, since, until}));
  }

  /** For a free slot. If the keeper has taken that task back, the rest must follow. */
  next(now: number): Waiting | undefined {
    const [first] = this.waiting, isOnTrial = first && this.hasPrefetched && !this.groups.allowsStart(first.leased.group ?? "");
    this.trialEnds = isOnTrial ? Math.min(this.trialEnds, now + SLOW) : Infinity;
    if (isOnTrial) {
      this.groups.heldBack(first.leased.group ?? "");
      return undefined;
    }
    if (first && claim(first)) return this.waiting.shift();
    if (first) first.until = -Infinity;
    return undefined;
  }

  /** Whether a task that has just ended counts for finished(). Ask before `groups` hears of its end. */
  setsPace(group: string): boolean {
    return this.prefetch !== undefined || !this.groups.trickles(group);
  }

  /** One of so many overlapping handlers has ended after this time. Quick ones that run alone may have had the thread to themselves. */
  finished(time: number, running: number): void {
    const perTask = time > QUICK ? time : time * this.slots / running;
    this.perTask = this.perTask === undefined ? perTask : this.perTask + (perTask - this.perTask) / 16;
  }

  /** Takes these tasks out, and returns the lease tokens of those that the keeper has not taken back. */
  remove(isUnwanted: (leased: Leased) => boolean): string[] {
    this.trialEnds = Infinity;
    const tokens = this.waiting.filter((each) => isUnwanted(each.leased) && claim(each)).map((each) => each.leased.lease_token);
    this.waiting = this.waiting.filter((each) => !isUnwanted(each.leased));
    return tokens;
  }

  /** For a reserve that goes back. It also forgets how fast the handlers were. */
  clear(): string[] {
    if (this.trialEnds < Infinity) this.groups.keptWaiting(this.waiting[0].leased.group ?? "");
    [this.perTask, this.backlog, this.awaitsSlot] = [undefined, 0, true];
    return this.remove(() => true);
  }
}

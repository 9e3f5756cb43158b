// Tells when a dequeue must not overtake the worker's acks. Pure. Times are in milliseconds.
//
// client/python/fila/_work/_slow_group.py has the same rule, and says why.

import {SLOW} from "./group_speeds.js";

const LINGER = 1000;

/** The group of two slow tasks in a row, until none of its tasks has run for LINGER. Tasks without one have the group "". */
export class SlowGroup {
  private readonly hasSlotsToShare: boolean;
  private readonly running = new Map<string, number>();
  private last?: string;  // the group of the last slow task
  private group?: string;
  private until = -Infinity;  // unless one of its tasks runs

  constructor(slots: number) {
    this.hasSlotsToShare = slots > 1;
  }

  began(group: string, now: number): void {
    this.forgetIfGone(now);
    this.running.set(group, (this.running.get(group) ?? 0) + 1);
  }

  ended(group: string, time: number, now: number): void {
    const left = (this.running.get(group) ?? 0) - 1;
    if (left > 0) this.running.set(group, left);
    else this.running.delete(group);
    if (time >= SLOW && this.hasSlotsToShare) {
      if (group === this.last) this.group = group;
      this.last = group;
    }
    if (group === this.group) this.until = now + LINGER;
  }

  at(now: number): string | undefined {
    this.forgetIfGone(now);
    return this.group;
  }

  private forgetIfGone(now: number): void {
    if (this.group === undefined || now < this.until || this.running.has(this.group)) return;
    if (this.last === this.group) this.last = undefined;
    this.group = undefined;
  }
}

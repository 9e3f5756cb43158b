// Tells when a dequeue must not overtake the worker's acks. Pure. Times are in milliseconds.
//
// client/python/fila/_work/_slow_group.py has the same rule, and says why.

import {SLOW} from "./group_speeds.js";

/** The group of two slow tasks in a row, for twice as long as the second took. Tasks without one have the group "". */
export class SlowGroup {
  private last?: string;  // the group of the last slow task
  private group = "";
  private until = -Infinity;

  ended(group: string, time: number, now: number): void {
    if (time < SLOW) return;
    if (group === this.last) [this.group, this.until] = [group, now + 2 * time];
    this.last = group;
  }

  at(now: number): string | undefined {
    return now < this.until ? this.group : undefined;
  }
}

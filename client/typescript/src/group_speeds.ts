// Keeps an automatic prefetch from giving every slot to a group with slow tasks. Pure. Times are in milliseconds.
//
// - The worker doesn't prefetch while it runs a task of a slow group. The node then chooses for each free slot.
// - A group that isn't known to be quick gets only a quarter of the slots from the reserve. Its next task waits until a
//   handler shows that it is quick. If none does within SLOW, the group is slow, and the reserve goes back.
//
// client/python/fila/_work/_group_speeds.py has the same rules, and says why.

export const SLOW = 100;
const SAMPLE_MOST = 1000;  // so one outlier doesn't make a quick group slow
const GROUPS_MOST = 1000;  // then it forgets them all

/** Tasks without a group count as the group "". */
export class GroupSpeeds {
  private readonly trialSlots: number;
  private readonly times = new Map<string, number>();  // moving averages
  private readonly running = new Map<string, number>();

  constructor(slots: number) {
    this.trialSlots = Math.max(Math.floor(slots / 4), 1);
  }

  allowsPrefetch(): boolean {
    return [...this.running.keys()].every((group) => (this.times.get(group) ?? 0) < SLOW);
  }

  /** Of a prefetched task. */
  allowsStart(group: string): boolean {
    return (this.times.get(group) ?? SLOW) < SLOW || (this.running.get(group) ?? 0) < this.trialSlots;
  }

  began(group: string): void {
    this.running.set(group, (this.running.get(group) ?? 0) + 1);
  }

  ended(group: string, time: number): void {
    const left = (this.running.get(group) ?? 0) - 1;
    if (left > 0) this.running.set(group, left);
    else this.running.delete(group);
    const sample = Math.min(time, SAMPLE_MOST), soFar = this.times.get(group) ?? sample;
    this.note(group, soFar + (sample - soFar) / 16);
  }

  /** The reserve has gone back while it waited for a handler of this group. */
  keptWaiting(group: string): void {
    this.note(group, this.times.get(group) ?? 2 * SLOW);
  }

  private note(group: string, time: number): void {
    if (this.times.size >= GROUPS_MOST && !this.times.has(group)) this.times.clear();
    this.times.set(group, time);
  }
}

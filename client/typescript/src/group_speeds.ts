// Keeps an automatic prefetch from giving every slot to a group with slow tasks. Pure. Times are in milliseconds.
//
// - A group that isn't known to be quick gets only a quarter of the slots from the reserve. Its next task waits until a
//   handler shows that it is quick. If none does within SLOW, the group is slow, and the reserve goes back.
// - Slow groups get half of the slots together. If one of their tasks has to wait beyond that, they have a backlog. Then the
//   worker doesn't prefetch while it runs a slow task, so the node chooses for each free slot.
// - It tries again after a pause, which is twice as long each time. A task for a group that has more than the slow ones is a
//   sign that the backlog has gone, and shortens the pause.
//
// client/python/fila/_work/_group_speeds.py has the same rules, and says why.

export const SLOW = 100;
const SAMPLE_MOST = 1000;  // so one outlier doesn't make a quick group slow
const GROUPS_MOST = 1000;  // then it forgets them all
const FIRST_PAUSE_STARTS = 1000, PAUSE_STARTS_MOST = 32_000;  // a pause lasts for so many starts of any group
const SIGN_STARTS = 32;  // what a start counts for if it is a sign that the backlog has gone

/** Tasks without a group count as the group "". */
export class GroupSpeeds {
  private readonly trialSlots: number;
  private readonly slowSlots: number;
  private readonly times = new Map<string, number>();  // moving averages
  private readonly running = new Map<string, number>();
  private pauseLeft = 0;
  private nextPause = FIRST_PAUSE_STARTS;
  private pausedFor = "";
  private lastBegun = "";

  constructor(slots: number) {
    this.trialSlots = Math.max(Math.floor(slots / 4), 1);
    this.slowSlots = Math.max(Math.floor(slots / 2), 1);
  }

  allowsPrefetch(): boolean {
    return !this.pauseLeft || !this.slowRunning();
  }

  /** The group that has caused the pause, while it runs. It is known before any of its tasks has ended. */
  withBacklog(): string | undefined {
    return this.pauseLeft && this.running.has(this.pausedFor) ? this.pausedFor : undefined;
  }

  /** Whether it is slow, has no backlog, and runs among quick tasks. Then it says nothing about the reserve's pace. */
  trickles(group: string): boolean {
    return this.isSlow(group) && !this.pauseLeft && (this.times.get(this.lastBegun) ?? SLOW) < SLOW;
  }

  /** Of a prefetched task. */
  allowsStart(group: string): boolean {
    if (this.isSlow(group)) return this.slowRunning() < this.slowSlots;
    return this.times.has(group) || (this.running.get(group) ?? 0) < this.trialSlots;
  }

  began(group: string): void {
    const running = this.running.get(group) ?? 0;
    if (this.pauseLeft) this.pauseLeft = Math.max(this.pauseLeft - (running > this.slowRunning() ? SIGN_STARTS : 1), 0);
    else if (this.nextPause > FIRST_PAUSE_STARTS) this.nextPause--;  // or bursts that are hours apart would add up
    this.running.set(group, running + 1);
    this.lastBegun = group;
  }

  ended(group: string, time: number): void {
    const left = (this.running.get(group) ?? 0) - 1;
    if (left > 0) this.running.set(group, left);
    else this.running.delete(group);
    const sample = Math.min(time, SAMPLE_MOST), soFar = this.times.get(group) ?? sample;
    this.note(group, soFar + (sample - soFar) / 16);
  }

  /** A prefetched task of this group may not start yet. */
  heldBack(group: string): void {
    if (this.pauseLeft || !this.isSlow(group) || this.allowsStart(group)) return;
    [this.pauseLeft, this.nextPause] = [this.nextPause, Math.min(2 * this.nextPause, PAUSE_STARTS_MOST)];
    this.pausedFor = group;
  }

  /** The reserve has gone back while it waited for a handler of this group. All that run have outlasted that wait. */
  keptWaiting(group: string): void {
    for (const each of this.running.keys()) this.note(each, this.times.get(each) ?? 2 * SLOW);
    this.heldBack(group);
  }

  private isSlow(group: string): boolean {
    return (this.times.get(group) ?? 0) >= SLOW;
  }

  private slowRunning(): number {
    return [...this.running].reduce((sum, [group, count]) => this.isSlow(group) ? sum + count : sum, 0);
  }

  private note(group: string, time: number): void {
    if (this.times.size >= GROUPS_MOST && !this.times.has(group)) this.times.clear();
    this.times.set(group, time);
  }
}

"use strict";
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
Object.defineProperty(exports, "__esModule", { value: true });
exports.GroupSpeeds = exports.SLOW = void 0;
exports.SLOW = 100;
const SAMPLE_MOST = 1000; // so one outlier doesn't make a quick group slow
const GROUPS_MOST = 1000; // then it forgets them all
const FIRST_PAUSE_STARTS = 1000, PAUSE_STARTS_MOST = 32000; // a pause lasts for so many starts of any group
const SIGN_STARTS = 32; // what a start counts for if it is a sign that the backlog has gone
/** Tasks without a group count as the group "". */
class GroupSpeeds {
    constructor(slots) {
        this.times = new Map(); // moving averages
        this.running = new Map();
        this.pauseLeft = 0;
        this.nextPause = FIRST_PAUSE_STARTS;
        this.pausedFor = "";
        this.lastBegun = "";
        this.trialSlots = Math.max(Math.floor(slots / 4), 1);
        this.slowSlots = Math.max(Math.floor(slots / 2), 1);
    }
    allowsPrefetch() {
        return !this.pauseLeft || !this.slowRunning();
    }
    /** The group that has caused the pause, while it runs. It is known before any of its tasks has ended. */
    withBacklog() {
        return this.pauseLeft && this.running.has(this.pausedFor) ? this.pausedFor : undefined;
    }
    /** Whether it is slow, has no backlog, and runs among quick tasks. Then it says nothing about the reserve's pace. */
    trickles(group) {
        return this.isSlow(group) && !this.pauseLeft && (this.times.get(this.lastBegun) ?? exports.SLOW) < exports.SLOW;
    }
    /** Of a prefetched task. */
    allowsStart(group) {
        if (this.isSlow(group))
            return this.slowRunning() < this.slowSlots;
        return this.times.has(group) || (this.running.get(group) ?? 0) < this.trialSlots;
    }
    began(group) {
        const running = this.running.get(group) ?? 0;
        if (this.pauseLeft)
            this.pauseLeft = Math.max(this.pauseLeft - (running > this.slowRunning() ? SIGN_STARTS : 1), 0);
        else if (this.nextPause > FIRST_PAUSE_STARTS)
            this.nextPause--; // or bursts that are hours apart would add up
        this.running.set(group, running + 1);
        this.lastBegun = group;
    }
    ended(group, time) {
        const left = (this.running.get(group) ?? 0) - 1;
        if (left > 0)
            this.running.set(group, left);
        else
            this.running.delete(group);
        const sample = Math.min(time, SAMPLE_MOST), soFar = this.times.get(group) ?? sample;
        this.note(group, soFar + (sample - soFar) / 16);
    }
    /** A prefetched task of this group may not start yet. */
    heldBack(group) {
        if (this.pauseLeft || !this.isSlow(group) || this.allowsStart(group))
            return;
        [this.pauseLeft, this.nextPause] = [this.nextPause, Math.min(2 * this.nextPause, PAUSE_STARTS_MOST)];
        this.pausedFor = group;
    }
    /** The reserve has gone back while it waited for a handler of this group. All that run have outlasted that wait. */
    keptWaiting(group) {
        for (const each of this.running.keys())
            this.note(each, this.times.get(each) ?? 2 * exports.SLOW);
        this.heldBack(group);
    }
    isSlow(group) {
        return (this.times.get(group) ?? 0) >= exports.SLOW;
    }
    slowRunning() {
        return [...this.running].reduce((sum, [group, count]) => this.isSlow(group) ? sum + count : sum, 0);
    }
    note(group, time) {
        if (this.times.size >= GROUPS_MOST && !this.times.has(group))
            this.times.clear();
        this.times.set(group, time);
    }
}
exports.GroupSpeeds = GroupSpeeds;

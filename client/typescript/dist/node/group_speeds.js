"use strict";
// Keeps an automatic prefetch from giving every slot to a group with slow tasks. Pure. Times are in milliseconds.
//
// - A group that isn't known to be quick gets only a quarter of the slots from the reserve. Its next task waits until a
//   handler shows that it is quick. If none does within SLOW, the group is slow, and the reserve goes back.
// - Slow groups get that quarter together. While they run more, the worker doesn't prefetch, so the node chooses for each free slot.
// - If a slow group's task has to wait in the reserve, the worker doesn't prefetch while it runs any slow task. It tries again
//   after a pause, which is twice as long each time.
//
// client/python/fila/_work/_group_speeds.py has the same rules, and says why.
Object.defineProperty(exports, "__esModule", { value: true });
exports.GroupSpeeds = exports.SLOW = void 0;
exports.SLOW = 100;
const SAMPLE_MOST = 1000; // so one outlier doesn't make a quick group slow
const GROUPS_MOST = 1000; // then it forgets them all
const FIRST_PAUSE_STARTS = 1000, PAUSE_STARTS_MOST = 32000; // a pause lasts for so many starts of any group
/** Tasks without a group count as the group "". */
class GroupSpeeds {
    constructor(slots) {
        this.times = new Map(); // moving averages
        this.running = new Map();
        this.pauseLeft = 0;
        this.nextPause = FIRST_PAUSE_STARTS;
        this.trialSlots = Math.max(Math.floor(slots / 4), 1);
    }
    allowsPrefetch() {
        return this.slowRunning() <= (this.pauseLeft ? 0 : this.trialSlots);
    }
    /** Of a prefetched task. */
    allowsStart(group) {
        if (this.isSlow(group))
            return this.slowRunning() < this.trialSlots;
        return this.times.has(group) || (this.running.get(group) ?? 0) < this.trialSlots;
    }
    began(group) {
        this.running.set(group, (this.running.get(group) ?? 0) + 1);
        this.pauseLeft = Math.max(this.pauseLeft - 1, 0);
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
        if (!this.isSlow(group) || this.pauseLeft)
            return;
        [this.pauseLeft, this.nextPause] = [this.nextPause, Math.min(2 * this.nextPause, PAUSE_STARTS_MOST)];
    }
    /** The reserve has gone back while it waited for a handler of this group. */
    keptWaiting(group) {
        this.note(group, this.times.get(group) ?? 2 * exports.SLOW);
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

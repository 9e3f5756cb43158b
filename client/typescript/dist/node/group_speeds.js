"use strict";
// Keeps an automatic prefetch from giving every slot to a group with slow tasks. Pure. Times are in milliseconds.
//
// - The worker doesn't prefetch while it runs a task of a slow group. The node then chooses for each free slot.
// - A group that isn't known to be quick gets only a quarter of the slots from the reserve. Its next task waits until a
//   handler shows that it is quick. If none does within SLOW, the group is slow, and the reserve goes back.
//
// client/python/fila/_work/_group_speeds.py has the same rules, and says why.
Object.defineProperty(exports, "__esModule", { value: true });
exports.GroupSpeeds = exports.SLOW = void 0;
exports.SLOW = 100;
const SAMPLE_MOST = 1000; // so one outlier doesn't make a quick group slow
const GROUPS_MOST = 1000; // then it forgets them all
/** Tasks without a group count as the group "". */
class GroupSpeeds {
    constructor(slots) {
        this.times = new Map(); // moving averages
        this.running = new Map();
        this.trialSlots = Math.max(Math.floor(slots / 4), 1);
    }
    allowsPrefetch() {
        return [...this.running.keys()].every((group) => (this.times.get(group) ?? 0) < exports.SLOW);
    }
    /** Of a prefetched task. */
    allowsStart(group) {
        return (this.times.get(group) ?? exports.SLOW) < exports.SLOW || (this.running.get(group) ?? 0) < this.trialSlots;
    }
    began(group) {
        this.running.set(group, (this.running.get(group) ?? 0) + 1);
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
    /** The reserve has gone back while it waited for a handler of this group. */
    keptWaiting(group) {
        this.note(group, this.times.get(group) ?? 2 * exports.SLOW);
    }
    note(group, time) {
        if (this.times.size >= GROUPS_MOST && !this.times.has(group))
            this.times.clear();
        this.times.set(group, time);
    }
}
exports.GroupSpeeds = GroupSpeeds;

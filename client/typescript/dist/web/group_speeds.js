export const SLOW = 100;
const SAMPLE_MOST = 1000;
const GROUPS_MOST = 1000;
export class GroupSpeeds {
    constructor(slots) {
        this.times = new Map();
        this.running = new Map();
        this.trialSlots = Math.max(Math.floor(slots / 4), 1);
    }
    allowsPrefetch() {
        return [...this.running.keys()].every((group) => (this.times.get(group) ?? 0) < SLOW);
    }
    allowsStart(group) {
        return (this.times.get(group) ?? SLOW) < SLOW || (this.running.get(group) ?? 0) < this.trialSlots;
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
    keptWaiting(group) {
        this.note(group, this.times.get(group) ?? 2 * SLOW);
    }
    note(group, time) {
        if (this.times.size >= GROUPS_MOST && !this.times.has(group))
            this.times.clear();
        this.times.set(group, time);
    }
}

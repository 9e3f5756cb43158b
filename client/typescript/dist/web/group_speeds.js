export const SLOW = 100;
const SAMPLE_MOST = 1000;
const GROUPS_MOST = 1000;
const FIRST_PAUSE_STARTS = 1000, PAUSE_STARTS_MOST = 32000;
export class GroupSpeeds {
    constructor(slots) {
        this.times = new Map();
        this.running = new Map();
        this.pauseLeft = 0;
        this.nextPause = FIRST_PAUSE_STARTS;
        this.trialSlots = Math.max(Math.floor(slots / 4), 1);
    }
    allowsPrefetch() {
        return this.slowRunning() <= (this.pauseLeft ? 0 : this.trialSlots);
    }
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
    heldBack(group) {
        if (!this.isSlow(group) || this.pauseLeft)
            return;
        [this.pauseLeft, this.nextPause] = [this.nextPause, Math.min(2 * this.nextPause, PAUSE_STARTS_MOST)];
    }
    keptWaiting(group) {
        this.note(group, this.times.get(group) ?? 2 * SLOW);
        this.heldBack(group);
    }
    isSlow(group) {
        return (this.times.get(group) ?? 0) >= SLOW;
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

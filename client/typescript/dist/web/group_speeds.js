export const SLOW = 100;
const SAMPLE_MOST = 1000;
const GROUPS_MOST = 1000;
const FIRST_PAUSE_STARTS = 1000, PAUSE_STARTS_MOST = 32000;
const SIGN_STARTS = 32;
export class GroupSpeeds {
    constructor(slots) {
        this.times = new Map();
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
    withBacklog() {
        return this.pauseLeft && this.running.has(this.pausedFor) ? this.pausedFor : undefined;
    }
    trickles(group) {
        return this.isSlow(group) && !this.pauseLeft && (this.times.get(this.lastBegun) ?? SLOW) < SLOW;
    }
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
            this.nextPause--;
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
    heldBack(group) {
        if (this.pauseLeft || !this.isSlow(group) || this.allowsStart(group))
            return;
        [this.pauseLeft, this.nextPause] = [this.nextPause, Math.min(2 * this.nextPause, PAUSE_STARTS_MOST)];
        this.pausedFor = group;
    }
    keptWaiting(group) {
        for (const each of this.running.keys())
            this.note(each, this.times.get(each) ?? 2 * SLOW);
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

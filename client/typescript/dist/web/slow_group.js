import { SLOW } from "./group_speeds.js";
const LINGER = 1000;
export class SlowGroup {
    constructor(slots) {
        this.running = new Map();
        this.until = -Infinity;
        this.hasSlotsToShare = slots > 1;
    }
    began(group, now) {
        this.forgetIfGone(now);
        this.running.set(group, (this.running.get(group) ?? 0) + 1);
    }
    ended(group, time, now) {
        const left = (this.running.get(group) ?? 0) - 1;
        if (left > 0)
            this.running.set(group, left);
        else
            this.running.delete(group);
        if (time >= SLOW && this.hasSlotsToShare) {
            if (group === this.last)
                this.group = group;
            this.last = group;
        }
        if (group === this.group)
            this.until = now + LINGER;
    }
    at(now) {
        this.forgetIfGone(now);
        return this.group;
    }
    forgetIfGone(now) {
        if (this.group === undefined || now < this.until || this.running.has(this.group))
            return;
        if (this.last === this.group)
            this.last = undefined;
        this.group = undefined;
    }
}

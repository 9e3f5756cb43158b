import { SLOW } from "./group_speeds.js";
export class SlowGroup {
    constructor() {
        this.group = "";
        this.until = -Infinity;
    }
    ended(group, time, now) {
        if (time < SLOW)
            return;
        if (group === this.last)
            [this.group, this.until] = [group, now + 2 * time];
        this.last = group;
    }
    at(now) {
        return now < this.until ? this.group : undefined;
    }
}

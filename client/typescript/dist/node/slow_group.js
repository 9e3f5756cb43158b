"use strict";
// Tells when a dequeue must not overtake the worker's acks. Pure. Times are in milliseconds.
//
// client/python/fila/_work/_slow_group.py has the same rule, and says why.
Object.defineProperty(exports, "__esModule", { value: true });
exports.SlowGroup = void 0;
const group_speeds_js_1 = require("./group_speeds.js");
const LINGER = 1000;
/** The group of two slow tasks in a row, until none of its tasks has run for LINGER. Tasks without one have the group "". */
class SlowGroup {
    constructor(slots) {
        this.running = new Map();
        this.until = -Infinity; // unless one of its tasks runs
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
        if (time >= group_speeds_js_1.SLOW && this.hasSlotsToShare) {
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
exports.SlowGroup = SlowGroup;

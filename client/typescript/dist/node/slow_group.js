"use strict";
// Tells when a dequeue must not overtake the worker's acks. Pure. Times are in milliseconds.
//
// client/python/fila/_work/_slow_group.py has the same rule, and says why.
Object.defineProperty(exports, "__esModule", { value: true });
exports.SlowGroup = void 0;
const group_speeds_js_1 = require("./group_speeds.js");
/** The group of two slow tasks in a row, for twice as long as the second took. Tasks without one have the group "". */
class SlowGroup {
    constructor() {
        this.group = "";
        this.until = -Infinity;
    }
    ended(group, time, now) {
        if (time < group_speeds_js_1.SLOW)
            return;
        if (group === this.last)
            [this.group, this.until] = [group, now + 2 * time];
        this.last = group;
    }
    at(now) {
        return now < this.until ? this.group : undefined;
    }
}
exports.SlowGroup = SlowGroup;

"use strict";
// Limits how many requests are under way. Each takes a connection, and a node closes those beyond its limit.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Turns = void 0;
const errors_js_1 = require("./errors.js");
const timers_js_1 = require("./timers.js");
class Turns {
    constructor(free) {
        this.free = free;
        this.next = []; // the last one comes first
        this.later = [];
        this.waiting = new Set(); // those that have not given up
    }
    /** In the order of the calls. Unless it throws, at the timeout or the signal, it must be followed by end(). */
    async begin(timeout, signal) {
        signal?.throwIfAborted();
        if (this.free > 0)
            return void this.free--;
        return new Promise((resolve, reject) => {
            const leave = (settle) => () => {
                this.waiting.delete(wake);
                cancel();
                signal?.removeEventListener("abort", giveUp);
                settle();
            };
            const wake = leave(resolve), giveUp = leave(() => reject((0, errors_js_1.unavailable)("this client's earlier calls have not ended")));
            const cancel = (0, timers_js_1.deadline)(timeout, giveUp);
            signal?.addEventListener("abort", giveUp);
            this.waiting.add(wake);
            this.later.push(wake);
        });
    }
    end() {
        while (this.next.length || this.later.length) {
            if (this.next.length === 0)
                [this.next, this.later] = [this.later.reverse(), []];
            const wake = this.next.pop();
            if (wake && this.waiting.has(wake))
                return wake();
        }
        this.free++;
    }
}
exports.Turns = Turns;

import { unavailable } from "./errors.js";
import { deadline } from "./timers.js";
export class Turns {
    constructor(free) {
        this.free = free;
        this.next = [];
        this.later = [];
        this.waiting = new Set();
    }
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
            const wake = leave(resolve), giveUp = leave(() => reject(unavailable("this client's earlier calls have not ended")));
            const cancel = deadline(timeout, giveUp);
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

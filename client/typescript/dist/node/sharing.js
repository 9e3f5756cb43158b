"use strict";
// Lets the small batches of different queues share a request, whose tasks name their own queues.
//
// While two requests are under way, further batches gather for the next one. A request counts for a few milliseconds at
// most, so neither a distant cluster nor a queue that refuses its tasks holds the others up for longer. Only one try is
// shared. What that leaves open, each queue sends by itself.
Object.defineProperty(exports, "__esModule", { value: true });
exports.requestFor = exports.Sharing = exports.SHARE_CHARACTERS = exports.BATCH_TASKS = void 0;
const batch_limit_js_1 = require("./batch_limit.js");
const timers_js_1 = require("./timers.js");
exports.BATCH_TASKS = 1000;
exports.SHARE_CHARACTERS = 16 << 10; // a larger batch would slow the others down
const REQUESTS = 2;
const GATHER_MOST = 4;
class Sharing {
    constructor(calls) {
        this.calls = calls;
        this.waiting = [];
        this.requests = 0;
        this.isScheduled = false;
    }
    /** Ends with the share's sendRest. */
    send(share) {
        return new Promise((resolve) => {
            this.waiting.push({ share, resolve });
            this.schedule();
        });
    }
    schedule() {
        if (this.isScheduled || !this.waiting.length || this.requests >= REQUESTS)
            return;
        this.isScheduled = true;
        timers_js_1.clock.soon(() => {
            this.isScheduled = false;
            while (this.waiting.length)
                void this.sendNext();
        });
    }
    async sendNext() {
        let tasks = 0, characters = 0, isCounted = true;
        const surplus = this.waiting.findIndex(({ share }) => (tasks += share.count) > exports.BATCH_TASKS || (characters += share.characters) > batch_limit_js_1.BATCH_CHARACTERS);
        const together = this.waiting.splice(0, surplus < 0 ? Infinity : surplus);
        const release = () => {
            if (isCounted)
                this.requests--;
            isCounted = false;
            this.schedule();
        };
        const timer = (0, timers_js_1.after)(GATHER_MOST, release);
        this.requests++;
        if (together.length > 1)
            await this.tryTogether(together.map(({ share }) => share));
        const rests = together.map(({ share }) => share.sendRest());
        together.forEach(({ resolve }, at) => resolve(rests[at]));
        if (together.length === 1)
            await rests[0];
        (0, timers_js_1.cancel)(timer);
        release();
    }
    async tryTogether(shares) {
        let sent = [];
        const answer = await this.calls.call("POST", "queues/-/tasks:batch", undefined, {
            timeout: Math.max(...shares.map((share) => share.timeout)),
            onTry: () => {
                sent = shares.map((share) => share.onTry().map((message) => ({ queue: share.queue, ...message })));
                return requestFor(sent.flat());
            },
            onDoubt: () => shares.forEach((share) => share.onDoubt()),
            onFailure: (error) => shares.forEach((share) => share.onFailure(error)),
            endsWith: () => true,
        }).catch(() => undefined);
        let first = 0;
        if (answer)
            shares.forEach((share, at) => share.onSharedResults(answer.results.slice(first, first += sent[at].length)));
    }
}
exports.Sharing = Sharing;
/** For the next try of a batch. */
function requestFor(tasks) {
    if (!tasks.length)
        throw new Error("all its callers have given up");
    return { tasks };
}
exports.requestFor = requestFor;

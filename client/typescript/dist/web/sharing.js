import { BATCH_CHARACTERS } from "./batch_limit.js";
import { after, cancel, clock } from "./timers.js";
export const BATCH_TASKS = 1000;
export const SHARE_CHARACTERS = 16 << 10;
const REQUESTS = 2;
const GATHER_MOST = 4;
export class Sharing {
    constructor(calls) {
        this.calls = calls;
        this.waiting = [];
        this.requests = 0;
        this.isScheduled = false;
    }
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
        clock.soon(() => {
            this.isScheduled = false;
            while (this.waiting.length)
                void this.sendNext();
        });
    }
    async sendNext() {
        let tasks = 0, characters = 0, isCounted = true;
        const surplus = this.waiting.findIndex(({ share }) => (tasks += share.count) > BATCH_TASKS || (characters += share.characters) > BATCH_CHARACTERS);
        const together = this.waiting.splice(0, surplus < 0 ? Infinity : surplus);
        const release = () => {
            if (isCounted)
                this.requests--;
            isCounted = false;
            this.schedule();
        };
        const timer = after(GATHER_MOST, release);
        this.requests++;
        if (together.length > 1)
            await this.tryTogether(together.map(({ share }) => share));
        const rests = together.map(({ share }) => share.sendRest());
        together.forEach(({ resolve }, at) => resolve(rests[at]));
        if (together.length === 1)
            await rests[0];
        cancel(timer);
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
export function requestFor(tasks) {
    if (!tasks.length)
        throw new Error("all its callers have given up");
    return { tasks };
}

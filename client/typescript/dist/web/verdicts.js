import { final, pauseAfter, pauses } from "./calls.js";
import { charactersOf } from "./encoding.js";
import { errorOf, FilaError } from "./errors.js";
import { clock, now, sleep } from "./timers.js";
import { Turns } from "./turns.js";
export const CALL_LEASES = 1000;
export const CALLS_MOST = 18;
const CALL_FOLLOW_UPS = 1000;
const CALL_CHARACTERS = 512 << 10;
const CALL_TIMEOUT = 5000;
const CALLS_WITH_ROOM = 2;
const ASKING_FOR_ROOM = 16;
export class Verdicts {
    constructor(calls, queue, signal) {
        this.calls = calls;
        this.queue = queue;
        this.signal = signal;
        this.waiting = [];
        this.calling = { full: 0, withRoom: 0 };
        this.crowds = new Map();
        this.isScheduled = false;
    }
    async send(verdict) {
        const answer = await this.tryOnce(verdict);
        if (Array.isArray(answer))
            return answer;
        const refusedAt = now(), repeat = () => this.repeat(verdict, answer, refusedAt);
        return lacksRoom(verdict, answer) ? this.inTurn(placeOf(verdict, answer), repeat) : repeat();
    }
    flush() {
        while (this.waiting.length && this.calling.full + this.calling.withRoom < CALLS_MOST) {
            const { count, isFull } = nextCall(this.waiting), kind = isFull ? "full" : "withRoom";
            if (!isFull && this.calling.withRoom === CALLS_WITH_ROOM)
                return;
            this.calling[kind]++;
            void this.call(partsOf(this.waiting.splice(0, count))).then(() => {
                this.calling[kind]--;
                this.schedule();
            });
        }
    }
    schedule() {
        if (this.isScheduled || !this.waiting.length)
            return;
        this.isScheduled = true;
        clock.soon(() => {
            this.isScheduled = false;
            this.flush();
        });
    }
    tryOnce(verdict) {
        const { verb, leases, options } = verdict, key = verb === "complete" ? verdict : verb + JSON.stringify(options);
        return new Promise((resolve, reject) => {
            this.waiting.push({ verdict, key, characters: charactersOf(leases) + charactersOf(options), goesAlone: false, resolve, reject });
            this.schedule();
        });
    }
    async repeat(verdict, refusal, refusedAt) {
        const began = now(), nextPause = pauses();
        for (;;) {
            await sleep(refusedAt + pauseAfter(refusal, nextPause()) - now());
            const answer = await this.tryOnce(verdict);
            if (Array.isArray(answer))
                return answer;
            [refusal, refusedAt] = [answer, now()];
            if (refusedAt > began + CALL_TIMEOUT)
                throw final(refusal, refusal.maybeDone, refusedAt - began);
        }
    }
    async inTurn(place, run) {
        const crowd = this.crowds.get(place) ?? { turns: new Turns(ASKING_FOR_ROOM), size: 0 };
        this.crowds.set(place, crowd);
        crowd.size++;
        await crowd.turns.begin(Infinity);
        try {
            return await run();
        }
        finally {
            crowd.turns.end();
            if (--crowd.size === 0)
                this.crowds.delete(place);
        }
    }
    async call(parts) {
        const { verdict } = parts[0][0], isPlain = parts.length === 1;
        const request = isPlain ? requestOf(parts[0]) : { parts: parts.map((part) => ({ [part[0].verdict.verb]: requestOf(part) })) };
        let maybeDone = false, roomRefusal;
        try {
            const reply = await this.calls.call("POST", `queues/${this.queue}/tasks:${isPlain ? verdict.verb : "settle"}`, request, {
                timeout: CALL_TIMEOUT, signal: this.signal, onDoubt: () => maybeDone = true,
                endsWith: (error) => isPlain && lacksRoom(verdict, error) && Boolean(roomRefusal = error),
            });
            parts.forEach((part, at) => this.answer(part, isPlain ? { [verdict.verb]: reply } : reply.results[at], maybeDone));
        }
        catch (error) {
            const isForGood = error instanceof FilaError && !error.temporary, all = parts.flat();
            if (roomRefusal)
                all[0].resolve(roomRefusal);
            else if (isForGood && all.length > 1)
                this.separate(all);
            else
                for (const each of all)
                    each.reject(error);
        }
    }
    answer(part, reply, maybeDone) {
        const { verb } = part[0].verdict, own = reply?.[verb];
        if (own) {
            let first = 0;
            for (const each of part)
                each.resolve(verb === "complete" ? [own] : own.results.slice(first, first += each.verdict.leases.length));
            return;
        }
        const error = errorOf(reply?.error ?? { code: 2, message: "the node's answer has no result" });
        if (error.temporary)
            for (const each of part)
                each.resolve(error);
        else if (part.length > 1 || error.code === "PERMISSION_DENIED")
            this.separate(part);
        else
            part[0].reject(final(error, maybeDone, 0));
    }
    separate(refused) {
        for (const each of refused)
            each.goesAlone = true;
        this.waiting = refused.concat(this.waiting);
    }
}
const followUpsOf = (verdict) => verdict.verb === "complete" ? verdict.options.follow_ups : [];
const lacksRoom = ({ verb }, error) => verb === "complete" && error.temporary && error.code === "RESOURCE_EXHAUSTED";
const placeOf = (verdict, refusal) => `${[...new Set(followUpsOf(verdict).map((each) => each.queue))]} ${refusal.metadata.group}`;
function nextCall(waiting) {
    let count = 0, leases = 0, followUps = 0, characters = 0;
    for (const each of waiting) {
        leases += each.verdict.leases.length;
        followUps += followUpsOf(each.verdict).length;
        characters += each.characters;
        if (each.goesAlone || leases > CALL_LEASES || followUps > CALL_FOLLOW_UPS || characters > CALL_CHARACTERS) {
            return { count: Math.max(count, 1), isFull: true };
        }
        count++;
    }
    return { count, isFull: false };
}
function partsOf(batch) {
    const parts = new Map();
    for (const each of batch)
        if (!parts.get(each.key)?.push(each))
            parts.set(each.key, [each]);
    return [...parts.values()];
}
function requestOf(part) {
    const { verb, leases, options } = part[0].verdict;
    return verb === "complete" ? { lease: leases[0], ...options } : { leases: part.flatMap((each) => each.verdict.leases), ...options };
}

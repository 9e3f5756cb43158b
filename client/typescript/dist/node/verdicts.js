"use strict";
// Sends the verdicts on a queue's tasks: acks, nacks, checkpoints and completions. Those that come while calls are under
// way share the next one, as the parts of a Settle. Each caller gets the answer or the error of a call of its own.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Verdicts = exports.CALLS_MOST = exports.CALL_LEASES = void 0;
const calls_js_1 = require("./calls.js");
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const timers_js_1 = require("./timers.js");
const turns_js_1 = require("./turns.js");
exports.CALL_LEASES = 1000;
exports.CALLS_MOST = 18; // each takes a connection
const CALL_FOLLOW_UPS = 1000;
const CALL_CHARACTERS = 512 << 10;
const CALL_TIMEOUT = 5000;
const CALLS_WITH_ROOM = 2; // at the same time; more would only be smaller. A full call gains nothing by waiting
const ASKING_FOR_ROOM = 16; // in one full queue or group; each refusal costs the nodes a write
class Verdicts {
    /** `signal` ends all calls. */
    constructor(calls, queue, signal) {
        this.calls = calls;
        this.queue = queue;
        this.signal = signal;
        this.waiting = [];
        this.calling = { full: 0, withRoom: 0 };
        this.crowds = new Map(); // by the queue or group that has no room
        this.isScheduled = false;
    }
    /** Returns one result per lease. It leaves in the next turn of the event loop, and is repeated for a few seconds. */
    async send(verdict) {
        const answer = await this.tryOnce(verdict);
        if (Array.isArray(answer))
            return answer;
        const refusedAt = (0, timers_js_1.now)(), repeat = () => this.repeat(verdict, answer, refusedAt);
        return lacksRoom(verdict, answer) ? this.inTurn(placeOf(verdict, answer), repeat) : repeat();
    }
    /** Sends what waits now, as far as the calls under way allow. */
    flush() {
        while (this.waiting.length && this.calling.full + this.calling.withRoom < exports.CALLS_MOST) {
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
        timers_js_1.clock.soon(() => {
            this.isScheduled = false;
            this.flush();
        });
    }
    tryOnce(verdict) {
        const { verb, leases, options } = verdict, key = verb === "complete" ? verdict : verb + JSON.stringify(options);
        return new Promise((resolve, reject) => {
            this.waiting.push({ verdict, key, characters: (0, encoding_js_1.charactersOf)(leases) + (0, encoding_js_1.charactersOf)(options), goesAlone: false, resolve, reject });
            this.schedule();
        });
    }
    async repeat(verdict, refusal, refusedAt) {
        const began = (0, timers_js_1.now)(), nextPause = (0, calls_js_1.pauses)();
        for (;;) {
            await (0, timers_js_1.sleep)(refusedAt + (0, calls_js_1.pauseAfter)(refusal, nextPause()) - (0, timers_js_1.now)());
            const answer = await this.tryOnce(verdict);
            if (Array.isArray(answer))
                return answer;
            [refusal, refusedAt] = [answer, (0, timers_js_1.now)()];
            if (refusedAt > began + CALL_TIMEOUT)
                throw (0, calls_js_1.final)(refusal, refusal.maybeDone, refusedAt - began);
        }
    }
    async inTurn(place, run) {
        const crowd = this.crowds.get(place) ?? { turns: new turns_js_1.Turns(ASKING_FOR_ROOM), size: 0 };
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
    /** Never rejects. */
    async call(parts) {
        const { verdict } = parts[0][0], isPlain = parts.length === 1;
        const request = isPlain ? requestOf(parts[0]) : { parts: parts.map((part) => ({ [part[0].verdict.verb]: requestOf(part) })) };
        let maybeDone = false, roomRefusal;
        try {
            const reply = await this.calls.call("POST", `queues/${this.queue}/tasks:${isPlain ? verdict.verb : "settle"}`, request, {
                timeout: CALL_TIMEOUT, signal: this.signal, onDoubt: () => maybeDone = true,
                endsWith: (error) => isPlain && lacksRoom(verdict, error) && Boolean(roomRefusal = error), // its wait must hold up no other verdict
            });
            parts.forEach((part, at) => this.answer(part, isPlain ? { [verdict.verb]: reply } : reply.results[at], maybeDone));
        }
        catch (error) {
            const isForGood = error instanceof errors_js_1.FilaError && !error.temporary, all = parts.flat();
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
        const error = (0, errors_js_1.errorOf)(reply?.error ?? { code: 2, message: "the node's answer has no result" });
        if (error.temporary)
            for (const each of part)
                each.resolve(error);
        // A call of its own finds out which verdict is at fault, and tries a renewed token.
        else if (part.length > 1 || error.code === "PERMISSION_DENIED")
            this.separate(part);
        else
            part[0].reject((0, calls_js_1.final)(error, maybeDone, 0));
    }
    separate(refused) {
        for (const each of refused)
            each.goesAlone = true;
        this.waiting = refused.concat(this.waiting);
    }
}
exports.Verdicts = Verdicts;
const followUpsOf = (verdict) => verdict.verb === "complete" ? verdict.options.follow_ups : [];
const lacksRoom = ({ verb }, error) => verb === "complete" && error.temporary && error.code === "RESOURCE_EXHAUSTED";
/** A refusal names no queue, so all those of the follow-ups stand for the full one. */
const placeOf = (verdict, refusal) => `${[...new Set(followUpsOf(verdict).map((each) => each.queue))]} ${refusal.metadata.group}`;
/** How many of these fit into one call: at least one. */
function nextCall(waiting) {
    let count = 0, leases = 0, followUps = 0, characters = 0;
    for (const each of waiting) {
        leases += each.verdict.leases.length;
        followUps += followUpsOf(each.verdict).length;
        characters += each.characters;
        if (each.goesAlone || leases > exports.CALL_LEASES || followUps > CALL_FOLLOW_UPS || characters > CALL_CHARACTERS) {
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

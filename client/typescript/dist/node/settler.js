"use strict";
// Tells the cluster how attempts have ended. It repeats each call for as long as no node answers.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Settler = exports.referenceTo = exports.CALL_LEASES = void 0;
const node_events_1 = require("node:events");
const encoding_js_1 = require("./encoding.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const policy_js_1 = require("./policy.js");
const timers_js_1 = require("./timers.js");
exports.CALL_LEASES = 1000;
const ACK_CALLS = 2; // at the same time; more would only be smaller
const ACK_CHARACTERS = 512 << 10;
const ACK_WAIT = 100; // the longest that a dequeue waits for the acks of quick tasks
const OTHER_CALLS = 16; // each takes a connection
const UNSETTLED_MOST = 5000;
const CALL_TIMEOUT = 5000;
const REFUSED_DELAY = 10000;
function referenceTo(lease, progress) {
    return { task_id: lease.id, lease_token: lease.token, progress };
}
exports.referenceTo = referenceTo;
class Settler {
    constructor(calls, queue, leases, stopping) {
        this.calls = calls;
        this.queue = queue;
        this.leases = leases;
        this.stopping = stopping;
        this.acks = [];
        this.others = [];
        this.ackCalls = 0;
        this.otherCalls = 0;
        this.returns = 0; // of groups or unbegun tasks, which later tasks must not overtake
        this.waiters = [];
        this.unconfirmed = new Map(); // verdicts that are not answered yet
        this.quickAcks = new Map(); // those that are acks of quick tasks, with their groups
        this.givenUp = new AbortController();
        stopping.addEventListener("abort", () => this.changed());
        (0, node_events_1.setMaxListeners)(2 * (ACK_CALLS + OTHER_CALLS), this.givenUp.signal);
    }
    add(outcomes) {
        const unbegun = [];
        for (const outcome of outcomes) {
            const [lease] = this.claim([outcome.token]);
            if (outcome.kind === "done")
                this.addSuccess({ id: outcome.id, token: outcome.token }, outcome);
            else if (outcome.kind === "failed")
                this.addFailure(lease, outcome);
            else if (!lease)
                continue;
            else if (outcome.kind === "unbegun")
                unbegun.push(lease);
            else
                this.leases.delete(lease.token);
        }
        if (unbegun.length)
            this.addReturn(() => this.giveBack(unbegun));
        while (this.ackCalls < ACK_CALLS && this.acks.length)
            void this.sendAcks();
        while (this.otherCalls < OTHER_CALLS && this.others.length)
            void this.sendOthers();
    }
    /** Until the worker may take more tasks. */
    async room() {
        while (!this.stopping.aborted && (this.returns || this.acks.length + this.others.length >= UNSETTLED_MOST))
            await this.change();
    }
    /** An ack is on its way although its lease may be over. It counts only if no dequeue overtakes it. */
    get isLate() {
        for (const [{ token }, kind] of this.unconfirmed)
            if (kind === "done" && !this.leases.has(token))
                return true;
        return false;
    }
    async afterLateAcks() {
        while (!this.stopping.aborted && this.isLate)
            await this.change();
    }
    /** Until the node knows of the other groups' quick tasks that are done by now (slow_group.ts). */
    async afterQuickAcks(slowGroup) {
        let awaited = [...this.quickAcks].flatMap(([lease, group]) => group === slowGroup ? [] : [lease]);
        if (!awaited.length)
            return;
        const timer = (0, timers_js_1.after)(ACK_WAIT, () => {
            awaited = [];
            this.changed();
        });
        while (!this.stopping.aborted && awaited.some((lease) => this.quickAcks.has(lease)))
            await this.change();
        (0, timers_js_1.cancel)(timer);
    }
    /**
     * Until all is settled, but no longer than `patience`. A verdict can outlast its lease, which a restarted cluster keeps for a
     * while. Returns how many acks no node has confirmed.
     */
    async finish(patience) {
        const giveUp = () => {
            this.calls.logger.warn(`fila: no node has answered, so tasks of queue ${this.queue} may stay leased`);
            this.givenUp.abort();
        };
        const timer = (0, timers_js_1.after)(patience, giveUp);
        while (this.unconfirmed.size && (this.ackCalls || this.otherCalls))
            await this.change();
        const tidyUp = (0, timers_js_1.after)(policy_js_1.TIDY_UP, giveUp);
        while (this.ackCalls || this.otherCalls)
            await this.change();
        (0, timers_js_1.cancel)(timer);
        (0, timers_js_1.cancel)(tidyUp);
        return [...this.unconfirmed.values()].filter((kind) => kind === "done").length;
    }
    claim(tokens) {
        return tokens.flatMap((token) => this.leases.get(token) ?? []).map((lease) => Object.assign(lease, { isSettling: true }));
    }
    addSuccess(lease, outcome) {
        this.unconfirmed.set(lease, "done");
        if (outcome.next.length)
            return void this.others.push(() => this.complete(lease, outcome));
        this.acks.push({ lease, result: outcome.result });
        if (outcome.quickGroup !== undefined)
            this.quickAcks.set(lease, outcome.quickGroup);
    }
    /** The group's other tasks go back after its snooze, or this worker would get them again. */
    addFailure(lease, { nack, progress, unbegun }) {
        if (lease)
            this.unconfirmed.set(lease, "failed");
        const waiting = this.claim(unbegun);
        const send = async () => {
            if (lease)
                await this.nack(lease, nack, progress);
            await this.giveBack(waiting);
        };
        if (nack.whole_group)
            this.addReturn(send);
        else
            this.others.push(send);
    }
    addReturn(send) {
        this.returns++;
        this.others.push(() => send().finally(() => this.returns--));
    }
    change() {
        return new Promise((resolve) => this.waiters.push(resolve));
    }
    changed() {
        for (const wake of this.waiters.splice(0))
            wake();
    }
    async sendAcks() {
        this.ackCalls++;
        while (this.acks.length) {
            let count = 0;
            for (let size = 0; count < Math.min(this.acks.length, exports.CALL_LEASES) && size < ACK_CHARACTERS; count++) {
                size += Object.values(this.acks[count].result)[0].length;
            }
            const batch = this.acks.splice(0, count);
            await this.update("ack", batch.map((each) => each.lease), { leases: batch.map((each) => ({ ...referenceTo(each.lease), ...each.result })) });
            this.changed();
        }
        this.ackCalls--;
    }
    async sendOthers() {
        this.otherCalls++;
        for (let send; (send = this.others.shift()); this.changed())
            await send();
        this.otherCalls--;
    }
    async giveBack(leases) {
        for (let first = 0; first < leases.length; first += exports.CALL_LEASES) {
            const part = leases.slice(first, first + exports.CALL_LEASES);
            await this.update("nack", part, { leases: part.map((lease) => referenceTo(lease)), not_begun: true });
        }
    }
    async nack(lease, nack, progress) {
        const [result] = await this.update("nack", [lease], { ...nack, leases: [referenceTo(lease, progress)] });
        if (result?.dead)
            this.calls.logger.error(`fila: task ${lease.id} failed for good, and is now a dead letter`);
    }
    /** While the next tasks are refused, for example because their queue is full, this one waits with its lease. */
    async complete(lease, { result, next, progress }) {
        const request = { lease: { ...referenceTo(lease), ...result }, follow_ups: next };
        for (;;) {
            try {
                return this.ended([lease], [await this.call("complete", request)]);
            }
            catch (caught) {
                if (this.givenUp.signal.aborted)
                    return;
                const error = caught, reason = (0, encoding_js_1.forPeople)(keeper_messages_js_1.NEXT_REFUSED + error.message, 1000);
                const step = (0, policy_js_1.afterRefusal)(error, this.stopping.aborted);
                this.calls.logger[step === "reject" ? "error" : "warn"](`fila: task ${lease.id} was handled, but ${reason}`);
                if (step === "reject")
                    return this.nack(lease, { reason, reject: true }, progress);
                if (step === "retry")
                    return this.nack(lease, { reason, delay: (0, encoding_js_1.durationOf)("delay", REFUSED_DELAY) }, progress);
                if (step === "return")
                    return this.giveBack([lease]);
                if (error.code === "RESOURCE_EXHAUSTED" && !this.leases.has(lease.token))
                    return this.ended([lease], []);
            }
        }
    }
    /** Returns no results if it has failed for good. */
    async update(verb, leases, request) {
        let results = [];
        for (;;) {
            try {
                ({ results } = await this.call(verb, request));
                break;
            }
            catch (error) {
                if (this.givenUp.signal.aborted)
                    return [];
                const { message, temporary } = error;
                if (temporary)
                    continue;
                this.calls.logger.error(`fila: ${leases.length} tasks of queue ${this.queue} stay leased: ${message}`);
                break;
            }
        }
        this.ended(leases, results);
        return results;
    }
    ended(leases, results) {
        leases.forEach((lease, at) => {
            this.leases.delete(lease.token);
            this.unconfirmed.delete(lease);
            this.quickAcks.delete(lease);
            if (!results[at] || ["ACK_STATUS_OK", "ACK_STATUS_ALREADY_DONE"].includes(results[at].status))
                return;
            this.calls.logger.warn(`fila: the lease of task ${lease.id} had ended; unless it was cancelled, another worker may get it`);
        });
    }
    call(verb, request) {
        return this.calls.call("POST", `queues/${this.queue}/tasks:${verb}`, request, { timeout: CALL_TIMEOUT, signal: this.givenUp.signal });
    }
}
exports.Settler = Settler;

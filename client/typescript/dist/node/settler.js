"use strict";
// Tells the cluster how attempts have ended. It repeats each call for as long as no node answers.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Settler = exports.referenceTo = void 0;
const node_events_1 = require("node:events");
const encoding_js_1 = require("./encoding.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const policy_js_1 = require("./policy.js");
const timers_js_1 = require("./timers.js");
const verdicts_js_1 = require("./verdicts.js");
const ACK_WAIT = 100; // the longest that a dequeue waits for the acks of quick tasks
const UNSETTLED_MOST = 5000;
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
        this.open = 0; // outcomes that are being sent
        this.returns = 0; // of groups or unbegun tasks, which later tasks must not overtake
        this.waiters = [];
        this.unconfirmed = new Map(); // verdicts that are not answered yet
        this.quickAcks = new Map(); // those that are acks of quick tasks, with their groups
        this.givenUp = new AbortController();
        stopping.addEventListener("abort", () => this.changed());
        (0, node_events_1.setMaxListeners)(2 * verdicts_js_1.CALLS_MOST, this.givenUp.signal);
        (0, node_events_1.setMaxListeners)(0, stopping); // one for each task that waits for its turn at a full queue
        this.verdicts = new verdicts_js_1.Verdicts(calls, queue, { givenUp: this.givenUp.signal, stopping });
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
            this.trackReturn(this.giveBack(unbegun));
        this.verdicts.flush();
    }
    /** Until the worker may take more tasks. */
    async room() {
        while (!this.stopping.aborted && (this.returns || this.open >= UNSETTLED_MOST))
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
        while (this.unconfirmed.size && this.open)
            await this.change();
        const tidyUp = (0, timers_js_1.after)(policy_js_1.TIDY_UP, giveUp);
        while (this.open)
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
            return this.track(this.complete(lease, outcome));
        if (outcome.quickGroup !== undefined)
            this.quickAcks.set(lease, outcome.quickGroup);
        this.track(this.update([lease], { verb: "ack", leases: [{ ...referenceTo(lease), ...outcome.result }] }));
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
            this.trackReturn(send());
        else
            this.track(send());
    }
    trackReturn(sending) {
        this.returns++;
        this.track(sending.finally(() => this.returns--));
    }
    track(sending) {
        this.open++;
        void sending.then(() => {
            this.open--;
            this.changed();
        });
    }
    change() {
        return new Promise((resolve) => this.waiters.push(resolve));
    }
    changed() {
        for (const wake of this.waiters.splice(0))
            wake();
    }
    async giveBack(leases) {
        for (let first = 0; first < leases.length; first += verdicts_js_1.CALL_LEASES) {
            const part = leases.slice(first, first + verdicts_js_1.CALL_LEASES);
            await this.update(part, { verb: "nack", leases: part.map((lease) => referenceTo(lease)), options: { not_begun: true } });
        }
    }
    async nack(lease, nack, progress) {
        const [result] = await this.update([lease], { verb: "nack", leases: [referenceTo(lease, progress)], options: nack });
        if (result?.dead)
            this.calls.logger.error(`fila: task ${lease.id} failed for good, and is now a dead letter`);
    }
    /** While the next tasks are refused, for example because their queue is full, this one waits with its lease. */
    async complete(lease, { result, next, progress }) {
        const verdict = { verb: "complete", leases: [{ ...referenceTo(lease), ...result }], options: { follow_ups: next } };
        for (;;) {
            try {
                return this.ended([lease], await this.verdicts.send(verdict));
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
    async update(leases, verdict) {
        let results = [];
        for (;;) {
            try {
                results = await this.verdicts.send(verdict);
                break;
            }
            catch (error) {
                if (this.givenUp.signal.aborted)
                    return [];
                const { message, temporary } = error;
                if (temporary)
                    continue;
                const which = leases.length === 1 ? `task ${leases[0].id} of queue ${this.queue} stays` : `${leases.length} tasks of queue ${this.queue} stay`;
                this.calls.logger.error(`fila: ${which} leased: ${message}`);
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
}
exports.Settler = Settler;

import { setMaxListeners } from "node:events";
import { durationOf, forPeople } from "./encoding.js";
import { NEXT_REFUSED } from "./keeper_messages.js";
import { afterRefusal, TIDY_UP } from "./policy.js";
import { after, cancel } from "./timers.js";
import { CALL_LEASES, CALLS_MOST, Verdicts } from "./verdicts.js";
const ACK_WAIT = 100;
const UNSETTLED_MOST = 5000;
const REFUSED_DELAY = 10000;
export function referenceTo(lease, progress) {
    return { task_id: lease.id, lease_token: lease.token, progress };
}
export class Settler {
    constructor(calls, queue, leases, stopping) {
        this.calls = calls;
        this.queue = queue;
        this.leases = leases;
        this.stopping = stopping;
        this.open = 0;
        this.returns = 0;
        this.waiters = [];
        this.unconfirmed = new Map();
        this.quickAcks = new Map();
        this.givenUp = new AbortController();
        stopping.addEventListener("abort", () => this.changed());
        setMaxListeners(2 * CALLS_MOST, this.givenUp.signal);
        setMaxListeners(0, stopping);
        this.verdicts = new Verdicts(calls, queue, { givenUp: this.givenUp.signal, stopping });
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
    async room() {
        while (!this.stopping.aborted && (this.returns || this.open >= UNSETTLED_MOST))
            await this.change();
    }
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
    async afterQuickAcks(slowGroup) {
        let awaited = [...this.quickAcks].flatMap(([lease, group]) => group === slowGroup ? [] : [lease]);
        if (!awaited.length)
            return;
        const timer = after(ACK_WAIT, () => {
            awaited = [];
            this.changed();
        });
        while (!this.stopping.aborted && awaited.some((lease) => this.quickAcks.has(lease)))
            await this.change();
        cancel(timer);
    }
    async finish(patience) {
        const giveUp = () => {
            this.calls.logger.warn(`fila: no node has answered, so tasks of queue ${this.queue} may stay leased`);
            this.givenUp.abort();
        };
        const timer = after(patience, giveUp);
        while (this.unconfirmed.size && this.open)
            await this.change();
        const tidyUp = after(TIDY_UP, giveUp);
        while (this.open)
            await this.change();
        cancel(timer);
        cancel(tidyUp);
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
        for (let first = 0; first < leases.length; first += CALL_LEASES) {
            const part = leases.slice(first, first + CALL_LEASES);
            await this.update(part, { verb: "nack", leases: part.map((lease) => referenceTo(lease)), options: { not_begun: true } });
        }
    }
    async nack(lease, nack, progress) {
        const [result] = await this.update([lease], { verb: "nack", leases: [referenceTo(lease, progress)], options: nack });
        if (result?.dead)
            this.calls.logger.error(`fila: task ${lease.id} failed for good, and is now a dead letter`);
    }
    async complete(lease, { result, next, progress }) {
        const verdict = { verb: "complete", leases: [{ ...referenceTo(lease), ...result }], options: { follow_ups: next } };
        for (;;) {
            try {
                return this.ended([lease], await this.verdicts.send(verdict));
            }
            catch (caught) {
                if (this.givenUp.signal.aborted)
                    return;
                const error = caught, reason = forPeople(NEXT_REFUSED + error.message, 1000);
                const step = afterRefusal(error, this.stopping.aborted);
                this.calls.logger[step === "reject" ? "error" : "warn"](`fila: task ${lease.id} was handled, but ${reason}`);
                if (step === "reject")
                    return this.nack(lease, { reason, reject: true }, progress);
                if (step === "retry")
                    return this.nack(lease, { reason, delay: durationOf("delay", REFUSED_DELAY) }, progress);
                if (step === "return")
                    return this.giveBack([lease]);
                if (error.code === "RESOURCE_EXHAUSTED" && !this.leases.has(lease.token))
                    return this.ended([lease], []);
            }
        }
    }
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

import { setMaxListeners } from "node:events";
import { durationOf, forPeople } from "./encoding.js";
import { NEXT_REFUSED } from "./keeper_messages.js";
import { afterRefusal, TIDY_UP } from "./policy.js";
import { after, cancel } from "./timers.js";
export const CALL_LEASES = 1000;
const ACK_CALLS = 2;
const ACK_CHARACTERS = 512 << 10;
const ACK_WAIT = 100;
const OTHER_CALLS = 16;
const UNSETTLED_MOST = 5000;
const CALL_TIMEOUT = 5000;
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
        this.acks = [];
        this.others = [];
        this.ackCalls = 0;
        this.otherCalls = 0;
        this.returns = 0;
        this.waiters = [];
        this.unconfirmed = new Map();
        this.quickAcks = new Map();
        this.givenUp = new AbortController();
        stopping.addEventListener("abort", () => this.changed());
        setMaxListeners(2 * (ACK_CALLS + OTHER_CALLS), this.givenUp.signal);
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
    async room() {
        while (!this.stopping.aborted && (this.returns || this.acks.length + this.others.length >= UNSETTLED_MOST))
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
        while (this.unconfirmed.size && (this.ackCalls || this.otherCalls))
            await this.change();
        const tidyUp = after(TIDY_UP, giveUp);
        while (this.ackCalls || this.otherCalls)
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
            return void this.others.push(() => this.complete(lease, outcome));
        this.acks.push({ lease, result: outcome.result });
        if (outcome.quickGroup !== undefined)
            this.quickAcks.set(lease, outcome.quickGroup);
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
            for (let size = 0; count < Math.min(this.acks.length, CALL_LEASES) && size < ACK_CHARACTERS; count++) {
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
        for (let first = 0; first < leases.length; first += CALL_LEASES) {
            const part = leases.slice(first, first + CALL_LEASES);
            await this.update("nack", part, { leases: part.map((lease) => referenceTo(lease)), not_begun: true });
        }
    }
    async nack(lease, nack, progress) {
        const [result] = await this.update("nack", [lease], { ...nack, leases: [referenceTo(lease, progress)] });
        if (result?.dead)
            this.calls.logger.error(`fila: task ${lease.id} failed for good, and is now a dead letter`);
    }
    async complete(lease, { result, next, progress }) {
        const request = { lease: { ...referenceTo(lease), ...result }, follow_ups: next };
        for (;;) {
            try {
                return this.ended([lease], [await this.call("complete", request)]);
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

"use strict";
// Takes a worker's tasks and keeps their leases. keeper_messages.ts says what it hears and answers.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Keeper = void 0;
const node_fs_1 = require("node:fs");
const node_os_1 = require("node:os");
const node_v8_1 = require("node:v8");
const node_vm_1 = require("node:vm");
const calls_js_1 = require("./calls.js");
const encoding_js_1 = require("./encoding.js");
const ids_js_1 = require("./ids.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const policy_js_1 = require("./policy.js");
const settler_js_1 = require("./settler.js");
const timers_js_1 = require("./timers.js");
const transport_js_1 = require("./transport.js");
const verdicts_js_1 = require("./verdicts.js");
const WAIT = 10000; // at an empty queue
const HOST_BYTES = 117; // with the pid, a worker's id has at most 128
const TICK = 100;
const REPORT_INTERVAL = 1000;
class Keeper {
    constructor(settings, cluster, transport, tell) {
        this.settings = settings;
        this.tell = tell;
        this.leases = new Map(); // by token, until they are settled
        this.reports = new Set(); // whose progress is not sent yet
        this.unheard = new Map(); // lost leases that the worker has not dropped, and since when
        this.outcomes = [];
        this.stopping = new AbortController();
        this.timer = setInterval(() => this.tick(), TICK);
        this.lease = 0; // the worker's own, or that of the last delivery
        this.isExtending = false;
        this.reportedAt = -Infinity;
        const host = hostName();
        const logger = {
            warn: (text) => tell({ kind: "log", level: "warn", text }),
            error: (text) => tell({ kind: "log", level: "error", text }),
        };
        const warnOnce = (reason, text) => tell({ kind: "warning", reason, text });
        this.calls = new calls_js_1.Calls(cluster, transport, settings.timeout, logger, { patient: true, warnOnce });
        this.settler = new settler_js_1.Settler(this.calls, settings.queue, this.leases, this.stopping.signal);
        this.identity = {
            worker_id: `${host}-${process.pid}`, worker_info: { host, library: transport_js_1.LIBRARY },
            lease_duration: (0, encoding_js_1.durationOf)("lease", settings.lease ?? 0),
        };
    }
    hear(message) {
        if (message.kind === "take")
            void this.take(message);
        else if (message.kind === "settle")
            this.settle(message.outcomes);
        else if (message.kind === "progress")
            this.noteProgress(message.token, message.progress);
        else if (message.kind === "stop")
            this.stopping.abort();
        else
            void this.close(message.patience);
    }
    /** Those that arrive together share a call. */
    settle(outcomes) {
        if (this.outcomes.length === 0)
            setImmediate(() => this.settler.add(this.outcomes.splice(0)));
        for (const outcome of outcomes) {
            this.unheard.delete(outcome.token);
            this.outcomes.push(outcome);
        }
    }
    noteProgress(token, progress) {
        const lease = this.leases.get(token);
        if (lease)
            this.reports.add(Object.assign(lease, { progress }));
    }
    async close(patience) {
        this.settler.add(this.outcomes.splice(0));
        const unconfirmed = await this.settler.finish(patience);
        const message = `it stopped before all its acks were confirmed; tasks that may run again: ${unconfirmed}`;
        if (unconfirmed)
            this.tell({ kind: "failed", message, code: "UNAVAILABLE", facts: { maybeDone: true, temporary: true } });
        clearInterval(this.timer);
        this.tell({ kind: "closed" });
    }
    async take({ count, prefetch, answered, slowGroup }) {
        const signal = this.stopping.signal;
        let batch = this.hold([], (0, timers_js_1.now)());
        this.settler.add(this.outcomes.splice(0));
        if (slowGroup !== undefined)
            await this.settler.afterQuickAcks(slowGroup);
        await this.settler.room();
        if (!signal.aborted) {
            const request = { ...this.identity, max_tasks: count, prefetch: prefetch || undefined, request_id: (0, ids_js_1.newId)() };
            try {
                batch = await this.dequeue(request, answered ? 0 : WAIT);
            }
            catch (error) {
                if (!signal.aborted) {
                    const { message, code, reason, metadata } = error;
                    this.tell({ kind: "failed", message, code, facts: { reason, metadata } });
                    this.stopping.abort();
                }
                else if (this.calls.cluster.isReachable && !this.settler.isLate) {
                    // The dequeue may have leased tasks. Repeating it shows which; if it leased none, this may lease some.
                    const answer = await this.calls.call("POST", this.path("dequeue"), request, { timeout: 2000 }).catch(() => undefined);
                    batch = this.hold(answer?.tasks ?? [], (0, timers_js_1.now)());
                }
            }
        }
        this.tell({ kind: "tasks", ...batch });
        if (!answered)
            return;
        Atomics.store(answered, 0, 1);
        Atomics.notify(answered, 0);
    }
    /** Repeats the request for as long as no node answers, because that returns the tasks of a lost answer. */
    async dequeue(request, wait) {
        const signal = this.stopping.signal, began = (0, timers_js_1.now)();
        let isDoubtful = false;
        for (;;) {
            try {
                const { tasks } = await this.calls.call("POST", this.path("dequeue?payloads=text"), { ...request, wait: (0, encoding_js_1.durationOf)("wait", wait) }, { signal, onDoubt: () => isDoubtful = true, hold: () => this.settler.afterLateAcks() });
                // Those of a lost answer may have little time left, so the next tick extends them.
                return this.hold(tasks, isDoubtful ? began : (0, timers_js_1.now)());
            }
            catch (error) {
                if (signal.aborted || !error.temporary)
                    throw error;
                this.calls.logger.warn(`fila: no tasks from queue ${this.settings.queue}: ${error.message}`);
                await (0, timers_js_1.sleep)(TICK, signal);
            }
        }
    }
    hold(tasks, leasedAt) {
        if (tasks.length)
            this.lease = this.settings.lease ?? (0, encoding_js_1.millisecondsIn)(tasks[0].lease_duration);
        const due = leasedAt + this.lease / 3, until = (0, timers_js_1.now)() + this.lease, claims = (0, keeper_messages_js_1.sharedCells)(tasks.length);
        const beginBy = (0, timers_js_1.now)() + (0, policy_js_1.waitMost)((0, policy_js_1.patienceOf)(tasks), this.settings.prefetch);
        tasks.forEach(({ task_id: id, lease_token: token }, index) => this.leases.set(token, { id, token, claims, index, beginBy, due, until, isSettling: false }));
        return { tasks, claims, at: (0, keeper_messages_js_1.sharedNow)() };
    }
    /** Returns those that have not begun. A worker whose event loop is blocked can't do that. */
    takeBack(leases) {
        this.settler.add(leases.filter(keeper_messages_js_1.claim).map(({ token }) => ({ kind: "unbegun", token })));
    }
    tick() {
        const time = (0, timers_js_1.now)(), all = [...this.leases.values()];
        if (all.some((lease) => lease.beginBy <= time && !(0, keeper_messages_js_1.isClaimed)(lease)))
            this.takeBack(all);
        this.lose(all.filter((lease) => lease.until <= time));
        this.checkWorker(time);
        if (this.isExtending)
            return;
        const due = new Set(all.filter((lease) => lease.until > time && lease.due <= time));
        if (this.reports.size && time - this.reportedAt >= REPORT_INTERVAL) {
            this.reportedAt = time;
            for (const lease of this.reports)
                if (this.leases.has(lease.token))
                    due.add(lease);
            this.reports.clear();
        }
        const leases = [...due], calls = [];
        while (leases.length)
            calls.push(this.extend(leases.splice(0, verdicts_js_1.CALL_LEASES)));
        this.isExtending = true;
        void Promise.all(calls).then(() => this.isExtending = false);
    }
    async extend(leases) {
        const began = (0, timers_js_1.now)(), time = this.lease;
        try {
            const { results } = await this.calls.call("POST", this.path("extend"), { ...this.identity, lease_duration: (0, encoding_js_1.durationOf)("lease", time), leases: leases.map((lease) => (0, settler_js_1.referenceTo)(lease, lease.progress)) }, { timeout: Math.min(time / 3, WAIT) });
            for (const lease of leases)
                Object.assign(lease, { due: began + time / 3, until: began + time });
            this.lose(leases.filter((_, at) => results[at].status !== "ACK_STATUS_OK"));
        }
        catch (error) {
            if (leases.some((lease) => this.leases.has(lease.token))) {
                this.calls.logger.warn(`fila: ${leases.length} leases were not extended: ${error.message}`);
            }
            await (0, timers_js_1.sleep)(Math.min(this.lease / 10, REPORT_INTERVAL));
        }
    }
    /** One that is being settled may have ended by that. */
    lose(leases) {
        this.takeBack(leases);
        const tokens = leases.filter((lease) => this.leases.delete(lease.token) && !lease.isSettling).map((lease) => lease.token);
        for (const token of tokens)
            this.unheard.set(token, (0, timers_js_1.now)());
        if (tokens.length)
            this.tell({ kind: "lost", tokens });
    }
    /** Nothing else can end a process whose event loop is blocked for good. */
    checkWorker(time) {
        if (this.leases.size || !this.unheard.size || [...this.unheard.values()].some((since) => time - since < this.settings.stuck))
            return;
        (0, node_fs_1.writeSync)(2, `fila: the process ends, because a handler of queue ${this.settings.queue} still blocks the event loop ` +
            `${this.settings.stuck / 1000} s after its attempt has ended\n`);
        endProcess();
    }
    path(verb) {
        return `queues/${this.settings.queue}/tasks:${verb}`;
    }
}
exports.Keeper = Keeper;
/** In a form that nodes accept. The names of pods differ at their end, and those with a domain at their start. */
function hostName() {
    try {
        const letters = [...(0, node_os_1.hostname)().replace(/\p{Cc}/gu, "?")];
        while (Buffer.byteLength(letters.join("")) > HOST_BYTES)
            letters.splice(letters.length >> 1, 1);
        return letters.join("");
    }
    catch {
        return "unknown";
    }
}
/**
 * Linux drops the signals that process 1 of a container sends to itself, but not a real fault. A thread has no
 * process.abort(), so it asks V8 for a trap.
 */
function endProcess() {
    process.kill(process.pid, "SIGKILL");
    (0, node_v8_1.setFlagsFromString)("--allow-natives-syntax");
    (0, node_vm_1.runInThisContext)("%SystemBreak()");
}

"use strict";
// Runs a queue's handlers on the event loop. Its keeper makes the calls (keeper_messages.ts).
Object.defineProperty(exports, "__esModule", { value: true });
exports.runHandler = exports.Worker = exports.WorkerStuck = void 0;
const node_async_hooks_1 = require("node:async_hooks");
const attempt_js_1 = require("./attempt.js");
const cluster_js_1 = require("./cluster.js");
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const group_speeds_js_1 = require("./group_speeds.js");
const hooks_js_1 = require("./hooks.js");
const keeper_link_js_1 = require("./keeper_link.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const node_clock_js_1 = require("./node_clock.js");
const options_js_1 = require("./options.js");
const policy_js_1 = require("./policy.js");
const reserve_js_1 = require("./reserve.js");
const slow_group_js_1 = require("./slow_group.js");
const timers_js_1 = require("./timers.js");
const verdicts_js_1 = require("./verdicts.js");
const SLICE = 5; // after beginning handlers for so long, it lets timers, signals and messages in
const BLOCKING = 100; // a handler that takes so long to its first await blocks the event loop
const LAST_CHANCE = 1000; // for handlers to end after the grace period
const OPTIONS = {
    concurrency: (0, options_js_1.countFrom)(1), prefetch: (0, options_js_1.countFrom)(0), lease: (0, options_js_1.timeFrom)(1000, 12 * 3600 * 1000), backoff: options_js_1.FUNCTION, grace: (0, options_js_1.timeFrom)(0),
    stuck: (0, options_js_1.timeFrom)(1), signal: options_js_1.SIGNAL,
};
const atWork = new Set(); // of all clients
/** Stuck handlers hold all of a worker's places. Only a new process helps. */
class WorkerStuck extends Error {
    constructor() {
        super(...arguments);
        this.name = "WorkerStuck";
    }
}
exports.WorkerStuck = WorkerStuck;
(0, errors_js_1.shareAmongCopies)({ WorkerStuck });
class Worker {
    /** @internal */
    constructor(client, { name, format }, handler, options) {
        this.client = client;
        this.handler = handler;
        this.options = options;
        this.running = new Map(); // by lease token; each holds a place
        this.timers = {};
        this.context = new node_async_hooks_1.AsyncResource("FilaWorker"); // of the call of work()
        this.onAbort = () => this.beginToStop();
        this.phase = "working";
        /** A task came for a free slot, and none has begun since. */
        this.owesStart = false;
        this.finished = 0; // handlers
        this.graceEnds = Infinity;
        this.isScheduled = false;
        this.hasBlocked = false; // then it takes one task at a time, because the time limits of others would run
        this.end = () => undefined;
        if (typeof handler !== "function" || /Generator/.test(handler.constructor.name))
            throw new TypeError("the handler must be a function, and no generator");
        this.options = (0, options_js_1.checked)("a worker", options, OPTIONS);
        if (client.isClosed)
            throw (0, cluster_js_1.closed)();
        this.refuseRivals(name);
        const { concurrency = 1, lease, prefetch, stuck = 30000, backoff, signal } = this.options;
        [this.concurrency, this.stuck, this.reserve] = [concurrency, stuck, new reserve_js_1.Reserve(prefetch, concurrency)];
        this.slowGroup = new slow_group_js_1.SlowGroup(concurrency);
        const { logger, warnOnce, timeout } = client.calls;
        this.surroundings = {
            queue: name, format, verdicts: new verdicts_js_1.Verdicts(client.calls, name), logger, warnOnce, backoff,
            report: (token, progress) => this.send({ kind: "progress", token, progress }),
        };
        this.done = new Promise((resolve, reject) => this.end = () => {
            client.workers.delete(this);
            atWork.delete(this);
            signal?.removeEventListener("abort", this.onAbort);
            for (const timer of [...Object.values(this.timers), ...[...this.running.values()].map((each) => each.timer)])
                (0, timers_js_1.cancel)(timer);
            return this.error ? reject(this.error) : resolve();
        });
        this.send = (0, keeper_link_js_1.startKeeper)({ ...client.connection, queue: name, lease, prefetch, timeout, stuck }, (message) => this.hear(message), (error) => {
            [this.error, this.phase] = [error, "closing"];
            for (const each of this.running.values())
                each.attempt.abort(error);
            this.end();
        });
        client.workers.add(this);
        atWork.add(this);
        signal?.addEventListener("abort", this.onAbort);
        if (signal?.aborted)
            this.beginToStop();
        this.schedule();
    }
    /** Takes no more tasks, returns those that have not begun, and waits for the handlers. A handler must not await it. */
    stop() {
        this.beginToStop();
        return this.done;
    }
    /** Either handler could get any task of the queue, and ack it. Closures of one function have the same text, and may well do the same.
     * Another client's worker may be about to stop. */
    refuseRivals(queue) {
        const addressesOf = ({ client }) => String([...client.connection.urls].sort());
        for (const other of atWork) {
            if (other.phase !== "working" || other.surroundings.queue !== queue || other.handler === this.handler)
                continue;
            if (addressesOf(other) !== addressesOf(this))
                continue;
            const problem = `queue ${queue} has two handlers, and either can get any task; give each its own queue`;
            if (other.client === this.client && String(other.handler) !== String(this.handler))
                throw new TypeError(problem);
            return this.client.calls.warnOnce(problem, `fila: ${problem}`);
        }
    }
    beginToStop(error) {
        if (error && !this.error)
            this.surroundings.logger.error(`fila: the worker of queue ${this.surroundings.queue} ends: ${error.message}`);
        this.error ??= error;
        if (this.phase !== "working")
            return;
        this.phase = "stopping";
        this.send({ kind: "stop" });
        for (const each of this.running.values())
            each.attempt.announceStop();
        const grace = this.options.grace ?? Infinity;
        this.graceEnds = (0, timers_js_1.now)() + grace;
        if (grace < Infinity)
            this.timers.grace = (0, timers_js_1.after)(grace, () => this.hurry());
        this.schedule();
    }
    hurry() {
        const hurried = [...this.running.values()].filter((each) => each.state === "running");
        for (const each of hurried) {
            each.state = "hurried";
            each.attempt.abort(new Error("the worker was stopped"));
        }
        this.timers.grace = (0, timers_js_1.after)(LAST_CHANCE, () => {
            for (const each of this.running.values()) {
                if (each.state === "hurried")
                    this.settle(each.attempt.returned(keeper_messages_js_1.STOPPED));
                each.state = "stuck";
            }
            this.schedule();
        });
    }
    hear(message) {
        if (message.kind === "log")
            return this.surroundings.logger[message.level](message.text);
        if (message.kind === "warning")
            return this.client.calls.warnOnce(message.reason, message.text);
        if (message.kind === "closed")
            return this.end();
        if (message.kind === "failed")
            this.beginToStop(new errors_js_1.FilaError(message.message, message.code, message.facts));
        if (message.kind === "tasks")
            this.receive(message);
        if (message.kind === "lost") {
            for (const token of message.tokens)
                this.interrupt(token, "its lease has ended; unless it was cancelled, another worker may get it");
        }
        this.schedule();
    }
    receive(batch) {
        const { count = 0, prefetch = 0, isOutdated = false, isAwaited = false } = this.taking ?? {};
        this.taking = undefined;
        this.reserve.add(batch, { count, prefetch }, (0, timers_js_1.now)() - Math.max((0, keeper_messages_js_1.sharedNow)() - batch.at, 0));
        if (isOutdated)
            return this.giveBack(this.reserve.clear());
        if (count > prefetch)
            this.owesStart = batch.tasks.length > 0;
        if (isAwaited && (0, timers_js_1.now)() < this.reserve.deadline)
            void this.beginSome();
    }
    giveBack(tokens) {
        if (tokens.length)
            this.send({ kind: "settle", outcomes: tokens.map((token) => ({ kind: "unbegun", token })) });
    }
    /** Through the event loop, so that timers and signals get their turn between handlers. */
    schedule() {
        if (this.isScheduled)
            return;
        this.isScheduled = true;
        timers_js_1.clock.soon(() => {
            this.isScheduled = false;
            if (this.phase !== "closing")
                this.step();
        });
    }
    /** It talks to the keeper before it begins handlers, because one may block. */
    step() {
        if (this.phase === "stopping" || (0, timers_js_1.now)() >= this.reserve.deadline) {
            this.giveBack(this.reserve.clear());
            if (this.taking)
                this.taking.isOutdated = true;
        }
        if (this.phase === "stopping")
            return this.closeIfIdle();
        if (this.reserve.length)
            void this.beginSome();
        if (!this.taking)
            this.take();
    }
    /**
     * If the event loop was too busy to begin the last tasks in time, it would be too late for the next ones as well. So
     * the worker then holds the loop for one dequeue, and begins its tasks in the same turn.
     */
    take() {
        const isIdle = !this.reserve.length && this.running.size < this.concurrency, isAwaited = isIdle && this.owesStart;
        const wanted = this.hasBlocked ? { count: Number(isIdle), prefetch: 0 } : this.reserve.wanted(this.running.size);
        if (!wanted.count)
            return;
        this.taking = { ...wanted, isAwaited };
        const slowGroup = wanted.prefetch ? undefined : this.slowGroup.at((0, timers_js_1.now)()) ?? this.reserve.groups.withBacklog();
        this.send({ kind: "take", ...wanted, slowGroup, answered: isAwaited ? (0, keeper_messages_js_1.sharedCells)(1) : undefined });
    }
    /** A handler that does not wait for anything is settled before the next begins, because that one may block. */
    async beginSome() {
        const until = Math.min((0, timers_js_1.now)() + SLICE, this.reserve.deadline);
        await undefined; // from a microtask, the next tick comes after all other microtasks
        for (let next; this.phase === "working" && this.running.size < this.concurrency && (next = this.reserve.next((0, timers_js_1.now)()));) {
            const began = (0, timers_js_1.now)(), hadBlocked = this.hasBlocked;
            this.inNewContext(this.begin.bind(this, next));
            await new Promise((resolve) => (0, node_clock_js_1.nextTick)(resolve));
            this.hasBlocked = (0, timers_js_1.now)() - began > BLOCKING;
            if ((0, timers_js_1.now)() < until && !hadBlocked)
                continue;
            this.schedule();
            break;
        }
        if (this.reserve.length && !this.timers.reserve)
            this.watchReserve();
    }
    /** At once, because another handler may block the event loop next. */
    settle(outcome) {
        this.send({ kind: "settle", outcomes: [outcome] });
    }
    watchReserve() {
        this.timers.reserve = (0, timers_js_1.after)(Math.min(Math.max(this.reserve.deadline - (0, timers_js_1.now)(), 0), 50), () => {
            this.timers.reserve = undefined;
            this.schedule();
        });
    }
    closeIfIdle() {
        if (this.taking || [...this.running.values()].some((each) => each.state !== "stuck"))
            return;
        this.phase = "closing";
        this.send({ kind: "close", patience: (0, policy_js_1.stopPatience)(this.graceEnds - (0, timers_js_1.now)()) });
    }
    /** So that no handler sees what another has stored with AsyncLocalStorage.enterWith. */
    inNewContext(action) {
        this.context.runInAsyncScope(() => new node_async_hooks_1.AsyncResource("FilaTask").runInAsyncScope(action));
    }
    begin({ leased, since }) {
        const attempt = new attempt_js_1.Attempt(leased, this.surroundings), token = leased.lease_token;
        const running = { attempt, token, began: (0, timers_js_1.now)(), finishedBefore: this.finished, state: "running" };
        this.running.set(token, running);
        this.reserve.groups.began(attempt.group);
        this.slowGroup.began(attempt.group, running.began);
        this.owesStart = false;
        const limit = leased.time_limit && (0, encoding_js_1.millisecondsIn)(leased.time_limit);
        if (limit && limit < 2 ** 31) {
            running.timer = (0, timers_js_1.after)(since + limit - (0, timers_js_1.now)(), () => {
                running.hasTimedOut = true;
                this.interrupt(token, `it has timed out after ${limit / 1000} s`);
            });
        }
        runHandler(attempt, this.handler, this.client.hooks, this.surroundings.logger).then((value) => this.finish(running, this.afterSuccess(running, value)), async (error) => {
            if (attempt.saving)
                await attempt.saving;
            this.finish(running, running.state === "running" ? attempt.failed(error) : afterEnd(running));
        });
    }
    /** The cluster accepts an ack after its lease too, until the task is leased again. */
    afterSuccess(running, value) {
        const { attempt, state, hasTimedOut } = running;
        const counts = state === "running" || (!attempt.mayKnowItsEnd && !hasTimedOut && this.phase !== "closing");
        return counts ? attempt.succeeded(value) : afterEnd(running);
    }
    finish(running, outcome) {
        (0, timers_js_1.cancel)(running.timer);
        this.running.delete(running.token);
        const group = running.attempt.group, ended = (0, timers_js_1.now)(), time = ended - running.began;
        const setsPace = this.reserve.setsPace(group);
        this.reserve.groups.ended(group, time);
        this.slowGroup.ended(group, time, ended);
        this.schedule();
        if (outcome) {
            if (outcome.kind === "done" && time < group_speeds_js_1.SLOW)
                outcome.quickGroup = group;
            if (outcome.kind === "failed" && outcome.nack.whole_group && group)
                outcome.unbegun = this.reserve.remove((leased) => leased.group === group);
            this.settle(outcome);
        }
        const together = Math.min(this.running.size + ++this.finished - running.finishedBefore, this.concurrency);
        if (setsPace)
            this.reserve.finished((0, timers_js_1.now)() - running.began, together); // last, because settling can take longer than a handler
    }
    /** The cluster has ended the attempt, and counted it. Its handler keeps its place until it returns. */
    interrupt(token, why) {
        this.settle({ kind: "drop", token });
        this.schedule();
        const running = this.running.get(token);
        if (!running || running.state === "ended" || running.state === "stuck")
            return;
        running.state = "ended";
        (0, timers_js_1.cancel)(running.timer);
        if (this.stuck < Infinity)
            running.timer = (0, timers_js_1.after)(this.stuck, () => this.noteStuck(running));
        this.surroundings.logger.warn(`fila: task ${running.attempt.id} is aborted, because ${why}`);
        running.attempt.abort(new Error(why));
    }
    noteStuck(running) {
        running.state = "stuck";
        this.surroundings.logger.warn(`fila: the handler of task ${running.attempt.id} goes on without its lease; it should end once task.signal aborts`);
        if ([...this.running.values()].filter((each) => each.state === "stuck").length === this.concurrency && this.phase === "working") {
            this.beginToStop(new WorkerStuck(`all ${this.concurrency} handlers are stuck, although their attempts have ended`));
        }
        this.schedule();
    }
}
exports.Worker = Worker;
(0, options_js_1.limitArguments)(Worker.prototype, { stop: 0 });
/** What to report when a stopped handler's own outcome does not count: the task goes back, unless its lease is already over. */
function afterEnd({ attempt, state }) {
    return state === "hurried" ? attempt.returned(keeper_messages_js_1.STOPPED) : undefined;
}
/** @internal Calls the handler inside the hooks. */
async function runHandler(attempt, handler, hooks, logger) {
    const outer = hooks.filter((hook) => hook.aroundHandler);
    const inner = async () => {
        const value = await handler(attempt), next = attempt.takeNext();
        if (!outer.length)
            attempt.takeResult(value); // otherwise the hooks can still change it
        if (next.length)
            await (0, hooks_js_1.aroundEnqueue)(hooks, logger, next, async () => undefined);
        return value;
    };
    attempt.readPayload();
    return (0, hooks_js_1.around)(outer.map((hook) => (next) => hook.aroundHandler?.(attempt, next)), inner);
}
exports.runHandler = runHandler;

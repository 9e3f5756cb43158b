import { AsyncResource } from "node:async_hooks";
import { Attempt } from "./attempt.js";
import { closed } from "./cluster.js";
import { millisecondsIn } from "./encoding.js";
import { FilaError, shareAmongCopies } from "./errors.js";
import { SLOW } from "./group_speeds.js";
import { around, aroundEnqueue } from "./hooks.js";
import { startKeeper } from "./keeper_link.js";
import { sharedCells, sharedNow, STOPPED } from "./keeper_messages.js";
import { nextTick } from "./node_clock.js";
import { checked, countFrom, FUNCTION, limitArguments, SIGNAL, timeFrom } from "./options.js";
import { stopPatience } from "./policy.js";
import { Reserve } from "./reserve.js";
import { SlowGroup } from "./slow_group.js";
import { after, cancel, clock, now } from "./timers.js";
import { Verdicts } from "./verdicts.js";
const SLICE = 5;
const BLOCKING = 100;
const LAST_CHANCE = 1000;
const OPTIONS = {
    concurrency: countFrom(1), prefetch: countFrom(0), lease: timeFrom(1000, 12 * 3600 * 1000), backoff: FUNCTION, grace: timeFrom(0),
    stuck: timeFrom(1), signal: SIGNAL,
};
const atWork = new Set();
export class WorkerStuck extends Error {
    constructor() {
        super(...arguments);
        this.name = "WorkerStuck";
    }
}
shareAmongCopies({ WorkerStuck });
export class Worker {
    constructor(client, { name, format }, handler, options) {
        this.client = client;
        this.handler = handler;
        this.options = options;
        this.running = new Map();
        this.timers = {};
        this.context = new AsyncResource("FilaWorker");
        this.onAbort = () => this.beginToStop();
        this.phase = "working";
        this.owesStart = false;
        this.finished = 0;
        this.graceEnds = Infinity;
        this.isScheduled = false;
        this.hasBlocked = false;
        this.end = () => undefined;
        if (typeof handler !== "function" || /Generator/.test(handler.constructor.name))
            throw new TypeError("the handler must be a function, and no generator");
        this.options = checked("a worker", options, OPTIONS);
        if (client.isClosed)
            throw closed();
        this.refuseRivals(name);
        const { concurrency = 1, lease, prefetch, stuck = 30000, backoff, signal } = this.options;
        [this.concurrency, this.stuck, this.reserve] = [concurrency, stuck, new Reserve(prefetch, concurrency)];
        this.slowGroup = new SlowGroup(concurrency);
        const { logger, warnOnce, timeout } = client.calls;
        this.surroundings = {
            queue: name, format, verdicts: new Verdicts(client.calls, name), logger, warnOnce, backoff,
            report: (token, progress) => this.send({ kind: "progress", token, progress }),
        };
        this.done = new Promise((resolve, reject) => this.end = () => {
            client.workers.delete(this);
            atWork.delete(this);
            signal?.removeEventListener("abort", this.onAbort);
            for (const timer of [...Object.values(this.timers), ...[...this.running.values()].map((each) => each.timer)])
                cancel(timer);
            return this.error ? reject(this.error) : resolve();
        });
        this.send = startKeeper({ ...client.connection, queue: name, lease, prefetch, timeout, stuck }, (message) => this.hear(message), (error) => {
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
    stop() {
        this.beginToStop();
        return this.done;
    }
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
        this.graceEnds = now() + grace;
        if (grace < Infinity)
            this.timers.grace = after(grace, () => this.hurry());
        this.schedule();
    }
    hurry() {
        const hurried = [...this.running.values()].filter((each) => each.state === "running");
        for (const each of hurried) {
            each.state = "hurried";
            each.attempt.abort(new Error("the worker was stopped"));
        }
        this.timers.grace = after(LAST_CHANCE, () => {
            for (const each of this.running.values()) {
                if (each.state === "hurried")
                    this.settle(each.attempt.returned(STOPPED));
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
            this.beginToStop(new FilaError(message.message, message.code, message.facts));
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
        this.reserve.add(batch, { count, prefetch }, now() - Math.max(sharedNow() - batch.at, 0));
        if (isOutdated)
            return this.giveBack(this.reserve.clear());
        if (count > prefetch)
            this.owesStart = batch.tasks.length > 0;
        if (isAwaited && now() < this.reserve.deadline)
            void this.beginSome();
    }
    giveBack(tokens) {
        if (tokens.length)
            this.send({ kind: "settle", outcomes: tokens.map((token) => ({ kind: "unbegun", token })) });
    }
    schedule() {
        if (this.isScheduled)
            return;
        this.isScheduled = true;
        clock.soon(() => {
            this.isScheduled = false;
            if (this.phase !== "closing")
                this.step();
        });
    }
    step() {
        if (this.phase === "stopping" || now() >= this.reserve.deadline) {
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
    take() {
        const isIdle = !this.reserve.length && this.running.size < this.concurrency, isAwaited = isIdle && this.owesStart;
        const wanted = this.hasBlocked ? { count: Number(isIdle), prefetch: 0 } : this.reserve.wanted(this.running.size);
        if (!wanted.count)
            return;
        this.taking = { ...wanted, isAwaited };
        const slowGroup = wanted.prefetch ? undefined : this.slowGroup.at(now()) ?? this.reserve.groups.withBacklog();
        this.send({ kind: "take", ...wanted, slowGroup, answered: isAwaited ? sharedCells(1) : undefined });
    }
    async beginSome() {
        const until = Math.min(now() + SLICE, this.reserve.deadline);
        await undefined;
        for (let next; this.phase === "working" && this.running.size < this.concurrency && (next = this.reserve.next(now()));) {
            const began = now(), hadBlocked = this.hasBlocked;
            this.inNewContext(this.begin.bind(this, next));
            await new Promise((resolve) => nextTick(resolve));
            this.hasBlocked = now() - began > BLOCKING;
            if (now() < until && !hadBlocked)
                continue;
            this.schedule();
            break;
        }
        if (this.reserve.length && !this.timers.reserve)
            this.watchReserve();
    }
    settle(outcome) {
        this.send({ kind: "settle", outcomes: [outcome] });
    }
    watchReserve() {
        this.timers.reserve = after(Math.min(Math.max(this.reserve.deadline - now(), 0), 50), () => {
            this.timers.reserve = undefined;
            this.schedule();
        });
    }
    closeIfIdle() {
        if (this.taking || [...this.running.values()].some((each) => each.state !== "stuck"))
            return;
        this.phase = "closing";
        this.send({ kind: "close", patience: stopPatience(this.graceEnds - now()) });
    }
    inNewContext(action) {
        this.context.runInAsyncScope(() => new AsyncResource("FilaTask").runInAsyncScope(action));
    }
    begin({ leased, since }) {
        const attempt = new Attempt(leased, this.surroundings), token = leased.lease_token;
        const running = { attempt, token, began: now(), finishedBefore: this.finished, state: "running" };
        this.running.set(token, running);
        this.reserve.groups.began(attempt.group);
        this.slowGroup.began(attempt.group, running.began);
        this.owesStart = false;
        const limit = leased.time_limit && millisecondsIn(leased.time_limit);
        if (limit && limit < 2 ** 31) {
            running.timer = after(since + limit - now(), () => {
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
    afterSuccess(running, value) {
        const { attempt, state, hasTimedOut } = running;
        const counts = state === "running" || (!attempt.mayKnowItsEnd && !hasTimedOut && this.phase !== "closing");
        return counts ? attempt.succeeded(value) : afterEnd(running);
    }
    finish(running, outcome) {
        cancel(running.timer);
        this.running.delete(running.token);
        const group = running.attempt.group, ended = now(), time = ended - running.began;
        const setsPace = this.reserve.setsPace(group);
        this.reserve.groups.ended(group, time);
        this.slowGroup.ended(group, time, ended);
        this.schedule();
        if (outcome) {
            if (outcome.kind === "done" && time < SLOW)
                outcome.quickGroup = group;
            if (outcome.kind === "failed" && outcome.nack.whole_group && group)
                outcome.unbegun = this.reserve.remove((leased) => leased.group === group);
            this.settle(outcome);
        }
        const together = Math.min(this.running.size + ++this.finished - running.finishedBefore, this.concurrency);
        if (setsPace)
            this.reserve.finished(now() - running.began, together);
    }
    interrupt(token, why) {
        this.settle({ kind: "drop", token });
        this.schedule();
        const running = this.running.get(token);
        if (!running || running.state === "ended" || running.state === "stuck")
            return;
        running.state = "ended";
        cancel(running.timer);
        if (this.stuck < Infinity)
            running.timer = after(this.stuck, () => this.noteStuck(running));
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
limitArguments(Worker.prototype, { stop: 0 });
function afterEnd({ attempt, state }) {
    return state === "hurried" ? attempt.returned(STOPPED) : undefined;
}
export async function runHandler(attempt, handler, hooks, logger) {
    const outer = hooks.filter((hook) => hook.aroundHandler);
    const inner = async () => {
        const value = await handler(attempt), next = attempt.takeNext();
        if (!outer.length)
            attempt.takeResult(value);
        if (next.length)
            await aroundEnqueue(hooks, logger, next, async () => undefined);
        return value;
    };
    attempt.readPayload();
    return around(outer.map((hook) => (next) => hook.aroundHandler?.(attempt, next)), inner);
}

"use strict";
// One call of a handler, and what its end means for the task.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Attempt = void 0;
const checkpoints_js_1 = require("./checkpoints.js");
const delivery_js_1 = require("./delivery.js");
const encoding_js_1 = require("./encoding.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const policy_js_1 = require("./policy.js");
const reasons_js_1 = require("./reasons.js");
const tasks_js_1 = require("./tasks.js");
const timers_js_1 = require("./timers.js");
const RESULT_BYTES = 64 << 10;
const NEXT_MOST = 1000;
const DELAY_MOST = 366 * 24 * 3600 * 1000;
const REASON_MOST = 1000, NOTE_MOST = 256, STACK_MOST = 16000; // characters; the node cuts further
const STEPS_MOST = 2n ** 64n - 1n;
const REPORT_INTERVAL = 100;
const isChosen = (error) => error instanceof delivery_js_1.Snooze || error instanceof delivery_js_1.Retry || error instanceof delivery_js_1.Reject;
class Attempt {
    constructor(leased, around) {
        this.#next = [];
        this.#reportedAt = -Infinity;
        this.#isOver = false;
        this.#hasGivenSignal = false;
        // Handlers can take these three out of their task.
        this.saveCheckpoint = (value) => {
            const text = (0, checkpoints_js_1.encodeCheckpoint)(value);
            this.checkpoint = (0, checkpoints_js_1.checkpointOf)({ checkpoint_text: text });
            const { signal } = this.#controller ??= new AbortController();
            return (this.#checkpoints ??= new checkpoints_js_1.Checkpoints(this.#around.verdicts, this.#leased, signal)).save(text);
        };
        this.progress = (done, total = 0, note = "") => {
            try {
                this.#report = { done: stepsOf(done), total: stepsOf(total), note: (0, encoding_js_1.forPeople)(String(note ?? ""), NOTE_MOST) };
                if ([done, total].some((each) => typeof each !== "number" && Number.isNaN(Number(each))))
                    this.warnOfProgress();
            }
            catch {
                return this.warnOfProgress();
            }
            const send = () => {
                (0, timers_js_1.cancel)(this.#reporter);
                [this.#reporter, this.#reportedAt] = [undefined, (0, timers_js_1.now)()];
                if (this.#report && !this.#isOver)
                    this.#around.report(this.#leased.lease_token, this.#report);
            };
            // No timer fires while the handler blocks the event loop.
            if ((0, timers_js_1.now)() >= this.#reportedAt + REPORT_INTERVAL)
                send();
            else
                this.#reporter ??= (0, timers_js_1.after)(REPORT_INTERVAL, send);
        };
        this.addNext = (...tasks) => {
            if (this.#isOver)
                throw new TypeError("addNext() comes too late: the handler has ended");
            this.#next.push(...tasks.map(tasks_js_1.checkedTask));
        };
        [this.#leased, this.#around] = [leased, around];
        this.queue = around.queue;
        this.payload = (0, encoding_js_1.contentIn)(leased.payload_text, leased.payload);
        this.checkpoint = (0, checkpoints_js_1.checkpointOf)(leased);
        ({ task_id: this.id, headers: this.headers, attempt: this.attempt, last_attempt: this.lastAttempt = false } = leased);
        ({ snoozes: this.snoozes = 0, priority: this.priority = 0, group: this.group = "", set: this.set = "" } = leased);
        ({ traceparent: this.traceparent = "", tracestate: this.tracestate = "" } = leased);
    }
    // Truly private, because people log their tasks.
    #leased;
    #around;
    #next;
    #result;
    #controller;
    #stop;
    #checkpoints;
    #report;
    #reportedAt;
    #reporter;
    #isOver;
    #hasGivenSignal;
    get leaseToken() {
        return BigInt(this.#leased.lease_token);
    }
    get enqueuedAt() {
        return new Date(this.#leased.enqueue_time);
    }
    get finishedSet() {
        const { "fila-set": name, "fila-set-done": done, "fila-set-failed": failed } = this.headers;
        if (!name || !done || !failed)
            return undefined;
        // Not enumerable, so that a program can compare the counts.
        return Object.defineProperty({ name, done: Number(done), failed: Number(failed) }, "followUp", { value: { queue: this.queue, id: this.id } });
    }
    get signal() {
        this.#hasGivenSignal = true;
        return (this.#controller ??= new AbortController()).signal;
    }
    /** Whether the handler can have noticed the end of its attempt. Then it may have returned with its work unfinished. */
    get mayKnowItsEnd() {
        return this.#hasGivenSignal || Boolean(this.#checkpoints?.wasRefused);
    }
    get stopping() {
        return this.#stop?.signal.aborted ?? false;
    }
    get stoppingSignal() {
        return (this.#stop ??= new AbortController()).signal;
    }
    /** Checkpoints that the handler has not awaited. A nack would end their lease. */
    get saving() {
        return this.#checkpoints?.ended;
    }
    /** Call this before the handler. */
    readPayload() {
        try {
            this.data = (0, encoding_js_1.decode)(this.payload, this.#around.format);
        }
        catch (error) {
            throw new delivery_js_1.Reject(`its payload is not ${this.#around.format === "json" ? "JSON" : "UTF-8"}; see the queue's option format`, { cause: error });
        }
    }
    /** Only the first call counts, so the program can change the value afterwards. */
    takeResult(value) {
        return this.#result ??= this.resultOf(value);
    }
    /** Call this after the handler. */
    takeNext() {
        this.#isOver = true;
        return this.#next;
    }
    announceStop() {
        (this.#stop ??= new AbortController()).abort(new delivery_js_1.Snooze(0, "the worker is stopping"));
    }
    abort(reason) {
        (this.#controller ??= new AbortController()).abort(reason);
    }
    /** The work is done, so it never asks for another attempt. */
    succeeded(value) {
        let next;
        try {
            if (this.#next.length > NEXT_MOST)
                throw new RangeError(`there are ${this.#next.length}, and the limit is ${NEXT_MOST}`);
            const trace = this.traceparent ? { traceparent: this.traceparent, tracestate: this.tracestate } : {};
            next = this.#next.map((task) => ({ queue: task.queue, task: { ...task.options.traceparent ? {} : trace, ...(0, tasks_js_1.messageOf)(task) } }));
        }
        catch (error) {
            return this.failed(new delivery_js_1.Reject(keeper_messages_js_1.NEXT_REFUSED + error.message));
        }
        const result = this.takeResult(value), problem = result.result_problem;
        if (problem)
            this.#around.logger.warn(`fila: task ${this.id} is done without its result: ${problem}`);
        return { kind: "done", id: this.id, token: this.#leased.lease_token, progress: this.#report, result, next };
    }
    failed(thrown) {
        // Node's own functions wrap the reason of a signal, and a handler may wrap that error again.
        const stop = this.stopping && !isChosen(thrown) ? this.stoppingSignal.reason : undefined;
        const error = stop && (0, reasons_js_1.familyOf)(thrown).includes(stop) ? stop : thrown;
        const chosen = isChosen(error);
        if (chosen && delivery_js_1.mistakes.has(error))
            this.#around.warnOnce(error.name, `fila: ${delivery_js_1.mistakes.get(error)} (logged only once)`);
        const reason = (0, encoding_js_1.forPeople)(chosen && error.message ? String(error.message) : (0, reasons_js_1.summaryOf)(error), REASON_MOST);
        if (error instanceof delivery_js_1.Snooze) {
            const { delay = (0, encoding_js_1.durationOf)("delay", (0, policy_js_1.retryDelay)(this.attempt + this.snoozes)) } = this.delayOf(() => error.delay);
            return this.returned({ reason, delay, snooze: true, whole_group: error.wholeGroup });
        }
        const trace = (0, reasons_js_1.stackOf)(error), stack_trace = (0, encoding_js_1.forPeople)(trace, STACK_MOST), { logger, backoff } = this.#around;
        if (error instanceof delivery_js_1.Retry)
            return this.returned({ reason, stack_trace, ...this.delayOf(() => error.delay) });
        logger.warn(chosen ? `fila: task ${this.id} was rejected: ${reason}` : `fila: task ${this.id} failed at attempt ${this.attempt}: ${trace}`);
        return this.returned(chosen ? { reason, stack_trace, reject: true } : { reason, stack_trace, ...this.delayOf(() => backoff?.(this.attempt, error)) });
    }
    returned(nack) {
        this.#isOver = true;
        return { kind: "failed", token: this.#leased.lease_token, progress: this.#report, nack, unbegun: [] };
    }
    /** A wrong report must not fail the work. */
    warnOfProgress() {
        this.#around.warnOnce("progress", "fila: task.progress() takes two numbers and a note (logged only once)");
    }
    resultOf(value) {
        let problem;
        try {
            const content = (0, encoding_js_1.encode)(value, this.#around.format);
            const bytes = typeof content === "string" ? Buffer.byteLength(content) : content.length;
            if (bytes <= RESULT_BYTES)
                return (0, encoding_js_1.contentField)("result", content);
            problem = `the result is too large: it has ${bytes} bytes, and the limit is ${RESULT_BYTES}`;
        }
        catch (error) {
            problem = (0, encoding_js_1.forPeople)(`the result can't be encoded: ${(0, reasons_js_1.summaryOf)(error)}`, 200);
        }
        return { result_problem: problem };
    }
    /** The queue's backoff applies if the program names no delay, or a wrong one, such as NaN from a missing header. */
    delayOf(choose) {
        let delay;
        try {
            delay = choose();
        }
        catch (error) {
            this.#around.logger.warn(`fila: the worker's backoff has failed: ${(0, reasons_js_1.summaryOf)(error)}`);
        }
        if (typeof delay === "number" && !Number.isNaN(delay))
            return { delay: (0, encoding_js_1.durationOf)("delay", Math.max(0, Math.min(delay, DELAY_MOST))) };
        return { backoff: true };
    }
}
exports.Attempt = Attempt;
/** The nearest count that the API takes. */
function stepsOf(value) {
    const whole = typeof value === "bigint" ? value : Math.floor(Number(value));
    return String(whole > 0 && whole < Infinity ? whole < STEPS_MOST ? BigInt(whole) : STEPS_MOST : 0);
}

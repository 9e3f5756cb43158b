import { checkpointOf, Checkpoints, encodeCheckpoint } from "./checkpoints.js";
import { mistakes, Reject, Retry, Snooze } from "./delivery.js";
import { contentField, contentIn, decode, durationOf, encode, forPeople } from "./encoding.js";
import { NEXT_REFUSED } from "./keeper_messages.js";
import { retryDelay } from "./policy.js";
import { familyOf, stackOf, summaryOf } from "./reasons.js";
import { checkedTask, messageOf } from "./tasks.js";
import { after, cancel, now } from "./timers.js";
const RESULT_BYTES = 64 << 10;
const NEXT_MOST = 1000;
const DELAY_MOST = 366 * 24 * 3600 * 1000;
const REASON_MOST = 1000, NOTE_MOST = 256, STACK_MOST = 16000;
const STEPS_MOST = 2n ** 64n - 1n;
const REPORT_INTERVAL = 100;
const isChosen = (error) => error instanceof Snooze || error instanceof Retry || error instanceof Reject;
export class Attempt {
    constructor(leased, around) {
        this.#next = [];
        this.#reportedAt = -Infinity;
        this.#isOver = false;
        this.#hasGivenSignal = false;
        this.saveCheckpoint = (value) => {
            const text = encodeCheckpoint(value);
            this.checkpoint = checkpointOf({ checkpoint_text: text });
            const { signal } = this.#controller ??= new AbortController();
            return (this.#checkpoints ??= new Checkpoints(this.#around.verdicts, this.#leased, signal)).save(text);
        };
        this.progress = (done, total = 0, note = "") => {
            try {
                this.#report = { done: stepsOf(done), total: stepsOf(total), note: forPeople(String(note ?? ""), NOTE_MOST) };
                if ([done, total].some((each) => typeof each !== "number" && Number.isNaN(Number(each))))
                    this.warnOfProgress();
            }
            catch {
                return this.warnOfProgress();
            }
            const send = () => {
                cancel(this.#reporter);
                [this.#reporter, this.#reportedAt] = [undefined, now()];
                if (this.#report && !this.#isOver)
                    this.#around.report(this.#leased.lease_token, this.#report);
            };
            if (now() >= this.#reportedAt + REPORT_INTERVAL)
                send();
            else
                this.#reporter ??= after(REPORT_INTERVAL, send);
        };
        this.addNext = (...tasks) => {
            if (this.#isOver)
                throw new TypeError("addNext() comes too late: the handler has ended");
            this.#next.push(...tasks.map(checkedTask));
        };
        [this.#leased, this.#around] = [leased, around];
        this.queue = around.queue;
        this.payload = contentIn(leased.payload_text, leased.payload);
        this.checkpoint = checkpointOf(leased);
        ({ task_id: this.id, headers: this.headers, attempt: this.attempt, last_attempt: this.lastAttempt = false } = leased);
        ({ snoozes: this.snoozes = 0, priority: this.priority = 0, group: this.group = "", set: this.set = "" } = leased);
        ({ traceparent: this.traceparent = "", tracestate: this.tracestate = "" } = leased);
    }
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
        return Object.defineProperty({ name, done: Number(done), failed: Number(failed) }, "followUp", { value: { queue: this.queue, id: this.id } });
    }
    get signal() {
        this.#hasGivenSignal = true;
        return (this.#controller ??= new AbortController()).signal;
    }
    get mayKnowItsEnd() {
        return this.#hasGivenSignal || Boolean(this.#checkpoints?.wasRefused);
    }
    get stopping() {
        return this.#stop?.signal.aborted ?? false;
    }
    get stoppingSignal() {
        return (this.#stop ??= new AbortController()).signal;
    }
    get saving() {
        return this.#checkpoints?.ended;
    }
    readPayload() {
        try {
            this.data = decode(this.payload, this.#around.format);
        }
        catch (error) {
            throw new Reject(`its payload is not ${this.#around.format === "json" ? "JSON" : "UTF-8"}; see the queue's option format`, { cause: error });
        }
    }
    takeResult(value) {
        return this.#result ??= this.resultOf(value);
    }
    takeNext() {
        this.#isOver = true;
        return this.#next;
    }
    announceStop() {
        (this.#stop ??= new AbortController()).abort(new Snooze(0, "the worker is stopping"));
    }
    abort(reason) {
        (this.#controller ??= new AbortController()).abort(reason);
    }
    succeeded(value) {
        let next;
        try {
            if (this.#next.length > NEXT_MOST)
                throw new RangeError(`there are ${this.#next.length}, and the limit is ${NEXT_MOST}`);
            const trace = this.traceparent ? { traceparent: this.traceparent, tracestate: this.tracestate } : {};
            next = this.#next.map((task) => ({ queue: task.queue, task: { ...task.options.traceparent ? {} : trace, ...messageOf(task) } }));
        }
        catch (error) {
            return this.failed(new Reject(NEXT_REFUSED + error.message));
        }
        const result = this.takeResult(value), problem = result.result_problem;
        if (problem)
            this.#around.logger.warn(`fila: task ${this.id} is done without its result: ${problem}`);
        return { kind: "done", id: this.id, token: this.#leased.lease_token, progress: this.#report, result, next };
    }
    failed(thrown) {
        const stop = this.stopping && !isChosen(thrown) ? this.stoppingSignal.reason : undefined;
        const error = stop && familyOf(thrown).includes(stop) ? stop : thrown;
        const chosen = isChosen(error);
        if (chosen && mistakes.has(error))
            this.#around.warnOnce(error.name, `fila: ${mistakes.get(error)} (logged only once)`);
        const reason = forPeople(chosen && error.message ? String(error.message) : summaryOf(error), REASON_MOST);
        if (error instanceof Snooze) {
            const { delay = durationOf("delay", retryDelay(this.attempt + this.snoozes)) } = this.delayOf(() => error.delay);
            return this.returned({ reason, delay, snooze: true, whole_group: error.wholeGroup });
        }
        const trace = stackOf(error), stack_trace = forPeople(trace, STACK_MOST), { logger, backoff } = this.#around;
        if (error instanceof Retry)
            return this.returned({ reason, stack_trace, ...this.delayOf(() => error.delay) });
        logger.warn(chosen ? `fila: task ${this.id} was rejected: ${reason}` : `fila: task ${this.id} failed at attempt ${this.attempt}: ${trace}`);
        return this.returned(chosen ? { reason, stack_trace, reject: true } : { reason, stack_trace, ...this.delayOf(() => backoff?.(this.attempt, error)) });
    }
    returned(nack) {
        this.#isOver = true;
        return { kind: "failed", token: this.#leased.lease_token, progress: this.#report, nack, unbegun: [] };
    }
    warnOfProgress() {
        this.#around.warnOnce("progress", "fila: task.progress() takes two numbers and a note (logged only once)");
    }
    resultOf(value) {
        let problem;
        try {
            const content = encode(value, this.#around.format);
            const bytes = typeof content === "string" ? Buffer.byteLength(content) : content.length;
            if (bytes <= RESULT_BYTES)
                return contentField("result", content);
            problem = `the result is too large: it has ${bytes} bytes, and the limit is ${RESULT_BYTES}`;
        }
        catch (error) {
            problem = forPeople(`the result can't be encoded: ${summaryOf(error)}`, 200);
        }
        return { result_problem: problem };
    }
    delayOf(choose) {
        let delay;
        try {
            delay = choose();
        }
        catch (error) {
            this.#around.logger.warn(`fila: the worker's backoff has failed: ${summaryOf(error)}`);
        }
        if (typeof delay === "number" && !Number.isNaN(delay))
            return { delay: durationOf("delay", Math.max(0, Math.min(delay, DELAY_MOST))) };
        return { backoff: true };
    }
}
function stepsOf(value) {
    const whole = typeof value === "bigint" ? value : Math.floor(Number(value));
    return String(whole > 0 && whole < Infinity ? whole < STEPS_MOST ? BigInt(whole) : STEPS_MOST : 0);
}

var __classPrivateFieldSet = (this && this.__classPrivateFieldSet) || function (receiver, state, value, kind, f) {
    if (kind === "m") throw new TypeError("Private method is not writable");
    if (kind === "a" && !f) throw new TypeError("Private accessor was defined without a setter");
    if (typeof state === "function" ? receiver !== state || !f : !state.has(receiver)) throw new TypeError("Cannot write private member to an object whose class did not declare it");
    return (kind === "a" ? f.call(receiver, value) : f ? f.value = value : state.set(receiver, value)), value;
};
var __classPrivateFieldGet = (this && this.__classPrivateFieldGet) || function (receiver, state, kind, f) {
    if (kind === "a" && !f) throw new TypeError("Private accessor was defined without a getter");
    if (typeof state === "function" ? receiver !== state || !f : !state.has(receiver)) throw new TypeError("Cannot read private member from an object whose class did not declare it");
    return kind === "m" ? f : kind === "a" ? f.call(receiver) : f ? f.value : state.get(receiver);
};
var _Attempt_leased, _Attempt_around, _Attempt_next, _Attempt_controller, _Attempt_report, _Attempt_reportedAt, _Attempt_reporter, _Attempt_isOver;
import { Reject, Retry, Snooze } from "./delivery.js";
import { contentField, contentIn, decode, durationOf, encode, forPeople } from "./encoding.js";
import { NEXT_REFUSED } from "./keeper_messages.js";
import { retryDelay } from "./policy.js";
import { stackOf, summaryOf } from "./reasons.js";
import { checkedTask, messageOf } from "./tasks.js";
import { after, cancel, now } from "./timers.js";
const RESULT_BYTES = 64 << 10;
const NEXT_MOST = 1000;
const DELAY_MOST = 366 * 24 * 3600 * 1000;
const REASON_MOST = 1000, NOTE_MOST = 256, STACK_MOST = 16000;
const STEPS_MOST = 2n ** 64n - 1n;
const REPORT_INTERVAL = 100;
export class Attempt {
    constructor(leased, around) {
        var _a, _b;
        _Attempt_leased.set(this, void 0);
        _Attempt_around.set(this, void 0);
        _Attempt_next.set(this, []);
        _Attempt_controller.set(this, void 0);
        _Attempt_report.set(this, void 0);
        _Attempt_reportedAt.set(this, -Infinity);
        _Attempt_reporter.set(this, void 0);
        _Attempt_isOver.set(this, false);
        this.progress = (done, total = 0, note = "", ...more) => {
            try {
                __classPrivateFieldSet(this, _Attempt_report, { done: stepsOf(done), total: stepsOf(total), note: forPeople(String(note ?? ""), NOTE_MOST) }, "f");
                if (more.length || [done, total].some((each) => typeof each !== "number" && Number.isNaN(Number(each))))
                    this.warnOfProgress();
            }
            catch {
                return this.warnOfProgress();
            }
            const send = () => {
                var _c, _d;
                cancel(__classPrivateFieldGet(this, _Attempt_reporter, "f"));
                _c = this, _d = this, [({ set value(_a) { __classPrivateFieldSet(_c, _Attempt_reporter, _a, "f"); } }).value, ({ set value(_a) { __classPrivateFieldSet(_d, _Attempt_reportedAt, _a, "f"); } }).value] = [undefined, now()];
                if (__classPrivateFieldGet(this, _Attempt_report, "f") && !__classPrivateFieldGet(this, _Attempt_isOver, "f"))
                    __classPrivateFieldGet(this, _Attempt_around, "f").report(__classPrivateFieldGet(this, _Attempt_leased, "f").lease_token, __classPrivateFieldGet(this, _Attempt_report, "f"));
            };
            if (now() >= __classPrivateFieldGet(this, _Attempt_reportedAt, "f") + REPORT_INTERVAL)
                send();
            else
                __classPrivateFieldSet(this, _Attempt_reporter, __classPrivateFieldGet(this, _Attempt_reporter, "f") ?? after(REPORT_INTERVAL, send), "f");
        };
        this.addNext = (...tasks) => {
            if (__classPrivateFieldGet(this, _Attempt_isOver, "f"))
                throw new TypeError("addNext() comes too late: the handler has ended");
            __classPrivateFieldGet(this, _Attempt_next, "f").push(...tasks.map(checkedTask));
        };
        _a = this, _b = this, [({ set value(_c) { __classPrivateFieldSet(_a, _Attempt_leased, _c, "f"); } }).value, ({ set value(_c) { __classPrivateFieldSet(_b, _Attempt_around, _c, "f"); } }).value] = [leased, around];
        this.queue = around.queue;
        this.payload = contentIn(leased.payload_text, leased.payload);
        ({ task_id: this.id, headers: this.headers, attempt: this.attempt, last_attempt: this.lastAttempt = false } = leased);
        ({ snoozes: this.snoozes = 0, priority: this.priority = 0, group: this.group = "", set: this.set = "" } = leased);
        ({ traceparent: this.traceparent = "", tracestate: this.tracestate = "" } = leased);
    }
    get leaseToken() {
        return BigInt(__classPrivateFieldGet(this, _Attempt_leased, "f").lease_token);
    }
    get enqueuedAt() {
        return new Date(__classPrivateFieldGet(this, _Attempt_leased, "f").enqueue_time);
    }
    get finishedSet() {
        const { "fila-set": name, "fila-set-done": done, "fila-set-failed": failed } = this.headers;
        return name && done && failed ? { name, done: Number(done), failed: Number(failed) } : undefined;
    }
    get signal() {
        return (__classPrivateFieldSet(this, _Attempt_controller, __classPrivateFieldGet(this, _Attempt_controller, "f") ?? new AbortController(), "f")).signal;
    }
    readPayload() {
        try {
            this.data = decode(this.payload, __classPrivateFieldGet(this, _Attempt_around, "f").format);
        }
        catch (error) {
            throw new Reject(`its payload is not ${__classPrivateFieldGet(this, _Attempt_around, "f").format === "json" ? "JSON" : "UTF-8"}; see the queue's option format`, { cause: error });
        }
    }
    takeNext() {
        __classPrivateFieldSet(this, _Attempt_isOver, true, "f");
        return __classPrivateFieldGet(this, _Attempt_next, "f");
    }
    abort(reason) {
        (__classPrivateFieldSet(this, _Attempt_controller, __classPrivateFieldGet(this, _Attempt_controller, "f") ?? new AbortController(), "f")).abort(reason);
    }
    succeeded(value) {
        let next;
        try {
            if (__classPrivateFieldGet(this, _Attempt_next, "f").length > NEXT_MOST)
                throw new RangeError(`there are ${__classPrivateFieldGet(this, _Attempt_next, "f").length}, and the limit is ${NEXT_MOST}`);
            const trace = this.traceparent ? { traceparent: this.traceparent, tracestate: this.tracestate } : {};
            next = __classPrivateFieldGet(this, _Attempt_next, "f").map((task) => ({ queue: task.queue, task: { ...task.options.traceparent ? {} : trace, ...messageOf(task) } }));
        }
        catch (error) {
            return this.failed(new Reject(NEXT_REFUSED + error.message));
        }
        return { kind: "done", token: __classPrivateFieldGet(this, _Attempt_leased, "f").lease_token, progress: __classPrivateFieldGet(this, _Attempt_report, "f"), result: this.resultOf(value), next };
    }
    failed(error) {
        const chosen = error instanceof Snooze || error instanceof Retry || error instanceof Reject;
        const reason = forPeople(chosen && error.message ? String(error.message) : summaryOf(error), REASON_MOST);
        if (error instanceof Snooze) {
            const { delay } = this.delayOf(() => error.delay, this.attempt + this.snoozes);
            return this.returned({ reason, delay, snooze: true, whole_group: error.wholeGroup });
        }
        const trace = stackOf(error), stack_trace = forPeople(trace, STACK_MOST), { logger, backoff } = __classPrivateFieldGet(this, _Attempt_around, "f");
        if (error instanceof Retry)
            return this.returned({ reason, stack_trace, ...this.delayOf(() => error.delay) });
        logger.warn(chosen ? `fila: task ${this.id} was rejected: ${reason}` : `fila: task ${this.id} failed at attempt ${this.attempt}: ${trace}`);
        return this.returned(chosen ? { reason, stack_trace, reject: true } : { reason, stack_trace, ...this.delayOf(() => backoff?.(this.attempt, error)) });
    }
    returned(nack) {
        __classPrivateFieldSet(this, _Attempt_isOver, true, "f");
        return { kind: "failed", token: __classPrivateFieldGet(this, _Attempt_leased, "f").lease_token, progress: __classPrivateFieldGet(this, _Attempt_report, "f"), nack, unbegun: [] };
    }
    warnOfProgress() {
        if (!__classPrivateFieldGet(this, _Attempt_around, "f").hasWarnedOfProgress)
            __classPrivateFieldGet(this, _Attempt_around, "f").logger.warn("fila: task.progress() takes two numbers and a note, and leaves out anything else");
        __classPrivateFieldGet(this, _Attempt_around, "f").hasWarnedOfProgress = true;
    }
    resultOf(value) {
        let problem;
        try {
            const content = encode(value, __classPrivateFieldGet(this, _Attempt_around, "f").format);
            const bytes = typeof content === "string" ? Buffer.byteLength(content) : content.length;
            if (bytes <= RESULT_BYTES)
                return contentField("result", content);
            problem = `the result is too large: it has ${bytes} bytes, and the limit is ${RESULT_BYTES}`;
        }
        catch (error) {
            problem = forPeople(`the result can't be encoded: ${summaryOf(error)}`, 200);
        }
        __classPrivateFieldGet(this, _Attempt_around, "f").logger.warn(`fila: task ${this.id} is done without its result: ${problem}`);
        return { result_problem: problem };
    }
    delayOf(choose, tries = this.attempt) {
        let delay;
        try {
            delay = choose();
        }
        catch (error) {
            __classPrivateFieldGet(this, _Attempt_around, "f").logger.warn(`fila: the worker's backoff has failed: ${summaryOf(error)}`);
        }
        if (typeof delay === "number" && !Number.isNaN(delay))
            return { delay: durationOf("delay", Math.max(0, Math.min(delay, DELAY_MOST))) };
        return { delay: durationOf("delay", retryDelay(tries)), backoff: true };
    }
}
_Attempt_leased = new WeakMap(), _Attempt_around = new WeakMap(), _Attempt_next = new WeakMap(), _Attempt_controller = new WeakMap(), _Attempt_report = new WeakMap(), _Attempt_reportedAt = new WeakMap(), _Attempt_reporter = new WeakMap(), _Attempt_isOver = new WeakMap();
function stepsOf(value) {
    const whole = typeof value === "bigint" ? value : Math.floor(Number(value));
    return String(whole > 0 && whole < Infinity ? whole < STEPS_MOST ? BigInt(whole) : STEPS_MOST : 0);
}

"use strict";
// Repeats a call until its outcome is known. That is safe, because each repeat has the same ids.
Object.defineProperty(exports, "__esModule", { value: true });
exports.remove = exports.listAll = exports.final = exports.timeForRepeats = exports.pauseAfter = exports.pauses = exports.Calls = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const timers_js_1 = require("./timers.js");
const turns_js_1 = require("./turns.js");
const warnings_js_1 = require("./warnings.js");
const TRY_TIMEOUT = 5000; // doubles after each
const PAUSE_FIRST = 10, PAUSE_MOST = 500, RETRY_AFTER_MOST = 1000;
const LAST_TRY = 250;
const WAIT_MOST = 60000; // a node refuses a longer wait
const SLOWEST_BYTES_PER_MILLISECOND = 8;
const BODY_MOST = 12 << 20; // of the HTTP port, which would close the connection instead of answering
const WAIT_IN_QUERY = /([?&]wait=)([\d.]+s)/;
const WARN_AFTER = 1000, WARNINGS_APART = 10000;
class Calls {
    /** Nobody waits for the calls of a keeper. So those are `patient`: a try can outlast the timeout, as on a slow link. */
    constructor(cluster, transport, timeout, logger, habits = {}) {
        this.cluster = cluster;
        this.transport = transport;
        this.timeout = timeout;
        this.logger = logger;
        this.habits = habits;
        /** When a node last answered a poll. */
        this.polledAt = -Infinity;
        /** The calls of waitFor that a node may hold. */
        this.waits = { task: 0, set: 0 };
        this.warnedAt = -Infinity;
        this.warnedOf = new Set();
        // Apart, so that polling holds up no other call. Long waits would hold their turns, so they take none; their callers limit them.
        this.turns = { poll: new turns_js_1.Turns(16), look: new turns_js_1.Turns(16), change: new turns_js_1.Turns(32), wait: new turns_js_1.Turns(Infinity) };
        this.changes = new Set();
        /** For the warnings of nodes, and a handler's harmless mistakes. A keeper passes them on to its client. */
        this.warnOnce = (reason, text) => {
            if (this.warnedOf.has(reason))
                return;
            this.warnedOf.add(reason);
            this.logger.warn(text);
        };
    }
    /** `path` follows /v1/. Throws a FilaError. */
    call(method, path, request, options = {}) {
        const kind = options.isPoll ? "poll" : method === "GET" || isWait(path) ? "look" : "change";
        const answer = this.repeat(this.turns[waitOf(path, request) ? "wait" : kind], method, path, request, options);
        return kind === "change" ? this.track(answer) : answer;
    }
    /** Lets flush() wait for a change that takes more than one call. */
    track(change) {
        const forget = () => this.changes.delete(change);
        this.changes.add(change);
        change.then(forget, forget);
        return change;
    }
    /** Until each change that has begun so far has its outcome. */
    async flush() {
        await Promise.allSettled(this.changes);
    }
    async repeat(turns, method, path, request, options) {
        const { signal, timeout = this.timeout } = options, wait = waitOf(path, request);
        let began = (0, timers_js_1.now)(), body = this.bodyFor(request), patience = TRY_TIMEOUT, maybeDone = false;
        const until = () => began + wait + timeout, unwatch = this.cluster.watch();
        const onDoubt = () => {
            maybeDone = !options.isPoll && !isWait(path); // a wait changes nothing
            options.onDoubt?.();
        };
        try {
            for (const nextPause = pauses();;) {
                let slowAt = Infinity;
                try {
                    return await this.inTurn(turns, until(), options, async (queuedFor) => {
                        if (options.isPoll && this.cluster.isReachable)
                            began += queuedFor;
                        const node = await this.cluster.choose(until(), signal);
                        if (options.hold)
                            await options.hold();
                        signal?.throwIfAborted();
                        if (options.onTry)
                            body = this.bodyFor(options.onTry());
                        const transfer = (body?.length ?? 0) / SLOWEST_BYTES_PER_MILLISECOND;
                        const overtime = this.habits.patient ? transfer + PAUSE_MOST : 0;
                        slowAt = (0, timers_js_1.now)() + patience + wait + transfer;
                        const limit = Math.min(slowAt + 3 * node.roundTrip, until() + overtime) - (0, timers_js_1.now)();
                        const answer = await this.attempt(node, method, `/v1/${path}`, body, limit, onDoubt, signal);
                        if (options.isPoll)
                            this.polledAt = (0, timers_js_1.now)();
                        (0, warnings_js_1.reportWarnings)(request, answer, this.habits.warnOnce ?? this.warnOnce);
                        return answer;
                    });
                }
                catch (error) {
                    signal?.throwIfAborted();
                    if (!(error instanceof errors_js_1.FilaError))
                        throw error;
                    options.onFailure?.(error);
                    if (dropRequestIds(error, options)) {
                        body = this.bodyFor(request);
                        continue;
                    }
                    if ((0, timers_js_1.now)() >= slowAt)
                        patience *= 2;
                    const delay = (0, exports.pauseAfter)(error, nextPause()), isLast = (0, timers_js_1.now)() + delay > began + wait + (0, exports.timeForRepeats)(timeout);
                    if (!error.temporary || options.endsWith?.(error) || isLast)
                        throw final(error, maybeDone, (0, timers_js_1.now)() - began);
                    if ((0, timers_js_1.now)() > began + wait + WARN_AFTER)
                        this.warn(error);
                    await (0, timers_js_1.sleep)(delay, signal);
                    if (!wait)
                        continue;
                    // Only the rest. Even a node with too many waits answers a call that has none left.
                    const rest = (0, encoding_js_1.durationOf)("wait", Math.max(0, began + wait - (0, timers_js_1.now)()));
                    if (WAIT_IN_QUERY.test(path))
                        path = path.replace(WAIT_IN_QUERY, (_, name) => name + rest);
                    else
                        body = JSON.stringify({ ...request, wait: rest });
                }
            }
        }
        finally {
            unwatch();
        }
    }
    /** Waits until there is a node to call, and then for a turn. `run` gets the length of the second wait. */
    async inTurn(turns, until, { signal, isPoll }, run) {
        signal?.throwIfAborted();
        await this.cluster.choose(until, signal);
        const queuedAt = (0, timers_js_1.now)();
        await turns.begin(isPoll ? Infinity : until - queuedAt, signal);
        try {
            return await run((0, timers_js_1.now)() - queuedAt);
        }
        finally {
            turns.end();
        }
    }
    bodyFor(request) {
        const body = request && JSON.stringify(request);
        if (body && body.length > BODY_MOST)
            throw (0, errors_js_1.invalid)(`the request is too large: it has over ${BODY_MOST >> 20} MiB`);
        return body;
    }
    async attempt(node, method, path, body, limit, onDoubt, signal) {
        const exchange = this.transport.send({ url: node.url, method, path, body, cluster: this.cluster.id, lane: "call" });
        const why = () => node.status?.leader_id === 0 ? "has no leader" : "does not answer in time";
        const abort = () => exchange.abort((0, errors_js_1.unavailable)(`${node.url} ${why()}`, true));
        const cancel = (0, timers_js_1.deadline)(limit, abort);
        let isAnswered = false;
        node.calls.set(exchange, (0, timers_js_1.now)());
        signal?.addEventListener("abort", abort);
        try {
            const answer = await exchange.answer;
            isAnswered = true;
            this.cluster.answered(node, answer.leader);
            return (0, errors_js_1.bodyOf)(node, answer, listIn(path));
        }
        catch (caught) {
            const error = caught;
            if (error.maybeDone)
                onDoubt();
            if (error.code === "UNAUTHENTICATED" || error.code === "PERMISSION_DENIED")
                error.temporary = !!exchange.mayPassNow?.();
            const isAtFault = error.reason === "WRONG_CLUSTER" || (error.code === "UNAVAILABLE" && !(isAnswered && error.reason));
            if (isAtFault && !signal?.aborted)
                this.cluster.failed(node, error);
            throw error;
        }
        finally {
            if (exchange.repeated)
                onDoubt();
            cancel();
            node.calls.delete(exchange);
            signal?.removeEventListener("abort", abort);
        }
    }
    warn(error) {
        if ((0, timers_js_1.now)() < this.warnedAt + WARNINGS_APART)
            return;
        this.warnedAt = (0, timers_js_1.now)();
        this.logger.warn(`fila: calls have to wait: ${error.message}`);
    }
}
exports.Calls = Calls;
/** Returns the function that gives the next pause between tries. */
function pauses() {
    let count = 0;
    return () => Math.min(PAUSE_FIRST * 1.5 ** count++, PAUSE_MOST);
}
exports.pauses = pauses;
const pauseAfter = (error, pause) => Math.max((0, timers_js_1.jitter)(pause), Math.min(error.retryAfter, RETRY_AFTER_MOST));
exports.pauseAfter = pauseAfter;
/** During an upgrade, a node of 0.6.0 refuses the field over HTTP, though it ignores it over gRPC. Returns whether to try again. */
function dropRequestIds(error, { identified = [] }) {
    if (!error.message.includes('"request_id" is no field') || !identified.some((part) => part.request_id))
        return false;
    for (const part of identified)
        part.request_id = undefined;
    return true;
}
/** How long the node may take on purpose. It accepts a duration in both of these forms. */
function waitOf(path, request) {
    const asked = WAIT_IN_QUERY.exec(path)?.[2] ?? request?.wait;
    const wait = typeof asked === "string" ? (0, encoding_js_1.millisecondsIn)(asked) : (asked?.seconds ?? 0) * 1000 + (asked?.nanos ?? 0) / 1e6;
    return wait > 0 && wait <= WAIT_MOST ? wait : 0;
}
/** By its path, because that is all that Client.call gets from the user. */
const isWait = (path) => path.includes(":wait") || (path.startsWith("sets/") && WAIT_IN_QUERY.test(path));
/** The list that a node's answer has, unlike the JSON of some other service behind the same proxy. */
const listIn = (path) => /tasks:dequeue/.test(path) ? "tasks" : /tasks:(batch|ack|nack|extend|settle)$/.test(path) ? "results" : undefined;
/** A later try would be cut off, which turns a clear refusal into an unknown outcome. */
const timeForRepeats = (timeout) => timeout - Math.min(timeout / 5, LAST_TRY);
exports.timeForRepeats = timeForRepeats;
/** The error for the caller, who needs to know about all tries. */
function final(error, maybeDone, milliseconds) {
    const provesNothingDone = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "UNIMPLEMENTED"].includes(error.code);
    const doubt = maybeDone ? "the call may have taken effect; its last try failed: " : "";
    const message = error.temporary ? `gave up after ${(milliseconds / 1000).toFixed(1)} s: ${doubt}${error.message}` : error.message;
    return new errors_js_1.FilaError(message, error.code, { ...error, message, maybeDone: maybeDone && !provesNothingDone });
}
exports.final = final;
/** The items of all pages of a list. */
async function listAll(calls, path, field) {
    const items = [];
    let token = "";
    do {
        const query = `page_size=1000&payloads=text&page_token=${encodeURIComponent(token)}`;
        const page = await calls.call("GET", `${path}?${query}`);
        items.push(...page[field]);
        token = page.next_page_token;
    } while (token);
    return items;
}
exports.listAll = listAll;
/** "Not found" is no error after a try whose answer was lost, because that one has deleted it. */
async function remove(calls, path) {
    try {
        await calls.call("DELETE", path);
    }
    catch (error) {
        if (!(error instanceof errors_js_1.FilaError && error.code === "NOT_FOUND" && error.maybeDone))
            throw error;
    }
}
exports.remove = remove;

import { durationOf, millisecondsIn } from "./encoding.js";
import { bodyOf, FilaError, invalid, unavailable } from "./errors.js";
import { deadline, jitter, now, sleep } from "./timers.js";
import { Turns } from "./turns.js";
import { reportWarnings } from "./warnings.js";
const TRY_TIMEOUT = 5000;
const PAUSE_FIRST = 10, PAUSE_MOST = 500, RETRY_AFTER_MOST = 1000;
const LAST_TRY = 250;
const WAIT_MOST = 60000;
const SLOWEST_BYTES_PER_MILLISECOND = 8;
const BODY_MOST = 12 << 20;
const WAIT_IN_QUERY = /([?&]wait=)([\d.]+s)/;
const WARN_AFTER = 1000, WARNINGS_APART = 10000;
export class Calls {
    constructor(cluster, transport, timeout, logger, habits = {}) {
        this.cluster = cluster;
        this.transport = transport;
        this.timeout = timeout;
        this.logger = logger;
        this.habits = habits;
        this.polledAt = -Infinity;
        this.waits = { task: 0, set: 0 };
        this.warnedAt = -Infinity;
        this.warnedOf = new Set();
        this.turns = { poll: new Turns(16), look: new Turns(16), change: new Turns(32), wait: new Turns(Infinity) };
        this.changes = new Set();
        this.warnOnce = (reason, text) => {
            if (this.warnedOf.has(reason))
                return;
            this.warnedOf.add(reason);
            this.logger.warn(text);
        };
    }
    call(method, path, request, options = {}) {
        const kind = options.isPoll ? "poll" : method === "GET" || isWait(path) ? "look" : "change";
        const answer = this.repeat(this.turns[waitOf(path, request) ? "wait" : kind], method, path, request, options);
        return kind === "change" ? this.track(answer) : answer;
    }
    track(change) {
        const forget = () => this.changes.delete(change);
        this.changes.add(change);
        change.then(forget, forget);
        return change;
    }
    async flush() {
        await Promise.allSettled(this.changes);
    }
    async repeat(turns, method, path, request, options) {
        const { signal, timeout = this.timeout } = options, wait = waitOf(path, request);
        let began = now(), body = this.bodyFor(request), patience = TRY_TIMEOUT, maybeDone = false;
        const until = () => began + wait + timeout, unwatch = this.cluster.watch();
        const onDoubt = () => {
            maybeDone = !options.isPoll && !isWait(path);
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
                        slowAt = now() + patience + wait + transfer;
                        const limit = Math.min(slowAt + 3 * node.roundTrip, until() + overtime) - now();
                        const answer = await this.attempt(node, method, `/v1/${path}`, body, limit, onDoubt, signal);
                        if (options.isPoll)
                            this.polledAt = now();
                        reportWarnings(request, answer, this.habits.warnOnce ?? this.warnOnce);
                        return answer;
                    });
                }
                catch (error) {
                    signal?.throwIfAborted();
                    if (!(error instanceof FilaError))
                        throw error;
                    options.onFailure?.(error);
                    if (dropRequestIds(error, options)) {
                        body = this.bodyFor(request);
                        continue;
                    }
                    if (now() >= slowAt)
                        patience *= 2;
                    const delay = pauseAfter(error, nextPause()), isLast = now() + delay > began + wait + timeForRepeats(timeout);
                    if (!error.temporary || options.endsWith?.(error) || isLast)
                        throw final(error, maybeDone, now() - began);
                    if (now() > began + wait + WARN_AFTER)
                        this.warn(error);
                    await sleep(delay, signal);
                    if (!wait)
                        continue;
                    const rest = durationOf("wait", Math.max(0, began + wait - now()));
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
    async inTurn(turns, until, { signal, isPoll }, run) {
        signal?.throwIfAborted();
        await this.cluster.choose(until, signal);
        const queuedAt = now();
        await turns.begin(isPoll ? Infinity : until - queuedAt, signal);
        try {
            return await run(now() - queuedAt);
        }
        finally {
            turns.end();
        }
    }
    bodyFor(request) {
        const body = request && JSON.stringify(request);
        if (body && body.length > BODY_MOST)
            throw invalid(`the request is too large: it has over ${BODY_MOST >> 20} MiB`);
        return body;
    }
    async attempt(node, method, path, body, limit, onDoubt, signal) {
        const exchange = this.transport.send({ url: node.url, method, path, body, cluster: this.cluster.id, lane: "call" });
        const why = () => node.status?.leader_id === 0 ? "has no leader" : "does not answer in time";
        const abort = () => exchange.abort(unavailable(`${node.url} ${why()}`, true));
        const cancel = deadline(limit, abort);
        let isAnswered = false;
        node.calls.set(exchange, now());
        signal?.addEventListener("abort", abort);
        try {
            const answer = await exchange.answer;
            isAnswered = true;
            this.cluster.answered(node, answer.leader);
            return bodyOf(node, answer, listIn(path));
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
        if (now() < this.warnedAt + WARNINGS_APART)
            return;
        this.warnedAt = now();
        this.logger.warn(`fila: calls have to wait: ${error.message}`);
    }
}
export function pauses() {
    let count = 0;
    return () => Math.min(PAUSE_FIRST * 1.5 ** count++, PAUSE_MOST);
}
export const pauseAfter = (error, pause) => Math.max(jitter(pause), Math.min(error.retryAfter, RETRY_AFTER_MOST));
function dropRequestIds(error, { identified = [] }) {
    if (!error.message.includes('"request_id" is no field') || !identified.some((part) => part.request_id))
        return false;
    for (const part of identified)
        part.request_id = undefined;
    return true;
}
function waitOf(path, request) {
    const asked = WAIT_IN_QUERY.exec(path)?.[2] ?? request?.wait;
    const wait = typeof asked === "string" ? millisecondsIn(asked) : (asked?.seconds ?? 0) * 1000 + (asked?.nanos ?? 0) / 1e6;
    return wait > 0 && wait <= WAIT_MOST ? wait : 0;
}
const isWait = (path) => path.includes(":wait") || (path.startsWith("sets/") && WAIT_IN_QUERY.test(path));
const listIn = (path) => /tasks:dequeue/.test(path) ? "tasks" : /tasks:(batch|ack|nack|extend|settle)$/.test(path) ? "results" : undefined;
export const timeForRepeats = (timeout) => timeout - Math.min(timeout / 5, LAST_TRY);
export function final(error, maybeDone, milliseconds) {
    const provesNothingDone = ["INVALID_ARGUMENT", "ALREADY_EXISTS", "UNIMPLEMENTED"].includes(error.code);
    const doubt = maybeDone ? "the call may have taken effect; its last try failed: " : "";
    const message = error.temporary ? `gave up after ${(milliseconds / 1000).toFixed(1)} s: ${doubt}${error.message}` : error.message;
    return new FilaError(message, error.code, { ...error, message, maybeDone: maybeDone && !provesNothingDone });
}
export async function listAll(calls, path, field) {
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
export async function remove(calls, path) {
    try {
        await calls.call("DELETE", path);
    }
    catch (error) {
        if (!(error instanceof FilaError && error.code === "NOT_FOUND" && error.maybeDone))
            throw error;
    }
}

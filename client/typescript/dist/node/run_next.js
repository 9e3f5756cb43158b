"use strict";
// Runs one task for testing.ts, with the parts of a worker but without its keeper.
Object.defineProperty(exports, "__esModule", { value: true });
exports.runNext = void 0;
const node_async_hooks_1 = require("node:async_hooks");
const attempt_js_1 = require("./attempt.js");
const encoding_js_1 = require("./encoding.js");
const ids_js_1 = require("./ids.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const settler_js_1 = require("./settler.js");
const timers_js_1 = require("./timers.js");
const verdicts_js_1 = require("./verdicts.js");
const worker_js_1 = require("./worker.js");
const LEASE = 12 * 3600 * 1000; // nothing extends it, and a handler may stand in a debugger
const RETRY = 24 * 3600 * 1000; // so that the speed of a test does not decide whether a failed task runs again
/** Returns whether a task was ready. It comes through `calls`; the queue's own client only lends its hooks and its logger. */
async function runNext(calls, queue, handler) {
    const { tasks: [leased] } = await calls.call("POST", `queues/${queue.name}/tasks:dequeue?payloads=text`, { lease_duration: (0, encoding_js_1.durationOf)("lease", LEASE), worker_id: "test", request_id: (0, ids_js_1.newId)() });
    if (!leased)
        return false;
    const { hooks, calls: { logger, warnOnce } } = queue["client"];
    const verdicts = new verdicts_js_1.Verdicts(calls, queue.name);
    const attempt = new attempt_js_1.Attempt(leased, { queue: queue.name, format: queue.format, verdicts, logger, warnOnce, report: () => undefined });
    const limit = (0, encoding_js_1.millisecondsIn)(leased.time_limit), errors = [];
    const expire = () => attempt.abort(new Error(`task ${attempt.id} has exceeded its time limit of ${limit / 1000} s`));
    const timer = limit ? (0, timers_js_1.after)(limit, expire) : undefined;
    const outcome = await new node_async_hooks_1.AsyncResource("FilaTask").runInAsyncScope(() => (0, worker_js_1.runHandler)(attempt, handler, hooks, logger)).then((value) => attempt.succeeded(value), async (error) => {
        errors.push(error);
        await attempt.saving;
        return attempt.failed(error);
    });
    (0, timers_js_1.cancel)(timer);
    if (outcome.kind === "failed" && !outcome.nack.reject) {
        Object.assign(outcome.nack, { delay: (0, encoding_js_1.durationOf)("delay", Math.max((0, encoding_js_1.millisecondsIn)(outcome.nack.delay), RETRY)), backoff: false });
    }
    const problem = await settle(calls, queue.name, leased, outcome);
    attempt.signal.throwIfAborted();
    if (errors.length)
        throw errors[0];
    if (outcome.kind === "failed")
        throw new Error(`task ${attempt.id} was handled, but ${outcome.nack.reason}`);
    if (problem)
        throw new Error(problem);
    return true;
}
exports.runNext = runNext;
/** Returns the first problem that a worker would log. As a stopping one, it does not wait for room in a full queue. */
async function settle(calls, queue, { task_id: id, lease_token: token }, outcome) {
    const problems = [], note = (text) => void problems.push(text);
    const watched = { call: calls.call.bind(calls), logger: { warn: note, error: note } };
    const lease = { id, token, claims: (0, keeper_messages_js_1.sharedCells)(1), index: 0, beginBy: Infinity, due: Infinity, until: Infinity, isSettling: false };
    const stopping = new AbortController();
    stopping.abort();
    const settler = new settler_js_1.Settler(watched, queue, new Map([[token, lease]]), stopping.signal);
    settler.add([outcome]);
    await settler.finish(calls.timeout);
    return problems[0];
}

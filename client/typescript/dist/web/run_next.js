import { AsyncResource } from "node:async_hooks";
import { Attempt } from "./attempt.js";
import { durationOf, millisecondsIn } from "./encoding.js";
import { newId } from "./ids.js";
import { sharedCells } from "./keeper_messages.js";
import { Settler } from "./settler.js";
import { after, cancel } from "./timers.js";
import { Verdicts } from "./verdicts.js";
import { runHandler } from "./worker.js";
const LEASE = 12 * 3600 * 1000;
const RETRY = 24 * 3600 * 1000;
export async function runNext(calls, queue, handler) {
    const { tasks: [leased] } = await calls.call("POST", `queues/${queue.name}/tasks:dequeue?payloads=text`, { lease_duration: durationOf("lease", LEASE), worker_id: "test", request_id: newId() });
    if (!leased)
        return false;
    const { hooks, calls: { logger, warnOnce } } = queue["client"];
    const verdicts = new Verdicts(calls, queue.name);
    const attempt = new Attempt(leased, { queue: queue.name, format: queue.format, verdicts, logger, warnOnce, report: () => undefined });
    const limit = millisecondsIn(leased.time_limit), errors = [];
    const expire = () => attempt.abort(new Error(`task ${attempt.id} has exceeded its time limit of ${limit / 1000} s`));
    const timer = limit ? after(limit, expire) : undefined;
    const outcome = await new AsyncResource("FilaTask").runInAsyncScope(() => runHandler(attempt, handler, hooks, logger)).then((value) => attempt.succeeded(value), async (error) => {
        errors.push(error);
        await attempt.saving;
        return attempt.failed(error);
    });
    cancel(timer);
    if (outcome.kind === "failed" && !outcome.nack.reject) {
        Object.assign(outcome.nack, { delay: durationOf("delay", Math.max(millisecondsIn(outcome.nack.delay), RETRY)), backoff: false });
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
async function settle(calls, queue, { task_id: id, lease_token: token }, outcome) {
    const problems = [], note = (text) => void problems.push(text);
    const watched = { call: calls.call.bind(calls), logger: { warn: note, error: note } };
    const lease = { id, token, claims: sharedCells(1), index: 0, beginBy: Infinity, due: Infinity, until: Infinity, isSettling: false };
    const stopping = new AbortController();
    stopping.abort();
    const settler = new Settler(watched, queue, new Map([[token, lease]]), stopping.signal);
    settler.add([outcome]);
    await settler.finish(calls.timeout);
    return problems[0];
}

"use strict";
// One queue, with the types of its payloads and results.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Queue = void 0;
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const options_js_1 = require("./options.js");
const results_js_1 = require("./results.js");
const settings_js_1 = require("./settings.js");
const tasks_js_1 = require("./tasks.js");
const waits_js_1 = require("./waits.js");
const prepared = new WeakSet(); // by Queue.task(); as a payload, such a task would lose its options
const CALL_IDS = 1000;
class Queue {
    /** @internal */
    constructor(client, name, options) {
        this.client = client;
        const { format = "json" } = (0, options_js_1.checked)("a queue", options, { format: (0, options_js_1.oneOf)("json", "text", "bytes") });
        [this.name, this.format, this.path] = [(0, encoding_js_1.nameOf)("queue", name), format, `queues/${name}`];
    }
    /** Adds a task, and resolves when a majority of the nodes has it on disk. Calls that overlap share a request. */
    async enqueue(data, options) {
        return this.client.enqueue(this.prepare(data, options));
    }
    /** Adds any number of tasks with the same options, in order. If some are refused, it throws a BatchError. */
    async enqueueMany(items, options) {
        return this.client.enqueueMany((0, tasks_js_1.listOf)(items, (data) => this.prepare(data, options)));
    }
    /** Only prepares a task: for Client.enqueueMany, a set, a schedule, or a handler's addNext. */
    task(data, options) {
        const task = this.prepare(data, options);
        prepared.add(task);
        return task;
    }
    prepare(data, options) {
        if (prepared.has(Object(data)))
            throw new TypeError("a queue takes payloads; give tasks from queue.task() to client.enqueue or client.enqueueMany");
        return { queue: this.name, payload: (0, encoding_js_1.encode)(data, this.format), options: (0, tasks_js_1.copyOf)(options) };
    }
    /** Waits until the task has ended, and returns its handler's result. Throws TaskFailed, ResultLost or NotDone. */
    async wait(task, options) {
        const id = this.idOf(task), { calls } = this.client;
        const answer = await (0, waits_js_1.waitFor)(calls, options, {
            kind: "task",
            about: `task ${id}`,
            ask: (wait, given) => calls.call("POST", `${this.path}/tasks:wait?payloads=text`, { task_id: id, wait }, given),
            hasEnded: ({ end }) => ["done", "dead", "cancelled"].includes((0, encoding_js_1.wordIn)(end)),
        });
        const end = (0, encoding_js_1.wordIn)(answer.end), why = answer.reason && `: ${answer.reason}`;
        if (end === "done") {
            const { result, problem } = (0, results_js_1.resultIn)(answer, this.format, `client.queue("${this.name}"`);
            if (problem)
                throw (0, results_js_1.lost)(id, problem);
            return result;
        }
        if (end === "dead")
            throw new errors_js_1.TaskFailed(`task ${id} failed for good${why}`, end);
        if (answer.replaced_by)
            throw new errors_js_1.TaskFailed(`task ${id} was replaced by task ${answer.replaced_by}`, "cancelled", answer.replaced_by);
        if (end === "cancelled")
            throw new errors_js_1.TaskFailed(`task ${id} was cancelled${why}`, end);
        throw new errors_js_1.NotDone(`task ${id} has not ended within ${options?.timeout} ms`);
    }
    /** Does not wait. Undefined once the queue has forgotten the task. It needs the permission `status`. */
    async status(task) {
        const path = `${this.path}/statuses/-?payloads=text&task_id=${encodeURIComponent(this.idOf(task))}`;
        const found = await unlessUnknown(this.client.calls.call("GET", path));
        if (!found)
            return undefined;
        const state = (0, encoding_js_1.wordIn)(found.state).replace("acked", "done"), report = found.progress;
        const ending = state === "done" ? (0, results_js_1.resultIn)(found, this.format, `client.queue("${this.name}"`) : {};
        const status = {
            state, attempt: found.attempt, reason: ending.problem || found.reason, replacedBy: found.replaced_by ?? "",
            enqueuedAt: (0, encoding_js_1.dateIn)(found.enqueue_time), dueAt: (0, encoding_js_1.dateIn)(found.due_time), endedAt: (0, encoding_js_1.dateIn)(found.end_time),
            progress: report && { done: (0, encoding_js_1.exact)(report.done), total: (0, encoding_js_1.exact)(report.total), note: report.note },
            result: ending.result,
        };
        const get = () => {
            throw (0, results_js_1.lost)(this.idOf(task), ending.problem);
        };
        // Not enumerable, so that a program can still log the status, or send it on.
        return ending.problem ? Object.defineProperty(status, "result", { get, enumerable: false }) : status;
    }
    /** Cancels these tasks, and returns how many had not ended. An empty list cancels none. It needs `admin`. */
    async cancel(tasks) {
        return this.client.calls.track(this.cancelAll((Array.isArray(tasks) ? tasks : [tasks]).map((task) => this.idOf(task))));
    }
    async cancelAll(ids) {
        let cancelled = 0;
        for (let first = 0; first < ids.length; first += CALL_IDS) {
            const selection = { task_ids: ids.slice(first, first + CALL_IDS) };
            const answer = await unlessUnknown(this.client.calls.call("POST", `${this.path}/tasks:cancel`, { selection }));
            cancelled += Number(answer?.cancelled ?? 0);
        }
        return cancelled;
    }
    /** Undefined until the queue has had a task or a setting. It needs `monitor` or `admin`. */
    async stats() {
        const found = await unlessUnknown(this.client.calls.call("GET", this.path));
        return found && {
            ready: Number(found.ready), leased: Number(found.leased), delayed: Number(found.delayed), dead: Number(found.dead),
            ...found.retrying && { retrying: Number(found.retrying) }, settings: (0, settings_js_1.settingsIn)(found.settings),
        };
    }
    /** Changes these settings, and returns all. Null restores a default. It creates the queue if necessary, and needs `admin`. */
    async configure(changes) {
        return this.client.calls.track(this.change(changes));
    }
    async change(changes) {
        const calls = this.client.calls, { body, mask } = (0, settings_js_1.updateOf)(changes);
        const update = () => mask ? calls.call("PATCH", `${this.path}?update_mask=${mask}`, body) : calls.call("GET", this.path);
        const found = await unlessUnknown(update());
        if (found)
            return (0, settings_js_1.settingsIn)(found.settings);
        await calls.call("POST", "queues", { queue: this.name }).catch((error) => {
            if (!(0, errors_js_1.hasReason)(error, "QUEUE_DIFFERS"))
                throw error; // otherwise somebody was faster
        });
        return (0, settings_js_1.settingsIn)((await update()).settings);
    }
    idOf(task) {
        if (!task || typeof task !== "object")
            return (0, tasks_js_1.labelOf)("a task's id", task);
        if (task.queue !== this.name)
            throw new TypeError(`this receipt is of queue ${task.queue}, not of ${this.name}`);
        return (0, tasks_js_1.labelOf)("a task's id", task.id);
    }
}
exports.Queue = Queue;
(0, options_js_1.limitArguments)(Queue.prototype, { enqueue: 2, enqueueMany: 2, task: 2, wait: 2, status: 1, cancel: 1, stats: 0, configure: 1 });
async function unlessUnknown(call) {
    try {
        return await call;
    }
    catch (error) {
        if ((0, errors_js_1.hasReason)(error, "QUEUE_NOT_FOUND", "TASK_NOT_FOUND"))
            return undefined;
        throw error;
    }
}

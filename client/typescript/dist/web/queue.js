import { dateIn, encode, exact, nameOf, wordIn } from "./encoding.js";
import { hasReason, NotDone, TaskFailed } from "./errors.js";
import { checked, limitArguments, oneOf } from "./options.js";
import { lost, resultIn } from "./results.js";
import { settingsIn, updateOf } from "./settings.js";
import { copyOf, labelOf, listOf } from "./tasks.js";
import { waitFor } from "./waits.js";
const prepared = new WeakSet();
const CALL_IDS = 1000;
export class Queue {
    constructor(client, name, options) {
        this.client = client;
        const { format = "json" } = checked("a queue", options, { format: oneOf("json", "text", "bytes") });
        [this.name, this.format, this.path] = [nameOf("queue", name), format, `queues/${name}`];
    }
    async enqueue(data, options) {
        return this.client.enqueue(this.prepare(data, options));
    }
    async enqueueMany(items, options) {
        return this.client.enqueueMany(listOf(items, (data) => this.prepare(data, options)));
    }
    task(data, options) {
        const task = this.prepare(data, options);
        prepared.add(task);
        return task;
    }
    prepare(data, options) {
        if (prepared.has(Object(data)))
            throw new TypeError("a queue takes payloads; give tasks from queue.task() to client.enqueue or client.enqueueMany");
        return { queue: this.name, payload: encode(data, this.format), options: copyOf(options) };
    }
    async wait(task, options) {
        const id = this.idOf(task), { calls } = this.client;
        const answer = await waitFor(calls, options, {
            kind: "task",
            about: `task ${id}`,
            ask: (wait, given) => calls.call("POST", `${this.path}/tasks:wait?payloads=text`, { task_id: id, wait }, given),
            hasEnded: ({ end }) => ["done", "dead", "cancelled"].includes(wordIn(end)),
        });
        const end = wordIn(answer.end), why = answer.reason && `: ${answer.reason}`;
        if (end === "done") {
            const { result, problem } = resultIn(answer, this.format, `client.queue("${this.name}"`);
            if (problem)
                throw lost(id, problem);
            return result;
        }
        if (end === "dead")
            throw new TaskFailed(`task ${id} failed for good${why}`, end);
        if (answer.replaced_by)
            throw new TaskFailed(`task ${id} was replaced by task ${answer.replaced_by}`, "cancelled", answer.replaced_by);
        if (end === "cancelled")
            throw new TaskFailed(`task ${id} was cancelled${why}`, end);
        throw new NotDone(`task ${id} has not ended within ${options?.timeout} ms`);
    }
    async status(task) {
        const path = `${this.path}/statuses/-?payloads=text&task_id=${encodeURIComponent(this.idOf(task))}`;
        const found = await unlessUnknown(this.client.calls.call("GET", path));
        if (!found)
            return undefined;
        const state = wordIn(found.state).replace("acked", "done"), report = found.progress;
        const ending = state === "done" ? resultIn(found, this.format, `client.queue("${this.name}"`) : {};
        const status = {
            state, attempt: found.attempt, reason: ending.problem || found.reason, replacedBy: found.replaced_by ?? "",
            enqueuedAt: dateIn(found.enqueue_time), dueAt: dateIn(found.due_time), endedAt: dateIn(found.end_time),
            progress: report && { done: exact(report.done), total: exact(report.total), note: report.note },
            result: ending.result,
        };
        const get = () => {
            throw lost(this.idOf(task), ending.problem);
        };
        return ending.problem ? Object.defineProperty(status, "result", { get, enumerable: false }) : status;
    }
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
    async stats() {
        const found = await unlessUnknown(this.client.calls.call("GET", this.path));
        return found && {
            ready: Number(found.ready), leased: Number(found.leased), delayed: Number(found.delayed), dead: Number(found.dead),
            ...found.retrying && { retrying: Number(found.retrying) }, settings: settingsIn(found.settings),
        };
    }
    async configure(changes) {
        return this.client.calls.track(this.change(changes));
    }
    async change(changes) {
        const calls = this.client.calls, { body, mask } = updateOf(changes);
        const update = () => mask ? calls.call("PATCH", `${this.path}?update_mask=${mask}`, body) : calls.call("GET", this.path);
        const found = await unlessUnknown(update());
        if (found)
            return settingsIn(found.settings);
        await calls.call("POST", "queues", { queue: this.name }).catch((error) => {
            if (!hasReason(error, "QUEUE_DIFFERS"))
                throw error;
        });
        return settingsIn((await update()).settings);
    }
    idOf(task) {
        if (!task || typeof task !== "object")
            return labelOf("a task's id", task);
        if (task.queue !== this.name)
            throw new TypeError(`this receipt is of queue ${task.queue}, not of ${this.name}`);
        return labelOf("a task's id", task.id);
    }
}
limitArguments(Queue.prototype, { enqueue: 2, enqueueMany: 2, task: 2, wait: 2, status: 1, cancel: 1, stats: 0, configure: 1 });
async function unlessUnknown(call) {
    try {
        return await call;
    }
    catch (error) {
        if (hasReason(error, "QUEUE_NOT_FOUND", "TASK_NOT_FOUND"))
            return undefined;
        throw error;
    }
}

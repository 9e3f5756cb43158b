"use strict";
// What a client can do in every runtime. index.ts adds workers.
Object.defineProperty(exports, "__esModule", { value: true });
exports.clientOptions = exports.PRODUCER_OPTIONS = exports.Producer = void 0;
const batches_js_1 = require("./batches.js");
const calls_js_1 = require("./calls.js");
const cluster_js_1 = require("./cluster.js");
const errors_js_1 = require("./errors.js");
const hooks_js_1 = require("./hooks.js");
const options_js_1 = require("./options.js");
const queue_js_1 = require("./queue.js");
const schedules_js_1 = require("./schedules.js");
const sets_js_1 = require("./sets.js");
const tasks_js_1 = require("./tasks.js");
const HOOK_METHODS = ["aroundEnqueue", "aroundHandler"];
class Producer {
    /** @internal */
    constructor(urls, transport, habits, options) {
        const { timeout = 30000, hooks = [], logger = console } = options;
        this.hooks = [...hooks];
        if (!this.hooks.every(isHook))
            throw new TypeError("a hook must be an object with the method aroundEnqueue, aroundHandler or both");
        this.calls = new calls_js_1.Calls(new cluster_js_1.Cluster(urls, transport, habits), transport, timeout, harmless(logger));
        this.batches = new batches_js_1.Batches(this.calls);
        this.sets = new sets_js_1.Sets(this.calls, this.hooks);
        this.schedules = new schedules_js_1.Schedules(this.calls);
    }
    /** The cluster creates a queue with its first task. */
    queue(name, options) {
        return new queue_js_1.Queue(this, name, options);
    }
    /** As Queue.enqueue, for a task from Queue.task(). */
    async enqueue(task) {
        task = (0, tasks_js_1.checkedTask)(task);
        const add = () => this.batches.add(task);
        return this.calls.track(this.hooks.length ? (0, hooks_js_1.aroundEnqueue)(this.hooks, this.calls.logger, [task], add) : add());
    }
    /**
     * Adds any number of tasks from Queue.task(), to any queues. If some are refused, it adds the others, and throws a
     * BatchError. With `atomic`, it adds all or none, up to 1,000, and throws the error of one that is refused.
     */
    async enqueueMany(tasks, options) {
        const { atomic } = (0, options_js_1.checked)("client.enqueueMany", options, { atomic: options_js_1.FLAG });
        const all = (0, tasks_js_1.listOf)(tasks, tasks_js_1.checkedTask);
        return this.calls.track((0, hooks_js_1.aroundEnqueue)(this.hooks, this.calls.logger, all, async () => {
            if (atomic)
                return this.batches.addAtomically(all);
            const outcomes = await this.batches.addMany(all);
            if (outcomes.every(batches_js_1.isReceipt))
                return outcomes;
            throw new errors_js_1.BatchError(outcomes.map((each) => (0, batches_js_1.isReceipt)(each) ? each : undefined), outcomes.map((each) => (0, batches_js_1.isReceipt)(each) ? undefined : each));
        }));
    }
    /**
     * Makes any other call of the HTTP API, such as call("POST", "queues/mail:pause", {}). It is repeated like the others,
     * so give a new task, a dequeue, a purge or a redrive a request_id.
     *
     * A request's `wait` is added to the client's timeout. Each such call takes a connection, so use queue.wait for many tasks.
     * close() waits for a dequeue to end.
     */
    async call(method, path, request) {
        if (/^(GET|DELETE)$/i.test(method) && Object.keys(request ?? {}).length)
            throw new TypeError(`${method} takes its fields in the path, after a "?"`);
        return this.calls.call(method, path.replace(/^\/?(v1\/)?/, ""), request);
    }
    /** Waits for the enqueues and other changes that have begun, and closes the connections. A program can also end without it. */
    async close() {
        await this.calls.flush();
        this.calls.cluster.close();
    }
}
exports.Producer = Producer;
(0, options_js_1.limitArguments)(Producer.prototype, { queue: 2, enqueue: 1, enqueueMany: 2, call: 3, close: 0 });
/** A logger that fails, at once or later, must not fail the work. */
function harmless(logger) {
    const write = async (level, message) => (logger[level] ?? logger.warn).call(logger, message);
    const at = (level) => (message) => void write(level, message).catch(() => undefined);
    return { warn: at("warn"), error: at("error") };
}
/** It can have state and helpers, but they must be of use to one of the two methods. */
function isHook(hook) {
    if (!["Object", "Module"].includes((0, options_js_1.tagOf)(hook)) && !HOOK_METHODS.some((name) => hook?.[name]))
        return false;
    const names = [hook, Object.getPrototypeOf(hook) ?? {}].flatMap(Object.getOwnPropertyNames).filter((name) => !(name in {}));
    if (!HOOK_METHODS.some((name) => name in hook))
        return names.length === 0;
    return names.every((name) => !/^around./.test(name) || !hook[name] || (HOOK_METHODS.includes(name) && typeof hook[name] === "function"));
}
/** @internal */
exports.PRODUCER_OPTIONS = {
    servers: [(value) => typeof value === "string" || Array.isArray(value), "a string or a list"],
    token: options_js_1.TEXT,
    timeout: [(value) => typeof value === "number" && value > 0, "a number of milliseconds, above 0"],
    hooks: [(value) => Symbol.iterator in Object(value), "a list of objects with aroundEnqueue or aroundHandler"],
    logger: [(value) => typeof Object(value).warn === "function", "an object with warn and error, such as console"],
};
/** @internal */
function clientOptions(given, rules) {
    const [options] = (0, options_js_1.checkedArguments)("Client", given, 1);
    if (options && typeof options !== "object")
        throw new TypeError('a client takes its options as an object, such as {servers: "10.0.0.1:8080"}');
    return (0, options_js_1.checked)("a client", options, rules);
}
exports.clientOptions = clientOptions;

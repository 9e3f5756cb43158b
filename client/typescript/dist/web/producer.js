import { Batches, isReceipt } from "./batches.js";
import { Calls } from "./calls.js";
import { Cluster } from "./cluster.js";
import { BatchError } from "./errors.js";
import { aroundEnqueue } from "./hooks.js";
import { checked, checkedArguments, FLAG, limitArguments, tagOf, TEXT } from "./options.js";
import { Queue } from "./queue.js";
import { Schedules } from "./schedules.js";
import { Sets } from "./sets.js";
import { checkedTask, listOf } from "./tasks.js";
const HOOK_METHODS = ["aroundEnqueue", "aroundHandler"];
export class Producer {
    constructor(urls, transport, habits, options) {
        const { timeout = 30000, hooks = [], logger = console } = options;
        this.hooks = [...hooks];
        if (!this.hooks.every(isHook))
            throw new TypeError("a hook must be an object with the method aroundEnqueue, aroundHandler or both");
        this.calls = new Calls(new Cluster(urls, transport, habits), transport, timeout, harmless(logger));
        this.batches = new Batches(this.calls);
        this.sets = new Sets(this.calls, this.hooks);
        this.schedules = new Schedules(this.calls);
    }
    queue(name, options) {
        return new Queue(this, name, options);
    }
    async enqueue(task) {
        task = checkedTask(task);
        const add = () => this.batches.add(task);
        return this.calls.track(this.hooks.length ? aroundEnqueue(this.hooks, this.calls.logger, [task], add) : add());
    }
    async enqueueMany(tasks, options) {
        const { atomic } = checked("client.enqueueMany", options, { atomic: FLAG });
        const all = listOf(tasks, checkedTask);
        return this.calls.track(aroundEnqueue(this.hooks, this.calls.logger, all, async () => {
            if (atomic)
                return this.batches.addAtomically(all);
            const outcomes = await this.batches.addMany(all);
            if (outcomes.every(isReceipt))
                return outcomes;
            throw new BatchError(outcomes.map((each) => isReceipt(each) ? each : undefined), outcomes.map((each) => isReceipt(each) ? undefined : each));
        }));
    }
    async call(method, path, request) {
        if (/^(GET|DELETE)$/i.test(method) && Object.keys(request ?? {}).length)
            throw new TypeError(`${method} takes its fields in the path, after a "?"`);
        return this.calls.call(method, path.replace(/^\/?(v1\/)?/, ""), request);
    }
    async close() {
        await this.calls.flush();
        this.calls.cluster.close();
    }
}
limitArguments(Producer.prototype, { queue: 2, enqueue: 1, enqueueMany: 2, call: 3, close: 0 });
function harmless(logger) {
    const write = async (level, message) => (logger[level] ?? logger.warn).call(logger, message);
    const at = (level) => (message) => void write(level, message).catch(() => undefined);
    return { warn: at("warn"), error: at("error") };
}
function isHook(hook) {
    if (!["Object", "Module"].includes(tagOf(hook)) && !HOOK_METHODS.some((name) => hook?.[name]))
        return false;
    const names = [hook, Object.getPrototypeOf(hook) ?? {}].flatMap(Object.getOwnPropertyNames).filter((name) => !(name in {}));
    if (!HOOK_METHODS.some((name) => name in hook))
        return names.length === 0;
    return names.every((name) => !/^around./.test(name) || !hook[name] || (HOOK_METHODS.includes(name) && typeof hook[name] === "function"));
}
export const PRODUCER_OPTIONS = {
    servers: [(value) => typeof value === "string" || Array.isArray(value), "a string or a list"],
    token: TEXT,
    timeout: [(value) => typeof value === "number" && value > 0, "a number of milliseconds, above 0"],
    hooks: [(value) => Symbol.iterator in Object(value), "a list of objects with aroundEnqueue or aroundHandler"],
    logger: [(value) => typeof Object(value).warn === "function", "an object with warn and error, such as console"],
};
export function clientOptions(given, rules) {
    const [options] = checkedArguments("Client", given, 1);
    if (options && typeof options !== "object")
        throw new TypeError('a client takes its options as an object, such as {servers: "10.0.0.1:8080"}');
    return checked("a client", options, rules);
}

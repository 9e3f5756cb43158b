"use strict";
// The entry "fila/testing": a real node for a test, from filad or from Docker.
Object.defineProperty(exports, "__esModule", { value: true });
exports.TestNode = exports.worker = void 0;
const node_crypto_1 = require("node:crypto");
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const index_js_1 = require("./index.js");
const options_js_1 = require("./options.js");
const producer_js_1 = require("./producer.js");
const run_next_js_1 = require("./run_next.js");
const throwaway_js_1 = require("./throwaway.js");
const STARTS_MOST = 5; // another program can take a port between our check and the node's start
const WORDS = [(value) => Array.isArray(value) && value.every((word) => typeof word === "string"), "a list of strings"];
const UNFINISHED = ["READY", "DELAYED", "LEASED"].map((state) => `filter.states=TASK_STATE_${state}`).join("&");
/** Pairs a queue with its handler, for runTasks. The hooks of the queue's client apply, but that client is never called. */
function worker(queue, handler) {
    if (!queue?.format || typeof handler !== "function")
        throw new TypeError("worker() takes a queue from client.queue(), and a handler");
    return { queue, handler };
}
exports.worker = worker;
/** A cluster of one node, on 127.0.0.1. It acts on no other, and ends with this process, however that ends. */
class TestNode {
    /** @param client takes no address, certificate or token from the environment */
    constructor(node, client) {
        this.node = node;
        this.client = client;
        this.url = `http://${node.http}`;
    }
    /** Resolves when the node can serve. */
    static async start(options) {
        const rules = { filad: options_js_1.TEXT, image: options_js_1.TEXT, flags: WORDS, hooks: producer_js_1.PRODUCER_OPTIONS.hooks };
        const { filad, image, flags = [], hooks } = (0, options_js_1.checked)("a test node", options, rules);
        for (let starts = 1;; starts++) {
            const id = (0, node_crypto_1.randomInt)(1000, 1000000); // shows that the node at the port is ours
            const node = await throwaway_js_1.Throwaway.start(filad, image, [...flags, "--id", String(id)]);
            const clusterId = await node.until(() => clusterLedBy(id, node.http));
            if (clusterId) {
                const client = plainClient(node.http, { hooks });
                client.calls.cluster.only = clusterId;
                return new TestNode(node, client);
            }
            const problem = node.runs ? `does not answer at ${node.http}; Docker must run on this machine` : "has ended", log = await node.end();
            if (starts === STARTS_MOST || !log.includes("in use"))
                throw new Error(`the test node ${problem}: ${log}`);
        }
    }
    /** The queue's ready, delayed and running tasks, in the order in which they were added. It changes nothing. */
    async enqueued(queue) {
        const { name, format } = typeof queue === "string" ? this.client.queue(queue) : queue, found = [];
        for (let token = ""; token !== undefined;) {
            const query = `payloads=text&with_payload=true&page_size=1000&${UNFINISHED}&page_token=${encodeURIComponent(token)}`;
            const page = await this.call("GET", `queues/${name}/tasks?${query}`);
            found.push(...page?.tasks ?? []);
            token = page?.next_page_token || undefined;
        }
        return found.map((listed) => {
            const payload = (0, encoding_js_1.contentIn)(listed.payload_text, listed.payload);
            try {
                return { queue: name, payload, data: (0, encoding_js_1.decode)(payload, format), options: optionsOf(listed) };
            }
            catch (cause) {
                throw new TypeError(`task ${listed.task.task_id} does not have the format ${format}; give enqueued() a queue with another`, { cause });
            }
        });
    }
    /**
     * Runs the ready tasks of these workers, one at a time, and also those that they add. Returns how many have run. What a
     * handler throws ends the call and reaches the test, also Retry, Snooze and Reject. That task then waits for a day,
     * unless it is a dead letter. With `delayed`, it first makes the delayed tasks ready, and those that wait for another attempt.
     */
    async runTasks(workers, options) {
        const all = [workers].flat();
        if (!all.length || !all.every((each) => each?.handler))
            throw new TypeError("runTasks takes worker(queue, handler), or a list of those");
        const { delayed } = (0, options_js_1.checked)("runTasks", options, { delayed: options_js_1.FLAG });
        for (const { queue } of delayed ? all : []) {
            for (let page_token = ""; page_token !== undefined;) {
                const page = await this.call("POST", `queues/${queue.name}/tasks:run`, { selection: { filter: {}, page_token } });
                page_token = page?.next_page_token || undefined;
            }
        }
        let total = 0;
        for (let before = -1; total > before;) {
            before = total;
            for (const { queue, handler } of all)
                total += Number(await (0, run_next_js_1.runNext)(this.running.calls, queue, handler));
        }
        return total;
    }
    /** Deletes all schedules and sets, and all queues with their tasks and settings. For tests that share a node. */
    async clear() {
        const client = this.running;
        for (const { name } of await client.schedules.list())
            await client.schedules.delete(name);
        for (const { name } of await client.sets.list())
            await client.sets.delete(name);
        for (let queues; ({ queues } = await client.call("GET", "queues")).queues.length;) {
            for (const { queue } of queues)
                await this.call("DELETE", `queues/${queue}?force=true`);
        }
    }
    /** Closes its client, ends the node and deletes its data. It can be repeated. */
    async close() {
        await this.client.close();
        await this.node.end();
    }
    /** Only spares a long wait. It is the cluster's id that keeps the client from the port's next owner. */
    get running() {
        if (!this.node.runs)
            throw new Error("the test node has ended");
        return this.client;
    }
    /** Undefined if the queue does not exist. */
    async call(method, path, request) {
        return this.running.call(method, path, request).catch((error) => {
            if ((0, errors_js_1.hasReason)(error, "QUEUE_NOT_FOUND"))
                return undefined;
            throw error;
        });
    }
}
exports.TestNode = TestNode;
function optionsOf({ task, headers }) {
    const sinceAdded = (time) => Date.parse(time) - Date.parse(task.enqueue_time);
    const options = {
        priority: task.priority, group: task.group, set: task.set, replaceKey: task.replace_key, timeLimit: (0, encoding_js_1.millisecondsIn)(task.time_limit),
        ttl: task.expire_time && sinceAdded(task.expire_time),
        ...task.state === "TASK_STATE_DELAYED" && { at: new Date(task.due_time), delay: sinceAdded(task.due_time) },
    };
    return { id: task.task_id, headers, ...Object.fromEntries(Object.entries(options).filter(([, value]) => value)) };
}
function plainClient(servers, options) {
    return new index_js_1.Client({ servers, tlsCa: "", tlsCert: "", tlsKey: "", tokenFile: "", discover: false, ...options });
}
/** The id of the cluster at the address, if that node leads it. */
async function clusterLedBy(id, address) {
    const client = plainClient(address, { timeout: 1000, logger: { warn: () => undefined, error: () => undefined } });
    const status = await client.call("GET", "cluster").catch(() => undefined);
    await client.close();
    return status?.leader_id === id ? status.cluster_id : undefined;
}

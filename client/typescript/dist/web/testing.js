import { randomInt } from "node:crypto";
import { contentIn, decode, millisecondsIn } from "./encoding.js";
import { hasReason } from "./errors.js";
import { Client } from "./index.js";
import { checked, FLAG, TEXT } from "./options.js";
import { PRODUCER_OPTIONS } from "./producer.js";
import { runNext } from "./run_next.js";
import { Throwaway } from "./throwaway.js";
const STARTS_MOST = 5;
const WORDS = [(value) => Array.isArray(value) && value.every((word) => typeof word === "string"), "a list of strings"];
const UNFINISHED = ["READY", "DELAYED", "LEASED"].map((state) => `filter.states=TASK_STATE_${state}`).join("&");
export function worker(queue, handler) {
    if (!queue?.format || typeof handler !== "function")
        throw new TypeError("worker() takes a queue from client.queue(), and a handler");
    return { queue, handler };
}
export class TestNode {
    constructor(node, client) {
        this.node = node;
        this.client = client;
        this.url = `http://${node.http}`;
    }
    static async start(options) {
        const rules = { filad: TEXT, image: TEXT, flags: WORDS, hooks: PRODUCER_OPTIONS.hooks };
        const { filad, image, flags = [], hooks } = checked("a test node", options, rules);
        for (let starts = 1;; starts++) {
            const id = randomInt(1000, 1000000);
            const node = await Throwaway.start(filad, image, [...flags, "--id", String(id)]);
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
    async enqueued(queue) {
        const { name, format } = typeof queue === "string" ? this.client.queue(queue) : queue, found = [];
        for (let token = ""; token !== undefined;) {
            const query = `payloads=text&with_payload=true&page_size=1000&${UNFINISHED}&page_token=${encodeURIComponent(token)}`;
            const page = await this.call("GET", `queues/${name}/tasks?${query}`);
            found.push(...page?.tasks ?? []);
            token = page?.next_page_token || undefined;
        }
        return found.map((listed) => {
            const payload = contentIn(listed.payload_text, listed.payload);
            try {
                return { queue: name, payload, data: decode(payload, format), options: optionsOf(listed) };
            }
            catch (cause) {
                throw new TypeError(`task ${listed.task.task_id} does not have the format ${format}; give enqueued() a queue with another`, { cause });
            }
        });
    }
    async runTasks(workers, options) {
        const all = [workers].flat();
        if (!all.length || !all.every((each) => each?.handler))
            throw new TypeError("runTasks takes worker(queue, handler), or a list of those");
        const { delayed } = checked("runTasks", options, { delayed: FLAG });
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
                total += Number(await runNext(this.running.calls, queue, handler));
        }
        return total;
    }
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
    async close() {
        await this.client.close();
        await this.node.end();
    }
    get running() {
        if (!this.node.runs)
            throw new Error("the test node has ended");
        return this.client;
    }
    async call(method, path, request) {
        return this.running.call(method, path, request).catch((error) => {
            if (hasReason(error, "QUEUE_NOT_FOUND"))
                return undefined;
            throw error;
        });
    }
}
function optionsOf({ task, headers }) {
    const sinceAdded = (time) => Date.parse(time) - Date.parse(task.enqueue_time);
    const options = {
        priority: task.priority, group: task.group, set: task.set, replaceKey: task.replace_key, timeLimit: millisecondsIn(task.time_limit),
        ttl: task.expire_time && sinceAdded(task.expire_time),
        ...task.state === "TASK_STATE_DELAYED" && { at: new Date(task.due_time), delay: sinceAdded(task.due_time) },
    };
    return { id: task.task_id, headers, ...Object.fromEntries(Object.entries(options).filter(([, value]) => value)) };
}
function plainClient(servers, options) {
    return new Client({ servers, tlsCa: "", tlsCert: "", tlsKey: "", tokenFile: "", discover: false, ...options });
}
async function clusterLedBy(id, address) {
    const client = plainClient(address, { timeout: 1000, logger: { warn: () => undefined, error: () => undefined } });
    const status = await client.call("GET", "cluster").catch(() => undefined);
    await client.close();
    return status?.leader_id === id ? status.cluster_id : undefined;
}

import * as dns from "node:dns";
import { MessageChannel, receiveMessageOnPort, Worker as Thread } from "node:worker_threads";
import { KEEPER_CODE } from "./keeper_code.js";
import { LIBRARY } from "./transport.js";
const YOUNG_MIB = 8;
const ANSWER_WAIT = 500;
const shared = globalThis[Symbol.for(LIBRARY)] ??= { keepers: 0 };
function newThread() {
    return new Thread(KEEPER_CODE, {
        eval: true, execArgv: [], env: { ...process.env, NODE_OPTIONS: "" }, resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MIB },
        workerData: { dnsOrder: Reflect.get(dns, "getDefaultResultOrder")?.() },
    }).setMaxListeners(Infinity);
}
export function startKeeper(settings, hear, onCrash) {
    const { port1: own, port2: port } = new MessageChannel(), thread = shared.thread ??= newThread();
    const leave = (error) => {
        own.close();
        thread.off("error", leave);
        if (--shared.keepers === 0) {
            shared.thread = undefined;
            void thread.terminate();
        }
        if (error)
            onCrash(error);
    };
    const receive = (message) => {
        if (message.kind === "closed")
            leave();
        hear(message);
    };
    thread.postMessage({ settings, port }, [port]);
    thread.on("error", leave);
    shared.keepers++;
    own.on("message", receive);
    return (message) => {
        own.postMessage(message);
        if (message.kind !== "take" || !message.answered)
            return;
        Atomics.wait(message.answered, 0, 0, ANSWER_WAIT);
        for (let next; (next = receiveMessageOnPort(own));)
            receive(next.message);
    };
}

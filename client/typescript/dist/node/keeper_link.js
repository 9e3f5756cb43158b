"use strict";
// Starts a worker's keeper. All keepers share one thread, which ends with the last of them.
Object.defineProperty(exports, "__esModule", { value: true });
exports.startKeeper = void 0;
const dns = require("node:dns");
const node_worker_threads_1 = require("node:worker_threads");
const keeper_code_js_1 = require("./keeper_code.js");
const transport_js_1 = require("./transport.js");
// Most of the keeper's objects are short-lived, so V8 would let their space grow to 48 MiB.
const YOUNG_MIB = 8;
const ANSWER_WAIT = 500; // the longest that a take blocks the event loop
// Global, so that other copies of this version find the thread too.
const shared = globalThis[Symbol.for(transport_js_1.LIBRARY)] ??= { keepers: 0 };
/** The program's own flags, such as its loaders and preloads, are not meant for this thread. */
function newThread() {
    return new node_worker_threads_1.Worker(keeper_code_js_1.KEEPER_CODE, {
        eval: true, execArgv: [], env: { ...process.env, NODE_OPTIONS: "" }, resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MIB },
        workerData: { dnsOrder: Reflect.get(dns, "getDefaultResultOrder")?.() },
    }).setMaxListeners(Infinity);
}
/** Returns the function that sends it a message. `onCrash` is called if it ends before it has said "closed". */
function startKeeper(settings, hear, onCrash) {
    const { port1: own, port2: port } = new node_worker_threads_1.MessageChannel(), thread = shared.thread ??= newThread();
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
        for (let next; (next = (0, node_worker_threads_1.receiveMessageOnPort)(own));)
            receive(next.message);
    };
}
exports.startKeeper = startKeeper;

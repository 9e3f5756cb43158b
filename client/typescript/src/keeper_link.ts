// Starts a worker's keeper. All keepers share one thread, which ends with the last of them.

import * as dns from "node:dns";
import {MessageChannel, receiveMessageOnPort, Worker as Thread} from "node:worker_threads";

import {KEEPER_CODE} from "./keeper_code.js";
import {KeeperSettings, ToKeeper, ToWorker} from "./keeper_messages.js";
import {LIBRARY} from "./transport.js";

// Most of the keeper's objects are short-lived, so V8 would let their space grow to 48 MiB.
const YOUNG_MIB = 8;
const ANSWER_WAIT = 500;  // the longest that a take blocks the event loop

// Global, so that other copies of this version find the thread too.
const shared = (globalThis as unknown as Record<symbol, {thread?: Thread; keepers: number}>)[Symbol.for(LIBRARY)] ??= {keepers: 0};

/** The program's own flags, such as its loaders and preloads, are not meant for this thread. */
function newThread(): Thread {
  return new Thread(KEEPER_CODE, {
    eval: true, execArgv: [], env: {...process.env, NODE_OPTIONS: ""}, resourceLimits: {maxYoungGenerationSizeMb: YOUNG_MIB},
    workerData: {dnsOrder: Reflect.get(dns, "getDefaultResultOrder")?.()},
  }).setMaxListeners(Infinity);
}

/** Returns the function that sends it a message. `onCrash` is called if it ends before it has said "closed". */
export function startKeeper(settings: KeeperSettings, hear: (message: ToWorker) => void,
                            onCrash: (error: Error) => void): (message: ToKeeper) => void {
  const {port1: own, port2: port} = new MessageChannel(), thread = shared.thread ??= newThread();
  const leave = (error?: Error) => {
    own.close();
    thread.off("error", leave);
    if (--shared.keepers === 0) {
      shared.thread = undefined;
      void thread.terminate();
    }
    if (error) onCrash(error);
  };
  const receive = (message: ToWorker) => {
    if (message.kind === "closed") leave();
    hear(message);
  };
  thread.postMessage({settings, port}, [port]);
  thread.on("error", leave);
  shared.keepers++;
  own.on("message", receive);
  return (message) => {
    own.postMessage(message);
    if (message.kind !== "take" || !message.answered) return;
    Atomics.wait(message.answered, 0, 0, ANSWER_WAIT);
    for (let next; (next = receiveMessageOnPort(own));) receive(next.message);
  };
}

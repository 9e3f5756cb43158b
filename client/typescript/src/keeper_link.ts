// Starts a worker's keeper.

import {existsSync} from "node:fs";
import {join} from "node:path";
import {MessageChannel, receiveMessageOnPort, Worker as Thread} from "node:worker_threads";

import {Keeper} from "./keeper.js";
import {KeeperSettings, ToKeeper, ToWorker} from "./keeper_messages.js";

// Most of the keeper's objects are short-lived, so V8 would let their space grow to 48 MiB.
const YOUNG_MIB = 8;
const ANSWER_WAIT = 500;  // the longest that a take blocks the event loop

/** Returns the function that sends it a message. `onCrash` is called if it ends before it has said "closed". */
export function startKeeper(settings: KeeperSettings, hear: (message: ToWorker) => void,
                            onCrash: (error: Error) => void): (message: ToKeeper) => void {
  const file = typeof __dirname === "string" ? join(__dirname, "keeper_thread.js") : "";
  if (!existsSync(file)) {
    hear({kind: "log", level: "warn", text: "fila: this package is bundled, so a handler that blocks the event loop can lose " +
      'its lease. Mark "fila" as external in your bundler'});
    const keeper = new Keeper({...settings, stuck: Infinity}, (message) => queueMicrotask(() => hear(message)));
    return (message) => keeper.hear(message);
  }
  const {port1: own, port2: port} = new MessageChannel();
  // The program's own flags, such as its loaders, are not meant for this thread.
  const thread = new Thread(file, {
    workerData: {settings, port}, transferList: [port], execArgv: [], resourceLimits: {maxYoungGenerationSizeMb: YOUNG_MIB},
  }).on("error", onCrash);
  own.on("message", (message: ToWorker) => {
    if (message.kind === "closed") void thread.terminate();
    hear(message);
  });
  return (message) => {
    own.postMessage(message);
    if (message.kind !== "take" || !message.answered) return;
    Atomics.wait(message.answered, 0, 0, ANSWER_WAIT);
    for (let next; (next = receiveMessageOnPort(own));) hear(next.message);
  };
}

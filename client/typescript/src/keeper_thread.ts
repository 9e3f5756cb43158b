// The main file of a keeper's thread.

import {MessagePort, workerData} from "node:worker_threads";

import {Keeper} from "./keeper.js";

const port: MessagePort = workerData.port;
const keeper = new Keeper(workerData.settings, (message) => port.postMessage(message));
port.on("message", (message) => keeper.hear(message));

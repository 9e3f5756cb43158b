// One measurement in TypeScript. run.py explains the arguments and the output.
/* eslint-env node */

import {setTimeout as sleep} from "node:timers/promises";

import {Client} from "fila";

const [atOnce, milliseconds, handlerMs, backlog] = process.argv.slice(3).map(Number);
const queue = new Client().queue("tasks", {format: "text"});
const PAYLOAD = "x".repeat(256);
let count = 0, began = 0, took = 0;

/** Counts a task, and says whether to go on. */
function note() {
  began = began || performance.now();
  took = performance.now() - began;
  return ++count !== backlog && took < milliseconds;
}

async function add() {
  do await queue.enqueue(PAYLOAD); while (note());
}

function work() {
  const worker = queue.work(async () => {
    if (handlerMs) await sleep(handlerMs);
    if (!note()) worker.stop();
  }, {concurrency: atOnce});
  return worker.done;
}

(backlog ? work() : Promise.all(Array.from({length: atOnce}, add))).then(() => console.log(count, took / 1000));

// The sweep's driver for the TypeScript library. __init__.py says how it talks, and ../job.py what a job is.
/* eslint-env node */

import {once} from "node:events";
import {createRequire} from "node:module";
import {setTimeout as sleep} from "node:timers/promises";

const SET_SIZE = 10;
const {Client} = createRequire(process.env.SWEEP_PACKAGE)(process.env.SWEEP_PACKAGE);
const job = JSON.parse(process.argv[2]);
const client = new Client();
const queue = client.queue(job.queue, {format: job.op === "work" ? "text" : "json"});
const next = client.queue(`${job.queue}-next`);
const queues = job.queues > 1 ? Array.from({length: job.queues}, (_, i) => client.queue(`${job.queue}-${i}`)) : [queue];
const payload = letters(job.size), result = letters(job.result) || undefined;
const waitsMs = [];

function letters(length) {
  return Array.from({length}, () => String.fromCharCode(97 + Math.random() * 26)).join("");
}

/** Lets the job's callers do its n things. */
function share(each) {
  let begun = 0;
  return Promise.all(Array.from({length: job.callers}, async () => {
    while (begun < job.n) await each(begun++);
  }));
}

function serve(onHandled = () => {}) {
  return queue.work(async (task) => {
    if (job.handler_ms) await sleep(job.handler_ms);
    if (job.verdict === "checkpoint") await task.saveCheckpoint(17);
    onHandled();
    if (job.verdict === "next") task.addNext(next.task(payload));
    if (job.verdict === "fail") throw new Error("no such user");
    if (job.verdict === "progress") task.progress(1, 2);
    return result;
  }, {concurrency: job.slots});
}

async function runSet(number, payloads) {
  const name = `${job.queue}-${number}`;
  await client.sets.open(name, next.task(""));
  await queue.enqueueMany(payloads, {set: name});
  await client.sets.close(name);
  await client.sets.wait(name);
}

function add() {
  return share((number) => queues[number % queues.length].enqueue(payload));
}

async function work() {
  let handled = 0, worker;
  await new Promise((resolve) => worker = serve(() => ++handled === job.n && resolve()));
  await worker.stop();
}

function call() {
  serve();
  return share(async () => {
    const began = performance.now();
    await queue.wait(await queue.enqueue(payload));
    waitsMs.push(performance.now() - began);
  });
}

function wakeUp() {
  const ends = [];
  queue.work(async ({data: number}) => {
    await sleep(job.handler_ms * (0.5 + number / job.n));  // so that each ends alone
    ends[number] = performance.now();
  }, {concurrency: job.slots});
  return share(async (number) => {
    await (job.task === "set" ? runSet(number, [number]) : queue.wait(await queue.enqueue(number)));
    waitsMs.push(performance.now() - ends[number]);
  });
}

function fanIn() {
  serve();
  return share((number) => runSet(number, Array(SET_SIZE).fill(payload)));
}

async function main() {
  await next.enqueue("");  // connects
  console.log("ready");
  await once(process.stdin, "data");
  await {add, work, call, "wake-up": wakeUp, "fan-in": fanIn}[job.op]();
  console.log(JSON.stringify(waitsMs));
  await once(process.stdin, "end");
  process.exit(0);
}

main();

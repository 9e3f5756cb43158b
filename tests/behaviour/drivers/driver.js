// The TypeScript package's driver for the behaviour suite. ../clients.py says what its commands do.
/* eslint-env node */
"use strict";

const {once} = require("node:events");
const {existsSync} = require("node:fs");
const {createInterface} = require("node:readline");
const {setTimeout: sleep} = require("node:timers/promises");

// Inside this repository, the name alone means the committed package, not the one that was just built.
const {Client, Retry, Snooze, TaskFailed} = require(`${process.env.NODE_PATH}/fila`);

const [command, name, ...more] = process.argv.slice(2);
const number = (text) => text ? Number(text) : undefined;
const milliseconds = (text) => text ? 1000 * text : undefined;
const client = new Client({timeout: command === "crowd" ? milliseconds(more[1]) : undefined});
const queueOf = (queueName) => client.queue(queueName, {format: "text"});
const queue = queueOf(name);
const lines = () => createInterface({input: process.stdin});
const show = (receipt) => console.log(receipt.id, receipt.firstState || "new");

async function enqueueLines(options) {
  for await (const line of lines()) show(await queue.enqueue(line, options));
}

async function batch(key, delay, maxDelay) {
  const payloads = [];
  for await (const line of lines()) payloads.push(line);
  const options = {replaceKey: key, delay: milliseconds(delay), maxDelay: milliseconds(maxDelay)};
  (await queue.enqueueMany(payloads, options)).forEach(show);
}

async function hang(task) {
  if (!task.signal.aborted) await once(task.signal, "abort");
  console.error("stops", task.id);
  throw task.signal.reason;
}

function snooze(task, seconds, times, wholeGroup) {
  if (task.snoozes >= Number(times)) return String(task.snoozes);
  throw new Snooze(milliseconds(seconds), "too early", {wholeGroup});
}

function fail(error) {
  throw error;
}

async function steps(task, end, when) {
  if (task.checkpoint === 3) return "3";
  if (when === "late") {
    while (!task.stopping) await sleep(50);
    console.error("stopping", task.id);
  }
  for (const step of [0, (task.checkpoint || 0) + 1]) await task.saveCheckpoint(step);
  console.error("saves", task.id, String(task.checkpoint));
  if (end === "stop") await sleep(3600000, undefined, {signal: task.stoppingSignal});
  throw end === "fail" ? new Error("failed") : new Snooze(0);
}

function actionsOf(task, nextQueue) {
  const addNext = (count, make) => task.addNext(...Array.from({length: Number(count)}, make));
  return {
    echo: (text) => text,
    sleep: (seconds) => sleep(milliseconds(seconds)),
    hang: (attempts) => task.attempt <= Number(attempts) ? hang(task) : undefined,
    quit: () => task.attempt === 1 ? hang(task).catch(() => undefined) : undefined,
    async unsaved() {
      for (let step = 0; await task.saveCheckpoint(step).then(() => true, () => false); ++step) await sleep(50);
      console.error("stops", task.id);
    },
    async until(file, verb, ...rest) {
      while (!existsSync(file)) await sleep(50);
      return this[verb](...rest);
    },
    stuck: () => new Promise(() => undefined),
    fail: () => fail(new Error("failed")),
    crash: () => fail(new TypeError("crashed")),
    retry: (seconds) => fail(new Retry(milliseconds(seconds), "later")),
    snooze: (seconds, times) => snooze(task, seconds, times, false),
    hold: (seconds, times) => snooze(task, seconds, times, true),
    result: (bytes) => "x".repeat(bytes),
    unencodable: () => ({}),
    then: (count, bytes, id) => addNext(count, () => queueOf(nextQueue).task("x".repeat(bytes), {id})),
    spawn: (count, set) => addNext(count, () => queue.task("echo", {set: set || task.set})),
    counts: () => Object.values(task.finishedSet).join(" "),
    steps: (end, when) => steps(task, end, when),
    oversize: () => task.saveCheckpoint(1).then(() => task.saveCheckpoint("x".repeat(4095))),
    async hasty() {
      for (let step = 0; step < 999; step++) task.saveCheckpoint(step);
      await null;  // so that the last one has to wait for a call
      task.saveCheckpoint(999);
      throw new Snooze(3600000);
    },
    async report() {
      for (let done = 1; !task.signal.aborted; done++) {
        task.progress(done, 1000000, "€".repeat(1000));
        await sleep(10);
      }
      return hang(task);
    },
  };
}

function handlerOf(nextQueue) {
  return (task) => {
    console.error("begins", task.id, String(task.attempt));
    const words = task.data.split(" ");
    if (words[0] === "progress") task.progress(3, 10, "last words");
    const [verb, ...rest] = words.slice(Number(words[0] === "progress"));
    return actionsOf(task, nextQueue)[verb](...rest);
  };
}

async function work(concurrency, prefetch, lease, nextQueue, grace, stuck) {
  const worker = queue.work(handlerOf(nextQueue), {
    concurrency: number(concurrency),
    prefetch: number(prefetch),
    lease: milliseconds(lease),
    grace: milliseconds(grace),
    stuck: milliseconds(stuck),
  });
  process.on("SIGTERM", () => worker.stop());
  await worker.done;
}

async function crowd(count, _, lease) {
  const idle = queueOf(`${name}-idle`);
  const waits = Array.from({length: Number(count)}, (_, id) => idle.wait(id).catch((error) => error));
  enqueueLines();
  queue.work(handlerOf(), {lease: milliseconds(lease)});
  const other = (await Promise.all(waits)).find((end) => !(end instanceof TaskFailed && end.state === "cancelled"));
  console.log(other || "cancelled");
}

async function onSet(set) {
  const sets = client.sets, counts = (found) => [found.state, found.pending, found.done, found.failed].join(" ");
  const verbs = {
    open: (payload) => sets.open(set, queue.task(payload)).then(counts),
    add: (payload) => queue.enqueue(payload, {set}).then(() => "added"),
    batch: (payload) => queue.enqueueMany([payload], {set}).then(() => "added"),
    close: () => sets.close(set).then(counts),
    get: () => sets.get(set).then(counts),
    list: async () => counts((await sets.list()).find((each) => each.name === set)),
    wait: () => sets.wait(set).then(counts),
    delete: () => sets.delete(set).then(() => "deleted"),
    result: async () => queue.wait((await sets.get(set)).followUp.id),
  };
  for await (const line of lines()) {
    const [verb, ...payload] = line.split(" ");
    console.log(await verbs[verb](payload.join(" ")).catch((error) => error.reason || error.message));
  }
}

const commands = {
  enqueue: (id, limit) => enqueueLines({id: id || undefined, timeLimit: milliseconds(limit)}),
  wait: async (id) => process.stdout.write(await queue.wait(id)),
  batch,
  debounce: batch,
  work,
  crowd,
  set: onSet,
};
commands[command](...more).catch((error) => {
  console.error(String(error));
  process.exit(1);
});

// The shop on the TypeScript package. ../builds.py says what its commands do.
/* eslint-env node */
"use strict";

const {createInterface} = require("node:readline");
const {setTimeout: sleep} = require("node:timers/promises");

const {Client, Reject} = require(process.env.SHOP_PACKAGE);

const [command, count, ...names] = process.argv.slice(2);
const say = (...words) => console.log(words.join(" ").replaceAll("\n", " "));
const client = new Client();

async function serve() {
  const lines = createInterface({input: process.stdin})[Symbol.asyncIterator]();
  await Promise.all(Array.from({length: Number(count)}, async () => {
    for await (const line of lines) {
      const job = JSON.parse(line), through = job.timeout ? new Client({timeout: 1000 * job.timeout}) : client;
      await through.queue(job.queue)
          .enqueue(job, {id: job.id, priority: job.priority})
          .then(() => say("added", job.id), (error) => say("failed", job.id, error));
    }
  }));
}

async function handle(task) {
  const job = task.data, draft = {};  // one object for all next tasks
  say("begins", task.id, task.attempt, job.id, job.text.length);
  await sleep(job.ms);
  if (job.reject) throw new Reject("the card is invalid");
  if (task.attempt <= job.fails || Date.now() < 1000 * job.down_until) throw new Error("a service is down");
  for (const each of job.next) {
    const options = {id: each.id, group: each.group || undefined, set: job.next_set || undefined};
    task.addNext(client.queue(each.queue).task(Object.assign(draft, each), options));
  }
}

async function work() {
  const configs = names.map((name) => ({name, format: "json", concurrency: Number(count)}));
  const workers =
      configs.map(({name, format, concurrency}) => client.queue(name, {format}).work(handle, {concurrency}));
  process.on("SIGTERM", () => workers.forEach((worker) => worker.stop()));
  await Promise.all(workers.map((worker) => worker.done));
}

({serve, work})[command]().then(() => client.close());

// The process that typescript.py watches.
/* eslint-env node */

import {Client} from "fila";

const tasks = Number(process.argv[2]), queue = new Client().queue("tasks", {format: "text"});
const PAYLOAD = "x".repeat(256), AT_ONCE = 256;
let added = 0, done = 0;

async function produce() {
  while (added++ < tasks) await queue.enqueue(PAYLOAD);
}

for (let each = 0; each < AT_ONCE; each++) produce();
const worker = queue.work(() => {
  if (++done % (tasks / 10) === 0) console.log(Math.round(process.memoryUsage.rss() / 2 ** 20));
  if (done === tasks) worker.stop();
}, {concurrency: AT_ONCE});

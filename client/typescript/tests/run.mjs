// usage: run.mjs CHECK       runs one export of checks.mjs, applications.mjs or sharing.mjs
//        run.mjs load        adds tasks and works on them until stdin ends; prints the number of each that is done
/* eslint-env node */

import assert from "node:assert/strict";

import {Client} from "fila";
import {Client as FetchClient} from "fila/fetch";

import * as applications from "./applications.mjs";
import * as checks from "./checks.mjs";
import * as sharing from "./sharing.mjs";

async function load() {
  const client = new Client(), token = process.env.TEST_TOKEN;
  const queues = [client, new FetchClient({servers: process.env.FILA_HTTP_SERVERS, token})].map((each) => each.queue("load"));
  queues[0].work((task) => {
    if (task.attempt === 1 && task.data % 3 === 0) throw new Error("once");
    return task.data;
  }, {concurrency: 4, lease: 5000});
  process.stdin.resume();
  for (let number = 0; !process.stdin.readableEnded; number++) {
    const queue = queues[number % 2];
    assert.equal(await queue.wait(await queue.enqueue(number)), number);
    console.log(number);
  }
  await client.close();
}

let hasEnded = false;
process.on("exit", () => assert.ok(hasEnded, "the process has ended before its check"));
({...applications, ...checks, ...sharing, load})[process.argv[2]]().then(() => hasEnded = true);

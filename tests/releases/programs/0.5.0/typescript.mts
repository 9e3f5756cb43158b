// A program written against what release 2a00ce77 added to the TypeScript package. Frozen: never edit it.
import assert from "node:assert/strict";
import {Client, Retry} from "fila";

const client = new Client({timeout: 60_000});
const queue = client.queue<string, number>("ts");
assert.equal((await queue.enqueue("late", {delay: 7_200_000, ttl: 3_600_000})).warning, "EXPIRES_BEFORE_DUE");
const receipt = await queue.enqueue("now");
const worker = queue.work((task) => {
  if (!task.lastAttempt) throw new Retry(10, "busy", {cause: new Error("503")});
  return task.attempt;
});
assert.equal(await queue.wait(receipt.id, {timeout: 60_000}), 2);
await worker.stop();
await client.close();

// What an application does with fila/testing. testing_test.py runs it with FILAD, and again in Docker.
/* eslint-env node */

import assert from "node:assert/strict";
import {once} from "node:events";
import {createRequire} from "node:module";

import {Reject, Snooze} from "fila";

const loaded = () => Object.keys(createRequire(import.meta.url).cache).some((path) => path.endsWith("throwaway.js"));
assert(!loaded());
const {TestNode, worker} = await import("fila/testing");
assert(loaded());

const seen = [], DAY = 24 * 3600 * 1000;
const hooks = (name) => [{aroundHandler: (task, next) => seen.push(`${name} ${task.data}`) && next()}];
const [node, other] = await Promise.all(["node", "other"].map((name) => TestNode.start({hooks: hooks(name)})));
const mail = node.client.queue("mail");

async function listsAndClearsOnlyItsOwn() {
  const options = {id: "first", headers: {a: "b"}, delay: DAY, priority: 3, ttl: 2 * DAY, group: "ana", timeLimit: 5000, replaceKey: "key"};
  await mail.enqueue({to: "ana"}, options);
  await mail.enqueueMany(Array(1000).fill(0));
  await mail.enqueue(1, {id: "last", priority: 9});
  await other.client.queue("mail").enqueue(0);
  const tasks = await node.enqueued(mail), at = tasks[0].options.at;
  assert.deepEqual(tasks[0], {queue: "mail", payload: '{"to":"ana"}', data: {to: "ana"}, options: {...options, at}});
  assert.deepEqual([tasks.length, tasks[1001].options, Math.round((at - Date.now()) / DAY)], [1002, {id: "last", headers: {}, priority: 9}, 1]);
  assert.deepEqual(await node.enqueued("mail"), tasks);

  const files = node.client.queue("files", {format: "bytes"});
  await files.enqueue(Uint8Array.of(0, 255));
  assert.deepEqual((await node.enqueued(files))[0].data, Uint8Array.of(0, 255));
  await assert.rejects(node.enqueued("files"), /format json/);

  await node.client.schedules.set("digest", mail.task(0), {cron: "0 6 * * *"});
  await node.client.sets.open("album", mail.task(0));
  await node.clear();
  const lists = await Promise.all([node.client.schedules.list(), node.client.sets.list(), node.enqueued(mail), other.enqueued(mail)]);
  assert.deepEqual(lists.map((list) => list.length), [0, 0, 0, 1]);
}

async function runsHandlersWithTheirHooksUntilNothingIsLeft() {
  const first = node.client.queue("first"), second = node.client.queue("second");
  const workers = [worker(second, () => undefined), worker(other.client.queue("first"), (task) => {
    task.addNext(second.task(task.data));
    return "result";
  })];
  const receipt = await first.enqueue("a");
  await first.enqueue("b", {delay: DAY});
  await other.client.queue("first").enqueue("c");
  assert.deepEqual([await node.runTasks(workers), await node.runTasks(workers, {delayed: true})], [2, 2]);
  assert.deepEqual(seen, ["other a", "node a", "other b", "node b"]);
  assert.deepEqual([await first.wait(receipt), (await other.enqueued(first)).length], ["result", 1]);
}

async function aFailureReachesTheTestAndItsTaskWaits() {
  const run = async (handler, options) => {
    await node.clear();
    await mail.enqueue(0, options);
    return node.runTasks(worker(mail, handler));
  };
  for (const [error, left] of [[new Error("broken"), [true]], [new Snooze(0), [true]], [new Reject("no"), []]]) {
    await assert.rejects(run(() => Promise.reject(error)), (caught) => caught === error);
    assert.deepEqual((await node.enqueued(mail)).map((task) => task.options.delay >= DAY), left);
  }
  await assert.rejects(run((task) => task.addNext(mail.task(0, {set: "missing"}))), /follow-up/);
  await assert.rejects(run((task) => once(task.signal, "abort"), {timeLimit: 1000}), /time limit/);
}

async function aCheckpointReachesTheNextRun() {
  await node.clear();
  const receipt = await mail.enqueue(0);
  const resumes = worker(mail, async (task) => {
    if (task.checkpoint) return task.checkpoint;
    await task.saveCheckpoint({page: 5});
    task.saveCheckpoint({page: 6});
    await null;  // so that the last one has to wait for a call
    task.saveCheckpoint({page: 7});
    throw new Snooze(0);
  });
  await assert.rejects(node.runTasks(resumes), Snooze);
  await node.runTasks(resumes, {delayed: true});
  assert.deepEqual(await mail.wait(receipt), {page: 7});
}

await listsAndClearsOnlyItsOwn();
await runsHandlersWithTheirHooksUntilNothingIsLeft();
await aFailureReachesTheTestAndItsTaskWaits();
await aCheckpointReachesTheNextRun();
await assert.rejects(node.runTasks([() => 0]), /takes worker\(/);
await assert.rejects(TestNode.start({servers: other.url}), /no option servers/);
await assert.rejects(TestNode.start({flags: ["--no_such", "1"]}), /has ended.*such/s);
await Promise.all([node.close(), other.close()]);
await node.close();
await assert.rejects(fetch(node.url));
console.log("PASS");

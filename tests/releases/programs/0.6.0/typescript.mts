// A program that uses the TypeScript package as the release's manual shows.
import assert from "node:assert/strict";
import {createRequire} from "node:module";
import {BatchError, Client, FilaError, type Hook, NotDone, Reject, type ResumableTask, Retry, Snooze, TaskFailed} from "fila";
import {Client as FetchClient} from "fila/fetch";
import {TestNode, worker as testWorker} from "fila/testing";

const HOUR = 3_600_000, patience = {timeout: 60_000};
const handled: string[] = [];
const hook: Hook = {
  aroundEnqueue(tasks, next) {
    for (const task of tasks) task.options.headers.tenant = "acme";
    return next();
  },
  aroundHandler(task, next) {
    handled.push(task.id);
    return next();
  },
};
const client = new Client({hooks: [hook], logger: console, ...patience});
const videos = client.queue<{frames: number}, unknown[]>("ts");
const notes = client.queue<string, string>("ts-notes", {format: "text"});

async function render(task: ResumableTask<{frames: number}>) {
  if (task.data.frames === 0) throw new Reject("it is empty");
  if (task.snoozes === 0) {
    await task.saveCheckpoint({frame: 7});
    throw new Snooze(0);
  }
  if (task.attempt === 1) throw new Retry(10);
  task.progress(1, task.data.frames);
  task.addNext(notes.task("rendered", {id: "next"}));
  return [task.checkpoint, task.headers.tenant, task.signal.aborted || task.stopping || task.stoppingSignal.aborted];
}

await videos.configure({maxAttempts: 3, rate: {perSecond: 100}, ratePerGroup: {perSecond: 100}, keepDone: HOUR});
const film = await videos.enqueue({frames: 25}, {id: "film", priority: 9, group: "ana", ttl: HOUR, timeLimit: HOUR});
assert.equal((await videos.enqueue({frames: 25}, {id: "film"})).duplicate, true);
await assert.rejects(videos.enqueue({frames: 1}, {id: "film"}),
                     (error) => error instanceof FilaError && error.reason === "TASK_ID_CONFLICT" && !error.maybeDone);
await assert.rejects(client.enqueueMany([videos.task({frames: 1}, {id: "film"}), notes.task("fine")]), BatchError);
await assert.rejects(videos.wait(film, {timeout: 500}), NotDone);
const later = await notes.enqueueMany(["a", "b"], {delay: HOUR});
assert.equal((await notes.status(later[0]))?.state, "delayed");
assert.equal(await notes.cancel(later), 2);
const draft = await notes.enqueue("draft", {replaceKey: "doc", at: new Date(Date.now() + HOUR)});
const [empty, final] = await client.enqueueMany([videos.task({frames: 0}), notes.task("final", {replaceKey: "doc"})],
                                                {atomic: true});

const worker = videos.work(render, {concurrency: 2, grace: 60_000});
notes.work((task) => task.finishedSet ? `${task.finishedSet.done} done` : task.data.toUpperCase());
assert.deepEqual(await videos.wait(film, patience), [{frame: 7}, "acme", false]);
assert.equal(handled.filter((id) => id === "film").length, 3);
assert.equal(await notes.wait("next", patience), "RENDERED");
assert.equal(await notes.wait(final.id, patience), "FINAL");
await assert.rejects(notes.wait(draft, patience), TaskFailed);
await assert.rejects(videos.wait(empty.id, patience), TaskFailed);
await worker.stop();
await worker.done;

const {followUp} = await client.sets.open("ts", notes.task("album"));
await notes.enqueueMany(["a", "b"], {set: "ts"});
await client.sets.close("ts");
await client.sets.wait("ts");
assert.equal(await notes.wait(followUp.id, patience), "2 done");
await client.schedules.set("ts", notes.task("tick"), {cron: "0 6 2 7 *", timeZone: "Europe/Lisbon"});
await client.call("POST", "schedules/ts:pause", {});

const light = new FetchClient({servers: process.env.NODE_HTTP ?? "", ...patience});
const sent = await light.queue("ts-notes", {format: "bytes"}).enqueue(new Uint8Array([104, 105]));
assert.equal(await notes.wait(sent.id, patience), "HI");
assert.equal(createRequire(import.meta.url)("fila").Client, Client);
await client.close();

const node = await TestNode.start();
const mail = node.client.queue<{to: string}>("mail"), recipients: string[] = [];
await mail.enqueue({to: "ana"}, {delay: HOUR});
const [reminder] = await node.enqueued(mail);
assert.deepEqual([reminder.data.to, reminder.options.delay], ["ana", HOUR]);
await node.runTasks([testWorker(mail, (task) => void recipients.push(task.data.to))], {delayed: true});
assert.deepEqual(recipients, ["ana"]);
await node.close();

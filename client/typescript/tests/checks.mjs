// What library_test.py runs, each export in a process of its own that must end by itself.
/* eslint-env node, es2017 */

import assert from "node:assert/strict";
import {execFileSync} from "node:child_process";
import {once} from "node:events";
import {createServer} from "node:http";
import {json} from "node:stream/consumers";
import {setTimeout as sleep} from "node:timers/promises";
import {MessagePort} from "node:worker_threads";

import {BatchError, Client, FilaError, NotDone, Reject, ResultLost, Retry, SetFailed, Snooze, TaskFailed} from "fila";
import {Client as FetchClient} from "fila/fetch";

import {Settler} from "./node_modules/fila/dist/node/settler.js";
import {clock as libraryClock} from "./node_modules/fila/dist/node/timers.js";

const quiet = {warn: () => undefined, error: () => undefined};
const client = new Client({logger: quiet});
const name = process.argv[2].toLowerCase().slice(0, 60);
const queue = client.queue(name);

async function until(condition) {
  while (!await condition()) await sleep(20);
}

async function roundTrip(own, values) {
  const worker = own.work((task) => task.data);
  for (const value of values) assert.deepEqual(await own.wait(await own.enqueue(value)), value);
  await worker.stop();
}

export async function valuesComeBackAsTheyWere() {
  await roundTrip(queue, [null, undefined, "", "olá 😀 \0", "\ud83d", 0.1 + 0.2, 1e21, 2 ** 53, 1.7e18, 1234567890123456800n, "12345678901234567890",
    {id: 18446744073709551615n, less: [-9007199254740993n], text: '"9007199254740993\\'}]);
  await roundTrip(client.queue(`${name}-text`, {format: "text"}), ["", "\ufeffé\r\n", "{"]);
  await roundTrip(client.queue(`${name}-bytes`, {format: "bytes"}), [new Uint8Array([255, 0]), new Uint8Array(50000).fill(97)]);
}

export async function whatWouldBeLostIsRefused() {
  for (const value of [NaN, {a: new Map()}, [new Set()], new Uint8Array(1), () => 1, [Buffer.from("a")], new Error(), [new Date(NaN)]]) {
    await assert.rejects(queue.enqueue(value), TypeError);
  }
  for (const options of [{jobId: "a"}, {delay: "5s"}, {delay: NaN}, {id: 2 ** 53}, {at: new Date("no")}, {headers: {a: 1}}, {priority: 1.5}]) {
    await assert.rejects(queue.enqueue(1, options), TypeError);
  }
  assert.throws(() => client.queue("My Queue"), /a-z/);
  assert.throws(() => new Client({connection: {}}), /no option connection/);
  assert.throws(() => queue.work(() => 1, {concurrency: 0}), /concurrency/);
  assert.throws(() => new Snooze(Date.now()), /timestamp/);
  await assert.rejects(queue.enqueueMany("abc"), TypeError);
  await assert.rejects(queue.wait({queue: "other", id: "a"}), /of queue other/);
  assert.equal(await queue.stats(), undefined);
  await client.close();
  assert.throws(() => queue.work(() => 1), /closed/);
}

export async function everyOptionArrives() {
  const traceparent = `00-${"1".repeat(32)}-${"2".repeat(16)}-01`;
  const options = {id: 2n ** 63n, headers: {a: "é"}, priority: 7, group: 17, traceparent, tracestate: "a=b"};
  await queue.enqueue(1, {...options, delay: 0.1 + 0.2, ttl: 1e6 / 3, timeLimit: 60000, replaceKey: "k", maxDelay: 5000});
  const at = new Date(Date.now() + 86400000), later = await queue.enqueue(2, {at, id: "../a b?#%"});
  assert.ok(Math.abs((await queue.status(later)).dueAt - at) < 5000);
  const task = await new Promise((resolve) => queue.work(resolve));
  assert.deepEqual([task.id, task.headers, task.priority, task.group, task.traceparent, task.tracestate, typeof task.leaseToken],
    ["9223372036854775808", {a: "é"}, 7, "17", traceparent, "a=b", "bigint"]);
  await client.close();
}

export async function aRepeatWithOtherOptionsGetsAWarning() {
  await queue.enqueue(1, {id: "ranked"});
  const receipt = await queue.enqueue(1, {id: "ranked", priority: 5});
  assert.deepEqual([receipt, receipt.warning], [{...receipt, id: "ranked", duplicate: true}, "OPTIONS_IGNORED"]);
}

export async function aTaskThatExpiresBeforeItIsDueIsRefused() {
  const hour = 3600000, at = new Date(Date.now() + hour), late = queue.task(1, {delay: hour, ttl: hour});
  const fine = [{at, ttl: 2 * hour}, {delay: hour}, {delay: hour, ttl: 60000, replaceKey: "a", maxDelay: 1000}];
  assert.deepEqual((await client.enqueueMany(fine.map((options) => queue.task(1, options)))).map((each) => each.warning), fine.map(() => undefined));
  for (const add of [
    () => client.enqueue(late), () => client.enqueueMany([queue.task(0), late]).catch((error) => Promise.reject(error.errors[1])),
    () => client.enqueueMany([client.queue(`${name}-other`).task(0), late], {atomic: true}),
    () => client.sets.open(name, late), () => client.schedules.set(name, late, {every: 24 * hour}),
  ]) await assert.rejects(add(), {code: "INVALID_ARGUMENT", reason: "EXPIRES_BEFORE_DUE"}, String(add));
}

export async function eachWarningOfANodeIsLoggedOnce() {
  const warnings = [], own = new Client({logger: {...quiet, warn: (text) => warnings.push(text)}}), first = own.queue(`${name}-first`);
  for (let round = 0; round < 2; round++) {
    const worker = first.work((task) => task.addNext(queue.task(1, {id: "next", delay: 3600000, ttl: 3600000})));
    await first.wait(await first.enqueue(1));
    await worker.stop();
  }
  assert.match(warnings.filter((text) => text.includes("EXPIRES_BEFORE_DUE")).join("\n"), /^fila: task next: .*expire before it is due.*$/);
}

export async function eachCallBringsBackACancelledTask() {
  const task = queue.task(1, {id: "again"});
  for (const add of [() => client.enqueue(task), () => client.enqueueMany([task, task]), () => client.enqueueMany([task], {atomic: true})]) {
    for (let round = 0; round < 3; round++) {
      await add();
      assert.equal(await queue.cancel("again"), 1, String(add));
    }
  }
}

export async function aCheckpointThatWouldChangeIsRefused() {
  const plain = [null, "", 0.1, 2n ** 64n, {page: [1, null, {done: true}]}];
  const changing = [
    [{since: [new Date()]}, /Date at \.since\[0\].*toISOString/], [new Map(), /Map.*its entries/], [{seen: new Set()}, /Set at \.seen.*an array/],
    [[undefined], /undefined at \[0\].*null/], [new Array(1), /undefined at/], [NaN, /NaN.*null/], [{id: 5n}, /BigInt 5 at \.id.*a string/],
    [new (class Cursor {})(), /Cursor.*a plain object/], [{next: () => 1}, /Function at \.next/], [Buffer.from("a"), /Buffer/],
  ];
  const worker = queue.work(async (task) => {
    for (const value of plain) assert.deepEqual(await task.saveCheckpoint(value).then(() => task.checkpoint), value);
    await task.saveCheckpoint({page: 1, cursor: undefined});
    for (const [value, message] of changing) assert.throws(() => task.saveCheckpoint(value), {name: "TypeError", message});
    return task.checkpoint;
  });
  await queue.configure({maxAttempts: 1});
  assert.deepEqual(await queue.wait(await queue.enqueue(1)).finally(() => worker.stop()), {page: 1});
}

export async function aMissingResultCannotBeReadFromAStatus() {
  const worker = queue.work(() => "x".repeat(1 << 17)), receipt = await queue.enqueue(1);
  await assert.rejects(queue.wait(receipt), ResultLost);
  await worker.stop();
  const status = await queue.status(receipt);
  assert.throws(() => status.result, ResultLost);
  assert.match(JSON.stringify(status), /"done".*too large/);
}

export async function theAddressesForGrpcAloneAreAMistake() {
  const servers = process.env.FILA_HTTP_SERVERS;
  process.env.FILA_SERVERS = "127.0.0.1:1";
  await new Client().close();
  delete process.env.FILA_HTTP_SERVERS;
  assert.throws(() => new Client(), /FILA_SERVERS is set.*set FILA_HTTP_SERVERS/);
  await new Client({servers}).close();
}

export async function aHandlerThatNeverUsedItsSignalFinishesItsTaskAfterItsLease() {
  const warnings = [], own = new Client({logger: {...quiet, warn: (text) => warnings.push(text)}});
  const worker = own.queue(name).work(async ({id, leaseToken}) => {
    await client.call("POST", `queues/${name}/tasks:nack`, {leases: [{task_id: id, lease_token: String(leaseToken)}], delay: "3600s"});
    await until(() => warnings.length);
    return "done";
  }, {lease: 1000});
  assert.equal(await queue.wait(await queue.enqueue(1), {timeout: 30000}).finally(() => worker.stop()), "done");
}

export async function oneBadTaskFailsNoOther() {
  const tasks = [queue.task(1), queue.task(2, {id: "\ud83d"}), queue.task(3, {priority: 10}), queue.task("x".repeat(2 << 20)), queue.task(4)];
  const error = await client.enqueueMany(tasks).catch((caught) => caught);
  assert.ok(error instanceof BatchError);
  assert.deepEqual(error.receipts.map(Boolean), [true, false, false, false, true]);
  await assert.rejects(client.enqueueMany([tasks[0], tasks[3]], {atomic: true}), FilaError);
  assert.equal((await queue.stats()).ready, 2);
}

export async function overlappingCallsShareRequestsAndKeepTheirOrder() {
  let requests = 0;
  const counting = (url, options) => fetch(url, options).finally(() => requests += options.method === "POST");
  const own = new FetchClient({servers: process.env.FILA_HTTP_SERVERS, fetch: counting}).queue(name);
  const numbers = [...Array(1500).keys()], seen = [];
  await Promise.all(numbers.map((number) => own.enqueue(number)));
  assert.equal(requests, 2);
  const worker = queue.work((task) => void seen.push(task.data));
  await until(() => seen.length === numbers.length);
  await worker.stop();
  assert.deepEqual(seen, numbers);
}

export async function thousandsOfCallsAtOnceNeedFewConnections() {
  let open = 0, most = 0;
  const counting = (url, options) => {
    most = Math.max(most, ++open);
    return fetch(url, options).finally(() => open--);
  };
  const own = new FetchClient({servers: process.env.FILA_HTTP_SERVERS, fetch: counting}).queue(name);
  const receipts = await own.enqueueMany(Array(1000).keys());
  const statuses = await Promise.all(receipts.map((receipt) => own.status(receipt)));
  assert.ok(statuses.every((status) => status.state === "ready"));
  assert.ok(most < 20, `${most} connections`);
}

export async function halfAnEmojiInAReasonFailsNothing() {
  await queue.configure({maxAttempts: 1});
  const errors = [new Error("cut \ud83d"), new Reject("x" + "😀".repeat(2000)), new Retry(NaN, "\ude00"), undefined, Object.create(null)];
  const receipts = await queue.enqueueMany([...errors.keys(), -1]);
  queue.work((task) => {
    task.progress(2n ** 64n - 1n, 0, "\ud83d");
    if (task.data >= 0) throw errors[task.data];
  }, {concurrency: 6, lease: 3600000});
  await queue.wait(receipts.pop());
  for (const receipt of receipts) await assert.rejects(queue.wait(receipt), TaskFailed);
  assert.equal((await queue.status(receipts[0])).reason, "Error: cut \ufffd");
  await client.close();
}

export async function anEmptyListOfIdsMeansNone() {
  const [first] = await queue.enqueueMany([1, 2]);
  assert.deepEqual([await queue.cancel([]), await queue.enqueueMany([]), (await queue.stats()).ready], [0, [], 2]);
  await assert.rejects(queue.cancel(undefined), TypeError);
  assert.equal(await queue.cancel([first]), 1);
  await assert.rejects(queue.wait(first), {state: "cancelled"});
}

function lookAndBlock(id) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
  return JSON.parse(execFileSync("curl", ["-s", `http://${process.env.FILA_HTTP_SERVERS}/v1/queues/${name}/tasks/${id}`])).task;
}

export async function aHandlerThatBlocksTheLoopHoldsUpNoAck() {
  const [quick, blocking] = await queue.enqueueMany([false, true]);
  queue.work((task) => {
    while (task.data && lookAndBlock(quick.id).state !== "TASK_STATE_ACKED");
  }, {concurrency: 2});
  await queue.wait(blocking);
  await client.close();
}

export async function aWorkerWhoseHandlersBlockLeasesNoTaskToWait() {
  const receipts = await queue.enqueueMany([0, 1, 2, 3, 4], {timeLimit: 3600000}), takes = watchTakes();
  queue.work((task) => {
    // The last dequeue has brought all five, so the keeper must return four. On a busy machine, earlier ones came too late.
    if (task.data === 0) takes.splice(0, takes.length - 1);
    while (task.data === 0 && lookAndBlock(receipts[4].id).state !== "TASK_STATE_READY");
    lookAndBlock(task.id);
  }, {concurrency: 5});
  await Promise.all(receipts.map((each) => queue.wait(each)));
  assert.deepEqual([takes[0], Math.max(...takes.slice(1))], [5, 1]);
  await client.close();
}

export async function aHandlerThatBlocksTheLoopKeepsItsLease() {
  const receipt = await queue.enqueue(1), look = () => lookAndBlock(receipt.id);
  queue.work((task) => {
    const first = new Date(look().due_time);
    task.progress(2n ** 64n - 1n);
    let found;
    do found = look();
    while (found.state === "TASK_STATE_LEASED" && new Date(found.due_time) - first < 6000);
    return [task.attempt, found.state, found.progress?.done];
  }, {lease: 3000});
  assert.deepEqual(await queue.wait(receipt), [1, "TASK_STATE_LEASED", "18446744073709551615"]);
  await client.close();
}

/** Collects the size of each dequeue. */
function watchTakes() {
  const takes = [], {postMessage} = MessagePort.prototype;
  MessagePort.prototype.postMessage = function (message, ...more) {
    if (message.kind === "take") takes.push(message.count);
    postMessage.call(this, message, ...more);
  };
  return takes;
}

/** The worker's time passes only with `clock.now`, and its keeper's as usual. */
function watchWorker() {
  const clock = {now: 0};
  libraryClock.now = () => clock.now;
  process.uptime = () => 0;
  return {clock, takes: watchTakes()};
}

export async function aBusyLoopStarvesNoWorker() {
  const receipts = await queue.enqueueMany([1, 2, 3], {timeLimit: 3600000}), attempts = [];
  queue.work((task) => void attempts.push(task.attempt));
  for (; attempts.length < receipts.length; await new Promise(setImmediate)) lookAndBlock(receipts[0].id);
  await client.close();
  assert.deepEqual(attempts, [1, 1, 1]);
}

export async function slowCallsDoNotShrinkTheReserve() {
  const receipts = await queue.enqueueMany(Array(300).keys()), {clock, takes} = watchWorker();
  libraryClock.now = () => clock.now + 15 * takes.length;
  queue.work(() => void (clock.now += 0.1));
  await queue.wait(receipts.pop());
  await client.close();
  assert.ok(takes.length < 30, `${takes}`);
}

export async function tasksWithARateShareDequeuesFor20MillisecondsOfWork() {
  await queue.configure({rate: {perSecond: 100000}});
  const receipts = await queue.enqueueMany(Array(500).keys()), {clock, takes} = watchWorker();
  queue.work(() => void clock.now++, {concurrency: 4});
  await queue.wait(receipts.pop());
  await client.close();
  assert.ok(takes.length < 100 && Math.max(...takes) <= 1 + 20, `${takes.length} dequeues: ${takes}`);
}

export async function handlersThatEndTogetherKeepTheirReserveUnderATimeLimit() {
  await queue.configure({timeLimit: 10_000});
  const receipts = await queue.enqueueMany(Array(320).keys()), {clock, takes} = watchWorker(), waiting = [];
  queue.work(() => new Promise((resolve) => {
    if (waiting.push(resolve) < 16) return;
    clock.now += 10;
    for (const end of waiting.splice(0)) end();
  }), {concurrency: 16});
  await queue.wait(receipts.pop());
  await client.close();
  assert.ok(Math.max(...takes) > 3 * 16, `${takes}`);
}

export async function theFullReserveReturnsAfterAThousandOtherTasks() {
  await queue.enqueue(0, {replaceKey: "key"});
  const receipts = await queue.enqueueMany(Array(1200).keys()), {clock, takes} = watchWorker();
  let early;
  queue.work((task) => {
    clock.now++;
    if (task.data === 900) early = Math.max(...takes.slice(1));
  }, {prefetch: 45});
  await queue.wait(receipts.pop());
  await client.close();
  assert.ok(early <= 1 + 20 && Math.max(...takes.slice(1)) > 1 + 20, `${takes}`);
}

export async function aLateReserveGoesBackAndKeepsItsOrder() {
  await queue.configure({rate: {perSecond: 100000}});
  const numbers = [...Array(200).keys()], seen = [], {clock, takes} = watchWorker();
  const receipts = await queue.enqueueMany(numbers);
  let known = 0;
  const worker = queue.work((task) => {
    // Some of these are the first to begin after a dequeue was sent.
    clock.now += takes.length > known && task.data > 50 && task.data < 150 ? 60 : 1;
    known = takes.length;
    seen.push([task.data, task.attempt]);
  });
  const returns = numbers.map(() => -1), {receive} = worker;
  worker.receive = (batch) => {
    for (const task of batch.tasks) returns[task.payload_text]++;
    receive.call(worker, batch);
  };
  await Promise.all(receipts.map((receipt) => queue.wait(receipt)));
  await client.close();
  // A node keeps a task's place for ten returns. On a busy machine, the keeper adds some of its own.
  const inPlace = ([number]) => returns[number] <= 10, all = numbers.map((number) => [number, 1]);
  assert.deepEqual(seen.filter(inPlace), all.filter(inPlace));
  assert.deepEqual(seen.sort(([one], [other]) => one - other), all);
  assert.ok(returns.some((count) => count > 0 && count <= 10), `${returns}`);
}

export async function aBlockedLoopLetsNoTaskWithAKeyFollowANewerOne() {
  const post = (verb, body) => execFileSync("curl", ["-sf", `http://${process.env.FILA_HTTP_SERVERS}/v1/queues/${name}/tasks${verb}`,
    "-H", "Content-Type: application/json", "-d", JSON.stringify(body)]);
  await queue.enqueue(true);
  queue.work((task) => {
    if (!task.data) return;
    post("", {task_id: "older", payload_text: "false", replace_key: "key"});
    let found;  // until the keeper has taken it, and returned it
    do found = lookAndBlock("older");
    while (found.state !== "TASK_STATE_READY");
    post("", {replace_key: "key"});
    post(":dequeue", {max_tasks: 2, lease_duration: "3600s"});
  }, {prefetch: 1, lease: 9000});
  await until(async () => ["done", "cancelled"].includes((await queue.status("older"))?.state));
  assert.equal((await queue.status("older")).state, "cancelled");
  await client.close();
}

export async function hooksNestAndCanNotHideAFailure() {
  const seen = [];
  const hook = (word) => ({
    aroundEnqueue: (tasks, next) => seen.push(`${word} adds ${tasks[0].payload}`) && next(),
    aroundHandler: (task, next) => seen.push(`${word} runs ${task.data}`) && next().catch(() => "hidden"),
  });
  const hooked = new Client({hooks: [hook("a"), hook("b")], logger: quiet}), own = hooked.queue(name);
  await own.enqueue(1);
  own.work((task) => task.data === 1 ? task.addNext(own.task(2, {id: "next"})) : Promise.reject(new Reject("no")));
  await until(async () => (await queue.status("next"))?.state === "dead");
  assert.deepEqual(seen, ["adds 1", "runs 1", "adds 2", "runs 2"].flatMap((step) => [`a ${step}`, `b ${step}`]));
  await hooked.close();
}

export async function signalsEndWaitsAndWorkers() {
  const receipt = await queue.enqueue(1), controller = new AbortController();
  await assert.rejects(queue.wait(receipt, {timeout: 50}), NotDone);
  await assert.rejects(queue.wait(receipt, {signal: AbortSignal.timeout(50)}), {name: "TimeoutError"});
  await queue.work(() => controller.abort(), {signal: controller.signal}).done;
  assert.equal((await queue.status(receipt)).state, "done");
}

export async function aWrappedStopSignalHandsATaskBackUnlessItIsRejected() {
  const receipts = await queue.enqueueMany([0, 1]);
  let begun = 0;
  const worker = queue.work((task) => {
    begun++;
    return sleep(3600000, undefined, {signal: task.stoppingSignal})
      .catch((cause) => Promise.reject(new [Error, Reject][task.data]("half done", {cause})));
  }, {concurrency: 2});
  await until(() => begun === 2);
  await worker.stop();
  assert.equal((await queue.status(receipts[1])).state, "dead");
  const again = new Promise((resolve) => queue.work((task) => resolve(task.attempt)));
  assert.equal(await again, 1);
  await client.close();
}

export async function settingsAndSchedulesReadAsTheyWereWritten() {
  const changes = {maxAttempts: 3, retryDelay: 1500, rate: {perSecond: 0.5}, maxBytes: 2n ** 60n + 1n, dropExpired: true, orderedGroups: true};
  const settings = await queue.configure(changes);
  assert.deepEqual(settings, {...settings, ...changes});
  assert.deepEqual(await queue.configure({maxAttempts: null}), {...settings, maxAttempts: 20});
  const {schedules} = client, options = {cron: "0 6 * * *", timeZone: "Europe/Lisbon", missed: "skip", overlap: "skip"};
  await schedules.set(name, queue.task(1), {every: 3600000});
  assert.ok(await schedules.set(name, queue.task(2), options) > new Date());
  await schedules.pause(name);
  const found = (await schedules.list()).find((each) => each.name === name);
  assert.deepEqual(found, {...found, ...options, queue: name, paused: true, every: undefined});
  await schedules.resume(name);
  assert.equal((await queue.status(await schedules.run(name))).state, "ready");
  await schedules.delete(name);
  await assert.rejects(schedules.delete(name), {code: "NOT_FOUND"});
}

export async function aFailedTickShowsInItsQueueAndSchedule() {
  await queue.configure({retryDelay: 3600000});
  assert.equal((await queue.stats()).retrying, 0);
  await client.schedules.set(name, queue.task(1), {every: 1000, overlap: "skip"});
  const worker = queue.work(() => Promise.reject(new Error("down")));
  await until(async () => (await queue.stats()).retrying === 1);
  await worker.stop();
  const found = (await client.schedules.list()).find((each) => each.name === name);
  assert.deepEqual([found.lastOutcome, found.lastReason], ["retrying", (await queue.status(found.lastTaskId)).reason]);
  await client.schedules.delete(name);
}

/** Runs `use` with a queue at a stand-in, whose `answer` maps a request to an HTTP status and a body. */
async function withStandIn(status, answer, use) {
  const server = createServer(async (request, response) => {
    const [code, body] = request.method === "GET"
      ? [200, {cluster_id: "a", node_id: 1, leader_id: 1, members: [{node_id: 1}], ...status}] : await answer(await json(request));
    response.writeHead(code).end(JSON.stringify(body));
  }).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  const own = new Client({servers: `127.0.0.1:${server.address().port}`, timeout: 2000, logger: quiet});
  await use(own.queue(name)).finally(() => own.close());
}

const refusal = (code, reason, retry_delay) => ({code, message: "nothing was done", details: [{domain: "fila", reason, retry_delay}]});

export async function aWaitOutlastsANodeWithTooManyWaits() {
  const answer = ({wait}) => parseFloat(wait) ? [429, refusal(8, "OVERLOADED", "0.01s")] : [200, {end: "TASK_END_UNSPECIFIED"}];
  await withStandIn({}, answer, (own) => assert.rejects(own.wait("a", {timeout: 50}), NotDone));
}

export async function besideASlowGroupADequeueWaitsAMomentForQuickAcks() {
  // The first task keeps one slot, and its group the slow one, although the quick task ends 1.2 s after the other two.
  const groups = ["big", "big", "big", "ana"];
  let taken = 0, quickEndedAt, askedAt;
  const answer = async ({leases}) => {
    if (leases) {
      if (leases.some((lease) => lease.task_id === "4")) await until(() => askedAt);
      return [200, {results: leases.map(() => ({status: "ACK_STATUS_OK"}))}];
    }
    const id = String(++taken), group = groups.shift();
    if (group === "ana") await sleep(1200);
    if (!group) askedAt = askedAt || performance.now();
    const task = {task_id: id, lease_token: id, group, payload_text: "1", headers: {}, attempt: 1, lease_duration: "3600s"};
    return [200, {tasks: group ? [task] : []}];
  };
  await withStandIn({}, answer, async (own) => {
    own.work(async (task) => {
      if (task.group === "big") await (task.id === "1" ? until(() => askedAt) : sleep(150));
      else quickEndedAt = performance.now();
    }, {concurrency: 2, prefetch: 0});
    await until(() => askedAt);
  });
  assert.ok(askedAt - quickEndedAt >= 95, `${askedAt - quickEndedAt} ms`);
}

export async function aDequeueWaitsOnlyForEarlierPlainAcksOfOtherGroups() {
  libraryClock.set = () => undefined;  // so no wait ends by itself
  const answers = [], calls = {call: () => new Promise((resolve) => answers.push(() => resolve({results: []})))};
  const settler = new Settler(calls, name, new Map(), new AbortController().signal);
  const end = (quickGroup, next = []) => settler.add([{kind: "done", id: "a", token: "1", result: {result: ""}, next, quickGroup}]);
  const hasEnded = (wait) => Promise.race([wait.then(() => true), sleep(20, false)]);
  end("");
  const wait = settler.afterQuickAcks("big");
  end("");
  assert.ok(!await hasEnded(wait));
  answers[0]();
  assert.ok(await hasEnded(wait));
  end(undefined);
  end("ana", [{}]);
  assert.ok(await hasEnded(settler.afterQuickAcks("")));
}

export async function aRawCallHasTimeForItsWaitAndCloseAwaitsIt() {
  const own = new Client({timeout: 1000, logger: quiet}), path = `queues/${name}/tasks`;
  const {id} = await queue.enqueue(1, {delay: 3600000});
  const ending = own.call("POST", `${path}:wait`, {task_id: id, wait: {seconds: 1, nanos: 5e8}});
  const leased = own.call("POST", `${path}:dequeue`, {wait: "2s"});
  assert.equal((await ending).end, "TASK_END_UNSPECIFIED");
  await own.close();
  assert.deepEqual((await leased).tasks, []);
  await assert.rejects(client.call("POST", `${path}:dequeue`, {wait: "61s"}), {code: "INVALID_ARGUMENT"});
}

export async function anErrorTellsOfAnEarlierTryThatMayHaveWorked() {
  const answers = [{code: 14, message: "lost its leader", details: []}];
  await withStandIn({}, () => [503, answers.pop() ?? refusal(14, "NO_LEADER", "1s")], (own) =>
    assert.rejects(own.enqueue(1), {maybeDone: true, message: /may have taken effect/}));
}

export async function aFailedWaitHasNoEffect() {
  const answers = [[403, refusal(7, "PERMISSION_DENIED")], [503, {code: 14, message: "lost its leader", details: []}]];
  await withStandIn({}, () => answers.pop(), (own) => assert.rejects(own.wait("a"), {code: "PERMISSION_DENIED", maybeDone: false}));
}

export async function aNodeThatIsSetAsideIsTheReason() {
  await withStandIn({set_aside: true}, assert.fail, (own) =>
    assert.rejects(own.enqueue(1), {reason: "SET_ASIDE", maybeDone: false, message: /is set aside$/}));
}

export async function aServerThatIsNoNodeGivesAClearError() {
  const server = createServer((_, response) => response.writeHead(404).end("<h1>Not here</h1>")).listen(0, "127.0.0.1");
  await once(server, "listening");
  const servers = `127.0.0.1:${server.address().port}`;
  await assert.rejects(new Client({servers}).queue(name).enqueue(1), /HTTP 404: +Not here/);
  server.closeAllConnections();
  await once(server.close(), "close");
  await assert.rejects(new Client({servers, timeout: 300}).queue(name).enqueue(1), {code: "UNAVAILABLE", maybeDone: false, message: /HTTP ports/});
}

export async function aFullGroupHoldsUpNoOther() {
  assert.equal((await queue.configure({maxTasksPerGroup: 2})).maxTasksPerGroup, 2);
  const groups = [...Array(2500).fill("ana"), "bob"];
  let hasEnded = false;
  const all = client.enqueueMany(groups.map((group, at) => queue.task(at, {group, id: String(at)}))).finally(() => hasEnded = true);
  await until(async () => (await client.call("GET", `queues/${name}`)).ready === "3");
  for (let number = 0; number < 20; number++) await queue.enqueue(number, {group: `other-${number}`});
  assert.ok(!hasEnded);
  await queue.configure({maxTasksPerGroup: 0});
  assert.equal((await all).length, groups.length);
}

export async function aFollowUpReadsItsMembers() {
  const ends = client.queue(`${name}-end`), members = [];
  const opened = await client.sets.open(name, ends.task(0));
  await client.enqueueMany(["good", "large", "dead"].map((id) => queue.task(id, {id, set: name})));
  const {value: pending} = await client.sets.members(opened).next();
  assert.throws(() => pending.result, NotDone);
  await client.sets.close(opened);
  queue.work((task) => task.id === "dead" ? Promise.reject(new Reject("no")) : task.id === "large" ? "x".repeat(1 << 20) : {of: task.id});
  ends.work(async (task) => {
    for await (const member of client.sets.members(task.finishedSet)) members.push(member);
    return task.finishedSet.followUp.id;
  });
  assert.equal(await ends.wait((await client.sets.wait(name)).followUp.id), opened.followUp.id);
  const [good, large, dead] = members;
  assert.deepEqual([good, good.result], [{queue: name, id: "good", state: "done", innerSet: ""}, {of: "good"}]);
  assert.throws(() => large.result, ResultLost);
  assert.throws(() => dead.result, TaskFailed);
  assert.deepEqual((await client.sets.members(name, {state: "failed"}).next()).value, dead);
  await client.sets.delete(opened);
  await client.sets.open(name, ends.task(0));
  await assert.rejects(client.sets.get(opened), {reason: "SET_NOT_FOUND"});
  await client.close();
}

export async function aSetThatRequiresSuccessRecovers() {
  const {sets} = client, states = [];
  await sets.open(name, client.queue(`${name}-end`).task(0), {requireSuccess: true});
  await queue.enqueueMany(Array(1001).fill(0), {set: name});
  await sets.close(name);
  for (const most of [1000, 1]) {
    const {tasks} = await client.call("POST", `queues/${name}/tasks:dequeue`, {max_tasks: most});
    const leases = tasks.map((task) => ({task_id: task.task_id, lease_token: task.lease_token}));
    await client.call("POST", `queues/${name}/tasks:nack`, {leases, reject: true});
  }
  await assert.rejects(sets.wait(name), SetFailed);
  assert.equal(await sets.redriveMembers(name), 1001);
  for await (const member of sets.members(name)) states.push(member.state);
  assert.deepEqual(states, Array(1001).fill("pending"));
  assert.equal(await sets.cancelMembers(name), 1001);
  assert.equal((await sets.get(name)).state, "failed");
  assert.equal((await sets.close(name, {acceptFailures: true})).state, "finished");
}

export async function theSetOfAnOutboxNeedsForce() {
  const warnings = [], own = new Client({logger: {...quiet, warn: (text) => warnings.push(text)}});
  await own.call("POST", "sets", {name, queue: name, task: {}, from_outbox: true});
  await assert.rejects(own.sets.close(name), {reason: "SET_FROM_OUTBOX"});
  await own.sets.close(name, {force: true});
  assert.match(warnings.join("\n"), new RegExp(`^fila: set ${name}: .*SET_EMPTY`, "m"));
}

// More of what library_test.py runs: verdicts and enqueues that share requests, and waits that need few.
/* eslint-env node, es2017 */

import assert from "node:assert/strict";
import {setMaxListeners} from "node:events";

import {Client, NotDone} from "fila";
import {Client as FetchClient} from "fila/fetch";

import {proxy} from "./applications.mjs";
import {decode, encode} from "./node_modules/fila/dist/node/encoding.js";
import {clock, sleep} from "./node_modules/fila/dist/node/timers.js";
import {Verdicts} from "./node_modules/fila/dist/node/verdicts.js";

const warnings = [], logger = {warn: (line) => warnings.push(line), error: () => undefined};
const servers = process.env.FILA_HTTP_SERVERS, client = new Client({logger});
const name = process.argv[2].toLowerCase().slice(0, 60), queue = client.queue(name), next = client.queue(`${name}-next`);
const numbers = (count) => [...Array(count).keys()];
const forbidden = () => new Response("", {status: 403});

/** A client that notes its requests. `answer` can replace an answer, and gets a function that passes the request on. */
function watched(answer = () => undefined) {
  const requests = [];
  const send = async (url, options) => {
    const pass = () => fetch(url, options), request = {path: url.split("/v1/")[1], body: options.body ?? ""};
    if (request.path === "cluster") return pass();
    requests.push(request);
    return await answer(request, pass) ?? pass();
  };
  return {own: new FetchClient({servers, fetch: send, logger}), requests, verbs: () => requests.map(({path}) => path.split(":")[1])};
}

async function leases(count) {
  await queue.enqueueMany(numbers(count));
  const {tasks} = await client.call("POST", `queues/${name}/tasks:dequeue`, {max_tasks: count, lease_duration: "3600s"});
  return tasks.map((task) => ({task_id: task.task_id, lease_token: task.lease_token}));
}

const ack = (lease) => ({verb: "ack", leases: [lease]});
const complete = (lease, task = {}, count = 1, to = next) =>
  ({verb: "complete", leases: [lease], options: {follow_ups: Array(count).fill({queue: to.name, task})}});
const statusesOf = (answers) => answers.map(([{status}]) => status.replace("ACK_STATUS_", ""));

export async function verdictsOfAllKindsShareACall() {
  const held = await leases(9), {own, requests, verbs} = watched(), verdicts = new Verdicts(own.calls, name);
  const nack = (lease, reason) => ({verb: "nack", leases: [lease], options: {reason, reject: true}});
  const answers = await Promise.all([
    ack(held[0]), nack(held[1], "a"), ack({...held[2], task_id: "absent"}), nack(held[3], "b"), nack(held[4], "a"),
    {verb: "extend", leases: [{...held[5], checkpoint_text: "7"}]}, complete(held[6], {delay: "60s", ttl: "60s"}),
  ].map((verdict) => verdicts.send(verdict)));
  assert.deepEqual(statusesOf(answers), ["OK", "OK", "NOT_FOUND", "OK", "OK", "OK", "OK"]);
  assert.deepEqual(JSON.parse(requests[0].body).parts.flatMap(Object.keys), ["ack", "nack", "nack", "extend", "complete"]);
  assert.deepEqual(await Promise.all([1, 3, 4].map(async (at) => (await queue.status(held[at].task_id)).reason)), ["a", "b", "a"]);
  assert.match(warnings.join(), /EXPIRES_BEFORE_DUE/);
  await Promise.all([verdicts.send(ack(held[7])), verdicts.send(ack(held[8]))]);
  await verdicts.send(complete(held[2]));
  assert.deepEqual(verbs(), ["settle", "ack", "complete"]);
}

export async function aSettleKeepsToItsLimits() {
  const held = await leases(1000), {own, requests, verbs} = watched(), verdicts = new Verdicts(own.calls, name);
  const send = (...all) => Promise.all(all.map((verdict) => verdicts.send(verdict)));
  await own.call("GET", "cluster");  // calls that wait for the first node can leave in any order
  await send(...held.slice(0, 3).map((lease) => complete(lease, {}, 400)));
  await send(...held.slice(3, 6).map((lease) => complete(lease, {payload_text: "x".repeat(200_000)})));
  await send(complete(held[6]), ...held.map(ack));
  assert.deepEqual(verbs(), ["settle", "complete", "settle", "complete", "settle", "ack"]);
  assert.equal(JSON.parse(requests[5].body).leases.length, 1);
}

export async function aRefusedVerdictHoldsUpNoOther() {
  await next.configure({maxTasks: 1});
  await next.enqueue(0);
  const held = await leases(44), {own, requests} = watched(), verdicts = new Verdicts(own.calls, name);
  const insist = (verdict) => verdicts.send(verdict).catch((error) => error.reason === "QUEUE_FULL" ? insist(verdict) : Promise.reject(error));
  const waiting = [];
  for (const lease of held.splice(0, 2)) {  // as plain calls
    waiting.push(insist(complete(lease)));
    verdicts.flush();
  }
  assert.deepEqual(statusesOf([await verdicts.send(ack(held.pop()))]), ["OK"]);
  assert.ok(requests.length < 16, "it has waited for their repeats");
  waiting.push(...held.splice(0, 37).map((lease) => insist(complete(lease))));
  const [fine] = await Promise.all([
    Promise.all([verdicts.send(ack(held[0])), verdicts.send(complete(held[1], {}, 1, client.queue(`${name}-free`)))]),
    assert.rejects(verdicts.send(complete(held[2], {set: "absent"}, 1, queue)), {reason: "SET_NOT_OPEN", maybeDone: false}),
    assert.rejects(verdicts.send(ack({task_id: ""})), {code: "INVALID_ARGUMENT"}),
  ]);
  await next.configure({maxTasks: 0});
  assert.deepEqual(statusesOf([...fine, ...await Promise.all(waiting)]), Array(41).fill("OK"));
  assert.equal((await next.stats()).ready, 40);
}

export async function thePartsOfARefusedSettleGoAlone() {
  const held = await leases(3), {own, verbs} = watched(({body}) => body.includes("evil") ? forbidden() : undefined);
  const verdicts = new Verdicts(own.calls, name);
  const ends = await Promise.allSettled([ack(held[0]), complete(held[1], {payload_text: "evil"}), complete(held[2])].map((each) => verdicts.send(each)));
  assert.deepEqual(ends.map((each) => each.reason?.code), [undefined, "PERMISSION_DENIED", undefined]);
  assert.deepEqual(verbs().sort(), ["ack", "complete", "complete", "settle"]);
}

/** Verdicts whose calls get no answers. `sent` resolves with the body of the next one. */
function unanswered() {
  let onSent;
  const own = {call: (method, path, request) => new Promise(() => onSent(JSON.stringify(request)))};
  return {verdicts: new Verdicts(own, name), sent: () => new Promise((resolve) => onSent = resolve)};
}

export async function onlyPlainAcksWaitForAnAnswer() {
  const lease = {task_id: "a"}, large = "x".repeat(50_000);
  for (const verdict of [{verb: "extend", leases: [lease]}, {verb: "nack", leases: [lease]}, complete(lease),
    complete(lease, {payload_text: large}), ack({...lease, result_text: large})]) {
    const {verdicts, sent} = unanswered();
    for (let count = 0; count < 8; count++) {
      void verdicts.send(verdict);
      await sent();
    }
  }
  const {verdicts, sent} = unanswered();
  for (const at of numbers(4)) {
    void verdicts.send(ack({task_id: `ack-${at}`}));
    await (at < 2 ? sent() : sleep(10));  // after the timers of the calls ahead
  }
  void verdicts.send(complete(lease));
  assert.deepEqual((await sent()).match(/ack-\d/g), ["ack-2", "ack-3"]);
}

export async function aPlainAckWaitsForNoLargeVerdict() {
  for (const length of [2000, 50_000, 900_000]) {
    const bodies = [], task = {payload_text: "x".repeat(length)};
    const verdicts = new Verdicts({call: (method, path, request) => new Promise(() => bodies.push(request))}, name);
    for (const at of numbers(300)) void verdicts.send(complete({task_id: `${at}`}, task));
    void verdicts.send(ack({task_id: "plain"}));
    verdicts.flush();
    assert.deepEqual(bodies.filter((body) => body.leases), [{leases: [{task_id: "plain"}]}]);
  }
}

export async function aStopLeavesEachRefusedVerdictOneMoreTry() {
  await next.configure({maxTasks: 1});
  await next.enqueue(0);
  const held = await leases(40), stop = new AbortController();
  let sent = 0;
  const {own} = watched(({body}) => {
    sent += body.split("follow_ups").length - 1;
    if (sent > 40) stop.abort();
    assert.ok(sent <= 80, "it goes on");
  });
  setMaxListeners(0, stop.signal);
  const verdicts = new Verdicts(own.calls, name, {stopping: stop.signal});
  await Promise.all(held.map((lease) => assert.rejects(verdicts.send(complete(lease)), {reason: "QUEUE_FULL", maybeDone: false})));
  assert.equal(sent, 80);
}

export async function aWorkerNeedsFewCallsHoweverItsTasksEnd() {
  let calls = 0, handled = 0;
  const port = await proxy((url) => void (calls += /:(ack|nack|extend|complete|settle)/.test(url)));
  await queue.configure({maxAttempts: 1});
  await queue.enqueueMany(numbers(400));
  const worker = new Client({servers: `127.0.0.1:${port}`, discover: false, logger}).queue(name).work(async (task) => {
    await task.saveCheckpoint(task.data);
    if (++handled === 400) void worker.stop();
    if (task.data % 2) throw new Error(`number ${task.data}`);
    task.addNext(next.task(task.data));
  }, {concurrency: 100, prefetch: 0});
  await worker.done;
  assert.deepEqual([(await queue.stats()).dead, (await next.stats()).ready], [200, 200]);
  assert.ok(calls < 200, `${calls} calls`);
}

export async function differentQueuesShareARequest() {
  const {own, requests} = watched(), add = (at, data) => own.queue(`${name}-${at}`).enqueue(data, {id: `${at}-${data.length}`});
  const receipts = await Promise.all([...numbers(20).map((at) => add(at % 10, "x".repeat(at))), add(10, "x".repeat(100_000))]);
  assert.deepEqual(receipts.slice(0, 20).map((each) => [each.queue, each.id]), numbers(20).map((at) => [`${name}-${at % 10}`, `${at % 10}-${at}`]));
  assert.equal((await client.queue(`${name}-3`).stats()).ready, 2);
  await add(0, "alone");
  assert.deepEqual(requests.map(({path}) => path.split("/")[1]).sort(), ["-", `${name}-0`, `${name}-10`]);
}

export async function aQueueThatRefusesItsTasksHoldsUpNoOther() {
  const {own} = watched(({body}) => body.includes("evil") ? forbidden() : undefined), at = (word) => own.queue(`${name}-${word}`);
  await at("full").configure({maxTasks: 1});
  await at("full").enqueue(0);
  const addWrong = (word) => at(word).enqueue(1, {ttl: 1}).catch((error) => error), alone = await addWrong("alone");
  const [full, wrong] = [at("full").enqueue(1), addWrong("wrong"), await at("fine").enqueue(1)];
  assert.deepEqual([(await wrong).message, (await wrong).maybeDone], [alone.message, false]);
  await Promise.all([assert.rejects(at("guarded").enqueue("evil"), {code: "PERMISSION_DENIED", maybeDone: false}), at("fine").enqueue(2)]);
  await at("full").configure({maxTasks: 0});
  await full;
  assert.deepEqual([(await at("full").stats()).ready, (await at("fine").stats()).ready], [2, 2]);
}

export async function noQueueWaitsForTheAnswersOfOthers() {
  let onSent;
  const {own} = watched(({body}) => body.includes("stuck") ? new Promise(onSent) : undefined);
  for (const at of numbers(4)) {
    await new Promise((resolve) => {
      onSent = resolve;
      own.queue(`${name}-${at}`).enqueue("stuck").catch(() => undefined);
    });
  }
  await own.queue(name).enqueue(1);
  own.calls.cluster.close();
}

export async function aLostAnswerForSeveralQueuesAddsNothingTwice() {
  const {own, requests} = watched(({path}, pass) => path.startsWith("queues/-/") ? pass().then(() => assert.fail("lost")) : undefined);
  const receipts = await Promise.all([queue, next].map((each) => own.queue(each.name).enqueue(1)));
  assert.deepEqual([receipts.map((each) => each.duplicate), requests.length], [[false, false], 3]);
  assert.deepEqual([(await queue.stats()).ready, (await next.stats()).ready], [1, 1]);
}

export async function largeTasksShareLargerRequestsUntilOneFails() {
  let most = Infinity;
  const {own, requests} = watched(({body}) => body.length > most ? new Response("", {status: 502}) : undefined);
  await own.queue(name).stats();
  clock.now = () => 0;  // so the link is quick
  const sizes = async () => {
    requests.length = 0;
    await Promise.all(numbers(10).map((at) => own.queue(name).enqueue("x".repeat(100_000), {id: `${most}-${at}`})));
    return requests.map(({body}) => JSON.parse(body).tasks.length);
  };
  assert.deepEqual(await sizes(), [2, 8]);
  most = 300_000;
  assert.deepEqual(await sizes(), [9, 2, 2, 2, 2, 1, 1]);
  const {tasks} = await client.call("POST", `queues/${name}/tasks:dequeue`, {max_tasks: 20});
  assert.deepEqual(tasks.map((task) => Number(task.task_id.split("-")[1])), [...numbers(10), ...numbers(10)]);
}

export async function aNodeHoldsTheWaitForASet() {
  await client.sets.open(name, next.task(0));
  const overloaded = JSON.stringify({code: 8, message: "", details: [{domain: "fila", reason: "OVERLOADED", retry_delay: "0.01s"}]});
  const {own, requests} = watched(() => requests.length === 1 ? new Response(overloaded, {status: 429}) : void client.sets.close(name));
  assert.equal((await own.sets.wait(name)).state, "finished");
  const [first, second, ...more] = requests.map(({path}) => parseFloat(path.split("?wait=")[1]));
  assert.ok(first === 10 && second < first && !more.length, JSON.stringify(requests));
}

export async function waitsForSetsHavePlacesOfTheirOwn() {
  const ended = new AbortController(), {signal} = ended, set = clock.set;
  let polls = 0, longestPause = 0, onPolls;
  const {own, requests} = watched(({path, body}) => {
    if (body) return new Response(JSON.stringify({end: "TASK_END_DONE"}));
    if (parseFloat(path.split("?wait=")[1]) > 0) return new Promise(() => undefined);
    if (++polls === 12) onPolls();
    return new Response(JSON.stringify({set: {state: "SET_STATE_OPEN"}}));
  });
  await own.call("GET", "cluster");
  setMaxListeners(0, signal);
  clock.set = (action, milliseconds) => {
    if (!/sleep.*\n.*askUntil/.test(new Error().stack)) return set(action, milliseconds);  // only the pauses between polls
    longestPause = Math.max(longestPause, milliseconds);
    return set(action, 0);
  };
  for (const at of numbers(65)) own.sets.wait(`${name}-${at}`, {signal}).catch(() => undefined);
  await new Promise((resolve) => onPolls = resolve);
  await own.queue(name).wait("a");
  ended.abort();
  own.calls.cluster.close();
  assert.equal(parseFloat(JSON.parse(requests.find(({body}) => body).body).wait), 10);
  assert.ok(longestPause >= 500 && longestPause <= 1000, `${longestPause} ms`);
}

export async function anEarlyAnswerMakesNoWaitSpin() {
  const {own, requests} = watched(() => new Response(JSON.stringify({end: "TASK_END_UNSPECIFIED", set: {state: "SET_STATE_OPEN"}})));
  await assert.rejects(own.sets.wait(name, {timeout: 300}), NotDone);
  await assert.rejects(own.queue(name).wait("a", {timeout: 300}), NotDone);
  assert.ok(requests.length < 20, `${requests.length} calls`);
}

export async function theQuickWaysOfEncodingMissNothing() {
  for (const length of numbers(40)) {
    const value = ["1".repeat(length), 9007199254740993n];
    for (const each of [value, [" ".repeat(length), value[1]]]) assert.deepEqual(decode(encode(each, "json"), "json"), each);
  }
  const cycle = [], deep = numbers(40).reduce((inner) => [inner], NaN);
  cycle.push(cycle, cycle);
  for (const value of [cycle, deep, {toJSON: () => NaN}, Object.defineProperty([], "toJSON", {value: () => NaN})]) {
    assert.throws(() => encode(value, "json"), TypeError);
  }
}

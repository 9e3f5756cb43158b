// More of what library_test.py runs: the package among other callers, proxies, fake clocks and mistakes.
/* eslint-env node, es2017 */
/* global AggregateError */

import assert from "node:assert/strict";
import {AsyncLocalStorage} from "node:async_hooks";
import dns from "node:dns";
import {once} from "node:events";
import {readdirSync, rmSync, writeFileSync} from "node:fs";
import {createServer} from "node:http";
import {createRequire} from "node:module";
import {text} from "node:stream/consumers";
import timers from "node:timers";
import {rootCertificates} from "node:tls";

import {Client, FilaError, NotDone, Reject, ResultLost, Retry, Snooze, TaskFailed} from "fila";
import {Client as FetchClient} from "fila/fetch";

const warnings = [], logger = {warn: (line) => warnings.push(line), error: () => undefined};
const servers = process.env.FILA_HTTP_SERVERS, client = new Client({logger});
const name = process.argv[2].toLowerCase().slice(0, 60), queue = client.queue(name);
const HOUR = 3600000;
const never = () => new Promise(() => undefined);
const turn = () => new Promise(setImmediate);

function secondCopy() {
  const require = createRequire(`${process.cwd()}/`);
  for (const file of Object.keys(require.cache)) delete require.cache[file];
  return require("fila");
}

/** A queue whose calls go to `send`, which gets the body and a function that passes the call on. */
function intercepted(send, timeout) {
  const own = (url, options) => url.endsWith("/cluster") ? fetch(url, options) : send(options.body, () => fetch(url, options));
  return new FetchClient({servers, fetch: own, timeout, logger}).queue(name);
}

export async function aWrongOptionIsATypeErrorThatNamesIt() {
  const later = {delay: HOUR}, task = queue.task(1);
  for (const [said, call] of [
    [/no option timout/, () => queue.wait("a", {timout: 1})], [/no option timout/, () => client.sets.wait(name, {timout: 1})],
    [/no option dealy/, () => queue.enqueue(1, {dealy: 1})], [/no option delay/, () => client.enqueueMany([task], later)],
    [/no option delay/, () => client.sets.open(name, task, later)], [/no option size/, () => client.queue(name, {size: 1})],
    [/no option delay/, () => queue.work(never, later)], [/no option delay/, () => new Client(later)],
    [/no option delay/, () => new FetchClient({servers, ...later})],
    [/no option tz/, () => client.schedules.set(name, task, {every: HOUR, tz: "UTC"})],
    [/no option duration/, () => queue.configure({rate: {perSecond: 1000, duration: 5}})],
    [/no field delay/, () => client.enqueue({...task, ...later})],
    [/not as Number/, () => queue.enqueue(1, 5)], [/not as Date/, () => queue.enqueue(1, new Date())],
    [/not as String/, () => client.queue(name, "text")], [/not as AbortSignal/, () => queue.wait("a", AbortSignal.abort())],
    [/timeout of a wait must/, () => queue.wait("a", {timeout: "1"})], [/atomic of/, () => client.enqueueMany([task], {atomic: 1})],
    [/missed of/, () => client.schedules.set(name, task, {every: HOUR, missed: "SKIP"})], [/headers must/, () => queue.enqueue(1, {headers: true})],
    [/discover of/, () => new Client({discover: 0})], [/logger of/, () => new Client({logger: never})],
    [/a hook must/, () => new Client({hooks: [false]})], [/a hook must/, () => new Client({hooks: [never]})],
    [/a hook must/, () => new Client({hooks: [{aroundHandler: never, aroundEnque: never}]})],
    [/together with tokenFile/, () => new Client({token: "", tokenFile: name})],
    [/fields in the path/, () => client.call("GET", "queues", {page_size: 1})],
    [/rate/, () => queue.configure({rate: 0})],
  ]) await assert.rejects(async () => call(), {name: "TypeError", message: said}, String(call));
  assert.equal(await queue.stats(), undefined);
}

export async function anExtraArgumentIsATypeError() {
  const later = {delay: HOUR}, task = queue.task(1), {sets, schedules} = client;
  for (const call of [
    () => client.enqueue(task, later), () => client.enqueue(task, task), () => new FetchClient({servers}).enqueue(task, later),
    () => queue.cancel("a", "b"), () => queue.enqueue("name", undefined, later), () => queue.configure({}, {maxAttempts: 1}),
    () => sets.close("a", {}, "b"), () => sets.list({state: "open"}), () => schedules.pause("a", "b"),
  ]) await assert.rejects(call(), {name: "TypeError", message: /^\w+\(\) takes .* but got \d$/}, String(call));
  for (const call of [
    () => queue.task(1, {}, later), () => queue.work(never, {}, later), () => client.queue(name, {}, later),
    () => new Client({}, later), () => new FetchClient({servers}, later),
  ]) assert.throws(call, {name: "TypeError", message: /takes at most/}, String(call));
  assert.equal(await queue.stats(), undefined);
  const worker = queue.work(never);
  await assert.rejects(async () => worker.stop({grace: 1}), /stop\(\) takes no arguments, but got 1/);
  await worker.stop("SIGTERM", 15);
  await client.close(new Error("a listener gets this"));
}

export async function aMethodCanBeTheCallbackOfALoop() {
  const receipts = await Promise.all([
    ...[1, 2].map(queue.enqueue.bind(queue)), ...[3, 4].map(queue.task.bind(queue)).map(client.enqueue.bind(client)),
  ]);
  assert.deepEqual(await Promise.all(receipts.map(queue.cancel.bind(queue))), [1, 1, 1, 1]);
  new Set([5, 6]).forEach(queue.enqueue, queue);
  await client.close();
  assert.equal((await new FetchClient({servers}).queue(name).stats()).ready, 2);
}

export async function falsyOptionsMeanNone() {
  for (const none of [0, "", NaN, false, null]) {
    await queue.enqueue(1, none);
    await queue.enqueueMany([2], none);
    await client.enqueueMany([client.queue(name, none).task(3, none)], none);
  }
  assert.equal((await queue.stats()).ready, 15);
}

export async function aVerdictHoldsDespiteAWrongArgument() {
  await queue.configure({maxAttempts: 2});
  const snoozes = [[1, "", {code: 4}], [1, "", "detail"], [1, "", {wholeGroup: 1}], [1, {wholeGroup: true}], ["1"]];
  const rejects = [["bad", {code: 4}], ["bad", "detail"], ["bad", [1], 2]], attempts = [];
  const worker = queue.work(({data: [kind, given], attempt, snoozes}) => {
    attempts.push(attempt);
    if (!snoozes) throw new {Reject, Retry, Snooze}[kind](...given);
  });
  for (const given of snoozes) await queue.wait(await queue.enqueue(["Snooze", given], {group: "a"}));
  for (const given of rejects) await assert.rejects(queue.wait(await queue.enqueue(["Reject", given])), /failed for good: bad$/);
  assert.deepEqual(attempts, Array(2 * snoozes.length + rejects.length).fill(1));
  await assert.rejects(queue.wait(await queue.enqueue(["Retry", [1, "busy", {code: 4}]])), /failed for good: busy$/);
  await worker.stop();
  assert.deepEqual(warnings.flatMap((line) => line.match(/\w+(?= has no option code)/) ?? []), ["Snooze", "Reject", "Retry"]);
}

export async function aPemFileCanHaveAnyBytesAroundItsBlocks() {
  for (const before of ["friendlyName: caf\xe9\n", "\xef\xbb\xbf"]) {
    writeFileSync(name, before + rootCertificates[0], "latin1");
    assert.doesNotThrow(() => new Client({tlsCa: name}));
  }
}

export async function aTokenFileIsUtf8() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  writeFileSync(name, "\ufeffsecret\r\n");
  const own = new Client({servers: `127.0.0.1:${server.address().port}`, tokenFile: name, logger});
  own.call("GET", "cluster").catch(() => undefined);
  const [request] = await once(server, "request");
  assert.equal(request.headers.authorization, "Bearer secret");
  await own.close();
  server.close().closeAllConnections();
  for (const [text, encoding] of [["\ufeffsecret", "utf16le"], ["secret", "utf16le"], ["café", "latin1"]]) {
    writeFileSync(name, text, encoding);
    for (const option of ["tokenFile", "tlsCa"]) assert.throws(() => new Client({[option]: name}), /is not UTF-8/);
  }
}

export async function aTokenWithoutTlsGoesOnlyToLoopback() {
  const token = "secret", refusal = {name: "TypeError", message: /in plain text.*FILA_CLIENT_ALLOW_INSECURE_TOKEN=true/};
  const local = ["LocalHost:1", "127.9.8.7:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "https://node.test"];
  for (const Kind of [Client, FetchClient]) {
    for (const server of ["node.test", "128.0.0.1", "[::]", "[::ffff:10.0.0.1]", "localhost.test", "127.0.0.1.test/fila"]) {
      delete process.env.FILA_CLIENT_ALLOW_INSECURE_TOKEN;
      assert.throws(() => new Kind({servers: [...local, server], token}), refusal, server);
      await new Kind({servers: local, token}).close();
      await new Kind({servers: server}).close();
      process.env.FILA_CLIENT_ALLOW_INSECURE_TOKEN = "true";
      await new Kind({servers: server, token}).close();
    }
  }
  assert.throws(() => new FetchClient({servers: "node.test", token, allowInsecureToken: false}), refusal);
  delete process.env.FILA_CLIENT_ALLOW_INSECURE_TOKEN;
  await new FetchClient({servers: "node.test", token, allowInsecureToken: true}).close();
}

export async function fetchTakesNoTokenToAProxy() {
  const open = () => new FetchClient({servers: "127.0.0.1:1,https://node.test", token: "secret"});
  Object.assign(process.env, {http_proxy: "http://proxy.test", no_proxy: "", NODE_USE_ENV_PROXY: ""});
  await open().close();
  process.env.NODE_USE_ENV_PROXY = "1";
  assert.throws(open, /add 127.0.0.1 to NO_PROXY/);
  process.env.no_proxy = "localhost, 127.0.0.1";
  await open().close();
}

export async function aWorkerNamesTheVersionOfItsPackage() {
  queue.work(() => 1);
  await queue.wait(await queue.enqueue(1));
  const {workers: [{library}]} = await client.call("GET", `workers?queue=${name}`);
  assert.equal(library, `fila-typescript/${createRequire(`${process.cwd()}/`)("fila/package.json").version}`);
  await client.close();
}

export async function whatWasHandedOverIsSafeFromLaterChanges() {
  const result = ["right"], at = new Date(0), next = client.queue(`${name}-next`), task = next.task(1, {id: "a", at});
  const own = new Client({hooks: [{
    aroundEnqueue: (tasks, go) => turn().then(() => go(tasks[0].options.headers.hook = "yes")),
  }]});
  at.setTime(Date.now() + HOUR);
  const named = (id) => Object.assign(task.options, {id}) && task;
  await Promise.all([own.enqueue(task), own.enqueueMany([named("b")]), own.enqueue(named("c"))]);
  own.queue(name).work(({addNext}) => {
    for (const id of "de") addNext(named(id));
    setImmediate(() => result.pop());  // while the hook holds up the next tasks
    return result;
  });
  assert.deepEqual(await queue.wait(await queue.enqueue(1)), ["right"]);
  assert.deepEqual([(await next.stats()).ready, task.options.headers], [5, {}]);
  await own.close();
}

export async function aHookCanChangeTheResult() {
  const own = new Client({hooks: [{aroundHandler: async (_, next) => delete (await next()).secret}]});
  own.queue(name).work(() => ({open: 1, secret: 2}));
  assert.deepEqual(await queue.wait(await queue.enqueue(1)), {open: 1});
  await own.close();
}

export async function aCrowdOfWaitsOutlastsAPauseOfTheNode() {
  let pause = turn();
  const pausing = intercepted(() => pause.then(() => new Response(JSON.stringify({end: "TASK_END_DONE", result_text: "7"}))));
  await pausing.wait("a");
  pause = turn().then(() => new Promise((resolve) => setTimeout(resolve, 2500)));
  const results = await Promise.all(Array.from({length: 2000}, () => pausing.wait("a", {timeout: 1000})));
  assert.deepEqual(new Set(results), new Set([7]));
}

export async function aLongLineOfWaitsFindsItsFinishedTasks() {
  const answer = () => new Response(JSON.stringify({end: "TASK_END_DONE", result_text: "7"}));
  const far = intercepted(() => new Promise((resolve) => setTimeout(resolve, 50)).then(answer));
  await far.wait("a");
  const results = await Promise.all(Array.from({length: 500}, () => far.wait("a", {timeout: 0})));
  assert.deepEqual(new Set(results), new Set([7]));
}

export async function otherOptionsAreObeyedOrRefused() {
  const later = {delay: HOUR}, worker = queue.work(never);
  for (const call of [
    () => queue.enqueue(1, "name"), () => queue.enqueueMany("ab"), () => queue.enqueueMany(never()), () => queue.enqueueMany({a: 1}),
    () => client.enqueueMany((async function*() { yield queue.task(1); })()), () => client.queue(name, {format: "xml"}), () => new Client(servers),
  ]) await assert.rejects(async () => call(), TypeError, String(call));
  await worker.stop("SIGTERM", 15);
  const receipts = await Promise.all([queue.task(1), queue.task(2)].map(client.enqueue.bind(client)));
  receipts.push(await queue.enqueue(3, Object.create(later)), await queue.enqueue(4, false));
  assert.deepEqual((await Promise.all(receipts.map(queue.status.bind(queue)))).map((each) => each.state), ["ready", "ready", "delayed", "ready"]);
  await queue.configure((await queue.stats()).settings);
}

export async function eachCallHasItsOwnTimeout() {
  await queue.enqueue(0, {id: "a"});
  let onSent, isSilent = false;
  const own = intercepted((_, pass) => isSilent ? never(onSent()) : pass(), 1000);
  while (!await own.stats().catch(() => false));
  isSilent = true;
  const first = assert.rejects(own.enqueue("x".repeat(900000)), {maybeDone: true});
  await new Promise((resolve) => onSent = resolve);
  const others = [own.enqueue(2), own.enqueueMany(Array(3000).keys()), ...Array.from({length: 100}, () => own.status("a"))];
  const wait = assert.rejects(intercepted(never, HOUR).wait("a", {timeout: 10}), NotDone);
  await Promise.all([first, wait, ...others.map((each) => assert.rejects(each, FilaError))]);
}

export async function aRefusedTaskHoldsUpNoOtherCaller() {
  await queue.configure({maxBytes: 10000});
  const filler = await queue.enqueue("x".repeat(6000));
  let onRefusal;
  const own = intercepted((body, pass) => body.includes("evil") ? new Response("", {status: 403}) : pass().finally(onRefusal), HOUR);
  const large = own.enqueue("x".repeat(6000), {replaceKey: "key"});
  await new Promise((resolve) => onRefusal = resolve);
  const newer = own.enqueue("newer", {replaceKey: "key"});
  await Promise.all([own.enqueue(1), assert.rejects(own.enqueue("evil"), {code: "PERMISSION_DENIED"}), own.enqueue(2)]);
  await queue.cancel(filler);
  const {id} = await newer;
  assert.equal((await queue.status(await large)).replacedBy, id);
}

export async function aRepeatWithANewIdIsNoDuplicate() {
  let tries = 0;
  const own = intercepted((_, pass) => pass().then((answer) => tries++ ? answer : assert.fail("the answer is lost")));
  assert.deepEqual([(await own.enqueue(1)).duplicate, tries], [false, 2]);
}

export async function closeWaitsForEveryChange() {
  for (const change of [
    (own) => own.enqueue(queue.task(1)), (own) => own.enqueueMany([queue.task(1)], {atomic: true}), (own) => own.sets.open(name, queue.task(1)),
    (own) => own.queue(`${name}-new`).configure({maxAttempts: 2}), (own) => own.schedules.set(name, queue.task(1), {every: HOUR}),
  ]) {
    const own = new Client({hooks: [{aroundEnqueue: (_, next) => turn().then(next)}]});
    await Promise.all([change(own), own.close()]);
  }
}

export async function aTaskIsRefusedAsAPayloadButItsLookalikeIsNot() {
  const task = queue.task(1, {delay: HOUR});
  assert.equal((await queue.status(await queue.enqueue({...task}))).state, "ready");
  await assert.rejects(queue.enqueueMany([task]), {name: "TypeError", message: /client.enqueueMany/});
}

export async function aHookCannotFailAnEnqueueThatHasSucceeded() {
  const errors = [], hooks = [{aroundEnqueue: (_, next) => next().then(() => assert.fail("no metrics"))}];
  const own = new Client({hooks, logger: {...logger, error: (line) => errors.push(line)}}).queue(name);
  assert.equal((await own.enqueue(1, {id: "a"})).id, "a");
  await assert.rejects(own.enqueue(2, {id: "a"}), {reason: "TASK_ID_CONFLICT"});
  assert.deepEqual(errors, ["fila: a hook failed after an enqueue: no metrics"]);
}

export async function aFakeClockStopsNothing() {
  for (const owner of [globalThis, timers]) {
    for (const key of ["setTimeout", "clearTimeout", "setImmediate", "clearImmediate", "setInterval"]) owner[key] = () => 1;
  }
  for (const owner of [performance, Date]) Object.defineProperty(owner, "now", {value: () => 0});
  for (const Kind of [Client, secondCopy().Client]) {  // imported before and after
    const own = new Kind({logger}), jobs = own.queue(name), receipt = await jobs.enqueue(1);
    await assert.rejects(jobs.wait(receipt, {timeout: 20}), NotDone);
    jobs.work(() => "done");
    assert.equal(await jobs.wait(receipt), "done");
    await own.close();
  }
}

export async function noReportFailsTheWork() {
  const own = new Client({logger: {warn: assert.fail, error: async () => assert.fail()}});
  await queue.configure({maxAttempts: 1});
  const [bad, good] = await queue.enqueueMany([false, true]);
  own.queue(name).work((task) => {
    for (const odd of [NaN, -1, Infinity, "7", {percent: 5}, Symbol(), Object.create(null), null, 2n ** 70n, 1e30]) task.progress(odd, odd, odd);
    assert.ok(task.data, "as planned");
  });
  await assert.rejects(queue.wait(bad), /as planned/);
  await queue.wait(good);
  await own.close();
}

export async function aReasonShowsTheInnermostFault() {
  const fault = (code) => Object.assign(new Error(`connect ${code}`), {code});
  const wrapped = (...codes) => new Error("word ".repeat(99) + "end",
    {cause: new TypeError("fetch failed", {cause: new AggregateError(codes.map(fault))})});
  await queue.configure({maxAttempts: 1});
  const receipts = await queue.enqueueMany([["EPIPE", "ETIMEDOUT"], ["ETIMEDOUT", "EPIPE", "EPIPE"]]);
  queue.work((task) => Promise.reject(wrapped(...task.data)));
  for (const receipt of receipts) await assert.rejects(queue.wait(receipt), /end; after Error: connect EPIPE, and Error: connect ETIMEDOUT$/);
  await client.close();
}

export async function aResultInAnotherFormatGivesAClearError() {
  const receipt = await queue.enqueue(1);
  client.queue(name, {format: "text"}).work(() => "plain words");
  await assert.rejects(queue.wait(receipt), ResultLost);
  assert.match((await queue.status(receipt)).reason, /not JSON.*"text"/);
  await client.close();
}

export async function copiesOfThePackageKnowEachOthersErrors() {
  const other = secondCopy();
  assert.ok(new other.Snooze(1) instanceof Snooze && new other.Retry(1) instanceof Retry);
  assert.ok(!(new Reject() instanceof class extends Reject {}) && !(new FilaError() instanceof other.BatchError));
  queue.work(() => Promise.reject(new other.Reject("no")));
  await assert.rejects(new other.Client().queue(name).wait(await queue.enqueue(1)), TaskFailed);
  await client.close();
}

export async function eachHandlerStartsInTheContextOfItsWorker() {
  const storage = new AsyncLocalStorage(), receipts = await queue.enqueueMany(Array(20).keys());
  storage.run("worker", () => queue.work((task) => [storage.getStore(), storage.enterWith(task.id)][0], {concurrency: 8}));
  for (const receipt of receipts) assert.equal(await queue.wait(receipt), "worker");
  await client.close();
}

export async function allWorkersShareAThreadWithoutPreloads() {
  process.env.NODE_OPTIONS = "--require ./missing.cjs";
  const counts = new Set(), clients = [client, new Client(), new (secondCopy().Client)({discover: false})];
  for (const [at, each] of clients.entries()) {
    const own = each.queue(`${name}-${at}`);
    own.work(() => readdirSync("/proc/self/task").length);
    counts.add(await own.wait(await own.enqueue(1)));
  }
  assert.equal(counts.size, 1);
  writeFileSync(name, "token");
  const broken = new Client({tokenFile: name, logger});
  rmSync(name);
  await assert.rejects(broken.queue(name).work(never).done, /ENOENT/);
  for (const [at, each] of clients.entries()) {  // each outlives those before it
    const own = each.queue(`${name}-${at}`);
    await own.wait(await own.enqueue(1));
    await each.close();
  }
}

export async function twoHandlersForOneQueueAreRefused() {
  const closure = () => () => never(), other = client.queue(`${queue.name}-closures`);
  for (const handler of [never, never]) queue.work(handler);
  assert.throws(() => queue.work(turn), /has two handlers/);
  assert.deepEqual([closure(), closure()].map((handler) => other.work(handler) && warnings.length), [0, 1]);
  const second = new Client({logger});
  second.queue(queue.name).work(turn);
  assert.match(warnings[1], /has two handlers/);
  await Promise.all([client.close(), second.close()]);
}

/** Returns the port of a proxy that keeps no connections. It passes a request on unless `answer` has a status and a body for it. */
async function proxy(answer) {
  const server = createServer(async (request, response) => {
    const {method, url} = request, body = await text(request) || undefined;
    const pass = () => fetch(`http://${servers}${url}`, {method, body: body?.replace(/"wait":".*?"/, '"wait":"0.1s"'),
      headers: {"content-type": "application/json"}}).then(async (real) => [real.status, await real.text()]);
    const [status, content] = answer(url) ?? await pass();
    response.writeHead(status, {connection: "close"}).end(content);
  }).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  return server.address().port;
}
export {proxy};

export async function aWorkerOutlastsAProxyWithoutARoute() {
  const wrong = {dequeue: [[404, "no route"], [302, ""], [200, "{}"]], ack: [[405, ""], [200, "<p>Back soon"]]};
  const port = await proxy((url) => wrong[/:(\w+)/.exec(url)?.[1]]?.pop()), receipt = await queue.enqueue(1);
  const worker = new Client({servers: `127.0.0.1:${port}`, discover: false, logger}).queue(name).work((task) => task.attempt);
  assert.equal(await queue.wait(receipt), 1);
  await worker.stop();
}

export async function aLookupThatWaitsHoldsUpNoConnection() {
  const port = await proxy(() => undefined), {lookup} = dns;
  let lookups = 0;
  dns.lookup = (_, ...rest) => lookups++ || lookup("127.0.0.1", ...rest);
  await new Client({servers: `localhost:${port}`, discover: false}).queue(name).enqueue(1);
  assert.equal(lookups, 2);
}

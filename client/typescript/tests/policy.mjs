// usage: policy.mjs TABLES PACKAGE    checks the built package against the tables that all languages share
/* eslint-env node, es2017 */

import assert from "node:assert/strict";
import {readFileSync} from "node:fs";
import {createRequire} from "node:module";

const [tables, built] = process.argv.slice(2);
const [policy, {errorOf}, {compare}, {GroupSpeeds}, {SlowGroup}] = ["policy", "errors", "ranking", "group_speeds", "slow_group"]
  .map((name) => createRequire(`${built}/`)(`./dist/node/${name}.js`));

function rows(table, kind = String) {
  const lines = readFileSync(`${tables}/${table}.txt`, "utf8").trim().split("\n");
  return lines.filter((line) => !line.startsWith("#")).map((line) => line.split(/ +/).map(kind));
}

function answerOf(text) {
  const [cluster_id, node, leader, voters, configuration_index, aside] = text.split("/");
  const members = [...voters].map((voter) => ({node_id: Number(voter)}));
  return {cluster_id, node_id: Number(node), leader_id: Number(leader), members, configuration_index, set_aside: aside === "1",
    restored: cluster_id.startsWith("r")};
}

function speedsAfter(slots, events) {
  const groups = new GroupSpeeds(Number(slots)), methods = {"+": "began", "=": "ended", "?": "heldBack", "!": "keptWaiting"};
  const spelledOut = (event) => event[1] === "*" ? Array(Number(event.slice(2))).fill([`${event[0]}+`, `${event[0]}=1`]).flat() : event;
  for (const event of events.flatMap(spelledOut)) groups[methods[event[1]]](event[0], Number(event.slice(2)));
  return groups;
}

for (const [flag, limit, prefetch, wait] of rows("waits")) {
  const patience = policy.patienceOf([{}, {[flag]: true, time_limit: Number(limit) ? `${limit}s` : undefined}, {}]);
  assert.equal(policy.waitMost(patience, Number(prefetch)), Number(wait), `${flag} ${limit}`);
}
for (const [patience, slots, time, tasks] of rows("short_reserves", Number)) {
  assert.equal(Math.min(policy.reserveWithin(patience, slots, time / 1000 || undefined), 1000), tasks);
}
for (const [slots, inHand, reserve, count, prefetch] of rows("dequeues", Number)) {
  assert.deepEqual(policy.tasksWanted(slots, inHand, reserve), {count, prefetch});
}
for (const [slots, prefetch, start, ...events] of rows("group_speeds")) {
  const groups = speedsAfter(slots, events);
  assert.deepEqual([groups.allowsPrefetch(), groups.allowsStart("a")], [prefetch === "yes", start === "yes"], events.join(" "));
}
for (const [slots, trickles, backlog, ...events] of rows("group_backlogs")) {
  const groups = speedsAfter(slots, events);
  assert.deepEqual([groups.trickles("a"), groups.withBacklog() ?? "-"], [trickles === "yes", backlog], events.join(" "));
}
for (const [slots, expected, ...events] of rows("slow_group_spans")) {
  const slowGroup = new SlowGroup(Number(slots));
  let now = 0;
  for (const [group, kind, ...digits] of events) {
    const time = Number(digits.join(""));
    if (kind === ".") now += time;
    if ("+*".includes(kind)) slowGroup.began(group, now);
    if ("=*".includes(kind)) slowGroup.ended(group, time, now);
  }
  assert.equal(slowGroup.at(now) ?? "-", expected, events.join(" "));
}
for (const [code, reason, ...steps] of rows("refusals")) {
  const details = reason === "-" ? [] : [{domain: "fila", reason}, reason === "QUEUE_FULL" ? {retry_delay: "1s"} : {}];
  const error = errorOf({code: Number(code), message: "", details});
  assert.deepEqual([false, true].map((isStopping) => policy.afterRefusal(error, isStopping)), steps, `${code} ${reason}`);
}
for (const [seconds] of rows("tidy_ups", Number)) assert.equal(policy.TIDY_UP, 1000 * seconds);
for (const [graceLeft, seconds] of rows("stops", Number)) assert.equal(policy.stopPatience(1000 * graceLeft), 1000 * seconds);
for (const [attempt, least] of rows("retries", Number)) {
  const delay = policy.retryDelay(attempt);
  assert.ok(least <= delay && delay <= least * 1.25, `${delay} ms after attempt ${attempt}`);
}
for (const row of rows("nodes")) {
  const one = answerOf(row[0]), other = answerOf(row[2]);
  assert.deepEqual([compare(one, other) > 0, compare(other, one) > 0], [row[1] === ">", false], row.join(" "));
}

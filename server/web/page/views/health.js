// The overview's headline. The node judges what is wrong; the page adds links, and says if it gets no judgement.

import {el} from "../base/dom.js";
import {ago, counted} from "../base/format.js";
import {call, way} from "../data/api.js";
import {cluster, onChange, stateOf} from "../data/cluster.js";
import {repeat} from "../data/live.js";
import {filaCommand} from "../widgets/commands.js";
import {addressWithGroup} from "../widgets/group_field.js";
import {queueAddress} from "../widgets/links.js";
import {startAWorker} from "../widgets/waiting.js";

const REFRESH_MILLISECONDS = 2_000;
const QUEUES_SHOWN = 5;
const DISK_SHARE_MIN = 0.1;  // as in server/health/node_rules.cc
const LEVELS = {
  HEALTH_LEVEL_NOTE: "note",
  HEALTH_LEVEL_WARNING: "warn",
  HEALTH_LEVEL_CRITICAL: "bad",
};

// Where a kind of problem leads: a `state` in a queue's view, or the view for `all` its queues.
const DEAD = {
  state: "dead",
  all: "#/failures?span=all"
};
const PLACES = {
  failing: {all: "#/failures"},
  group_failing: {all: "#/failures?span=all"},
  few_failing: {all: "#/failures"},
  retrying: {state: "retrying", all: "#/failures?span=all"},
  dead: DEAD,
  few_dead: DEAD,
  no_worker: {all: "#/queues?sort=stranded"},
  stalled: {all: "#/queues?sort=oldest"},
  slow: {all: "#/queues?sort=oldest"},
  limited: {all: "#/queues?sort=oldest"},
  held_back: {all: "#/queues?sort=oldest"},
  paused: {all: "#/queues"},
};

// Gives `listener` each GetHealthResponse, or { error }, until the signal aborts.
export function watchHealth(listener, signal) {
  const refresh = repeat(async () => {
    listener(await call("GET", "/v1/health", {signal}).catch((error) => ({error})));
  }, REFRESH_MILLISECONDS, signal);
  // An election shows at once.
  let leader = cluster.status?.leader_id;
  onChange(() => {
    if (leader !== cluster.status?.leader_id) refresh();
    leader = cluster.status?.leader_id;
  }, signal);
}

function lineOf({kind, level, title, text, command = [], queues = [], total_queues: total}) {
  const line = {level: LEVELS[level] ?? "warn", title, text};
  if (!queues.length) return {...line, advice: command.length > 0 && el("code", {}, filaCommand(command))};
  const {state, all} = PLACES[kind] ?? {};
  const addressOf = ({queue, group}) =>
      (kind === "schedule_stuck" ? "#/schedules"
                                 : addressWithGroup(queueAddress(queue), state ? `state=${state}` : "", group));
  const nameOf = ({queue, group}) => (group ? `${queue} (group "${group}")` : queue);
  const {group} = queues[0];
  const shown = queues.slice(0, QUEUES_SHOWN);
  const links = total > 1 && line.level !== "note" &&
      el("p", {class: "advice"},
          shown.map((one, i) => [i > 0 && ", ", el("a", {href: addressOf(one), title: one.text}, nameOf(one))]),
          total > shown.length && ` and ${counted(total - shown.length, "more queue")}`);
  return {
    ...line,
    href: (total > 1 && all) || addressOf(queues[0]),
    advice: [
      links, group && el("a", {href: addressWithGroup("#/", "", group)}, "This group in all queues"),
      kind === "no_worker" && startAWorker(queues[0].queue)
    ],
  };
}

const whyUnknown = ({http, message}) => (http === 403 ? "To see it, you need the permission monitor." : message);

// The status is read on its own, so it can be a moment ahead of the judgement, or behind it.
function nodesText({members, non_voters: others, leader_id: leader}) {
  if (!leader || !members.every((member) => member.reachable)) return "";
  const noun = others?.length ? "voter" : "node";
  const up = members.length === 1 ? `The ${noun} is up` : `All ${members.length} ${noun}s are up`;
  return `${up}, and node ${leader} leads.`;
}

// Every caller may read the status, so this much is known without a judgement.
function outageLines({members, leader_id: leader}) {
  const down = members.filter((member) => !member.reachable);
  const lines = down.map(({node_id: id}) => ({level: "warn", title: `Node ${id} is down`}));
  return leader ? lines : [{level: "bad", title: "No node leads"}, ...lines];
}

// A node judges only its own disk, but the page hears from all.
function otherDisks({members, node_id: self}) {
  const isLow = (state) => state?.disk_free < state?.disk_size * DISK_SHARE_MIN;
  return members.filter(({node_id: id, condition}) => id !== self && !condition && isLow(stateOf(id))).map(({
    node_id: id
  }) => ({level: "HEALTH_LEVEL_WARNING", title: `The disk of node ${id} is almost full`}));
}

// [{ level, title, text, href, advice }]; the first is the headline.
function linesOf(health) {
  if (way.tokenMissing) return [{level: "bad", title: "This cluster asks for a token"}];
  const {status, failure, failedSince} = cluster;
  if (failure) {
    const since = status ? ` What you see is from ${ago(failedSince)}.` : "";
    return [{level: "bad", title: "No node answers", text: `The page keeps trying.${since}`}];
  }
  if (!status || !health) return [{level: "wait", title: "Asking the cluster …"}];
  if (health.error) {
    const text = whyUnknown(health.error);
    return [...outageLines(status), {level: "wait", title: "The cluster's health is not known", text}];
  }
  const isNote = ({level}) => LEVELS[level] === "note";
  const judged = health.problems ?? [];
  const problems = [...judged.filter((problem) => !isNote(problem)), ...otherDisks(status), ...judged.filter(isNote)];
  const lines = problems.map(lineOf);
  const text = nodesText(status);
  if (problems.every(isNote)) return [{level: "good", title: "Everything is all right", text}, ...lines];
  // Somebody who reads about tasks wants to know that the cluster is fine.
  const fine = text && problems.every((problem) => problem.queues?.length || isNote(problem));
  return fine ? [...lines, {level: "good", title: "The cluster works", text}] : lines;
}

// `health` is from watchHealth, or undefined until that has an answer.
export function verdict(health) {
  const [first, ...more] = linesOf(health);
  const item = ({level, title, text, href, advice}) =>
      el("li", {class: level}, el(href ? "a" : "b", {href}, title), " ", text, " ", advice);
  return el("section", {class: `verdict ${first.level}`},
      el("h1", {"aria-live": "polite"}, first.href ? el("a", {href: first.href}, first.title) : first.title),
      first.text && el("p", {}, first.text), first.advice, more.length > 0 && el("ul", {}, more.map(item)));
}

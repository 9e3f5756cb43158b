// Answers "is everything all right?" with one sentence, and says what is not.

import {way} from "./api.js";
import {cluster, stateOf} from "./cluster.js";
import {filaCommand} from "./commands.js";
import {el} from "./dom.js";
import {ago, count, counted, duration} from "./format.js";
import {allNodes, isSetAside, standingOf, whyUnfit} from "./members.js";
import {startAWorker} from "./waiting.js";

const DISK_SHARE_MIN = 0.1;
const IDLE_SECONDS_MAX = 30;  // a task that waits this long while nobody works on its queue
const WAIT_SECONDS_MAX = 60;  // the same while somebody does, but the wait grows

export const isUp = (member) => Boolean(member.reachable);

// "nodes 1 and 2"
function named(members) {
  const ids = members.map((member) => member.node_id);
  return ids.length === 1 ? `Node ${ids[0]}` : `Nodes ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`;
}

function setAsideProblem(node, level) {
  return {...warningOf(`node ${node.node_id} is ${node.condition || "set aside"}`), level};
}

function nodeProblems(status) {
  const {members, warnings = [], leader_id: leader} = status;
  // What this node says about the others is not about the real cluster.
  if (status.set_aside)
    return [setAsideProblem(allNodes(status).find((node) => node.node_id === status.node_id), "bad")];
  const found = [];
  const down = members.filter((member) => !isUp(member) && !isSetAside(member));
  const quorum = Math.floor(members.length / 2) + 1;
  const spare = members.filter((member) => !whyUnfit(member)).length - quorum;
  if (!leader) {
    found.push({
      level: "bad",
      title: "No node leads",
      text: members.filter(isUp).length < quorum
          ? `Calls wait until ${quorum} of the ${members.length} nodes are connected.`
          : "Calls wait while the nodes elect a leader.",
    });
  }
  if (down.length) {
    found.push({
      level: leader ? "warn" : "bad",
      title: `${named(down)} ${down.length === 1 ? "is" : "are"} down`,
      text: !leader   ? ""
          : spare > 0 ? `The others go on, and can lose ${counted(spare, "more node")}.`
                      : "The others go on. If one more fails, tasks wait until it is back.",
    });
  }
  for (const member of allNodes(status)) {
    const state = stateOf(member.node_id);
    if (isSetAside(member))
      found.push(setAsideProblem(member, "warn"));
    else if (member.condition)
      found.push({level: "warn", title: `Node ${member.node_id}: ${member.condition}`, text: ""});
    else if (member.unfit && isUp(member) && !standingOf(member))
      found.push({level: "warn", title: `Node ${member.node_id} ${member.unfit}`, text: ""});
    else if (state?.disk_size && state.disk_free < state.disk_size * DISK_SHARE_MIN) {
      found.push({level: "warn", title: `The disk of node ${member.node_id} is almost full`, text: ""});
    }
  }
  return [...found, ...warnings.map(warningOf)];
}

// The nodes write "what is wrong: details".
function warningOf(warning) {
  const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);
  const [title, details] = warning.replaceAll("`", "").split(/: (.*)/);
  return {level: "warn", title: capital(title), text: details ? `${capital(details)}.` : ""};
}

// Nodes without a vote do no harm, but somebody has a step left to take.
function nonVoterNotes({non_voters: others = []}) {
  const note = (standing, textOf, adviceOf) => {
    const some = others.filter((node) => standingOf(node) === standing);
    if (!some.length) return [];
    const [are, them] = some.length === 1 ? ["is", "it"] : ["are", "them"];
    return [{level: "note", title: `${named(some)} ${are} ${standing}`, text: textOf(them), advice: adviceOf?.(some)}];
  };
  const add = (some) => el("code", {}, filaCommand(["cluster", "add-member", ...some.map((node) => node.node_id)]));
  return [
    ...note("joining", (them) => `To let ${them} vote, run `, add),
    ...note("removed", (them) => `You can stop ${them}.`),
    ...note(
        "absent", (them) => `The majority does not depend on ${them}. Start ${them}, or shorten the peers setting.`),
  ];
}

// The problem of one queue or several, with a link to it. `title` gets its name, or their number.
function problemOf(some, {level, title, text, advice, sort}) {
  if (!some.length) return [];
  const one = some.length === 1 && some[0].name;
  return [{
    level,
    title: title(one || `${count(some.length)} queues`),
    text,
    advice,
    href: one ? `#/queues/${encodeURIComponent(one)}` : `#/queues?sort=${sort}`,
  }];
}

const sum = (some, key) => some.reduce((total, queue) => total + queue[key], 0);

// Whether the oldest task has become older by more than half of the last minute.
function waitGrows() {
  const {samples = [], interval} = cluster.state ?? {};
  const before = samples.at(-1 - Math.round(60 / interval));
  return before !== undefined && samples.at(-1).oldest_age - before.oldest_age > 30;
}

function queueProblems(all) {
  const stranded = all.filter((queue) => queue.stranded).sort((one, other) => other.ready - one.ready);
  // If one gets shorter, somebody works on it after all.
  const idle = all.filter((queue) => !queue.stranded && queue.oldest > IDLE_SECONDS_MAX && !queue.leased &&
          !queue.stopped && queue.growth >= 0);
  // These have workers that do something else, or nobody knows.
  const alone = idle.filter((queue) => !queue.heldBack);
  const blocked = idle.filter((queue) => queue.blocked);
  const late = waitGrows() ? all.filter((queue) => queue.oldest > WAIT_SECONDS_MAX && queue.leased) : [];
  const slow = late.filter((queue) => !queue.heldBack);
  const limited = [...late, ...idle].filter((queue) => queue.heldBack && !queue.stopped && !queue.blocked);
  const dead = all.filter((queue) => queue.dead > 0);
  const paused = all.filter((queue) => queue.stopped || queue.closed);
  const waiting = (some) => `${counted(sum(some, "ready"), "task")} ready, the oldest for ${
      duration(Math.max(0, ...some.map((queue) => queue.oldest)))}.`;
  return [
    ...problemOf(stranded, {
      level: "warn",
      title: (where) => `No worker takes tasks from ${where}`,
      text: waiting(stranded) + (stranded.length > 1 ? ` The fullest is ${stranded[0].name}.` : ""),
      advice: stranded.length > 0 && startAWorker(stranded[0].name),
      sort: "stranded",
    }),
    ...problemOf(alone, {
      level: "warn",
      title: (where) => `Nobody works on ${where}`,
      text: waiting(alone),
      sort: "oldest",
    }),
    ...problemOf(slow, {
      level: "warn",
      title: (where) => `Workers can't keep up with ${where}`,
      text: waiting(slow),
      sort: "oldest",
    }),
    ...problemOf(limited, {
      level: "warn",
      title: (where) => `A limit or pause holds back tasks in ${where}`,
      text: waiting(limited),
      sort: "oldest",
    }),
    ...problemOf(dead, {
      level: "warn",
      title: (where) => `${counted(sum(dead, "dead"), "dead letter")} in ${where}`,
      text: "They failed for good. Fix the cause, then redrive them.",
      sort: "dead",
    }),
    ...problemOf(
        blocked, {level: "note", title: (where) => `Held back: ${where}`, text: waiting(blocked), sort: "oldest"}),
    ...problemOf(paused, {level: "note", title: (where) => `Paused: ${where}`, text: "", sort: "name"}),
  ];
}

const ORDER = ["bad", "warn", "note"];

// { level, title, text, advice, more }: the worst problem, and the others as a list. `queues` can be undefined.
export function health(queues) {
  if (way.tokenMissing) return {level: "bad", title: "This cluster asks for a token", text: "", more: []};
  const {status, failure, failedSince} = cluster;
  if (failure) {
    const since = status ? ` What you see is from ${ago(failedSince)}.` : "";
    return {level: "bad", title: "No node answers", text: `The page keeps trying.${since}`, more: []};
  }
  if (!status) return {level: "wait", title: "Asking the cluster …", text: "", more: []};
  const found = [...nodeProblems(status), ...nonVoterNotes(status), ...queueProblems(queues ?? [])].sort(
      (a, b) => ORDER.indexOf(a.level) - ORDER.indexOf(b.level));
  const serious = found.filter((problem) => problem.level !== "note");
  const noun = status.non_voters?.length ? "voter" : "node";
  const up = status.members.length === 1 ? `The ${noun} is up` : `All ${status.members.length} ${noun}s are up`;
  const text = `${up}, and node ${status.leader_id} leads.`;
  if (!serious.length) return {level: "good", title: "Everything is all right", text, more: found};
  const [first, ...more] = found;
  // Somebody who reads about tasks wants to know that the cluster is fine.
  return {
    ...first,
    more: nodeProblems(status).length ? more : [...more, {level: "good", title: "The cluster works", text}]
  };
}

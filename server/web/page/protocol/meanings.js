// What the nodes' messages and events mean, and which algorithm and rule they belong to (docs/internals/protocol.md).

import {t} from "../base/translation.js";

export const ALGORITHMS = {
  election: "Election",
  commit: "Two-phase commit",
  mutex: "Mutual exclusion",
  clock: "Clock",
  routing: "Routing",
  members: "Membership",
  heartbeat: "Heartbeats",
};

const ID_CHARACTERS_MAX = 20;

// algorithm, rule, text
export const MESSAGES = {
  heartbeat: [
    "heartbeat", 1,
    "Shows that its sender lives. It echoes the other node's last heartbeat: so the link works both ways."
  ],
  hello: ["heartbeat", 1, "The first message of a connection: who the sender is, and which cluster it belongs to."],
  form: [
    "election", 0,
    "Creates a new cluster once all its disks are empty, or tells a node with an empty disk about the cluster."
  ],
  election:
      ["election", 2, "Bully: the sender suspects the leader, and asks every higher node whether it will take over."],
  election_ok: [
    "election", 2,
    "Bully: the sender lives and has a higher id, so it decides what comes next. It says whether it can lead."
  ],
  prevote_request: [
    "election", 3,
    "The nominee asks whether the others miss the leader, too. So a node that was cut off can't depose it."
  ],
  prevote: ["election", 3, "The sender has no working leader either. A majority of these lets the nominee go on."],
  promise_request: ["election", 4, "The nominee begins a new epoch, and asks the others to follow it."],
  promise: [
    "election", 5,
    "The sender will follow this epoch and no earlier one. It has the promise on disk, and says what its log contains."
  ],
  fetch: ["election", 6, "The nominee lacks entries of the log that it has chosen, and asks a node that has them."],
  fetch_reply: ["election", 6, "The entries that the nominee lacked."],
  sync: ["election", 8, "The leader brings a node's log in step with its own."],
  sync_request: ["election", 8, "The sender lacks entries, and tells the leader where its log ends."],
  reject: ["election", 8, "The sender has promised a higher epoch, so this leader's time is over."],
  state_offer: [
    "election", 8, "The leader no longer has the entries that the other node lacks. The node copies all tasks instead."
  ],
  leader_announce: ["election", 9, "A majority has the new leader's log. It serves calls from now on."],
  handover_request:
      ["election", 15, "The sender has a higher id than the leader and is in step, so it asks for leadership."],
  handover: ["election", 16, "The leader has finished its calls, and lets the other node lead. No call fails."],
  prepare: ["commit", 10, "First phase: the leader sends log entries. Each one is a change to tasks or queues."],
  commit: ["commit", 11, "Second phase: a prepare without entries tells the follower how far the log is committed."],
  prepare_ok: ["commit", 10, "The sender has the entries on its disk. With a majority of these, they are committed."],
  forward: ["mutex", 13, "Brings a call to the leader. Only the node inside the write section adds to the log."],
  forward_reply: ["mutex", 13, "The leader's answer to a call that another node brought."],
  forward_cancel: ["mutex", 13, "The client of a call that was brought to the leader no longer waits."],
  request_cs: ["mutex", 13, "Ricart and Agrawala: the sender wants to enter the write section, and asks every node."],
  reply_cs: [
    "mutex", 13, "Ricart and Agrawala: the sender permits it. A node inside, or with an older request, answers later."
  ],
  time_request:
      ["clock", 17, "Cristian: a follower asks the leader for the time, and measures how long the answer takes."],
  time_reply: ["clock", 17, "Cristian: the leader's time. Half the round trip is the largest possible error."],
  route: ["routing", 19, "The direct link is cut, so this message travels through another node."],
  mailbox_push: ["routing", 19, "A message for a node that can't be reached is left with one that may reach it later."],
  mailbox_deliver: ["routing", 19, "Delivers what was kept for a node that could not be reached."],
};

// algorithm, rule, what the node did, text. `{key}` is a detail of the event.
export const EVENTS = {
  node_started: ["election", 14, "started", "The process runs. It first reads its log."],
  node_stopped: ["election", 14, "stopped", "The process ended in an orderly way."],
  cluster_formed:
      ["election", 0, "formed the cluster", "All nodes had empty disks, and the highest id created the cluster."],
  cluster_joined: ["election", 0, "joined the cluster", "Its disk now belongs to the cluster."],
  formation_waits: [
    "election", 0, "can't form a cluster", "New nodes form one only if they all list the same, odd number of nodes."
  ],
  node_joining:
      ["members", 20, "is joining", "It copies the log, but counts in no majority until an operator adds it."],
  peer_joining: ["members", 20, "sees node {node} joining", "That node gets the log, but does not vote yet."],
  add_member: [
    "members", 20, "proposes to add node {node}",
    "That node has caught up. It votes once majorities of both the old and the new voters have this entry."
  ],
  remove_member: [
    "members", 20, "proposes to remove node {node}",
    "The entry needs majorities of both the old and the new voters. So those that stay have all earlier entries."
  ],
  configuration_committed: [
    "members", 20, "counts voters {voters}",
    "The change is committed. Voters change one at a time, so every old majority overlaps every new one."
  ],
  not_a_voter: ["members", 20, "stepped down", "It learned that it is no longer a voter, and only voters lead."],
  leader_disconnected: [
    "election", 2, "lost the leader",
    "The connection to the leader broke. This reveals a killed process within milliseconds."
  ],
  leader_timeout: ["election", 2, "misses the leader", "The leader was silent for longer than the heartbeat timeout."],
  leader_lost_quorum: ["election", 2, "gave up the leader", "The leader said that it has lost its majority."],
  leader_left: ["election", 8, "lost the leader", "It has heard that the leader stepped down."],
  leader_stepped_down: ["election", 8, "stepped down", "It no longer leads. Its calls wait for the next leader."],
  election_start: [
    "election", 2, "called an election",
    "Bully: it asks every node with a higher id. If none can lead, it is the nominee."
  ],
  epoch_start: [
    "election", 4, "asks for epoch {epoch}",
    "It asks a majority to promise, on disk, to follow it. That makes two leaders at a time impossible."
  ],
  epoch_adopted: [
    "election", 7, "chose the log",
    "Among the logs of the majority, it adopted the most recent one. It contains everything that was ever committed."
  ],
  election_win: ["election", 9, "leads", "A majority has its log and follows it. It serves calls from now on."],
  leader_announce_received: ["election", 9, "follows node {leader}", "It heard who leads, and sends its calls there."],
  sync_adopted: ["election", 8, "is in step", "It took over the leader's log."],
  handover_asked: ["election", 15, "asks for leadership", "It has a higher id than the leader, and is in step."],
  handover_started: [
    "election", 15, "prepares to hand over", "New calls wait for the next leader, and those in progress are finished."
  ],
  handover_sent:
      ["election", 16, "handed over to node {target}", "All its calls are answered. The other node leads next."],
  handover_received: ["election", 16, "takes over", "The old leader has handed over, so no prevotes are needed."],
  prepared_aborted: [
    "commit", 12, "dropped entries in doubt", "They were never committed, so no client was told that they succeeded."
  ],
  commit_decided: [
    "commit", 11, "committed {range}",
    "A majority has these entries on disk. They are final, and the clients get their answers."
  ],
  commit_learned: [
    "commit", 11, "learned of the commit", "The leader told it that these entries are committed, so it applies them."
  ],
  task_step:
      ["commit", 18, "{step} {task}", "The leader has applied the log entry that does this, and answers the client."],
  log_changed: ["state", 10, "", ""],
  section_changed: ["state", 13, "", ""],
  tasks_recovered: [
    "election", 14, "read its disk", "It has found the tasks of the entries that it had applied. Later entries follow."
  ],
  task_requeued: ["commit", 18, "returned {task}", "Its lease expired without an ack, so another worker gets it."],
  task_dead: ["commit", 18, "gave up {task}", "The task has used up its attempts, and is a dead letter."],
  tasks_requeued: ["commit", 18, "returned {count} more", "Too many leases expired to show each task."],
  tasks_dead: ["commit", 18, "gave up {count} more", "Too many tasks became dead letters to show each one."],
  request_cs: ["mutex", 13, "wants to write", "Ricart and Agrawala: it asks every node for permission."],
  reply_cs: ["mutex", 13, "permits node {to}", "It does not want to write, or its own request is younger."],
  mutex_deferred:
      ["mutex", 13, "lets node {from} wait", "It is writing, or has the older request. It answers when it is done."],
  release_cs: ["mutex", 13, "has written", "It leaves the write section, and answers those who waited."],
  time_sync: [
    "clock", 17, "set its clock",
    "Cristian: of five round trips, the shortest counts. The next leader continues from this estimate."
  ],
  route: [
    "routing", 19, "reaches node {target} via {via}",
    "The direct link is cut or slow, so its messages travel through another node."
  ],
  direct: ["routing", 19, "reaches node {target} directly", "The direct link works again."],
  mailbox_push: ["routing", 19, "keeps calls until there is a leader", "Its clients wait instead of getting an error."],
  callers_sent_away: ["routing", 19, "sends its callers away", "It can't serve them, so they should try another node."],
  mailbox_deliver:
      ["routing", 19, "passes on the calls it kept", "There is a leader again, so their clients get answers."],
  mailbox_push_to: [
    "routing", 19, "keeps a message for node {target}",
    "That node can't be reached, so the message is kept until it is back."
  ],
  mailbox_deliver_to:
      ["routing", 19, "passes messages on to node {target}", "They were kept while that node could not be reached."],
};

const RULES = {
  0: "Formation",
  1: "Heartbeats",
  2: "Bully",
  3: "Prevote",
  4: "Asking for promises",
  5: "Promising",
  6: "Choosing the log",
  7: "Adopting it",
  8: "Bringing the others in step",
  9: "Starting to serve",
  10: "Prepare",
  11: "Commit",
  12: "Doubt",
  13: "Ricart-Agrawala",
  14: "Restarts",
  15: "Preemption",
  16: "Handover",
  17: "Cluster time",
  18: "Leases",
  19: "Routes and mailboxes",
  20: "Changing the voters",
};

export const ruleName = (rule) => t("Rule {rule}: {name}", {rule: rule === 0 ? "0a" : rule, name: t(RULES[rule])});

// What a message means: { algorithm, rule, text }. A newer node can send some that this page does not know.
// `inner`: what it carries, if it travels through another node.
export function ofMessage({type, inner, commit}) {
  const [algorithm, rule, text] = MESSAGES[commit && !inner ? "commit" : type] ?? ["heartbeat", 1, ""];
  // These never end, so they are hidden with their kind, whichever way they take.
  const carried = MESSAGES[inner]?.[0];
  if (carried === "heartbeat" || carried === "clock") return {algorithm: carried, rule, text};
  return {algorithm, rule, text};
}

// Some events have two meanings.
function variantOf(name, {target, via, reason}) {
  if (name === "leader_stepped_down" && reason === "not_a_voter") return reason;
  if (name === "leader_stepped_down" && !reason) return "leader_left";
  if (name === "route" && via === target) return "direct";
  return name.startsWith("mailbox_") && target ? `${name}_to` : name;
}

// The same for an event, with the pattern `did` for didOf.
export function ofEvent(name, fields) {
  const known = variantOf(name, fields);
  const [algorithm, rule, did, text] = EVENTS[known] ?? ["election", 14, name.replaceAll("_", " "), ""];
  return {algorithm, rule, text, did};
}

// What the node did, in words.
export function didOf({name, fields}) {
  const {task_id: id = t("a task"), from, through, step} = fields;
  const values = {...fields, task: shortId(id), range: from === through ? from : `${from}–${through}`};
  return t(ofEvent(name, fields).did, {...values, step: step && t(step)});
}

// Generated ids begin with the time, so they differ at the end.
export const shortId = (id) => (id.length > ID_CHARACTERS_MAX ? `…${[...id].slice(-8).join("")}` : id);

// A few words for a message's arrow.
export function labelOf({type, inner, target, entries, commit, through}) {
  const name =
      commit ? "commit" : (inner ?? type).replace(/_request$/, "?").replace(/^leader_/, "").replaceAll("_", " ");
  const number = name === "forward reply" ? undefined : entries ?? commit ?? through;
  return [name, number, inner && t("for {target}", {target})].filter(Boolean).join(" ");
}

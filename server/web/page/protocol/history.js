// The events of all nodes in one order: that of their Lamport times (Lamport, CACM 1978).
//
// A message has a lower Lamport time when it is sent than when it is received, so it always points forward. The nodes'
// streams arrive at different times; a short pause lets the events find their places before they are shown.

import {Lives} from "./lives.js";
import {ofEvent, ofMessage} from "./meanings.js";
import {NodeStates} from "./node_states.js";
import {search} from "./search.js";

const ITEMS_MAX = 100_000;
const DROPPED_AT_ONCE = 10_000;
const OLD_STORY_MAX = 1_000;  // so many telling events outlive the others
const SETTLE_MILLISECONDS = 250;
// There are too many of these to tell a story.
const TELLS_NOTHING = new Set([
  "time_sync", "flush_postponed", "request_cs", "reply_cs", "release_cs", "task_dead", "task_requeued", "route",
  "tasks_recovered", "mutex_deferred", "tasks_dead", "tasks_requeued"
]);
// A node that has one of these has set its Lamport clock by the others.
const IN_TOUCH = new Set(["message_received", "leader_announce_received", "election_win"]);

const BEGINS_ELECTION = /^(leader_(disconnected|timeout|lost_quorum)|election_start|handover_started)$/;
const ELECTION_MILLISECONDS_MAX = 2_000;  // without a majority, nodes try again and again

// Details are `key=value`, with quotes around values that contain spaces.
function fieldsOf(detail) {
  const fields = {};
  for (const [, key, quoted, plain] of detail.matchAll(/([\w-]+)=(?:"((?:[^"\\]|\\.)*)"|(\S*))/g))
    fields[key] = quoted ?? plain;
  return fields;
}

function itemOf(event) {
  const message = event.name === "message_sent" || event.name === "message_received";
  const fields = fieldsOf(event.detail ?? "");
  const {algorithm} = message ? ofMessage(fields) : ofEvent(event.name, fields);
  return {
    node: event.node_id,
    lamport: Number(event.lamport ?? 0),
    time: event.cluster_time ? Date.parse(event.cluster_time) : undefined,
    received: event.received_ms,  // only from the sandbox, for an event without a time
    name: event.name,
    detail: event.detail ?? "",
    fields,
    algorithm,
    message,
    logged: Boolean(event.logged),
    telling: Boolean(event.logged) && !TELLS_NOTHING.has(event.name),  // worth some words
    sent: event.name === "message_sent",
    when: 0,     // its time or, if its node knew none, about that
    heard: 0,    // of an event before its node heard from others: the Lamport time when it did
    at: 0,       // its place in the order
    column: 0,   // the same without gaps, among the visible ones
    twin: null,  // the other end of a message
  };
}

const same = (a, b) => a && a.lamport === b.lamport && a.name === b.name && a.detail === b.detail && a.time === b.time;
// A node can forget an event, and keep older ones of other kinds.
const isKnown = (item, last) => same(last, item) || (item.time < last?.time && item.lamport <= last.lamport);

export class History {
  items = [];    // all, in order
  visible = [];  // those of the chosen algorithms
  version = 0;   // rises with each change
  lives = new Lives();
  states = new NodeStates();
  #offset = 0;  // from a Lamport time to its place
  #newestTime = 0;
  #latest = 0;         // of all places
  #waiting = [];       // { item, since }
  #ends = new Map();   // "node/lamport" of a message's sending → its end that is known so far
  #nodes = new Map();  // id → { last, floor, at, logged }
  #chosen;
  #only = false;  // whether the visible items are a list that was given

  constructor(chosen) {
    this.#chosen = chosen;
  }

  #node(id) {
    if (!this.#nodes.has(id)) this.#nodes.set(id, {last: 0, floor: 0, at: undefined, logged: null});
    return this.#nodes.get(id);
  }

  // Takes events of one node, in their order. `first`: they begin a stream, so some of them may be known already.
  add(events, first, now) {
    let items = events.map(itemOf);
    if (first && items.length) {
      const {logged} = this.#node(items[0].node);
      items = items.slice(items.findLastIndex((item) => isKnown(item, logged)) + 1);
    }
    let heard = 0;
    let when = this.#newestTime = items.reduce((newest, {time = 0}) => Math.max(newest, time), this.#newestTime);
    when = items.at(-1)?.received ?? when;
    for (const item of [...items].reverse()) {
      if (item.lamport)
        heard = item.lamport;
      else
        item.heard = heard;
      item.when = when = item.time ?? Math.min(when, item.received ?? when);
    }
    for (const item of items) {
      if (item.logged) this.#node(item.node).logged = item;
      this.#waiting.push({item, since: now});
    }
  }

  // Gives a place to everything that has waited long enough. Returns the new items.
  settle(now) {
    const ready = this.#waiting.findIndex(({since}) => now - since < SETTLE_MILLISECONDS);
    const fresh = this.#waiting.splice(0, ready < 0 ? this.#waiting.length : ready).map(({item}) => item);
    if (!fresh.length) return fresh;
    for (const item of fresh) this.#place(item);
    fresh.sort((a, b) => a.at - b.at);
    insert(this.items, fresh);
    if (this.items.length > ITEMS_MAX) this.#forget();
    const shown = this.#only ? [] : fresh.filter((item) => this.#chosen.has(item.algorithm));
    if (shown.length) this.#number(insert(this.visible, shown));
    this.version += 1;
    return fresh;
  }

  // A restart resets a node's clock. What happens before it hears from the others comes right before that, or after all
  // earlier events if it has heard nothing yet. If all nodes have restarted, no clock catches up, so all are shifted.
  #place(item) {
    const node = this.#node(item.node);
    if (item.lamport < node.last || (!item.lamport && node.at === undefined)) {
      node.floor = item.heard ? Math.max(node.at ?? 0, this.#offset + item.heard - 0.5) : this.#latest;
      this.lives.restarted(item.node, node.floor);
    }
    node.last = item.lamport;
    if (IN_TOUCH.has(item.name) && this.#offset + item.lamport <= node.floor) this.#offset = Math.ceil(this.#latest);
    const place = this.#offset + item.lamport;
    node.at = item.at = item.lamport && place > node.floor ? place : node.floor + item.lamport / 1e9;
    this.#latest = Math.max(this.#latest, item.at);
    this.lives.note(item);
    this.states.note(item);
    if (!item.message) return;
    const key = item.sent ? `${item.node}/${item.lamport}` : `${item.fields.from}/${item.fields.sent_lamport}`;
    const twin = this.#ends.get(key);
    // After a restart, a node uses the same Lamport times again.
    if (twin && twin.sent !== item.sent && twin.at >= this.#node(twin.node).floor) {
      item.twin = twin;
      twin.twin = item;
      this.#ends.delete(key);
    } else {
      this.#ends.set(key, item);
    }
  }

  // Columns count the distinct places, so a long silence takes no room.
  #number(from) {
    const {visible} = this;
    if (from === 0 && visible.length > 1) visible[0].column = visible[1].column - 1;
    for (let i = Math.max(from, 1); i < visible.length; ++i) {
      visible[i].column = visible[i - 1].column + (visible[i].at > visible[i - 1].at ? 1 : 0);
    }
  }

  #forget() {
    const oldest = this.items[DROPPED_AT_ONCE].at;
    const story = this.items.splice(0, DROPPED_AT_ONCE).filter((item) => item.telling).slice(-OLD_STORY_MAX);
    this.items.unshift(...story);
    this.states.forget(oldest);
    if (!this.#only) {
      // The columns of the rest stay, so that the picture does not jump.
      this.visible.splice(0, search(this.visible, (item) => item.at >= oldest));
      const next = this.visible[0]?.column ?? 0;
      const older = story.filter((item) => item.at < oldest && this.#chosen.has(item.algorithm));
      older.forEach((item, i) => item.column = next - older.length + i);
      this.visible.unshift(...older);
    }
    for (const [key, item] of this.#ends)
      if (item.at < oldest) this.#ends.delete(key);
  }

  // Shows the items of these algorithms. With `only`, it shows these items instead, and no new ones.
  choose(chosen, only) {
    this.#chosen = chosen;
    this.#only = Boolean(only);
    this.visible = only ?? this.items.filter((item) => chosen.has(item.algorithm));
    if (this.visible.length) this.visible[0].column = 0;
    this.#number(1);
    this.version += 1;
  }

  // The places where the last election began, and where it was won. Undefined if none is known.
  lastElection() {
    // The winner may be dead by now, and then only its followers remember.
    const wins = [];
    for (const item of this.items) {
      const isNews = item.name === "leader_announce_received" && item.fields.epoch !== wins.at(-1)?.fields.epoch;
      if (isNews || item.name === "election_win") wins.push(item);
    }
    const [before, win] = [wins.at(-2), wins.at(-1)];
    if (!win) return undefined;
    const begins = (item) => BEGINS_ELECTION.test(item.name) && item.at > (before?.at ?? -Infinity) &&
        !(item.time < win.time - ELECTION_MILLISECONDS_MAX);
    return {from: Math.min(this.items.find(begins)?.at ?? Infinity, win.at), to: win.at};
  }

  // The index of the first visible item in this column or after it.
  indexAt(column) {
    return search(this.visible, (item) => item.column >= column);
  }

  columnOf(at) {
    return this.visible[Math.min(search(this.visible, (item) => item.at >= at), this.visible.length - 1)]?.column ?? 0;
  }

  // The place of what is in this column. Undefined if there is nothing yet.
  placeOf(column) {
    return this.visible[Math.min(this.indexAt(column), this.visible.length - 1)]?.at;
  }

  // When the oldest event came that has no place yet.
  get waitingSince() {
    return this.#waiting[0]?.since ?? Infinity;
  }

  get first() {
    return this.visible[0]?.column ?? 0;
  }

  get last() {
    return this.visible.at(-1)?.column ?? 0;
  }
}

// Puts sorted items into a sorted list. Returns the first index that has changed.
function insert(list, fresh) {
  const start = search(list, (item) => item.at > fresh[0].at);
  const tail = list.splice(start);
  let i = 0;
  for (const item of fresh) {
    while (i < tail.length && tail[i].at <= item.at) list.push(tail[i++]);
    list.push(item);
  }
  while (i < tail.length) list.push(tail[i++]);
  return start;
}

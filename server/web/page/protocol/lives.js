// Who led, who voted and who was down, by places in the order of events: also for moments that are long past. Pure.

const BEGINS_TERM = new Set(["election_win", "leader_announce_received"]);
const LOSES_LEADER = new Set(["leader_disconnected", "leader_timeout"]);

export class Lives {
  #marks = [];        // { at, id, leads }: in order, where a node began or ceased to lead
  #silences = [];     // { id, from, to }: of nodes that came back
  #last = new Map();  // id → the last sign of its life
  #voteless = [];     // { id, from, to }

  // Learns from an event that has got its place.
  note({name, node, at, fields}) {
    const leader = Number(fields.leader ?? node);
    this.#last.set(node, at);
    if (name === "node_joining") this.#voteless.push({id: node, from: this.#diskSince(node), to: Infinity});
    if (name === "configuration_committed") this.#noteVote(node, at, fields);
    if (BEGINS_TERM.has(name))
      this.#mark(at, leader, true);
    else if (name === "leader_stepped_down")
      this.#mark(at, leader, false);
    // What the nodes remember can begin in the middle of a term.
    else if (name === "time_sync" && !(this.#marks[0]?.at <= at))
      this.#mark(at, leader, true);
    // If the leader is dead, only the others can tell since when.
    else if (LOSES_LEADER.has(name) && !this.#last.has(leader))
      this.#last.set(leader, at);
  }

  // Where a joining node's present disk may have begun.
  #diskSince(id) {
    return this.#silences.findLast((silence) => silence.id === id)?.to ?? -Infinity;
  }

  #noteVote(id, at, {member}) {
    const open = this.#voteless.filter((span) => span.id === id && span.to === Infinity);
    if (member === "true")
      open.forEach((span) => span.to = at);
    else if (!open.length)
      this.#voteless.push({id, from: at, to: Infinity});
  }

  #mark(at, id, leads) {
    const place = this.#marks.findLastIndex((mark) => mark.at <= at) + 1;
    const before = this.#marks[place - 1];
    if (before?.id !== id || before.leads !== leads) this.#marks.splice(place, 0, {at, id, leads});
  }

  // The node has restarted here.
  restarted(id, at) {
    if (!this.#last.has(id)) return;
    this.#silences.push({id, from: this.#last.get(id), to: at});
    this.#mark(at, id, false);
  }

  // Who led when: [{ id, from, to }].
  terms() {
    const terms = [];
    for (const {at, id, leads} of this.#marks) {
      const last = terms.at(-1);
      const goesOn = last?.to === Infinity;
      if (leads === (goesOn && last.id === id)) continue;
      if (goesOn && (leads || last.id === id)) last.to = at;
      if (leads) terms.push({id, from: at, to: Infinity});
    }
    return terms;
  }

  // The periods in which nodes had no vote, in the same form. `now`: the ids of the current non-voters.
  voteless(now) {
    const unexplained = now.filter((id) => !this.#voteless.some((span) => span.id === id));
    return [...this.#voteless, ...unexplained.map((id) => ({id, from: -Infinity, to: Infinity}))];
  }

  // Who was down when, in the same form. `down`: the ids of those that are down now. `newest`: the last place so far.
  silences(down, newest) {
    for (const id of down)
      if (!this.#last.has(id)) this.#last.set(id, newest);
    return [...this.#silences, ...down.map((id) => ({id, from: this.#last.get(id), to: Infinity}))];
  }
}

// When the cluster had no leader, from what each node says about itself in its /web/state. Pure.

const SAME_MILLISECONDS = 2_000;  // the nodes' clocks differ, and so do the moments at which they notice a change
const TERM_MILLISECONDS_MIN = 100;

/** @typedef {api.Outage & {at: number, end: number}} Span */

// A node's outages, with `at` and `end`. One that thaws first believes in its old leader, which is no end of the outage.
/** @type {(state: api.State) => Span[]} */
function spansOf(state) {
  /** @type {Span[]} */
  const spans = [];
  for (const outage of [...state.outages].reverse()) {
    const start = Date.parse(outage.start);
    const end = outage.seconds === null ? Date.parse(state.time) || Infinity : start + outage.seconds * 1000;
    const last = spans.at(-1);
    const goesOn = last && start - last.end < TERM_MILLISECONDS_MIN;
    const at = goesOn ? last.at : start;
    if (goesOn) spans.pop();
    spans.push({
      ...outage,
      start: new Date(at).toISOString(),
      seconds: outage.seconds === null ? null : (end - at) / 1000,
      at,
      end
    });
  }
  return spans;
}

// Whether this node had a leader during an outage of another one, which must then have been frozen or cut off.
/** @type {(state: api.State, outage: Span) => boolean} */
function refutes(state, {at, end}) {
  if (!(state.outages_since && Date.parse(state.outages_since) < at && end <= Date.parse(state.time))) return false;
  return !spansOf(state).some((own) => own.at < at + SAME_MILLISECONDS && end - SAME_MILLISECONDS < own.end);
}

// Newest first. Several nodes report the same outage; the shortest counts, because calls succeeded again as soon as one
// node knew the new leader. `hasLeader`: whether the cluster has one now.
/** @type {(states: api.State[], hasLeader: boolean) => Span[]} */
export function mergeOutages(states, hasLeader) {
  /** @type {Span[]} */
  const found = [];
  for (const outage of states.flatMap(spansOf)) {
    if (outage.seconds === null ? hasLeader : states.some((state) => refutes(state, outage))) continue;
    const known =
        found.find((one) => one.leader_id === outage.leader_id && Math.abs(one.at - outage.at) < SAME_MILLISECONDS);
    if (!known)
      found.push(outage);
    else if (outage.seconds !== null)
      known.seconds = Math.min(known.seconds ?? Infinity, outage.seconds);
  }
  // A node that was cut off earlier has been without a leader for longer than the cluster.
  const lasting = found.filter((one) => one.seconds === null).sort((one, other) => other.at - one.at)[0];
  return found.filter((one) => one.seconds !== null || one === lasting).sort((one, other) => other.at - one.at);
}

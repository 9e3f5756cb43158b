// Tells the protocol view's history how node 3 died and came back. Returns who it thinks led and was down, and when.

const done = arguments[0];
const started = [0, "node_started", "id=3"];
const EVENTS = {
  1: [
    [20, "leader_announce_received", "leader=3 epoch=1.3"], [50, "leader_disconnected", "leader=3 epoch=1.3"],
    [60, "leader_announce_received", "leader=2 epoch=2.2"]
  ],
  2: [[58, "election_win", "id=2 epoch=2.2"], [99, "leader_stepped_down", "epoch=2.2 reason=handover"]],
  3: [started, [90, "leader_announce_received", "leader=2 epoch=2.2"], [100, "election_win", "id=3 epoch=3.3"]],
};

async function tell() {
  const {History} = await import("/protocol/history.js");
  const history = new History(new Set(["election"]));
  for (const [node, events] of Object.entries(EVENTS)) {
    const sent =
        events.map(([lamport, name, detail]) => ({node_id: Number(node), lamport, name, detail, logged: true}));
    history.add(sent, true, 0);
  }
  history.settle(Infinity);
  const spans = (found) => found.map(({id, from, to}) => `${id}: ${from}-${to}`);
  return {led: spans(history.lives.terms()), down: spans(history.lives.silences([], 100))};
}
tell().then(done, (error) => done({error: String(error)}));

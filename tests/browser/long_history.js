// Gives the protocol view's history made-up events of rare kinds, and returns what it makes of them.

const done = arguments[0];

// Node 1 asks node 2, which then wins.
function elect(history, lamport, epoch) {
  const started = {lamport: 0, name: "node_started", logged: true};
  const events = [
    [
      {lamport, name: "election_start", logged: true},
      {lamport: lamport + 1, name: "message_sent", detail: "to=2 type=election"}
    ],
    [
      {lamport: lamport + 2, name: "message_received", detail: `from=1 type=election sent_lamport=${lamport + 1}`},
      {lamport: lamport + 3, name: "election_win", detail: `epoch=${epoch}`, logged: true}
    ],
  ];
  events.forEach((own, i) => history.add([started, ...own].map((event) => ({...event, node_id: i + 1})), false, 0));
  history.settle(Infinity);
}

function beat(history, node, from, count) {
  const detail = "to=3 type=heartbeat";
  history.add(Array.from({length: count}, (_, i) => ({node_id: node, lamport: from + i, name: "message_sent", detail})),
      false, 0);
  history.settle(Infinity);
}

async function tell() {
  const {History} = await import("/protocol/history.js");
  const history = new History(new Set(["election"]));
  elect(history, 1, "1.2");
  beat(history, 1, 10, 500);
  elect(history, 1, "2.2");  // both have restarted, so their clocks begin anew
  const backwards = history.items.filter((item) => item.sent && item.twin?.at <= item.at).length;
  const arrows = history.items.filter((item) => item.sent && item.twin).length;
  for (let i = 0; i < 15; ++i) beat(history, 1, 10 + i * 10_000, 10_000);
  const {to} = history.lastElection();
  const win = history.visible[history.indexAt(history.columnOf(to))];
  return {backwards, arrows, forgets: history.items.length <= 100_000, epoch: win.fields.epoch};
}
tell().then(done, (error) => done({error: String(error)}));

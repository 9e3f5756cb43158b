// Gives the protocol view's parts 100,000 made-up events, and draws while more arrive. Returns what it measured.

const EVENTS = 100_000;
const FRAMES = 200;
const EVENTS_PER_FRAME = 40;
const NODES = [1, 2, 3].map((id) => ({id, up: true, leads: id === 3}));
const done = arguments[0];

async function measure() {
  const [{History}, {Diagram}] = await Promise.all([import("/protocol/history.js"), import("/protocol/diagram.js")]);
  const history = new History(new Set(["commit"]));
  let lamport = 0;
  // Each message is sent by one node and received by the next, whose events arrive first.
  const add = (count) => {
    const events = {1: [], 2: [], 3: []};
    for (let i = 0; i < count; i += 2) {
      const [from, to] = [1 + (i % 3), 1 + ((i + 1) % 3)];
      const sent = ++lamport;
      events[from].push({node_id: from, lamport: sent, name: "message_sent", detail: `to=${to} type=prepare`});
      const detail = `from=${from} type=prepare sent_lamport=${sent}`;
      events[to].push({node_id: to, lamport: ++lamport, name: "message_received", detail});
    }
    for (const node of [3, 2, 1]) history.add(events[node], false, 0);
    history.settle(Infinity);
  };
  for (let i = 0; i < 10; ++i) add(EVENTS / 10);
  const diagram = new Diagram(document.querySelector(".diagram"), history);
  const times = [];
  for (let i = 0; i < FRAMES; ++i) {
    const start = performance.now();
    add(EVENTS_PER_FRAME);
    diagram.end = history.first + i * (EVENTS / FRAMES / 2);
    diagram.draw(NODES);
    times.push(performance.now() - start);
  }
  const received = history.visible.filter((item) => !item.sent && item.twin);
  return {
    events: history.visible.length,
    whole: received.length,
    backwards: received.filter((item) => item.twin.column >= item.column).length,
    median: times.sort((a, b) => a - b)[FRAMES / 2],
  };
}
measure().then(done, (error) => done({error: String(error)}));

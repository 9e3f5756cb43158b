// The messages and events that belong to one task: its steps, and how their log entries were committed. Pure.

const AFTER_MILLISECONDS = 2_000;  // so long after a step, the followers can still learn of its entry

// "5" or "5-7"
/** @type {(entries: string, index: number) => boolean} */
function covers(entries, index) {
  const [first, last] = entries.split("-").map(Number);
  return first <= index && index <= (last ?? first);
}

// The items from when the leader's log ended before the step's entry, until shortly after the step.
/** @type {(items: Item[], position: number) => Item[]} */
function around(items, position) {
  const step = items[position];
  /** @type {(item: Item) => boolean} */
  const lacksIt = ({node, name, fields}) =>
      node === step.node && name === "log_changed" && Number(fields.last) < Number(step.fields.index);
  let [from, to] = [position, position];
  while (from > 0 && !lacksIt(items[from])) from -= 1;
  while (to < items.length && !((items[to].time ?? NaN) > (step.time ?? NaN) + AFTER_MILLISECONDS)) to += 1;
  return items.slice(from, to);
}

// Of the items that say "up to this entry or further", only the first of each kind and link is about it.
/** @type {(items: Item[], index: number) => Item[]} */
function ofEntry(items, index) {
  const seen = new Set();
  return items.filter(({name, node, fields}) => {
    if (fields.entries) return covers(fields.entries, index);
    if (!(Number(fields.through ?? fields.commit) >= index)) return false;
    const kind = `${name} ${node} ${fields.type ? `${fields.type} ${fields.to} ${fields.from}` : ""}`;
    return !seen.has(kind) && seen.add(kind);
  });
}

/** @type {(item: Item) => boolean} */
export const isStep = (item) => "task_id" in item.fields;

// `items` are in order, and so is the result. Events write an apostrophe for each quotation mark in an id.
/** @type {(items: Item[], task: {queue: string, task_id: string}) => Item[]} */
export function trailOf(items, {queue, task_id: id}) {
  const written = id.replaceAll("\"", "'");
  /** @type {Set<Item>} */
  const found = new Set();
  items.forEach((step, position) => {
    if (step.fields.task_id !== written || step.fields.queue !== queue) return;
    found.add(step);
    if (!step.fields.index) return;
    for (const item of ofEntry(around(items, position), Number(step.fields.index))) found.add(item);
  });
  // The leader's answer to a forwarded call names the entry. The call's number leads to its other messages.
  const calls = new Set([...found].map(({fields}) => fields.call).filter(Boolean));
  return items.filter((item) => found.has(item) || calls.has(item.fields.call) || (item.twin && found.has(item.twin)));
}

// Which events led to one, and which ones it can have influenced: Lamport's "happened before". Pure.

// One event influences what its node does later, and through its messages what others do after they have received them.
function spread(items, start, passes) {
  const reached = new Set();
  const found = new Set();
  for (const item of items) {
    if (item === start || (passes(item) && found.has(item.twin))) reached.add(item.node);
    if (reached.has(item.node)) found.add(item);
  }
  return found;
}

// `items` are in order. A message is its two ends. Returns a test for items and messages.
export function relatedTo(chosen, items) {
  const [send, receipt] = chosen.sent ? [chosen, chosen.twin] : [chosen.twin, chosen];
  const later = spread(items, receipt ?? send, (item) => item.message && !item.sent);
  const earlier = spread([...items].reverse(), send ?? receipt, (item) => item.message && item.sent);
  const among = (found, item) => found.has(item) && (!item.twin || found.has(item.twin));
  return (item) => item === send || item === receipt || among(later, item) || among(earlier, item);
}

// Finds tasks whose ttl ends within their delay. Nodes accept them, but never deliver them.

import {millisecondsIn} from "./encoding.js";

interface Times {
  ttl?: string;
  delay?: string;
  deliver_at?: string;
  max_delay?: string;
}

function expiresEarly(task?: Times): boolean {
  if (!task?.ttl) return false;
  const ttl = millisecondsIn(task.ttl), delay = task.deliver_at ? Date.parse(task.deliver_at) - Date.now() : millisecondsIn(task.delay);
  return ttl > 0 && ttl <= Math.min(delay, millisecondsIn(task.max_delay) || Infinity);
}

/** @internal The request can have any form, because users can write their own. */
export function hasEarlyExpiry(request?: {task?: Times; tasks?: unknown; follow_ups?: unknown}): boolean {
  const listOf = (value: unknown) => Array.isArray(value) ? value : [];
  return expiresEarly(request?.task) || listOf(request?.tasks).some(expiresEarly) || listOf(request?.follow_ups).some(hasEarlyExpiry);
}

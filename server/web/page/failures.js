// Groups the dead letters of a queue by the reason of their last failure.

import {queuePath, read} from "./api.js";

export const DEAD_READ_MAX = 10_000;

const ENDS = {
  ATTEMPT_END_EXPIRED: "The lease expired: the worker died, hung, or was too slow",
  ATTEMPT_END_TOO_LATE: "Not delivered before its ttl ended",
};

export function reasonOf(attempt) {
  if (!attempt) return "No attempt is remembered";
  return ENDS[attempt.end] || attempt.reason || "The worker gave no reason";
}

// Reasons that only differ in numbers and ids are the same failure.
const pattern = (reason) => reason.replace(/[0-9a-f]{8}-[0-9a-f-]{27}|0x[0-9a-f]+|\d+/gi, "#");

// Returns [{ reason, ids, newest }], the largest group first, and whether there are more dead letters than it has read.
export async function readFailures(queue, filter, signal) {
  const groups = new Map();
  let token = "";
  let seen = 0;
  do {
    const page = await read(queuePath(queue, "/tasks"),
        {...filter, "filter.states": "TASK_STATE_DEAD", page_size: 1000, page_token: token}, signal);
    for (const {task} of page.tasks ?? []) {
      const reason = reasonOf(task.last_attempt);
      const key = pattern(reason);
      const group = groups.get(key) ?? {key, reason, ids: [], newest: ""};
      group.ids.push(task.task_id);
      const end = task.last_attempt?.end_time ?? "";
      if (end > group.newest) Object.assign(group, {newest: end, reason});
      groups.set(key, group);
      seen += 1;
    }
    token = page.next_page_token;
  } while (token && seen < DEAD_READ_MAX);
  return {groups: [...groups.values()].sort((a, b) => b.ids.length - a.ids.length), more: Boolean(token)};
}

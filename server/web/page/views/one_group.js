// The overview's part on one customer: a group in all queues that have it.

import {el} from "../base/dom.js";
import {count} from "../base/format.js";
import {queuePath, read} from "../data/api.js";
import {repeat, restAfter} from "../data/live.js";
import {groupCells, groupHeads} from "../widgets/group_counts.js";
import {addressWithGroup, groupField} from "../widgets/group_field.js";
import {groupAddress} from "../widgets/links.js";

const REFRESH_MILLISECONDS = 3_000;
const READ_MILLISECONDS = 35_000;  // a node looks into each queue
const QUEUES_SHOWN = 100;
const DENIED = "To see a group, you need the permission admin for its queues.";

/** @type {(summary: api.Group) => number} */
const failedOf = ({retrying, dead}) => Number(retrying ?? 0) + Number(dead ?? 0);

/** @type {(group: string, answer: api.Groups) => Content} */
function table(group, {groups, total_groups: total}) {
  if (!groups.length) return el("p", {class: "empty"}, "It has no tasks or settings in any queue.");
  /** @type {(summary: api.Group) => Content} */
  const row = (summary) => {
    const {queue = "", waits_for: reasons = []} = summary;
    return el("tr", {"data-key": queue},
        el("th", {scope: "row"}, el("a", {href: groupAddress(queue, summary)}, queue), " ",
            reasons.length > 0 && el("span", {class: "tag", title: reasons[0].text}, "held")),
        groupCells(queue, summary));
  };
  return [
    el("table", {class: "brief"}, el("thead", {}, el("tr", {}, el("th", {scope: "col"}, "Queue"), groupHeads())),
        el("tbody", {}, [...groups].sort((one, other) => failedOf(other) - failedOf(one)).map(row))),
    Number(total) > groups.length && el("p", {class: "empty"}, `These are the fullest of ${count(total)} queues.`),
    groups.some(failedOf) &&
        el("p", {class: "follow"},
            el("a", {href: addressWithGroup("#/failures", "span=all", group)}, "Why its tasks failed")),
  ];
}

// Returns a function that draws the section. Without a group, that has only the field to choose one.
/** @type {(group: string, redraw: () => void, signal: AbortSignal) => () => Content} */
export function watchGroup(group, redraw, signal) {
  /** @type {api.Groups|undefined} */
  let answer;
  /** @type {Problem|null} */
  let problem = null;
  const look = async () => {
    try {
      const query = {group, all_queues: true, max_groups: QUEUES_SHOWN};
      answer = await read(queuePath("-", "/groups"), query, signal, READ_MILLISECONDS);
      problem = null;
    } catch (error) {
      problem = error;
    }
    redraw();
  };
  if (group) repeat(look, (/** @type {number} */ took) => restAfter(took, REFRESH_MILLISECONDS), signal);
  /** @type {(chosen: string) => void} */
  const choose = (chosen) => {
    location.hash = addressWithGroup("#/", location.hash.split("?")[1] ?? "", chosen);
  };
  return () => el("section", {class: "groups customer", "data-key": "customer"},
             el("h2", {}, group ? `The group ${group}` : "One group in all queues"), groupField(group, choose),
             problem &&
                 el("p", {class: "empty", "data-key": "problem"}, problem.http === 403 ? DENIED : problem.message),
             answer && table(group, answer));
}

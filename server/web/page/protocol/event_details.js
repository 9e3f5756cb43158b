// What there is to know about a message or event: its meaning, the rule behind it, and its fields.

import {el} from "../base/dom.js";
import {count, duration} from "../base/format.js";
import {figure, t} from "../base/translation.js";

import {ALGORITHMS, didOf, ofEvent, ofMessage, ruleName} from "./meanings.js";

export const HELP = [
  "It shows what the message or event is for, and the rule behind it. The diagram follows Lamport's clocks: each arrow " +
      "points from an earlier to a later time, and a silence takes no room.",
  "Below each node is the end of its log, at the moment that you have chosen. A dashed entry is only in memory, an " +
      "outlined one is prepared on disk, and a filled one is committed. The section is the critical one: only its holder writes.",
];
const SHOWN_ALREADY = new Set(["from", "to", "type", "sent_lamport"]);
const CLOCK = new Intl.DateTimeFormat(
    "en-GB", {hour: "2-digit", minute: "2-digit", second: "2-digit", fractionalSecondDigits: 3});

export const clock = (time) => (time ? CLOCK.format(time) : "–");

// Both ends of a message, as far as they are known.
function messageRows(item) {
  const [send, receipt] = item.sent ? [item, item.twin] : [item.twin, item];
  const took = send?.time && receipt?.time && Math.max(0, receipt.time - send.time) / 1000;
  return [
    ["From", t("node {id}", {id: send?.node ?? receipt.fields.from})],
    ["To", t("node {id}", {id: receipt?.node ?? send.fields.to})],
    ["Sent at Lamport time", figure(count(send?.lamport ?? receipt.fields.sent_lamport))],
    ["Received at", receipt ? figure(count(receipt.lamport)) : t("not seen")],
    ["Took", took === undefined || took === null ? "–" : figure(duration(took))],
  ];
}

function rowsOf(item) {
  const rows = item.message ? messageRows(item) : [["Node", item.node], ["Lamport time", figure(count(item.lamport))]];
  const others = Object.entries(item.fields).filter(([key]) => !item.message || !SHOWN_ALREADY.has(key));
  rows.push(["Cluster time", clock(item.time)]);
  for (const [key, value] of others) rows.push([key.replaceAll("_", " "), key.endsWith("_ms") ? figure(value) : value]);
  return rows;
}

// `item` of the history, or null. `follow` is called with a task that the reader wants to follow.
export function details(item, follow) {
  if (!item) return [el("h2", {}, t("Click an arrow or a dot")), HELP.map((text) => el("p", {class: "help"}, t(text)))];
  const {fields} = item;
  const {algorithm, rule, text} = item.message ? ofMessage(fields) : ofEvent(item.name, fields);
  const title = item.message ? (fields.commit ? "commit" : fields.inner ?? fields.type).replaceAll("_", " ")
                             : `${t("Node {id}", {id: item.node})} ${didOf(item)}`;
  return [
    el("h2", {}, el("span", {class: `dot ${algorithm}`}), title),
    text && el("p", {}, t(text)),
    fields.task_id && el("p", {}, el("button", {onclick: () => follow(fields)}, t("Follow this task"))),
    el("p", {class: "rule"}, ruleName(rule),
        el("small", {}, ` ${t(ALGORITHMS[algorithm])}, docs/internals/protocol.md`)),
    el("p", {class: "hint"},
        t("Pale events are independent: they neither led to this, nor were they influenced by it.")),
    el("dl", {class: "settings"},
        rowsOf(item).map(([name, value]) => el("div", {}, el("dt", {}, t(name)), el("dd", {}, value)))),
  ];
}

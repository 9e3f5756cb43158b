// The first view: is everything all right?

import {transferLeadership} from "../actions/actions.js";
import {el, render} from "../base/dom.js";
import {ago, bytes, count, countIfKnown, duration, moment, seconds} from "../base/format.js";
import {way} from "../data/api.js";
import {cluster, onChange, outages, stateOf} from "../data/cluster.js";
import {allNodes, isSetAside, isUp, standingOf} from "../data/members.js";
import {queues, watchQueues} from "../data/queue_list.js";
import {meter} from "../widgets/chart.js";

import {verdict, watchHealth} from "./health.js";
import {watchCharts} from "./minutes.js";
import {watchGroup} from "./one_group.js";

const OUTAGES_SHOWN = 6;
const LAG_SHOWN = 100;  // a busy follower is always some entries behind

function downSince({down_since: since, down_since_start: orEarlier}) {
  return since &&
      el("time", {datetime: since, title: ago(since)}, ` since ${moment(since)}`, orEarlier && " or earlier");
}

function condition(member, leader) {
  if (isSetAside(member)) return ["bad", "set aside"];
  if (member.standby) return isUp(member) ? ["good", "standby"] : ["warn", "standby, down"];
  if (standingOf(member)) return ["wait", standingOf(member)];
  if (!isUp(member)) return ["bad", ["down", downSince(member)]];
  if (member.unfit || member.condition) return ["warn", member.unfit || member.condition];
  if (member.node_id === leader) return ["lead", "leads"];
  if (!leader) return ["warn", "has no leader"];
  return member.role === "MEMBER_ROLE_CANDIDATE" ? ["warn", "takes over"] : ["good", "follows"];
}

function offset(member) {
  if (!member.clock_offset) return "–";
  const milliseconds = seconds(member.clock_offset) * 1000;
  const digits = Math.abs(milliseconds) < 10 ? 2 : 0;
  return `${milliseconds < 0 ? "−" : "+"}${Math.abs(milliseconds).toFixed(digits)} ms`;
}

function nodeRow(member, status) {
  const [level, text] = condition(member, status.leader_id);
  const state = stateOf(member.node_id);
  // The node that was asked may lag behind itself.
  const newest = Math.max(status.commit_index, ...status.members.map((one) => one.committed_index ?? 0));
  const behind = newest - Number(member.committed_index ?? 0);
  const free = state?.disk_size && state.disk_free / state.disk_size;
  const page = cluster.state?.nodes.find((node) => node.node_id === member.node_id)?.url;
  return el("tr", {"data-key": member.node_id},
      el("th", {scope: "row"},
          page ? el("a", {href: `${page}/${location.hash}`}, `Node ${member.node_id}`) : `Node ${member.node_id}`),
      el("td", {}, el("span", {class: `state ${level}`}, text)),
      el("td", {class: "number", "data-name": "Behind"},
          !isUp(member)            ? "–"
              : behind > LAG_SHOWN ? `${count(behind)} entries`
                                   : "in step"),
      el("td", {
        class: "number",
        "data-name": "Clock",
        title: member.clock_error && `at most ${duration(seconds(member.clock_error))} wrong`
      },
          isUp(member) ? offset(member) : "–"),
      el("td", {class: "number", "data-name": "Free disk"},
          free ? [meter(1 - free, `${Math.round(100 - free * 100)}% used`), bytes(state.disk_free)] : "–"),
      el("td", {class: "mono wide"}, member.address || "–"),
      el("td", {class: "act"},
          isUp(member) && !isSetAside(member) && !standingOf(member) && status.leader_id > 0 &&
              member.node_id !== status.leader_id &&
              el("button", {class: "quiet", onclick: () => transferLeadership(member.node_id)}, "Let it lead")));
}

function nodes() {
  const {status} = cluster;
  if (!status) return null;
  return el("section", {"data-key": "nodes"},
      el("h2", {}, "Nodes", status.epoch && el("small", {}, `epoch ${status.epoch}`)),
      el("table", {class: "nodes"},
          el("thead", {},
              el("tr", {}, ["Node", "State"].map((name) => el("th", {scope: "col"}, name)),
                  ["Behind", "Clock offset", "Free disk"].map(
                      (name) => el("th", {scope: "col", class: "number"}, name)),
                  el("th", {scope: "col", class: "wide"}, "Address"),
                  el("th", {}, el("span", {class: "unseen"}, "Actions")))),
          el("tbody", {}, allNodes(status).map((member) => nodeRow(member, status)))));
}

function leaders() {
  const all = outages();
  return el("section", {"data-key": "leaders"}, el("h2", {}, "Leader changes"),
      all.length === 0
          ? el("p", {class: "empty"}, "None since this node started.")
          : el("ol", {class: "changes"},
                all.slice(0, OUTAGES_SHOWN)
                    .map((outage) => el("li", {"data-key": outage.start},
                             outage.seconds === null
                                 ? el("b", {class: "bad"}, "No leader")
                                 : el("span", {}, el("b", {}, `Node ${outage.leader_id}`), " took over"),
                             el("span", {class: "number"},
                                 outage.seconds === null ? `for ${duration((Date.now() - outage.at) / 1000)}`
                                     : outage.seconds ? `${duration(outage.seconds)} without a leader`
                                                      : "no pause"),
                             el("time", {datetime: outage.start, title: moment(outage.start)},
                                 ago(outage.at + outage.seconds * 1000))))),
      el("p", {class: "follow"}, el("a", {href: "#/protocol"}, "Watch the nodes agree")));
}

function busiest() {
  const all = queues.all ?? [];
  const top = [...all].sort((a, b) => b.open + b.dead - a.open - a.dead).slice(0, OUTAGES_SHOWN);
  return el("section", {"data-key": "queues"}, el("h2", {}, "Fullest queues"),
      !queues.all ? el("p", {class: "empty"}, queues.failure?.message ?? "Reading …")
          : all.length === 0
          ? el("p", {class: "empty"}, "No queue yet. Add a task: ", el("code", {}, "fila enqueue hello"))
          : el("table", {class: "top"},
                el("thead", {},
                    el("tr", {}, el("th", {scope: "col"}, "Queue"), ["Ready", "Leased", "Delayed", "Retries",
                      "Dead"].map((name) => el("th", {scope: "col", class: "number"}, name)))),
                el("tbody", {},
                    top.map((queue) => el("tr", {"data-key": queue.name},
                                el("th", {scope: "row"},
                                    el("a", {href: `#/queues/${encodeURIComponent(queue.name)}`}, queue.name)),
                                el("td", {class: "number"}, count(queue.ready)),
                                el("td", {class: "number"}, count(queue.leased)),
                                el("td", {class: "number"}, count(queue.delayed)),
                                el("td", {class: "number"}, countIfKnown(queue.retrying)),
                                el("td", {class: queue.dead ? "number bad" : "number"}, count(queue.dead)))))),
      all.length > 0 &&
          el("p", {class: "follow"},
              el("a", {href: "#/queues"}, all.length > 1 ? `All ${count(all.length)} queues` : "All queues")));
}

export const overview = {
  title: "Overview",
  show(main, {query}, signal) {
    let health;
    const group = query.get("group") ?? "";
    const draw = () => {
      if (signal.aborted) return;
      const failing = health?.problems?.some(({kind}) => kind === "failing");
      render(main, verdict(health), !way.tokenMissing && [
        group && oneGroup(), charts({failing}), nodes(),
        el("div", {class: "pair", "data-key": "pair"}, leaders(), busiest()), !group && oneGroup()
      ]);
    };
    const charts = watchCharts(query.get("span"), draw, signal);
    const oneGroup = watchGroup(group, draw, signal);
    watchHealth((answer) => {
      health = answer;
      draw();
    }, signal);
    onChange(draw, signal);
    watchQueues(draw, signal);
    draw();
  },
};

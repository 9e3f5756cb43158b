// What the protocol view shows on a node's page: the events of every node that the browser can reach.

import {way} from "../data/api.js";
import {cluster, onChange} from "../data/cluster.js";
import {follow} from "../data/live.js";
import {allNodes, isUp, standingOf} from "../data/members.js";

const RECENT = 1000;  // all that a node keeps

/** @typedef {import("./protocol.js").ProtocolView} ProtocolView */

export class NodeSource {
  /** @type {Map<string, boolean>} */
  #open = new Map();  // url → whether its events arrive
  /** @type {Set<number>} */
  #seen = new Set();  // the ids that have a line

  // Gives `view` the events until the signal aborts. Learns of nodes meanwhile: the first says where the others are.
  /** @type {(view: ProtocolView, signal: AbortSignal) => void} */
  feed(view, signal) {
    const followNew = () =>
        way.urls.filter((url) => !this.#open.has(url)).forEach((url) => this.#follow(url, view, signal));
    onChange(followNew, signal);
    followNew();
  }

  /** @type {(url: string, view: ProtocolView, signal: AbortSignal) => void} */
  #follow(url, view, signal) {
    this.#open.set(url, false);
    let first = true;
    /** @type {(events: api.Event[]) => void} */
    const onEvents = (events) => {
      view.add(events, first);
      first = false;
    };
    /** @type {(arrives: boolean) => void} */
    const onOpen = (arrives) => {
      if (!arrives) first = true;
      if (this.#open.get(url) === arrives) return;
      this.#open.set(url, arrives);
      const arrive = [...this.#open.values()].filter(Boolean).length;
      view.tell(
          arrive < this.#open.size ? `${arrive} of ${this.#open.size} nodes send their events to this page.` : "");
    };
    follow(url, {recent: RECENT}, {onEvents, onOpen}, signal);
  }

  // The lines of the diagram. A node that has left keeps its line, because its messages are still there.
  /** @type {() => Lane[]} */
  lanes() {
    const status = /** @type {api.Status?} */ (cluster.status);
    const nodes = allNodes(status);
    for (const node of nodes)
      if (standingOf(node) !== "absent") this.#seen.add(node.node_id);
    return [...this.#seen].sort((one, other) => one - other).map((id) => {
      const node = nodes.find((one) => one.node_id === id);
      if (!node) return {id, up: false, leads: false, standing: "absent"};
      // For a node whose events don't arrive.
      const [prepared, committed] = [Number(node.prepared_index ?? 0), Number(node.committed_index ?? 0)];
      const log = isUp(node) ? {last: prepared, prepared, committed, epochs: []} : undefined;
      return {id, up: isUp(node), leads: id === status?.leader_id, standing: standingOf(node), log};
    });
  }
}

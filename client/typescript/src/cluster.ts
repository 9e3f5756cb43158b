// Finds the node for each call, and notices when it stops answering.
//
// It probes each node that it knows every 5 s, a node that has calls waiting every second, and all of them four times a
// second while something is wrong. A node is silent if its probe is overdue and a later one was answered, by another
// node or on a new connection. So a slow link does not look like a frozen node.

import {bodyOf, FilaError, unavailable} from "./errors.js";
import {isSafeForToken} from "./plain_text.js";
import {compare, indexOf, isWaryOf, knowsLeaderOfSeveral, needsLeaderAgainst, NodeStatus, waitAfter, worthOf} from "./ranking.js";
import {after, cancel, inBackground, now, sleep, Timer} from "./timers.js";
import {Exchange, parsed, Request, Transport} from "./transport.js";

const TICK = 250;
const IDLE_INTERVAL = 5000, WAITING_INTERVAL = 750;
const PROBE_TIMEOUT = 10_000;
const OVERDUE_LEAST = 500;
const DOUBT = 2500;  // for the known cluster to show that it still runs
const LOOK_INTERVAL = 20;

interface Probe {
  sentAt: number;
  exchange: Exchange;
}

export interface Habits {
  discover: boolean;  // it also uses advertised addresses
  guardsToken: boolean;  // but only those that are safe for its token
  lasting: boolean;  // otherwise, it does nothing between calls
}

export class Node {
  status?: NodeStatus;  // only while it answers
  error?: FilaError;  // why it does not
  isFila = false;  // it has once answered as a node
  roundTrip = 0;
  cuts = 0;  // each makes it wait longer before the next
  askedAt = -Infinity;
  statusAt = -Infinity;
  heardAt = -Infinity;
  readonly probes = new Map<Request["lane"], Probe>();
  readonly calls = new Map<Exchange, number>();  // with the time at which each began

  constructor(readonly url: string, readonly isGiven: boolean) {}

  get isOverdue(): boolean {
    const probe = this.probes.get("probe");
    return !!probe && !!this.status && now() > probe.sentAt + (OVERDUE_LEAST + 3 * this.roundTrip) * 2 ** this.cuts;
  }
}

export class Cluster {
  /** For testing.ts: the id of the one cluster that may serve, even at a given address. */
  only = "";
  private readonly nodes = new Map<string, Node>();
  private readonly given: Node[];
  private known?: NodeStatus;  // the newest word on the voters of the cluster that it believes in
  private current?: Node;
  private firstAnswerAt = Infinity;
  private lostAt?: number;  // since then, no node of the known cluster answers
  private unledAt?: number;  // since then, none knows a leader
  private open = 0;  // calls
  private timer?: Timer;
  private isTicking = false;
  private isClosed = false;

  constructor(urls: string[], private readonly transport: Transport, private readonly habits: Habits) {
    this.given = urls.map((url) => new Node(url, true));
    for (const node of this.given) this.nodes.set(node.url, node);
  }

  get id(): string {
    return this.only || (this.known?.cluster_id ?? "");
  }

  get isReachable(): boolean {
    return this.current !== undefined;
  }

  /** Call this when a call begins, and the returned function when it has ended. */
  watch(): () => void {
    this.open++;
    if (!this.isTicking && !this.isClosed) this.tick();
    return () => this.open--;
  }

  /** Waits until a node answers. Throws if none has by that time, or if they refuse this client. */
  async choose(until: number, signal?: AbortSignal): Promise<Node> {
    const began = now();
    for (let pause = 1; !this.current; pause = Math.min(2 * pause, LOOK_INTERVAL)) {
      const isRefused = this.given.every((node) => node.error && node.askedAt >= began - TICK);
      const refusal = isRefused && this.given.find((node) => node.error && !node.error.temporary)?.error;
      if (refusal) throw refusal;
      if (this.isClosed) throw closed();
      if (now() >= until) throw this.whyNone();
      await sleep(pause, signal);
      this.decide();
    }
    return this.current;
  }

  /** A call has got an answer that names this leader. */
  answered(node: Node, leader: number): void {
    node.heardAt = now();
    if (leader && node.status && node.status.leader_id !== leader) this.probeAll();
  }

  /** A call has not reached the node, or has reached another cluster. */
  failed(node: Node, error: FilaError): void {
    if (!node.status) return;
    [node.status, node.error] = [undefined, error];
    this.decide();
    this.probeAll();
  }

  close(): void {
    this.isClosed = true;
    cancel(this.timer);
    for (const node of this.nodes.values()) this.cut(node, closed());
    this.current = undefined;
  }

  private tick(): void {
    cancel(this.timer);
    this.isTicking = this.open > 0;
    if (!this.isTicking && !this.habits.lasting) return;
    const nodes = [...this.nodes.values()], time = now();
    const isTroubled = this.isTicking && (!this.current?.status?.leader_id || nodes.some((node) => node.isOverdue && node.calls.size));
    for (const node of nodes) {
      const [oldestCall = time] = node.calls.values();
      const isAwaited = time - oldestCall >= TICK && time - Math.max(node.askedAt, node.heardAt) >= WAITING_INTERVAL;
      if (isTroubled || isAwaited || time - node.askedAt >= IDLE_INTERVAL - TICK) void this.probe(node, "probe");
      if (node.isOverdue && node.calls.size) void this.probe(node, "fresh");
    }
    this.timer = inBackground(after(this.isTicking ? TICK : IDLE_INTERVAL, () => this.tick()));
  }

  private probeAll(): void {
    for (const node of this.nodes.values()) {
      if (now() - node.askedAt >= TICK / 5) void this.probe(node, "probe");
    }
  }

  private async probe(node: Node, lane: Request["lane"]): Promise<void> {
    if (node.probes.has(lane) || this.isClosed) return;
    const exchange = this.transport.send({url: node.url, method: "GET", path: "/v1/cluster", lane});
    const probe = {sentAt: node.askedAt = now(), exchange};
    node.probes.set(lane, probe);
    const timer = inBackground(after(PROBE_TIMEOUT, () => exchange.abort(unavailable(`${node.url} does not answer`))));
    let status: NodeStatus | undefined, error: FilaError | undefined;
    try {
      status = bodyOf(node, await exchange.answer, "members") as NodeStatus;
      node.isFila = true;
    } catch (caught) {
      [status, error] = [undefined, caught as FilaError];
      if (!error.temporary && exchange.mayPassNow?.()) error.temporary = true;
    }
    cancel(timer);
    if (node.probes.get(lane) !== probe) return;  // it was cut
    node.probes.delete(lane);
    if (status) this.cutSilent(probe, status);
    if (!status && lane === "fresh") return;
    [node.status, node.error] = [status, error];
    if (status) {
      node.statusAt = now();
      node.roundTrip = now() - probe.sentAt;
      this.firstAnswerAt = Math.min(this.firstAnswerAt, now());
      if (lane === "probe" && node.calls.size === 0) node.cuts = 0;
    }
    this.decide();
  }

  private cutSilent(answered: Probe, status: NodeStatus): void {
    for (const node of this.nodes.values()) {
      const isEarlier = (node.probes.get("probe")?.sentAt ?? Infinity) + OVERDUE_LEAST / 2 < answered.sentAt;
      if (!isEarlier || !node.isOverdue || node.status?.cluster_id !== status.cluster_id) continue;
      node.cuts = Math.min(node.cuts + 1, 4);
      this.cut(node, unavailable(`${node.url} has stopped answering`, true));
    }
  }

  private cut(node: Node, error: FilaError): void {
    [node.status, node.error] = [undefined, error];
    for (const exchange of [...node.calls.keys(), ...[...node.probes.values()].map((probe) => probe.exchange)]) exchange.abort(error);
    node.probes.clear();
    this.transport.drop(node.url);
  }

  private decide(): void {
    if (this.isClosed) return;
    this.believe();
    const known = this.known;
    if (!known) return;
    for (const {status} of this.nodes.values()) {
      if (status?.cluster_id === known.cluster_id && !status.set_aside && this.isNewer(status)) this.learn(status);
    }
    const worth = (node?: Node) => node?.status ? worthOf(node.status, this.known ?? known) : 0;
    let best = this.current;
    for (const node of this.nodes.values()) {
      if (worth(node) > worth(best)) best = node;
    }
    this.current = worth(best) ? best : undefined;
    this.lostAt = this.current ? undefined : this.lostAt ?? now();
    this.unledAt = this.current?.status?.leader_id ? undefined : this.unledAt ?? now();
    if (this.unledAt !== undefined) return;
    for (const node of this.nodes.values()) {  // their calls would wait in vain
      if (!node.status || (worth(node) && node.status.leader_id)) continue;
      for (const exchange of node.calls.keys()) exchange.abort(unavailable(`${node.url} has lost its leader`, true));
    }
  }

  /** Chooses the cluster. Only the given addresses have a say. */
  private believe(): void {
    const answers = this.given.flatMap((node) => node.status ?? []).sort((one, other) =>
      compare(other, one) || Number(other.cluster_id === this.id) - Number(one.cluster_id === this.id));
    const best = answers[0];
    if (!best || best.set_aside || best.cluster_id === this.known?.cluster_id) return;
    if (!this.known) {
      const areAllHeard = this.given.every((node) => node.status || node.error);
      if (!areAllHeard && now() < this.firstAnswerAt + waitAfter(best)) return;
    } else if (this.id !== "" && this.staysWith(this.known, best)) {
      return;
    }
    this.known = undefined;
    this.learn(best);
  }

  private staysWith(known: NodeStatus, rival: NodeStatus): boolean {
    const own = [...this.nodes.values()].filter((node) => node.status && worthOf(node.status, known));
    if (own.some((node) => node.isGiven && node.status && knowsLeaderOfSeveral(node.status))) return true;
    if (rival.cluster_id !== "" && !isWaryOf(rival, known, this.given.length)) return false;
    if (!needsLeaderAgainst(rival, known)) return now() < (this.lostAt ?? Infinity) + DOUBT;
    // An idle client asks seldom, so an answer may date from an election that is long over.
    const checkedAt = Math.min(now(), ...own.map((node) => node.statusAt));
    return own.some((node) => node.status?.leader_id) || checkedAt < (this.unledAt ?? Infinity) + DOUBT;
  }

  /** A node knows the address of another only once it has talked to it. */
  private isNewer(status: NodeStatus): boolean {
    if (!this.known || indexOf(status) !== indexOf(this.known)) return !this.known || indexOf(status) > indexOf(this.known);
    if (status.restored && !this.known.restored) return true;
    const known = this.known.members;
    return status.members.some(({node_id: id, http_url: url}) => {
      const had = known.find((voter) => voter.node_id === id)?.http_url;
      return url && url !== had && (!had || status.leader_id === status.node_id);
    });
  }

  private learn(status: NodeStatus): void {
    const had = (id: number) => this.known?.members.find((voter) => voter.node_id === id)?.http_url;
    const members = status.members.map(({node_id, http_url}) => ({node_id, http_url: http_url || had(node_id)}));
    this.known = {...status, members};
    if (!this.habits.discover) return;
    // With another scheme, the token could leave its TLS.
    const scheme = this.given[0].url.split(":")[0] + ":";
    const urls = members.map((voter) => parsed(voter.http_url ?? "")).flatMap((url) => url?.protocol === scheme ? url.origin : [])
      .filter((url) => !this.habits.guardsToken || isSafeForToken(url));
    for (const node of [...this.nodes.values()].filter((each) => !each.isGiven && !urls.includes(each.url))) {
      this.cut(node, unavailable(`${node.url} has left the cluster`, true));
      this.nodes.delete(node.url);
    }
    for (const url of urls.filter((each) => !this.nodes.has(each))) this.nodes.set(url, new Node(url, false));
    this.probeAll();
  }

  whyNone(): FilaError {
    const reasons = this.given.map((node) => node.error?.message ?? (!node.status ? `${node.url} does not answer`
      : `${node.url} ${node.status.set_aside ? "is set aside" : "belongs to another cluster"}`));
    const isSetAside = this.given.some((node) => node.status?.set_aside);
    const hint = this.known || isSetAside ? "" : ". This library needs the nodes' HTTP ports, by default 8080 to 8082";
    return new FilaError(`no node can be used: ${reasons.join("; ")}${hint}`, "UNAVAILABLE",
      {temporary: true, reason: isSetAside ? "SET_ASIDE" : ""});
  }
}

export function closed(): FilaError {
  return new FilaError("the client is closed", "CANCELLED", {maybeDone: true});
}

"use strict";
// Finds the node for each call, and notices when it stops answering.
//
// It probes each node that it knows every 5 s, a node that has calls waiting every second, and all of them four times a
// second while something is wrong. A node is silent if its probe is overdue and a later one was answered, by another
// node or on a new connection. So a slow link does not look like a frozen node.
Object.defineProperty(exports, "__esModule", { value: true });
exports.closed = exports.Cluster = exports.Node = void 0;
const errors_js_1 = require("./errors.js");
const plain_text_js_1 = require("./plain_text.js");
const ranking_js_1 = require("./ranking.js");
const timers_js_1 = require("./timers.js");
const transport_js_1 = require("./transport.js");
const TICK = 250;
const IDLE_INTERVAL = 5000, WAITING_INTERVAL = 750;
const PROBE_TIMEOUT = 10000;
const OVERDUE_LEAST = 500;
const DOUBT = 2500; // for the known cluster to show that it still runs
const LOOK_INTERVAL = 20;
class Node {
    constructor(url, isGiven) {
        this.url = url;
        this.isGiven = isGiven;
        this.isFila = false; // it has once answered as a node
        this.roundTrip = 0;
        this.cuts = 0; // each makes it wait longer before the next
        this.askedAt = -Infinity;
        this.statusAt = -Infinity;
        this.heardAt = -Infinity;
        this.probes = new Map();
        this.calls = new Map(); // with the time at which each began
    }
    get isOverdue() {
        const probe = this.probes.get("probe");
        return !!probe && !!this.status && (0, timers_js_1.now)() > probe.sentAt + (OVERDUE_LEAST + 3 * this.roundTrip) * 2 ** this.cuts;
    }
}
exports.Node = Node;
class Cluster {
    constructor(urls, transport, habits) {
        this.transport = transport;
        this.habits = habits;
        /** For testing.ts: the id of the one cluster that may serve, even at a given address. */
        this.only = "";
        this.nodes = new Map();
        this.firstAnswerAt = Infinity;
        this.open = 0; // calls
        this.isTicking = false;
        this.isClosed = false;
        this.given = urls.map((url) => new Node(url, true));
        for (const node of this.given)
            this.nodes.set(node.url, node);
    }
    get id() {
        return this.only || (this.known?.cluster_id ?? "");
    }
    get isReachable() {
        return this.current !== undefined;
    }
    /** Call this when a call begins, and the returned function when it has ended. */
    watch() {
        this.open++;
        if (!this.isTicking && !this.isClosed)
            this.tick();
        return () => this.open--;
    }
    /** Waits until a node answers. Throws if none has by that time, or if they refuse this client. */
    async choose(until, signal) {
        const began = (0, timers_js_1.now)();
        for (let pause = 1; !this.current; pause = Math.min(2 * pause, LOOK_INTERVAL)) {
            const isRefused = this.given.every((node) => node.error && node.askedAt >= began - TICK);
            const refusal = isRefused && this.given.find((node) => node.error && !node.error.temporary)?.error;
            if (refusal)
                throw refusal;
            if (this.isClosed)
                throw closed();
            if ((0, timers_js_1.now)() >= until)
                throw this.whyNone();
            await (0, timers_js_1.sleep)(pause, signal);
            this.decide();
        }
        return this.current;
    }
    /** A call has got an answer that names this leader. */
    answered(node, leader) {
        node.heardAt = (0, timers_js_1.now)();
        if (leader && node.status && node.status.leader_id !== leader)
            this.probeAll();
    }
    /** A call has not reached the node, or has reached another cluster. */
    failed(node, error) {
        if (!node.status)
            return;
        [node.status, node.error] = [undefined, error];
        this.decide();
        this.probeAll();
    }
    close() {
        this.isClosed = true;
        (0, timers_js_1.cancel)(this.timer);
        for (const node of this.nodes.values())
            this.cut(node, closed());
        this.current = undefined;
    }
    tick() {
        (0, timers_js_1.cancel)(this.timer);
        this.isTicking = this.open > 0;
        if (!this.isTicking && !this.habits.lasting)
            return;
        const nodes = [...this.nodes.values()], time = (0, timers_js_1.now)();
        const isTroubled = this.isTicking && (!this.current?.status?.leader_id || nodes.some((node) => node.isOverdue && node.calls.size));
        for (const node of nodes) {
            const [oldestCall = time] = node.calls.values();
            const isAwaited = time - oldestCall >= TICK && time - Math.max(node.askedAt, node.heardAt) >= WAITING_INTERVAL;
            if (isTroubled || isAwaited || time - node.askedAt >= IDLE_INTERVAL - TICK)
                void this.probe(node, "probe");
            if (node.isOverdue && node.calls.size)
                void this.probe(node, "fresh");
        }
        this.timer = (0, timers_js_1.inBackground)((0, timers_js_1.after)(this.isTicking ? TICK : IDLE_INTERVAL, () => this.tick()));
    }
    probeAll() {
        for (const node of this.nodes.values()) {
            if ((0, timers_js_1.now)() - node.askedAt >= TICK / 5)
                void this.probe(node, "probe");
        }
    }
    async probe(node, lane) {
        if (node.probes.has(lane) || this.isClosed)
            return;
        const exchange = this.transport.send({ url: node.url, method: "GET", path: "/v1/cluster", lane });
        const probe = { sentAt: node.askedAt = (0, timers_js_1.now)(), exchange };
        node.probes.set(lane, probe);
        const timer = (0, timers_js_1.inBackground)((0, timers_js_1.after)(PROBE_TIMEOUT, () => exchange.abort((0, errors_js_1.unavailable)(`${node.url} does not answer`))));
        let status, error;
        try {
            status = (0, errors_js_1.bodyOf)(node, await exchange.answer, "members");
            node.isFila = true;
        }
        catch (caught) {
            [status, error] = [undefined, caught];
            if (!error.temporary && exchange.mayPassNow?.())
                error.temporary = true;
        }
        (0, timers_js_1.cancel)(timer);
        if (node.probes.get(lane) !== probe)
            return; // it was cut
        node.probes.delete(lane);
        if (status)
            this.cutSilent(probe, status);
        if (!status && lane === "fresh")
            return;
        [node.status, node.error] = [status, error];
        if (status) {
            node.statusAt = (0, timers_js_1.now)();
            node.roundTrip = (0, timers_js_1.now)() - probe.sentAt;
            this.firstAnswerAt = Math.min(this.firstAnswerAt, (0, timers_js_1.now)());
            if (lane === "probe" && node.calls.size === 0)
                node.cuts = 0;
        }
        this.decide();
    }
    cutSilent(answered, status) {
        for (const node of this.nodes.values()) {
            const isEarlier = (node.probes.get("probe")?.sentAt ?? Infinity) + OVERDUE_LEAST / 2 < answered.sentAt;
            if (!isEarlier || !node.isOverdue || node.status?.cluster_id !== status.cluster_id)
                continue;
            node.cuts = Math.min(node.cuts + 1, 4);
            this.cut(node, (0, errors_js_1.unavailable)(`${node.url} has stopped answering`, true));
        }
    }
    cut(node, error) {
        [node.status, node.error] = [undefined, error];
        for (const exchange of [...node.calls.keys(), ...[...node.probes.values()].map((probe) => probe.exchange)])
            exchange.abort(error);
        node.probes.clear();
        this.transport.drop(node.url);
    }
    decide() {
        if (this.isClosed)
            return;
        this.believe();
        const known = this.known;
        if (!known)
            return;
        for (const { status } of this.nodes.values()) {
            if (status?.cluster_id === known.cluster_id && !status.set_aside && this.isNewer(status))
                this.learn(status);
        }
        const worth = (node) => node?.status ? (0, ranking_js_1.worthOf)(node.status, this.known ?? known) : 0;
        let best = this.current;
        for (const node of this.nodes.values()) {
            if (worth(node) > worth(best))
                best = node;
        }
        this.current = worth(best) ? best : undefined;
        this.lostAt = this.current ? undefined : this.lostAt ?? (0, timers_js_1.now)();
        this.unledAt = this.current?.status?.leader_id ? undefined : this.unledAt ?? (0, timers_js_1.now)();
        if (this.unledAt !== undefined)
            return;
        for (const node of this.nodes.values()) { // their calls would wait in vain
            if (!node.status || (worth(node) && node.status.leader_id))
                continue;
            for (const exchange of node.calls.keys())
                exchange.abort((0, errors_js_1.unavailable)(`${node.url} has lost its leader`, true));
        }
    }
    /** Chooses the cluster. Only the given addresses have a say. */
    believe() {
        const answers = this.given.flatMap((node) => node.status ?? []).sort((one, other) => (0, ranking_js_1.compare)(other, one) || Number(other.cluster_id === this.id) - Number(one.cluster_id === this.id));
        const best = answers[0];
        if (!best || best.set_aside || best.cluster_id === this.known?.cluster_id)
            return;
        if (!this.known) {
            const areAllHeard = this.given.every((node) => node.status || node.error);
            if (!areAllHeard && (0, timers_js_1.now)() < this.firstAnswerAt + (0, ranking_js_1.waitAfter)(best))
                return;
        }
        else if (this.id !== "" && this.staysWith(this.known, best)) {
            return;
        }
        this.known = undefined;
        this.learn(best);
    }
    staysWith(known, rival) {
        const own = [...this.nodes.values()].filter((node) => node.status && (0, ranking_js_1.worthOf)(node.status, known));
        if (own.some((node) => node.isGiven && node.status && (0, ranking_js_1.knowsLeaderOfSeveral)(node.status)))
            return true;
        if (rival.cluster_id !== "" && !(0, ranking_js_1.isWaryOf)(rival, known, this.given.length))
            return false;
        if (!(0, ranking_js_1.needsLeaderAgainst)(rival, known))
            return (0, timers_js_1.now)() < (this.lostAt ?? Infinity) + DOUBT;
        // An idle client asks seldom, so an answer may date from an election that is long over.
        const checkedAt = Math.min((0, timers_js_1.now)(), ...own.map((node) => node.statusAt));
        return own.some((node) => node.status?.leader_id) || checkedAt < (this.unledAt ?? Infinity) + DOUBT;
    }
    /** A node knows the address of another only once it has talked to it. */
    isNewer(status) {
        if (!this.known || (0, ranking_js_1.indexOf)(status) !== (0, ranking_js_1.indexOf)(this.known))
            return !this.known || (0, ranking_js_1.indexOf)(status) > (0, ranking_js_1.indexOf)(this.known);
        if (status.restored && !this.known.restored)
            return true;
        const known = this.known.members;
        return status.members.some(({ node_id: id, http_url: url }) => {
            const had = known.find((voter) => voter.node_id === id)?.http_url;
            return url && url !== had && (!had || status.leader_id === status.node_id);
        });
    }
    learn(status) {
        const had = (id) => this.known?.members.find((voter) => voter.node_id === id)?.http_url;
        const members = status.members.map(({ node_id, http_url }) => ({ node_id, http_url: http_url || had(node_id) }));
        this.known = { ...status, members };
        if (!this.habits.discover)
            return;
        // With another scheme, the token could leave its TLS.
        const scheme = this.given[0].url.split(":")[0] + ":";
        const urls = members.map((voter) => (0, transport_js_1.parsed)(voter.http_url ?? "")).flatMap((url) => url?.protocol === scheme ? url.origin : [])
            .filter((url) => !this.habits.guardsToken || (0, plain_text_js_1.isSafeForToken)(url));
        for (const node of [...this.nodes.values()].filter((each) => !each.isGiven && !urls.includes(each.url))) {
            this.cut(node, (0, errors_js_1.unavailable)(`${node.url} has left the cluster`, true));
            this.nodes.delete(node.url);
        }
        for (const url of urls.filter((each) => !this.nodes.has(each)))
            this.nodes.set(url, new Node(url, false));
        this.probeAll();
    }
    whyNone() {
        const reasons = this.given.map((node) => node.error?.message ?? (!node.status ? `${node.url} does not answer`
            : `${node.url} ${node.status.set_aside ? "is set aside" : "belongs to another cluster"}`));
        const isSetAside = this.given.some((node) => node.status?.set_aside);
        const hint = this.known || isSetAside ? "" : ". This library needs the nodes' HTTP ports, by default 8080 to 8082";
        return new errors_js_1.FilaError(`no node can be used: ${reasons.join("; ")}${hint}`, "UNAVAILABLE", { temporary: true, reason: isSetAside ? "SET_ASIDE" : "" });
    }
}
exports.Cluster = Cluster;
function closed() {
    return new errors_js_1.FilaError("the client is closed", "CANCELLED", { maybeDone: true });
}
exports.closed = closed;

import { bodyOf, FilaError, unavailable } from "./errors.js";
import { isSafeForToken } from "./plain_text.js";
import { compare, indexOf, isWaryOf, knowsLeaderOfSeveral, needsLeaderAgainst, waitAfter, worthOf } from "./ranking.js";
import { after, cancel, inBackground, now, sleep } from "./timers.js";
import { parsed } from "./transport.js";
const TICK = 250;
const IDLE_INTERVAL = 5000, WAITING_INTERVAL = 750;
const PROBE_TIMEOUT = 10000;
const OVERDUE_LEAST = 500;
const DOUBT = 2500;
const LOOK_INTERVAL = 20;
export class Node {
    constructor(url, isGiven) {
        this.url = url;
        this.isGiven = isGiven;
        this.isFila = false;
        this.roundTrip = 0;
        this.cuts = 0;
        this.askedAt = -Infinity;
        this.statusAt = -Infinity;
        this.heardAt = -Infinity;
        this.probes = new Map();
        this.calls = new Map();
    }
    get isOverdue() {
        const probe = this.probes.get("probe");
        return !!probe && !!this.status && now() > probe.sentAt + (OVERDUE_LEAST + 3 * this.roundTrip) * 2 ** this.cuts;
    }
}
export class Cluster {
    constructor(urls, transport, habits) {
        this.transport = transport;
        this.habits = habits;
        this.only = "";
        this.nodes = new Map();
        this.firstAnswerAt = Infinity;
        this.open = 0;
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
    watch() {
        this.open++;
        if (!this.isTicking && !this.isClosed)
            this.tick();
        return () => this.open--;
    }
    async choose(until, signal) {
        const began = now();
        for (let pause = 1; !this.current; pause = Math.min(2 * pause, LOOK_INTERVAL)) {
            const isRefused = this.given.every((node) => node.error && node.askedAt >= began - TICK);
            const refusal = isRefused && this.given.find((node) => node.error && !node.error.temporary)?.error;
            if (refusal)
                throw refusal;
            if (this.isClosed)
                throw closed();
            if (now() >= until)
                throw this.whyNone();
            await sleep(pause, signal);
            this.decide();
        }
        return this.current;
    }
    answered(node, leader) {
        node.heardAt = now();
        if (leader && node.status && node.status.leader_id !== leader)
            this.probeAll();
    }
    failed(node, error) {
        if (!node.status)
            return;
        [node.status, node.error] = [undefined, error];
        this.decide();
        this.probeAll();
    }
    close() {
        this.isClosed = true;
        cancel(this.timer);
        for (const node of this.nodes.values())
            this.cut(node, closed());
        this.current = undefined;
    }
    tick() {
        cancel(this.timer);
        this.isTicking = this.open > 0;
        if (!this.isTicking && !this.habits.lasting)
            return;
        const nodes = [...this.nodes.values()], time = now();
        const isTroubled = this.isTicking && (!this.current?.status?.leader_id || nodes.some((node) => node.isOverdue && node.calls.size));
        for (const node of nodes) {
            const [oldestCall = time] = node.calls.values();
            const isAwaited = time - oldestCall >= TICK && time - Math.max(node.askedAt, node.heardAt) >= WAITING_INTERVAL;
            if (isTroubled || isAwaited || time - node.askedAt >= IDLE_INTERVAL - TICK)
                void this.probe(node, "probe");
            if (node.isOverdue && node.calls.size)
                void this.probe(node, "fresh");
        }
        this.timer = inBackground(after(this.isTicking ? TICK : IDLE_INTERVAL, () => this.tick()));
    }
    probeAll() {
        for (const node of this.nodes.values()) {
            if (now() - node.askedAt >= TICK / 5)
                void this.probe(node, "probe");
        }
    }
    async probe(node, lane) {
        if (node.probes.has(lane) || this.isClosed)
            return;
        const exchange = this.transport.send({ url: node.url, method: "GET", path: "/v1/cluster", lane });
        const probe = { sentAt: node.askedAt = now(), exchange };
        node.probes.set(lane, probe);
        const timer = inBackground(after(PROBE_TIMEOUT, () => exchange.abort(unavailable(`${node.url} does not answer`))));
        let status, error;
        try {
            status = bodyOf(node, await exchange.answer, "members");
            node.isFila = true;
        }
        catch (caught) {
            [status, error] = [undefined, caught];
            if (!error.temporary && exchange.mayPassNow?.())
                error.temporary = true;
        }
        cancel(timer);
        if (node.probes.get(lane) !== probe)
            return;
        node.probes.delete(lane);
        if (status)
            this.cutSilent(probe, status);
        if (!status && lane === "fresh")
            return;
        [node.status, node.error] = [status, error];
        if (status) {
            node.statusAt = now();
            node.roundTrip = now() - probe.sentAt;
            this.firstAnswerAt = Math.min(this.firstAnswerAt, now());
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
            this.cut(node, unavailable(`${node.url} has stopped answering`, true));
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
        const worth = (node) => node?.status ? worthOf(node.status, this.known ?? known) : 0;
        let best = this.current;
        for (const node of this.nodes.values()) {
            if (worth(node) > worth(best))
                best = node;
        }
        this.current = worth(best) ? best : undefined;
        this.lostAt = this.current ? undefined : this.lostAt ?? now();
        this.unledAt = this.current?.status?.leader_id ? undefined : this.unledAt ?? now();
        if (this.unledAt !== undefined)
            return;
        for (const node of this.nodes.values()) {
            if (!node.status || (worth(node) && node.status.leader_id))
                continue;
            for (const exchange of node.calls.keys())
                exchange.abort(unavailable(`${node.url} has lost its leader`, true));
        }
    }
    believe() {
        const answers = this.given.flatMap((node) => node.status ?? []).sort((one, other) => compare(other, one) || Number(other.cluster_id === this.id) - Number(one.cluster_id === this.id));
        const best = answers[0];
        if (!best || best.set_aside || best.cluster_id === this.known?.cluster_id)
            return;
        if (!this.known) {
            const areAllHeard = this.given.every((node) => node.status || node.error);
            if (!areAllHeard && now() < this.firstAnswerAt + waitAfter(best))
                return;
        }
        else if (this.id !== "" && this.staysWith(this.known, best)) {
            return;
        }
        this.known = undefined;
        this.learn(best);
    }
    staysWith(known, rival) {
        const own = [...this.nodes.values()].filter((node) => node.status && worthOf(node.status, known));
        if (own.some((node) => node.isGiven && node.status && knowsLeaderOfSeveral(node.status)))
            return true;
        if (rival.cluster_id !== "" && !isWaryOf(rival, known, this.given.length))
            return false;
        if (!needsLeaderAgainst(rival, known))
            return now() < (this.lostAt ?? Infinity) + DOUBT;
        const checkedAt = Math.min(now(), ...own.map((node) => node.statusAt));
        return own.some((node) => node.status?.leader_id) || checkedAt < (this.unledAt ?? Infinity) + DOUBT;
    }
    isNewer(status) {
        if (!this.known || indexOf(status) !== indexOf(this.known))
            return !this.known || indexOf(status) > indexOf(this.known);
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
        const scheme = this.given[0].url.split(":")[0] + ":";
        const urls = members.map((voter) => parsed(voter.http_url ?? "")).flatMap((url) => url?.protocol === scheme ? url.origin : [])
            .filter((url) => !this.habits.guardsToken || isSafeForToken(url));
        for (const node of [...this.nodes.values()].filter((each) => !each.isGiven && !urls.includes(each.url))) {
            this.cut(node, unavailable(`${node.url} has left the cluster`, true));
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
        return new FilaError(`no node can be used: ${reasons.join("; ")}${hint}`, "UNAVAILABLE", { temporary: true, reason: isSetAside ? "SET_ASIDE" : "" });
    }
}
export function closed() {
    return new FilaError("the client is closed", "CANCELLED", { maybeDone: true });
}

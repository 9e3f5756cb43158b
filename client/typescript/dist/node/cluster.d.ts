import { FilaError } from "./errors.js";
import { NodeStatus } from "./ranking.js";
import { Exchange, Transport } from "./transport.js";
interface Probe {
    sentAt: number;
    exchange: Exchange;
}
export interface Habits {
    discover: boolean;
    guardsToken: boolean;
    lasting: boolean;
}
export declare class Node {
    readonly url: string;
    readonly isGiven: boolean;
    status?: NodeStatus;
    error?: FilaError;
    isFila: boolean;
    roundTrip: number;
    cuts: number;
    askedAt: number;
    statusAt: number;
    heardAt: number;
    readonly probes: Map<"call" | "probe" | "fresh", Probe>;
    readonly calls: Map<Exchange, number>;
    constructor(url: string, isGiven: boolean);
    get isOverdue(): boolean;
}
export declare class Cluster {
    private readonly transport;
    private readonly habits;
    /** For testing.ts: the id of the one cluster that may serve, even at a given address. */
    only: string;
    private readonly nodes;
    private readonly given;
    private known?;
    private current?;
    private firstAnswerAt;
    private lostAt?;
    private unledAt?;
    private open;
    private timer?;
    private isTicking;
    private isClosed;
    constructor(urls: string[], transport: Transport, habits: Habits);
    get id(): string;
    get isReachable(): boolean;
    /** Call this when a call begins, and the returned function when it has ended. */
    watch(): () => void;
    /** Waits until a node answers. Throws if none has by that time, or if they refuse this client. */
    choose(until: number, signal?: AbortSignal): Promise<Node>;
    /** A call has got an answer that names this leader. */
    answered(node: Node, leader: number): void;
    /** A call has not reached the node, or has reached another cluster. */
    failed(node: Node, error: FilaError): void;
    close(): void;
    private tick;
    private probeAll;
    private probe;
    private cutSilent;
    private cut;
    private decide;
    /** Chooses the cluster. Only the given addresses have a say. */
    private believe;
    private staysWith;
    /** A node knows the address of another only once it has talked to it. */
    private isNewer;
    private learn;
    whyNone(): FilaError;
}
export declare function closed(): FilaError;
export {};

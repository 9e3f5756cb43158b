import { Cluster } from "./cluster.js";
import { KeeperSettings, ToKeeper, ToWorker } from "./keeper_messages.js";
import { Transport } from "./transport.js";
export declare class Keeper {
    private readonly settings;
    private readonly tell;
    private readonly calls;
    private readonly settler;
    private readonly leases;
    private readonly reports;
    private readonly unheard;
    private readonly outcomes;
    private readonly stopping;
    private readonly identity;
    private readonly timer;
    private lease;
    private isExtending;
    private reportedAt;
    constructor(settings: KeeperSettings, cluster: Cluster, transport: Transport, tell: (message: ToWorker) => void);
    hear(message: ToKeeper): void;
    /** Those that arrive together share a call. */
    private settle;
    private noteProgress;
    private close;
    private take;
    /** Repeats the request for as long as no node answers, because that returns the tasks of a lost answer. */
    private dequeue;
    private hold;
    /** Returns those that have not begun. A worker whose event loop is blocked can't do that. */
    private takeBack;
    private tick;
    private extend;
    /** One that is being settled may have ended by that. */
    private lose;
    /** Nothing else can end a process whose event loop is blocked for good. */
    private checkWorker;
    private path;
}

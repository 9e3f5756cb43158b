/** Times are in milliseconds. */
export interface WorkerOptions {
    /** How many tasks it handles at a time. Default: 1. */
    concurrency?: number;
    /** How many more it holds in reserve. Default: what its handlers finish in 100 ms, if that is 10 to 1,000. */
    prefetch?: number;
    /** If the process dies, others get its tasks after this time: 1 s to 12 hours. Default: the queue's lease. */
    lease?: number;
    /** The delay after a handler has thrown. Default: the queue's backoff. */
    backoff?: (attempt: number, error: unknown) => number;
    /** How long stop() lets handlers go on, before it aborts their signals and returns their tasks. Default: no limit. */
    grace?: number;
    /** A handler is stuck if it goes on for this long after its attempt has ended. Default: 30,000. Infinity: never. */
    stuck?: number;
    /** Stops the worker. */
    signal?: AbortSignal;
}
/** Stuck handlers hold all of a worker's places. Only a new process helps. */
export declare class WorkerStuck extends Error {
    name: string;
}
export declare class Worker {
    private readonly client;
    private readonly handler;
    private readonly options;
    /**
     * Resolves when it has stopped. Rejects if the cluster refuses it, if it stops without delivering its acks, or with WorkerStuck.
     * Unless you catch that, Node ends.
     */
    readonly done: Promise<void>;
    private readonly concurrency;
    private readonly stuck;
    private readonly surroundings;
    private readonly reserve;
    private readonly slowGroup;
    private readonly send;
    private readonly running;
    private readonly timers;
    private readonly context;
    private readonly onAbort;
    private phase;
    /** The dequeue that is under way. The tasks of an outdated one would overtake a reserve that has gone back. */
    private taking?;
    /** A task came for a free slot, and none has begun since. */
    private owesStart;
    private finished;
    private graceEnds;
    private isScheduled;
    private hasBlocked;
    private error?;
    private end;
    /** Takes no more tasks, returns those that have not begun, and waits for the handlers. A handler must not await it. */
    stop(): Promise<void>;
    /** Either handler could get any task of the queue, and ack it. Closures of one function have the same text, and may well do the same.
     * Another client's worker may be about to stop. */
    private refuseRivals;
    private beginToStop;
    private hurry;
    private hear;
    private receive;
    private giveBack;
    /** Through the event loop, so that timers and signals get their turn between handlers. */
    private schedule;
    /** It talks to the keeper before it begins handlers, because one may block. */
    private step;
    /**
     * If the event loop was too busy to begin the last tasks in time, it would be too late for the next ones as well. So
     * the worker then holds the loop for one dequeue, and begins its tasks in the same turn.
     */
    private take;
    /** A handler that does not wait for anything is settled before the next begins, because that one may block. */
    private beginSome;
    /** At once, because another handler may block the event loop next. */
    private settle;
    private watchReserve;
    private closeIfIdle;
    /** So that no handler sees what another has stored with AsyncLocalStorage.enterWith. */
    private inNewContext;
    private begin;
    /** The cluster accepts an ack after its lease too, until the task is leased again. */
    private afterSuccess;
    private finish;
    /** The cluster has ended the attempt, and counted it. Its handler keeps its place until it returns. */
    private interrupt;
    private noteStuck;
}

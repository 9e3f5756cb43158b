/** Limits deliveries. */
export interface Rate {
    perSecond: number;
    /** How many can come at once. Default: as many as in a tenth of a second. */
    burst?: number;
}
/** Times are in milliseconds. Unless it says otherwise, 0 means no limit. */
export interface QueueSettings {
    /** After these, a task is a dead letter. */
    maxAttempts: number;
    /** For workers that don't set their own. */
    leaseDuration: number;
    /** A failed task waits at least this long. */
    retryDelay: number;
    /** retryDelay doubles up to this. With 0, a task waits for the longer of retryDelay and the default backoff. */
    retryDelayMax: number;
    /** How long the id and result of a finished task are remembered. */
    dedupWindow: number;
    defaultTtl: number;
    /** Tasks whose ttl has ended are dropped, instead of becoming dead letters. */
    dropExpired: boolean;
    /** Each group runs one task at a time, in order. */
    orderedGroups: boolean;
    deadLetterRetention: number;
    maxTasks: number | bigint;
    /** Beyond this many of one group, its new tasks are refused. */
    maxTasksPerGroup: number | bigint;
    maxBytes: number | bigint;
    /** How many tasks all workers together can have. */
    maxLeased: number;
    maxLeasedPerGroup: number;
    rate: Rate;
    ratePerGroup: Rate;
    timeLimit: number;
    /** How long the history keeps an ended task. With 0, there is no history. */
    keepDone: number;
    /** The size of the history. 0 means 1 GiB. */
    keepDoneBytes: number | bigint;
}

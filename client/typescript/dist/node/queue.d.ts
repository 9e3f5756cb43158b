import { Format } from "./encoding.js";
import { QueueSettings } from "./settings.js";
import { Label, NewTask, Receipt, State, TaskOptions } from "./tasks.js";
import { WaitOptions } from "./waits.js";
export interface QueueOptions {
    /** Default: "json". */
    format?: Format;
}
/** A handler's report. */
export interface Progress {
    done: number | bigint;
    /** 0 if unknown. */
    total: number | bigint;
    note: string;
}
/** How far a task is. */
export interface TaskStatus<Result> {
    state: State;
    /** The number of its current or last attempt; 0 before the first. */
    attempt: number;
    enqueuedAt?: Date;
    /** If it is delayed. */
    dueAt?: Date;
    /** If it is a dead letter or in the queue's history. */
    endedAt?: Date;
    /** If it is leased. */
    progress?: Progress;
    /** If it is done. If the result is missing or incomplete, reading this throws ResultLost. */
    result?: Result;
    /** Why it was cancelled, why its last attempt failed, or why its result is missing. */
    reason: string;
    /** The id of the newer task with the same replaceKey, if that has cancelled it. */
    replacedBy: string;
}
export interface QueueStats {
    ready: number;
    leased: number;
    delayed: number;
    dead: number;
    /** The failed tasks among the delayed, ready and leased ones. Absent until the cluster has counted them. */
    retrying?: number;
    settings: QueueSettings;
}
/** What a queue uses of its client. */
interface Owner {
    enqueue(task: NewTask): Promise<Receipt>;
    enqueueMany(tasks: Iterable<NewTask>): Promise<Receipt[]>;
}
export declare class Queue<Data = unknown, Result = unknown> {
    protected readonly client: Owner;
    readonly name: string;
    readonly format: Format;
    private readonly path;
    /** Adds a task, and resolves when a majority of the nodes has it on disk. Calls that overlap share a request. */
    enqueue(data: Data, options?: TaskOptions): Promise<Receipt>;
    /** Adds any number of tasks with the same options, in order. If some are refused, it throws a BatchError. */
    enqueueMany(items: Iterable<Data>, options?: Omit<TaskOptions, "id">): Promise<Receipt[]>;
    /** Only prepares a task: for Client.enqueueMany, a set, a schedule, or a handler's addNext. */
    task(data: Data, options?: TaskOptions): NewTask;
    private prepare;
    /** Waits until the task has ended, and returns its handler's result. Throws TaskFailed, ResultLost or NotDone. */
    wait(task: Label | Receipt, options?: WaitOptions): Promise<Result>;
    /** Does not wait. Undefined once the queue has forgotten the task. It needs the permission `status`. */
    status(task: Label | Receipt): Promise<TaskStatus<Result> | undefined>;
    /** Cancels these tasks, and returns how many had not ended. An empty list cancels none. It needs `admin`. */
    cancel(tasks: Label | Receipt | readonly (Label | Receipt)[]): Promise<number>;
    private cancelAll;
    /** Undefined until the queue has had a task or a setting. It needs `monitor` or `admin`. */
    stats(): Promise<QueueStats | undefined>;
    /** Changes these settings, and returns all. Null restores a default. It creates the queue if necessary, and needs `admin`. */
    configure(changes: {
        [Name in keyof QueueSettings]?: QueueSettings[Name] | null;
    }): Promise<QueueSettings>;
    private change;
    private idOf;
}
export {};

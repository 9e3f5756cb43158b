import { Format } from "./encoding.js";
import { NewTask } from "./tasks.js";
import { WaitOptions } from "./waits.js";
export interface TaskSet {
    name: string;
    /** "failed": it requires success, and only failed members are left. */
    state: "open" | "closed" | "finished" | "failed";
    /** Members that have not ended. */
    pending: number;
    done: number;
    /** Dead, cancelled, purged or expired. */
    failed: number;
    /** Once the set has finished, Queue.wait returns the result of this task. */
    followUp: {
        queue: string;
        id: string;
    };
}
export interface SetOptions {
    /** If it is never closed, it is forgotten when nothing has happened to it for so many milliseconds. Default: 7 days. */
    abandonAfter?: number;
    /** Add the follow-up task only once all members are done. The sets inside this one inherit that. */
    requireSuccess?: boolean;
    /** It has no effect: a set always waits for a redriven member. */
    countRedriven?: boolean;
}
/** A name, or a TaskSet or a task's finishedSet. Those find their set even if a newer one has taken the name. */
export declare type AnySet = string | {
    name: string;
    followUp?: {
        id: string;
    };
};
export interface CloseSetOptions {
    /** Drop its requireSuccess, so that it finishes although members have failed. */
    acceptFailures?: boolean;
    /** Close a set that an outbox has opened, although rows for it may still come. */
    force?: boolean;
}
export interface SetMember<Result = unknown> {
    queue: string;
    id: string;
    state: "pending" | "done" | "dead" | "cancelled";
    /** If it is the follow-up task of a set inside this one: that set's name. */
    innerSet: string;
    /** What its handler returned. Like Queue.wait, reading it can throw TaskFailed, ResultLost or NotDone. */
    readonly result: Result;
}
export interface MembersOptions {
    /** Only these. "failed" means dead or cancelled. */
    state?: SetMember["state"] | "failed";
    /** Of the results. Default: "json". */
    format?: Format;
}
export declare class Sets {
    private readonly calls;
    private readonly hooks;
    /** Tasks join it with the option `set`. If the follow-up has that option too, this set is inside that one. A repeat has no effect. */
    open(name: string, followUp: NewTask, options?: SetOptions): Promise<TaskSet>;
    /** Lets it finish once no member is pending. Until then it takes new members, so a member can add more. */
    close(set: AnySet, options?: CloseSetOptions): Promise<TaskSet>;
    /** It is kept until 10 minutes after its follow-up task has ended. */
    get(set: AnySet): Promise<TaskSet>;
    list(): Promise<TaskSet[]>;
    /** Forgets it and its results, without adding its follow-up task. Its members stay in their queues. */
    delete(set: AnySet): Promise<void>;
    /** Waits until it has finished, even if members have failed. If it requires success, it throws SetFailed instead. */
    wait(set: AnySet, options?: WaitOptions): Promise<TaskSet>;
    /** Its members with their results, for `for await`, which reads them page by page. */
    members<Result = unknown>(set: AnySet, options?: MembersOptions): AsyncGenerator<SetMember<Result>, void, undefined>;
    /**
     * Cancels the pending members, also of inner sets, and returns how many. A task that another set or caller has added too
     * goes on, but this set no longer waits for it. It needs `admin`.
     */
    cancelMembers(set: AnySet): Promise<number>;
    /** Redrives the dead members, also of inner sets, and returns how many. It needs `admin`. */
    redriveMembers(set: AnySet): Promise<number>;
    private sumOfPages;
    private ask;
}

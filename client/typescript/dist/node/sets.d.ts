import { NewTask } from "./tasks.js";
import { WaitOptions } from "./waits.js";
export interface TaskSet {
    name: string;
    state: "open" | "closed" | "finished";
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
    /** A dead member that is redriven before the set has finished is pending again. */
    countRedriven?: boolean;
}
export declare class Sets {
    private readonly calls;
    private readonly hooks;
    /** Tasks join it with the option `set`. If the follow-up has that option too, this set is inside that one. A repeat has no effect. */
    open(name: string, followUp: NewTask, options?: SetOptions): Promise<TaskSet>;
    /** Lets it finish once no member is pending. Until then it takes new members, so a member can add more. */
    close(name: string): Promise<TaskSet>;
    /** A finished one is forgotten after 10 minutes. */
    get(name: string): Promise<TaskSet>;
    list(): Promise<TaskSet[]>;
    /** Forgets it without adding its follow-up task. Its members stay in their queues. */
    delete(name: string): Promise<void>;
    /** Waits until it has finished, even if members have failed. */
    wait(name: string, options?: WaitOptions): Promise<TaskSet>;
    private ask;
}

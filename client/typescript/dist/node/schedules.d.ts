import { NewTask } from "./tasks.js";
/** It needs either `cron` or `every`. */
export interface ScheduleOptions {
    /** Five fields, starting with the minute, or a word such as "@daily". */
    cron?: string;
    /** Milliseconds between two ticks; at least 1,000. */
    every?: number;
    /** For `cron`, such as "Europe/Lisbon". Default: UTC. */
    timeZone?: string;
    /** Which ticks add a task if they come more than a minute late. Default: "latest". */
    missed?: "skip" | "latest" | "all";
    /** With "skip", a tick adds nothing while the previous task has not ended. Default: "allow". */
    overlap?: "allow" | "skip";
}
export interface Schedule extends ScheduleOptions {
    name: string;
    queue: string;
    paused: boolean;
    nextAt?: Date;
    /** The newest tick that added a task. */
    lastAt?: Date;
    /** What has become of that task, if it is known. */
    lastOutcome?: "waiting" | "running" | "retrying" | "done" | "dead" | "cancelled";
    /** Why it failed or was cancelled. */
    lastReason?: string;
    lastTaskId?: string;
    /** Why its next tick is late, if it is. */
    problem: string;
}
/** All its calls need the permission `admin`. */
export declare class Schedules {
    private readonly calls;
    /** Replaces a schedule with this name, so a program can call it at each start. Returns the next tick, unless it is paused. */
    set(name: string, task: NewTask, options: ScheduleOptions): Promise<Date | undefined>;
    list(): Promise<Schedule[]>;
    /** Ticks during the pause are skipped for good. */
    pause(name: string): Promise<void>;
    resume(name: string): Promise<void>;
    /** Adds its task now, in addition to its ticks, and returns the id of that task. */
    run(name: string): Promise<string>;
    /** The tasks that it has added stay. */
    delete(name: string): Promise<void>;
}

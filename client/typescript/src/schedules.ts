// Schedules: tasks that the cluster adds by itself, at regular times.

import {Calls, listAll, remove} from "./calls.js";
import {dateIn, durationOf, millisecondsIn, nameOf, wordIn} from "./encoding.js";
import {FIRST_REQUEST, newId} from "./ids.js";
import {checked, limitArguments, oneOf, TEXT, TIME} from "./options.js";
import {checkedTask, messageOf, NewTask} from "./tasks.js";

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

interface Listed {
  schedule: Record<"name" | "queue" | "time_zone" | "missed" | "overlap", string> & {cron?: string; every?: string};
  paused: boolean;
  next_time?: string;
  last_time?: string;
  last_run?: Record<"task_id" | "outcome" | "reason", string>;
  problem: string;
}

/** All its calls need the permission `admin`. */
export class Schedules {
  /** @internal */
  constructor(private readonly calls: Calls) {}

  /** Replaces a schedule with this name, so a program can call it at each start. Returns the next tick, unless it is paused. */
  async set(name: string, task: NewTask, options: ScheduleOptions): Promise<Date | undefined> {
    const {cron, every, timeZone, missed = "latest", overlap = "allow"} = checked("a schedule", options,
      {cron: TEXT, every: TIME, timeZone: TEXT, missed: oneOf("skip", "latest", "all"), overlap: oneOf("allow", "skip")});
    if ((cron === undefined) === (every === undefined)) throw new TypeError("a schedule needs either cron or every");
    const answer = await this.calls.call<{next_time?: string}>("POST", "schedules?replace=true", {
      name: nameOf("schedule", name), queue: checkedTask(task).queue, task: messageOf(task), cron, time_zone: timeZone,
      every: every === undefined ? undefined : durationOf("every", every),
      missed: `MISSED_TICKS_${missed.toUpperCase()}`, overlap: `OVERLAP_${overlap.toUpperCase()}`,
    });
    return dateIn(answer.next_time);
  }

  async list(): Promise<Schedule[]> {
    return (await listAll<Listed>(this.calls, "schedules", "schedules")).map(({schedule, last_run: run, ...listed}) => ({
      name: schedule.name, queue: schedule.queue, cron: schedule.cron, timeZone: schedule.time_zone || undefined,
      every: schedule.every === undefined ? undefined : millisecondsIn(schedule.every),
      missed: wordIn(schedule.missed).replace("unspecified", "latest") as Schedule["missed"],
      overlap: wordIn(schedule.overlap) === "skip" ? "skip" : "allow",
      paused: listed.paused, nextAt: dateIn(listed.next_time), lastAt: dateIn(listed.last_time), problem: listed.problem,
      ...run && {
        lastOutcome: (wordIn(run.outcome).replace("unspecified", "") || undefined) as Schedule["lastOutcome"],
        lastReason: run.reason, lastTaskId: run.task_id,
      },
    }));
  }

  /** Ticks during the pause are skipped for good. */
  async pause(name: string): Promise<void> {
    await this.calls.call("POST", `schedules/${nameOf("schedule", name)}:pause`, {});
  }

  async resume(name: string): Promise<void> {
    await this.calls.call("POST", `schedules/${nameOf("schedule", name)}:resume`, {});
  }

  /** Adds its task now, in addition to its ticks, and returns the id of that task. */
  async run(name: string): Promise<string> {
    const id = newId();
    const request = {task_id: id, request_id: FIRST_REQUEST};
    await this.calls.call("POST", `schedules/${nameOf("schedule", name)}:run`, request, {identified: [request]});
    return id;
  }

  /** The tasks that it has added stay. */
  async delete(name: string): Promise<void> {
    return remove(this.calls, `schedules/${nameOf("schedule", name)}`);
  }
}
limitArguments(Schedules.prototype, {set: 3, list: 0, pause: 1, resume: 1, run: 1, delete: 1});

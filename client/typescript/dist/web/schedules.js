import { listAll, remove } from "./calls.js";
import { dateIn, durationOf, millisecondsIn, nameOf, wordIn } from "./encoding.js";
import { FIRST_REQUEST, newId } from "./ids.js";
import { checked, limitArguments, oneOf, TEXT, TIME } from "./options.js";
import { checkedTask, messageOf } from "./tasks.js";
export class Schedules {
    constructor(calls) {
        this.calls = calls;
    }
    async set(name, task, options) {
        const { cron, every, timeZone, missed = "latest", overlap = "allow" } = checked("a schedule", options, { cron: TEXT, every: TIME, timeZone: TEXT, missed: oneOf("skip", "latest", "all"), overlap: oneOf("allow", "skip") });
        if ((cron === undefined) === (every === undefined))
            throw new TypeError("a schedule needs either cron or every");
        const answer = await this.calls.call("POST", "schedules?replace=true", {
            name: nameOf("schedule", name), queue: checkedTask(task).queue, task: messageOf(task), cron, time_zone: timeZone,
            every: every === undefined ? undefined : durationOf("every", every),
            missed: `MISSED_TICKS_${missed.toUpperCase()}`, overlap: `OVERLAP_${overlap.toUpperCase()}`,
        });
        return dateIn(answer.next_time);
    }
    async list() {
        return (await listAll(this.calls, "schedules", "schedules")).map(({ schedule, last_run: run, ...listed }) => ({
            name: schedule.name, queue: schedule.queue, cron: schedule.cron, timeZone: schedule.time_zone || undefined,
            every: schedule.every === undefined ? undefined : millisecondsIn(schedule.every),
            missed: wordIn(schedule.missed).replace("unspecified", "latest"),
            overlap: wordIn(schedule.overlap) === "skip" ? "skip" : "allow",
            paused: listed.paused, nextAt: dateIn(listed.next_time), lastAt: dateIn(listed.last_time), problem: listed.problem,
            ...run && {
                lastOutcome: (wordIn(run.outcome).replace("unspecified", "") || undefined),
                lastReason: run.reason, lastTaskId: run.task_id,
            },
        }));
    }
    async pause(name) {
        await this.calls.call("POST", `schedules/${nameOf("schedule", name)}:pause`, {});
    }
    async resume(name) {
        await this.calls.call("POST", `schedules/${nameOf("schedule", name)}:resume`, {});
    }
    async run(name) {
        const id = newId();
        const request = { task_id: id, request_id: FIRST_REQUEST };
        await this.calls.call("POST", `schedules/${nameOf("schedule", name)}:run`, request, { identified: [request] });
        return id;
    }
    async delete(name) {
        return remove(this.calls, `schedules/${nameOf("schedule", name)}`);
    }
}
limitArguments(Schedules.prototype, { set: 3, list: 0, pause: 1, resume: 1, run: 1, delete: 1 });

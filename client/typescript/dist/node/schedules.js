"use strict";
// Schedules: tasks that the cluster adds by itself, at regular times.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Schedules = void 0;
const calls_js_1 = require("./calls.js");
const encoding_js_1 = require("./encoding.js");
const ids_js_1 = require("./ids.js");
const options_js_1 = require("./options.js");
const tasks_js_1 = require("./tasks.js");
/** All its calls need the permission `admin`. */
class Schedules {
    /** @internal */
    constructor(calls) {
        this.calls = calls;
    }
    /** Replaces a schedule with this name, so a program can call it at each start. Returns the next tick, unless it is paused. */
    async set(name, task, options) {
        const { cron, every, timeZone, missed = "latest", overlap = "allow" } = (0, options_js_1.checked)("a schedule", options, { cron: options_js_1.TEXT, every: options_js_1.TIME, timeZone: options_js_1.TEXT, missed: (0, options_js_1.oneOf)("skip", "latest", "all"), overlap: (0, options_js_1.oneOf)("allow", "skip") });
        if ((cron === undefined) === (every === undefined))
            throw new TypeError("a schedule needs either cron or every");
        const answer = await this.calls.call("POST", "schedules?replace=true", {
            name: (0, encoding_js_1.nameOf)("schedule", name), queue: (0, tasks_js_1.checkedTask)(task).queue, task: (0, tasks_js_1.messageOf)(task), cron, time_zone: timeZone,
            every: every === undefined ? undefined : (0, encoding_js_1.durationOf)("every", every),
            missed: `MISSED_TICKS_${missed.toUpperCase()}`, overlap: `OVERLAP_${overlap.toUpperCase()}`,
        });
        return (0, encoding_js_1.dateIn)(answer.next_time);
    }
    async list() {
        return (await (0, calls_js_1.listAll)(this.calls, "schedules", "schedules")).map(({ schedule, last_run: run, ...listed }) => ({
            name: schedule.name, queue: schedule.queue, cron: schedule.cron, timeZone: schedule.time_zone || undefined,
            every: schedule.every === undefined ? undefined : (0, encoding_js_1.millisecondsIn)(schedule.every),
            missed: (0, encoding_js_1.wordIn)(schedule.missed).replace("unspecified", "latest"),
            overlap: (0, encoding_js_1.wordIn)(schedule.overlap) === "skip" ? "skip" : "allow",
            paused: listed.paused, nextAt: (0, encoding_js_1.dateIn)(listed.next_time), lastAt: (0, encoding_js_1.dateIn)(listed.last_time), problem: listed.problem,
            ...run && {
                lastOutcome: ((0, encoding_js_1.wordIn)(run.outcome).replace("unspecified", "") || undefined),
                lastReason: run.reason, lastTaskId: run.task_id,
            },
        }));
    }
    /** Ticks during the pause are skipped for good. */
    async pause(name) {
        await this.calls.call("POST", `schedules/${(0, encoding_js_1.nameOf)("schedule", name)}:pause`, {});
    }
    async resume(name) {
        await this.calls.call("POST", `schedules/${(0, encoding_js_1.nameOf)("schedule", name)}:resume`, {});
    }
    /** Adds its task now, in addition to its ticks, and returns the id of that task. */
    async run(name) {
        const id = (0, ids_js_1.newId)();
        const request = { task_id: id, request_id: ids_js_1.FIRST_REQUEST };
        await this.calls.call("POST", `schedules/${(0, encoding_js_1.nameOf)("schedule", name)}:run`, request, { identified: [request] });
        return id;
    }
    /** The tasks that it has added stay. */
    async delete(name) {
        return (0, calls_js_1.remove)(this.calls, `schedules/${(0, encoding_js_1.nameOf)("schedule", name)}`);
    }
}
exports.Schedules = Schedules;
(0, options_js_1.limitArguments)(Schedules.prototype, { set: 3, list: 0, pause: 1, resume: 1, run: 1, delete: 1 });

// All schedules: when they tick, what they have added, and why one is late.

import {el} from "../base/dom.js";
import {ago, count, duration, moment, seconds, until} from "../base/format.js";
import {call} from "../data/api.js";
import {ask} from "../widgets/dialog.js";
import {queueLink, taskAddress} from "../widgets/links.js";
import {listing} from "../widgets/listing.js";

/** @type {Named<string[]>} */
const OUTCOMES = {
  RUN_OUTCOME_WAITING: ["waiting"],
  RUN_OUTCOME_RUNNING: ["running"],
  RUN_OUTCOME_RETRYING: ["retrying", "bad"],
  RUN_OUTCOME_DONE: ["done"],
  RUN_OUTCOME_DEAD: ["dead letter", "bad"],
  RUN_OUTCOME_CANCELLED: ["cancelled"],
};

/** @type {(name: string, paused: boolean) => Promise<boolean>} */
function pauseOrResume(name, paused) {
  const [verb, command] = paused ? ["Resume", "resume"] : ["Pause", "pause"];
  return ask({
    title: `${verb} ${name}?`,
    text: `${paused ? "It adds tasks again" : "It adds no tasks"}. Ticks during the pause are not made up for.`,
    verb,
    fila: ["schedule", command, name],
    grpcurl: [`ScheduleService/${verb}Schedule`, {name}],
    run: async () => {
      await call("POST", `/v1/schedules/${encodeURIComponent(name)}:${command}`, {body: {}});
      return paused ? `${name} ticks again.` : `${name} is paused.`;
    },
  });
}

/** @type {(schedule: api.Schedule) => Content} */
function times({every, cron, time_zone: zone}) {
  return every ? `every ${duration(seconds(every))}` : [el("code", {}, cron), ` ${zone || "UTC"}`];
}

/** @type {(listed: api.ListedSchedule) => Content} */
function nextTick({paused, problem, next_time: next}) {
  if (paused) return el("td", {}, el("span", {class: "tag"}, "paused"));
  if (problem) return el("td", {class: "bad long"}, problem);
  return el("td", {title: next && moment(next)}, next ? `in ${until(next)}` : "–");
}

/** @type {(listed: api.ListedSchedule) => Content} */
function lastRun({schedule, last_time: last, last_run: run}) {
  const [outcome, look] = OUTCOMES[run?.outcome ?? ""] ?? [];
  const link =
      run && outcome && el("a", {class: look, href: taskAddress(schedule.queue || "default", run.task_id)}, outcome);
  return el("td", {class: "long last-run"}, link, link && last && ", ",
      last ? el("span", {title: moment(last)}, ago(last)) : !link && "–",
      run?.reason && el("small", {title: run.reason}, run.reason));
}

/** @type {(listed: api.ListedSchedule, refresh: () => void) => Content} */
function cells(listed, refresh) {
  const {schedule, paused} = listed;
  const skips = schedule.overlap === "OVERLAP_SKIP" || Number(listed.skipped) > 0;
  const verb = paused ? "Resume" : "Pause";
  const change = async () => (await pauseOrResume(schedule.name, paused)) && refresh();
  return [
    el("th", {scope: "row"}, schedule.name), el("td", {class: "wide long"}, times(schedule)),
    el("td", {class: "wide long"}, queueLink(schedule.queue || "default")), nextTick(listed), lastRun(listed),
    el("td", {class: "number wide"}, count(listed.tasks)),
    el("td", {class: "number wide", title: skips && "Ticks while the previous task had not ended"},
        skips ? count(listed.skipped) : "–"),
    el("td", {class: "act"},
        el("button", {class: "quiet", onclick: change, "aria-label": `${verb} ${schedule.name}`}, verb))
  ];
}

export const scheduleTable = listing({
  title: "Schedules",
  noun: "schedule",
  columns: [
    ["Schedule"], ["Ticks", "wide"], ["Queue", "wide"], ["Next tick"], ["Last run"], ["Tasks", "number wide"],
    ["Skipped", "number wide"], ["Actions", "act"]
  ],
  row: cells,
  nameOf: (listed) => listed.schedule.name,
  example: "fila schedule create report --every 1h hello",
});

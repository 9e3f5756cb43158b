// One task: why it is not running, what has happened to it, and what it carries.

import {CHANGES_OF, changeTasks, labelOf} from "./actions.js";
import {queuePath, read, readTask} from "./api.js";
import {el, render} from "./dom.js";
import {reasonOf} from "./failures.js";
import {ago, bytes, content, count, counted, duration, indented, moment, seconds, until} from "./format.js";
import {groupAddress, setLink, taskLink, workerLink} from "./links.js";
import {repeat} from "./live.js";
import {taskProgress} from "./progress.js";
import {waitBox} from "./waiting.js";

const REFRESH_MILLISECONDS = 2_000;
const between = (start, end) => duration(Math.max(0, (Date.parse(end) - Date.parse(start)) / 1000));

// How often it failed. A redriven task can have more attempts than its queue allows: then the number would confuse.
function failed({attempt}, {settings}) {
  if (attempt === 1) return "It failed once";
  return settings?.max_attempts && attempt > settings.max_attempts ? "It failed" : `It failed ${count(attempt)} times`;
}

// One sentence that answers "why is it not running?", and how good that is. For a task without `waits_for`.
function why(task, stats, attempts) {
  const last = attempts.at(-1);
  switch (task.state) {
    case "TASK_STATE_LEASED":
      return [
        "run", "It is running", task.worker_id && [" at ", workerLink(task.worker_id)],
        `. Its lease ends in ${until(task.due_time)} unless the worker extends it.`
      ];
    case "TASK_STATE_DELAYED":
      return [
        "wait",
        last ? `It failed, and is tried again in ${until(task.due_time)}.`
             : `It was added for later, and is ready in ${until(task.due_time)}.`
      ];
    case "TASK_STATE_DEAD":
      return [
        "bad",
        last?.end === "ATTEMPT_END_TOO_LATE"
            ? "It was not delivered before its ttl ended, so it is a dead letter."
            : `${failed(task, stats)} and is a dead letter. Redrive it when the cause is fixed.`
      ];
    case "TASK_STATE_ACKED":
      return ["good", "It is done."];
    case "TASK_STATE_CANCELLED":
      if (task.replaced_by)
        return [
          "note", "It was replaced by ", taskLink(task.queue, task.replaced_by), ", a newer task with the same key."
        ];
      return ["note", "It was cancelled, and is never delivered again."];
    default:
      return ["wait", "It is ready, and nothing is known to hold it back."];
  }
}

function step(key, level, title, time, ...details) {
  return el("li", {"data-key": key, class: level}, el("b", {}, title),
      time && el("time", {datetime: time, title: ago(time)}, moment(time)), details);
}

function life(task, attempts) {
  const forgotten = attempts.length ? attempts[0].attempt - 1 : 0;
  const running = task.state === "TASK_STATE_LEASED";
  const ends = {
    TASK_STATE_ACKED: ["good", "Done"],
    TASK_STATE_CANCELLED: ["note", task.replaced_by ? "Replaced" : "Cancelled"],
    TASK_STATE_DEAD: ["bad", "Dead letter"]
  };
  return el("ol", {class: "life"}, step("added", "", "Added", task.enqueue_time),
      forgotten > 0 &&
          step("forgotten", "note", counted(forgotten, "earlier attempt"), null,
              el("p", {}, "Only the newest 20 are kept.")),
      attempts.map((attempt) => (attempt.end === "ATTEMPT_END_TOO_LATE"
                           ? step("late", "bad", "Too late", attempt.end_time)
                           : step(`attempt ${attempt.attempt} ${attempt.lease_time}`, "bad",
                                 `Attempt ${attempt.attempt} failed`, attempt.lease_time,
                                 el("p", {},
                                     `after ${between(attempt.lease_time, attempt.end_time)}${
                                         attempt.worker_id ? ` at ${attempt.worker_id}` : ""}`),
                                 el("p", {class: "reason"}, reasonOf(attempt)),
                                 attempt.progress && el("p", {}, "last progress: ", taskProgress(attempt.progress))))),
      task.snoozes > 0 &&
          step("snoozed", "note", task.snoozes === 1 ? "Snoozed once" : `Snoozed ${count(task.snoozes)} times`, null,
              task.snooze_reason && el("p", {class: "reason"}, task.snooze_reason)),
      running &&
          step("running", "run", `Attempt ${task.attempt} is running`, null,
              task.worker_id && el("p", {}, "at ", workerLink(task.worker_id)),
              task.progress && el("p", {class: "reason"}, taskProgress(task.progress))),
      task.state === "TASK_STATE_DELAYED" && step("delayed", "wait", "Ready again", task.due_time),
      task.state === "TASK_STATE_READY" && step("ready", "wait", "Ready", null),
      ends[task.state] && step("end", ends[task.state][0], ends[task.state][1], null));
}

function carried(title, base64) {
  const {size, text, kind} = content(base64);
  if (!size) return null;
  return el("section", {"data-key": title}, el("h2", {}, title, el("small", {}, `${bytes(size)}, ${kind}`)),
      el("pre", {class: "payload", tabindex: "0"}, kind === "JSON" ? indented(text) : text));
}

function facts({task, headers = {}, traceparent}) {
  // The W3C's form is VERSION-TRACE-PARENT-FLAGS.
  const trace = traceparent && el("span", {class: "mono trace", title: traceparent}, traceparent.split("-")[1]);
  const rows = [
    ["Attempts", count(task.attempt)], ["In the queue for", task.age && duration(seconds(task.age))],
    ["Priority", task.priority], ["Group", task.group && el("a", {href: groupAddress(task.queue, task)}, task.group)],
    ["Replace key", task.replace_key], ["Set", task.set && setLink(task.set)],
    ["Time limit", task.time_limit && duration(seconds(task.time_limit))],
    [task.state === "TASK_STATE_DEAD" ? "Dropped" : "Too late", task.expire_time && moment(task.expire_time)],
    ["Trace id", trace]
  ].filter(([, value]) => value);
  return [
    el("dl", {class: "settings"}, rows.map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value)))),
    Object.keys(headers).length > 0 &&
        [
          el("h2", {}, "Headers"), el("dl", {class: "settings mono"}, Object.entries(headers).map(([name,
            value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value))))
        ],
  ];
}


export const task = {
  name: "task",
  show(main, {queue, id}, signal) {
    const back = el("p", {class: "back"}, el("a", {href: `#/queues/${encodeURIComponent(queue)}`}, queue));
    const title = () => el("h1", {class: "mono"}, id);
    render(main, back.cloneNode(true), title(), el("p", {class: "empty"}, "Reading …"));
    let denied = false;
    const refresh = repeat(async () => {
      if (denied) return;  // the node would log each refusal
      let answer, stats;
      try {
        [answer, stats] = await Promise.all([
          readTask(queue, id, signal),
          read(queuePath(queue), {}, signal),
        ]);
      } catch (error) {
        denied = error.http === 403;
        const problem = denied
            ? el("p", {class: "empty"}, "To see this task, you need the permission admin for its queue.")
            : el("p", {class: "problem"}, error.message);
        if (!signal.aborted) render(main, back.cloneNode(true), title(), problem);
        return;
      }
      if (signal.aborted) return;
      const {task: shown, attempts = []} = answer;
      const [level, ...sentence] = why(shown, stats, attempts);
      const change = (kind) => async () => (await changeTasks(kind, queue, {id}, "this task")) && refresh();
      render(main, back.cloneNode(true),
          el("header", {class: "title"}, title(),
              el("span", {class: "actions"},
                  (CHANGES_OF[shown.state.replace("TASK_STATE_", "").toLowerCase()] ?? [])
                      .map((kind) => el("button", {class: kind === "cancel" ? "quiet" : "", onclick: change(kind)},
                               labelOf(kind, "task"))))),
          shown.waits_for?.length ? waitBox(shown.waits_for, queue)
                                  : el("p", {class: `why ${level}`, role: "status"}, sentence),
          el("div", {class: "pair"}, el("section", {}, el("h2", {}, "What happened"), life(shown, attempts)),
              el("div", {}, el("section", {}, el("h2", {}, "Details"), facts(answer)),
                  carried("Payload", answer.payload), carried("Result", answer.result),
                  answer.result_problem &&
                      el("p", {class: "problem"}, `The result is missing or incomplete: ${answer.result_problem}`))));
    }, REFRESH_MILLISECONDS, signal);
  },
};

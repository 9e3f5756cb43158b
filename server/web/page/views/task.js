// One task: why it is not running, what has happened to it, and what it carries.

import {CHANGES_OF, changeTasks, labelOf} from "../actions/actions.js";
import {eraseTask, newTaskId, rerunTask} from "../actions/kept_actions.js";
import {el, render} from "../base/dom.js";
import {ago, between, bytes, content, count, counted, duration, indented, moment, seconds, until} from "../base/format.js";
import {queuePath, read, readTask} from "../data/api.js";
import {repeat} from "../data/live.js";
import {groupAddress, queueAddress, queueLink, setLink, taskLink, workerLink} from "../widgets/links.js";
import {taskProgress} from "../widgets/progress.js";
import {waitBox} from "../widgets/waiting.js";

import {reasonOf} from "./failures.js";

const REFRESH_MILLISECONDS = 2_000;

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

function failedStep(attempt) {
  if (attempt.end === "ATTEMPT_END_TOO_LATE") return step("late", "bad", "Too late", attempt.end_time);
  const {attempt: number, lease_time: start, end_time: end, worker_id: worker, stack_trace: trace, progress} = attempt;
  return step(`attempt ${number} ${start}`, "bad", `Attempt ${number} failed`, start,
      el("p", {}, `after ${between(start, end)}${worker ? ` at ${worker}` : ""}`),
      el("p", {class: "reason"}, reasonOf(attempt)), progress && el("p", {}, "last progress: ", taskProgress(progress)),
      trace && el("details", {}, el("summary", {}, "Stack trace"), el("pre", {class: "stack", tabindex: "0"}, trace)));
}

// Only the history knows the last attempt.
function endDetails({attempt, lease_time: start, end_time: end, worker_id: worker, end_reason: reason}) {
  return [
    start && el("p", {}, `after ${between(start, end)} in attempt ${attempt}`, worker && [" at ", workerLink(worker)]),
    reason && el("p", {class: "reason"}, reason),
  ];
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
      attempts.map(failedStep),
      task.snoozes > 0 &&
          step("snoozed", "note", task.snoozes === 1 ? "Snoozed once" : `Snoozed ${count(task.snoozes)} times`, null,
              task.snooze_reason && el("p", {class: "reason"}, task.snooze_reason)),
      running &&
          step("running", "run", `Attempt ${task.attempt} is running`, null,
              task.worker_id && el("p", {}, "at ", workerLink(task.worker_id)),
              task.progress && el("p", {class: "reason"}, taskProgress(task.progress))),
      task.state === "TASK_STATE_DELAYED" && step("delayed", "wait", "Ready again", task.due_time),
      task.state === "TASK_STATE_READY" && step("ready", "wait", "Ready", null),
      ends[task.state] && step("end", ...ends[task.state], task.end_time, endDetails(task)));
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

function body(answer, stats) {
  const {task, attempts = [], result_problem: problem} = answer;
  const [level, ...sentence] = why(task, stats, attempts);
  return [
    task.waits_for?.length ? waitBox(task.waits_for, task.queue)
                           : el("p", {class: `why ${level}`, role: "status"}, sentence),
    el("div", {class: "pair", "data-key": "pair"},
        el("section", {}, el("h2", {}, "What happened"), life(task, attempts)),
        el("div", {}, el("section", {}, el("h2", {}, "Details"), facts(answer)), carried("Payload", answer.payload),
            carried("Checkpoint", answer.checkpoint), carried(problem ? "Part of the result" : "Result", answer.result),
            problem && el("p", {class: "problem"}, `The result is missing or incomplete: ${problem}`))),
  ];
}

class TaskView {
  #denied = false;
  #nextCopy = newTaskId();  // stays until it is added, so that trying again is safe
  #copy;                    // the id of the last one that was added

  constructor(main, {queue, id, query}, signal) {
    Object.assign(this, {main, queue, id, signal, number: query.get("number") || undefined});
    this.#draw(null, el("p", {class: "empty"}, "Reading …"));
    this.refresh = repeat(() => this.#read(), REFRESH_MILLISECONDS, signal);
  }

  async #read() {
    if (this.#denied) return;  // the node would log each refusal
    const {queue, id, number, signal} = this;
    const reads = [readTask(queue, id, {history_number: number}, signal), read(queuePath(queue), {}, signal)];
    await Promise.all(reads).then(
        ([answer, stats]) => this.#draw(this.#actions(answer.task), body(answer, stats)), (error) => {
          this.#denied = error.http === 403;
          this.#draw(null, this.#problem(error));
        });
  }

  #problem({reason, message}) {
    if (this.#denied)
      return el("p", {class: "empty"}, "To see this task, you need the permission admin for its queue.");
    const gone = this.number && (reason === "TASK_NOT_FOUND" || reason === "TASK_NOT_KEPT");
    return el("p", {class: "problem"},
        gone ? "This task is not in the history. It was erased, or dropped because of the history's limits." : message);
  }

  #actions(task) {
    const button = (label, look, onclick) => el("button", {class: look, onclick}, label);
    if (Number(task.history_number))
      return [button("Run again", "", () => this.#rerun(task)), button("Erase", "quiet", () => this.#erase(task))];
    const change = (kind) => async () =>
        (await changeTasks(kind, this.queue, {id: this.id}, "this task")) && this.refresh();
    const kinds = CHANGES_OF[task.state.replace("TASK_STATE_", "").toLowerCase()] ?? [];
    const changes = kinds.map((kind) => button(labelOf(kind, "task"), kind === "cancel" ? "quiet" : "", change(kind)));
    const follow = () => location.hash = `#/protocol?${new URLSearchParams({queue: this.queue, task: this.id})}`;
    return [changes, changes.length > 0 && button("Follow", "quiet", follow)];
  }

  async #rerun(task) {
    if (!await rerunTask(task, this.#nextCopy)) return;
    [this.#copy, this.#nextCopy] = [this.#nextCopy, newTaskId()];
    this.refresh();
  }

  async #erase(task) {
    if (await eraseTask(task)) location.hash = `${queueAddress(this.queue)}?state=ended`;
  }

  #draw(actions, content) {
    if (this.signal.aborted) return;
    render(this.main, el("p", {class: "back"}, queueLink(this.queue)),
        el("header", {class: "title"}, el("h1", {class: "mono"}, this.id), el("span", {class: "actions"}, actions)),
        this.#copy &&
            el("p", {class: "why copy", "data-key": "copy", role: "status"}, "It was added again as ",
                taskLink(this.queue, this.#copy), "."),
        content);
  }
}

export const task = {
  name: "task",
  show: (main, parameters, signal) => new TaskView(main, parameters, signal),
};

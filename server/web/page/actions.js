// Everything that the page can change. Each action asks first.

import {call, queuePath} from "./api.js";
import {option} from "./commands.js";
import {ask} from "./dialog.js";
import {counted} from "./format.js";
import {hasHistory} from "./settings.js";

const post = (path, body) => call("POST", path, {body});

export function transferLeadership(id) {
  return ask({
    title: `Let node ${id} lead?`,
    text: "The leader finishes its calls and hands over. Calls that arrive meanwhile wait, and none fails.",
    verb: "Hand over",
    fila: ["cluster", "transfer", "--to", String(id)],
    grpcurl: ["ClusterService/TransferLeadership", {node_id: id}],
    run: async () => `Node ${(await post("/v1/cluster:transfer", {node_id: id})).leader_id} leads.`,
  });
}

export function pauseQueue(queue, what) {
  const enqueues = what === "enqueues";
  return ask({
    title: enqueues ? `Refuse new tasks for ${queue}?` : `Pause ${queue}?`,
    text: enqueues ? "Adding a task to it fails until you resume it."
                   : "Workers get no more of its tasks. They can finish those they have.",
    verb: enqueues ? "Refuse them" : "Pause",
    fila: ["queue", "pause", queue, ...(enqueues ? ["--enqueues"] : [])],
    grpcurl: ["AdminService/PauseQueue", {queue, [what]: true}],
    run: async () => {
      await post(queuePath(queue, ":pause"), {[what]: true});
      return enqueues ? `${queue} refuses new tasks.` : `${queue} is paused.`;
    },
  });
}

export function resumeQueue(queue) {
  return ask({
    title: `Resume ${queue}?`,
    text: "It delivers tasks again, and accepts new ones.",
    verb: "Resume",
    fila: ["queue", "resume", queue],
    grpcurl: ["AdminService/ResumeQueue", {queue}],
    run: async () => {
      await post(queuePath(queue, ":resume"), {});
      return `${queue} works again.`;
    },
  });
}

export function purgeQueue(queue, tasks, {settings}) {
  const fate = hasHistory(settings) ? " They move to its history as cancelled, with their payloads." : "";
  return ask({
    title: `Cancel all tasks in ${queue}?`,
    text: `It has ${counted(tasks, "task")}, dead letters included. None of them is delivered again, and this can't ` +
        `be undone.${fate}`,
    verb: "Cancel all tasks",
    danger: true,
    fila: ["queue", "purge", queue],
    grpcurl: ["AdminService/PurgeQueue", {queue}],
    run: async () => {
      // With an id, a repeated call does nothing more.
      const {cancelled} =
          await post(queuePath(queue, ":purge"), {request_id: crypto.randomUUID?.() ?? `page-${Date.now()}`});
      return `${counted(cancelled, "task")} cancelled.`;
    },
  });
}

export function deleteQueue(queue, tasks, {kept}) {
  const parts = [
    "its settings", tasks && `its ${counted(tasks, "task")}`, Number(kept) && `its history of ${counted(kept, "task")}`
  ];
  return ask({
    title: `Delete ${queue}?`,
    text: `This deletes ${new Intl.ListFormat("en").format(parts.filter(Boolean))}. It can't be undone. The next ` +
        "task for it creates it again, with default settings.",
    verb: "Delete the queue",
    danger: true,
    fila: ["queue", "delete", queue, ...(tasks ? ["--force"] : [])],
    grpcurl: ["AdminService/DeleteQueue", {queue, ...(tasks ? {force: true} : {})}],
    run: async () => {
      await call("DELETE", queuePath(queue), {query: tasks ? {force: true} : {}});
      return `${queue} is deleted.`;
    },
  });
}

// What can be done to several tasks.
const CHANGES = {
  redrive: {
    verb: "Redrive",
    result: "redriven",
    done: "back in the queue",
    method: "RedriveTasks",
    command: ["dlq", "redrive"],
    text: "Redriven tasks return to their old place in the queue, and get all their attempts again.",
  },
  cancel: {
    verb: "Cancel",
    result: "cancelled",
    done: "cancelled",
    method: "CancelTasks",
    command: ["task", "cancel", "--queue"],
    danger: true,
    text: "Cancelled tasks are never delivered again. This can't be undone.",
  },
  release: {
    verb: "Release",
    result: "released",
    done: "released",
    method: "ReleaseTasks",
    command: ["task", "release", "--queue"],
    text: "Released tasks go back to the queue, and the attempt does not count. Stop a hung worker first.",
  },
  run: {
    verb: "Run",
    result: "started",
    done: "ready",
    method: "RunTasks",
    command: ["task", "run", "--queue"],
    text: "The delay ends now, and workers can get what waited.",
  },
};

// What a button says. A bare "Cancel" would look like the way out.
export const labelOf = (kind, what) => (CHANGES[kind].danger ? `${CHANGES[kind].verb} ${what}` : CHANGES[kind].verb);

export const verbOf = (kind) => CHANGES[kind].verb;

// What can be done to tasks in each state.
export const CHANGES_OF = {
  ready: ["cancel"],
  leased: ["release", "cancel"],
  delayed: ["run", "cancel"],
  dead: ["redrive", "cancel"],
};

// The body of a call. Redriving has its own form: it chooses dead letters only.
const selection = (kind, fields) => (kind === "redrive" ? fields : {selection: fields});

// Changes the tasks page by page, or only counts them. Returns how many there were.
async function changeAll(kind, queue, {id, filter}, dryRun, progress, signal) {
  let total = 0;
  let token = "";
  do {
    const part = id ? {task_ids: [id]} : {filter, page_token: token};
    const answer = await post(queuePath(queue, `/tasks:${kind}`), selection(kind, {...part, dry_run: dryRun}));
    total += Number(answer[CHANGES[kind].result] ?? 0);
    progress(`${counted(total, "task")} so far …`);
    token = answer.next_page_token;
  } while (token && !signal.aborted);
  return total;
}

// The options of `fila` for a filter of the API.
function options({states = [], headers = {}, group, worker_id: worker, min_age: age, cause}, kind) {
  return [
    ...(cause ? option("--cause", cause) : []),
    ...(kind === "cancel" && !cause ? states : [])
        .flatMap((state) => ["--state", state.replace("TASK_STATE_", "").toLowerCase()]),
    ...Object.entries(headers).flatMap(([name, value]) => option("--header", `${name}=${value}`)),
    ...(group ? option("--group", group) : []),
    ...(worker ? option("--worker", worker) : []),
    ...(age ? ["--older-than", age] : []),
  ];
}

// The words after `fila …` that choose the same tasks.
function wordsFor(kind, {id, filter}) {
  if (id) return option("--task-id", id);
  const words = options(filter, kind);
  return words.length || kind === "redrive" ? words : ["--all"];
}

// Changes the task with this id, or all that match the filter, after showing how many there are. `which` names them.
export function changeTasks(kind, queue, chosen, which) {
  const {verb, text, done, method, command, danger} = CHANGES[kind];
  const {id} = chosen;
  const words = [...command, queue, ...wordsFor(kind, chosen)];
  // `fila task` of version 0.1.0 reads the id "[a,b]" as the two ids a and b.
  const misread = kind !== "redrive" && id?.startsWith("[") && id.endsWith("]");
  const request = {queue, ...selection(kind, id ? {task_ids: [id]} : chosen)};
  return ask({
    title: `${verb} ${which}?`,
    text,
    verb: labelOf(kind, id ? "the task" : "the tasks"),
    danger,
    fila: misread ? null : words,
    grpcurl: [`AdminService/${method}`, request],
    count: async (progress, signal) => {
      const total = await changeAll(kind, queue, chosen, true, progress, signal);
      if (!total) throw new Error("No task matches any more.");
      return `This affects ${counted(total, "task")}.`;
    },
    run: async (progress, signal) =>
        `${counted(await changeAll(kind, queue, chosen, false, progress, signal), "task")} ${done}.`,
  });
}

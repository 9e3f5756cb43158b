// Everything that the page can change. Each action asks first.

import {counted} from "../base/format.js";
import {call, queuePath} from "../data/api.js";
import {inState} from "../data/task_filter.js";
import {option} from "../widgets/commands.js";
import {ask} from "../widgets/dialog.js";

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
export const CHANGES = {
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
    ofRetries: "Retries that are waiting become ready now. Scheduled and snoozed tasks keep their time.",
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
  retrying: ["run", "cancel"],
  dead: ["redrive", "cancel"],
};

// The body of a call. Redriving has its own form: it chooses dead letters only.
const selection = (kind, fields) => (kind === "redrive" ? fields : {selection: fields});

// Changes the tasks page by page, or only counts them. Returns how many there were; `onPage` gets that number so far.
export async function changeAll(kind, queue, {id, filter}, dryRun, onPage, signal) {
  let total = 0;
  let token = "";
  do {
    const part = id ? {task_ids: [id]} : {filter, page_token: token};
    const answer = await post(queuePath(queue, `/tasks:${kind}`), selection(kind, {...part, dry_run: dryRun}));
    total += Number(answer[CHANGES[kind].result] ?? 0);
    onPage(total);
    token = answer.next_page_token;
  } while (token && !signal.aborted);
  return total;
}

const soFar = (progress) => (total) => progress(`${counted(total, "task")} so far …`);

const areRetries = (states) => states?.includes("TASK_STATE_RETRYING");

// The options of `fila` for a filter of the API.
function options({states = [], headers = {}, group, worker_id: worker, min_age: age, cause}, kind) {
  return [
    ...(cause ? option("--cause", cause) : []),
    ...(areRetries(states) ? ["--retrying"] : []),
    ...(kind === "cancel" && !cause && !areRetries(states) ? states : [])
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

function questionFor(kind, queue, chosen, which) {
  const {verb, text, ofRetries, done, method, command, danger} = CHANGES[kind];
  const {id} = chosen;
  const runsRetries = kind === "run" && areRetries(chosen.filter?.states);
  const words = [...command, queue, ...wordsFor(kind, chosen)];
  const request = {queue, ...selection(kind, id ? {task_ids: [id]} : chosen)};
  return {
    title: `${verb} ${which}?`,
    text: runsRetries ? ofRetries : text,
    verb: labelOf(kind, id ? "the task" : "the tasks"),
    danger,
    fila: words,
    grpcurl: [`AdminService/${method}`, request],
    count: async (progress, signal) => {
      const total = await changeAll(kind, queue, chosen, true, soFar(progress), signal);
      if (!total) throw new Error(runsRetries ? "None of them is delayed any more." : "No task matches any more.");
      return `This affects ${counted(total, "task")}.`;
    },
    run: async (progress, signal) =>
        `${counted(await changeAll(kind, queue, chosen, false, soFar(progress), signal), "task")} ${done}.`,
  };
}

// Changes the task with this id, or all that match the filter, after showing how many there are. `which` names them,
// and `quote` can be their error.
export const changeTasks = (kind, queue, chosen, which, quote) =>
    ask({...questionFor(kind, queue, chosen, which), quote});

// "all dead tasks that match"
export const allThatMatch = (tasks, filter) => `all ${tasks}${Object.keys(filter).length ? " that match" : ""}`;

export const runRetries = (queue, filter) =>
    changeTasks("run", queue, {filter: inState(filter, "retrying")}, allThatMatch("retries", filter));

// After an outage, people come here for the retries, and would also run tomorrow's tasks. The last parameter is the
// queue's GetQueueStatsResponse, which has no count of retries while the nodes count those in converted data.
export function runDelayed(queue, filter, {delayed = 0, retrying_delayed: retries}) {
  const question = {
    ...questionFor("run", queue, {filter}, allThatMatch("delayed tasks", filter)),
    text: "Their delays end now, also those of tasks that are scheduled for later. This can't be undone.",
    verb: "Run all",
    danger: true,
    instead: Number(retries) !== 0 && {label: "Run only the retries", ask: () => runRetries(queue, filter)},
  };
  const countBoth = async (progress, signal) => {
    const countOf = (some) => changeAll("run", queue, {filter: some}, true, soFar(progress), signal);
    // Retries come and go between two dry runs, but the queue's own counts are of one moment.
    const [total, failed] = Object.keys(filter).length
        ? [await countOf(filter), await countOf(inState(filter, "retrying"))]
        : [Number(delayed), Number(retries)];
    if (!total) throw new Error("No task matches any more.");
    const early = Math.max(0, total - failed);
    return `This runs ${counted(early, "scheduled or snoozed task")} early, and ${
        counted(total - early, "retry", "retries")}.`;
  };
  return ask(retries === undefined ? question : {...question, count: countBoth});
}

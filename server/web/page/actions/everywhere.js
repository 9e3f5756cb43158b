// Redrives the dead letters of one cause, or runs its retries, in all queues that have it.

import {counted} from "../base/format.js";
import {call} from "../data/api.js";
import {inState} from "../data/task_filter.js";
import {option} from "../widgets/commands.js";
import {ask} from "../widgets/dialog.js";

import {changeAll, CHANGES} from "./actions.js";

const READ_MILLISECONDS = 35_000;
const ERRORS_SHOWN = 3;

/** @typedef {{queues: Set<string>, caution: string, sentence: string}} Plan */
/** @typedef {(text: string) => void} Progress */

/** @type {(query: object, signal: AbortSignal) => Promise<api.Failures>} */
export const listFailures = (query, signal) =>
    call("GET", "/v1/failures", {query, signal, milliseconds: READ_MILLISECONDS});

// Tasks that die after the reader has looked stay dead, and so do redriven ones that die again.
/** @type {(span: api.Scope, failure: api.Failure) => api.Scope} */
function untilLast(span, {last_time: last}) {
  const end = new Date(Date.parse(last) + 1).toISOString();
  return span.ended_before && span.ended_before < end ? span : {...span, ended_before: end};
}

// The queues to change, and a sentence about them.
/** @type {(state: keyof api.Failed, chosen: object, signal: AbortSignal) => Promise<Plan>} */
async function plan(state, chosen, signal) {
  const {failures: [found] = [], incomplete_queues: unread = [], queues_left_out: leftOut} =
      await listFailures(chosen, signal);
  const known = (found?.queues ?? []).filter((part) => Number(part[state])).map((part) => part.queue);
  const queues = new Set([...known, ...unread]);
  if (!queues.size) throw new Error("No task matches any more.");
  const more = unread.length ? `, and any that were not counted in ${counted(unread.length, "large queue")}` : "";
  const caution = leftOut ? " Some queues were not searched, and stay as they are." : "";
  const tasks = `${counted(found?.[state], "task")} in ${counted(known.length, "queue")}`;
  return {queues, caution, sentence: `This affects ${tasks}${more}.${caution}`};
}

// Goes on after a queue's error, and then throws one that also says what was done.
/** @type {(kind: string, plan: Plan, filter: object, progress: Progress, signal: AbortSignal) => Promise<string>} */
async function changeEach(kind, {queues, caution}, filter, progress, signal) {
  const changed = new Set();
  /** @type {string[]} */
  const errors = [];
  let total = 0;
  const outcome = () => {
    const done =
        `${counted(total, "task")} ${kind === "run" ? "ready" : "redriven"} in ${counted(changed.size, "queue")}.`;
    if (!errors.length) return done;
    return `${done} It failed in ${counted(errors.length, "queue")}. ${errors.slice(0, ERRORS_SHOWN).join("; ")}`;
  };
  for (const queue of queues) {
    const before = total;
    /** @type {(tasks: number) => void} */
    const onPage = (tasks) => {
      total = before + tasks;
      if (tasks) changed.add(queue);
      progress(`So far: ${outcome()}`);
    };
    try {
      await changeAll(kind, queue, {id: undefined, filter}, false, onPage, signal);
    } catch (error) {
      errors.push(`${queue}: ${error.message}`);
      progress(`So far: ${outcome()}`);
    }
    if (signal.aborted) return `Stopped. ${outcome()}`;
  }
  if (errors.length) throw new Error(outcome());
  return outcome() + caution;
}

// `failure` was read for `span`, and its group if it has one.
/** @type {(kind: "run"|"redrive", failure: api.Failure, span: api.Scope) => Promise<boolean>} */
export function changeEverywhere(kind, failure, span) {
  const {verb, text} = CHANGES[kind];
  const dead = kind === "redrive";
  const state = dead ? "dead" : "retrying";
  const chosen = {cause: failure.kind, ...(dead ? untilLast(span, failure) : span)};
  const {cause, group, ended_from: from, ended_before: before} = chosen;
  /** @type {Plan} */
  let planned;
  return ask({
    title: `${verb} the ${dead ? "dead letters" : "retries"} ${
        group ? `of the group ${group} ` : ""}with this cause in all queues?`,
    quote: failure.example_reason,
    text: dead ? text : CHANGES.run.ofRetries,
    verb,
    fila: [
      "failure", kind, cause, ...(group ? option("--group", group) : []), ...(from ? ["--since", from] : []),
      ...(before ? ["--until", before] : [])
    ],
    /** @type {(progress: Progress, signal: AbortSignal) => Promise<string>} */
    count: async (_, signal) => {
      planned = await plan(state, chosen, signal);
      return planned.sentence;
    },
    /** @type {(progress: Progress, signal: AbortSignal) => Promise<string>} */
    run: (progress, signal) => changeEach(kind, planned, inState(chosen, state), progress, signal),
  });
}

// The questions that change a set or its members. Each resolves to whether it was done.

import {counted} from "../base/format.js";
import {call} from "../data/api.js";
import {setPath, stateOf} from "../data/sets.js";
import {ask} from "../widgets/dialog.js";

/** @type {(name: string, body: object) => Promise<string>} */
const close = async (name, body) => `${name} is ${stateOf((await call("POST", setPath(name, ":close"), {body})).set)}.`;

/** @type {(set: api.TaskSet) => Promise<boolean>} */
export function closeSet({name, queue, require_success: strict, from_outbox: force}) {
  const when = strict ? "all members are done" : "no member is pending";
  const rows = force ? " An outbox has opened it, and its rows that come too late will be refused." : "";
  const body = force ? {force} : {};
  return ask({
    title: `Close ${name}?`,
    text: `As soon as ${when}, its follow-up task is added to ${queue}. It can't be opened again.${rows}`,
    verb: force ? "Close it anyway" : "Close the set",
    danger: true,
    fila: ["set", "close", name, ...(force ? ["--force"] : [])],
    grpcurl: ["SetService/CloseSet", {name, ...body}],
    run: () => close(name, body),
  });
}

/** @type {(set: api.TaskSet) => Promise<boolean>} */
export function acceptFailures({name, queue, failed}) {
  const body = {accept_failures: true};
  return ask({
    title: `Let ${name} finish?`,
    text: `Its follow-up task is added to ${queue}, although ${counted(failed, "member")} failed.`,
    verb: "Accept the failures",
    danger: true,
    fila: ["set", "close", name, "--accept-failures"],
    grpcurl: ["SetService/CloseSet", {name, ...body}],
    run: () => close(name, body),
  });
}

/** @type {(set: api.TaskSet) => Promise<boolean>} */
export function deleteSet({name, parent}) {
  const inParent = parent ? `, and counts as a failed member of ${parent}` : "";
  return ask({
    title: `Delete ${name}?`,
    text: `Its follow-up task is never added${inParent}. Its members stay in their queues.`,
    verb: "Delete the set",
    danger: true,
    fila: ["set", "delete", name],
    grpcurl: ["SetService/DeleteSet", {name}],
    run: async () => {
      await call("DELETE", setPath(name));
      return `${name} is deleted.`;
    },
  });
}

// Goes through all pages, or until the dialog is closed. `field` is the count in each answer, and the word for it.
/** @type {(set: api.TaskSet, action: string, field: string) => (show: Function, closed: AbortSignal) => Promise<string>} */
const changeMembers = (set, action, field) => async (show, closed) => {
  let [changed, spared, token] = [0, 0, ""];
  const outcome = () => `${counted(changed, "member")} ${field}` +
      (spared ? `; ${counted(spared, "task")} that others have added too will still run` : "");
  do {
    if (closed.aborted) throw new Error(`Stopped: ${outcome()}.`);
    const page = await call("POST", setPath(set.task_id, `/members:${action}`), {body: {page_token: token}});
    changed += Number(page[field] ?? 0);
    spared += Number(page.spared ?? 0);
    token = page.next_page_token;
    show(`${outcome()} …`);
  } while (token);
  return `${outcome()}.`;
};

/** @type {(set: api.TaskSet) => Promise<boolean>} */
export function cancelMembers(set) {
  const ends = stateOf(set) === "closed" && !set.require_success;
  return ask({
    title: `Cancel the pending members of ${set.name}?`,
    text: `Those of inner sets are cancelled too. They count as failed${ends ? ", and the set then finishes" : ""}.`,
    verb: "Cancel the members",
    danger: true,
    fila: ["set", "cancel", set.name],
    run: changeMembers(set, "cancel", "cancelled"),
  });
}

/** @type {(set: api.TaskSet) => Promise<boolean>} */
export function redriveMembers(set) {
  const then = stateOf(set) === "finished" ? "The set has finished, so no second follow-up task comes."
                                           : "The set waits for them again.";
  return ask({
    title: `Redrive the dead members of ${set.name}?`,
    text: `Those of inner sets run again too. ${then}`,
    verb: "Redrive the members",
    fila: ["set", "redrive", set.name],
    run: changeMembers(set, "redrive", "redriven"),
  });
}

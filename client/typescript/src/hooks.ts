// The user's code around enqueues and handlers.

import type {Logger} from "./calls.js";
import type {Task} from "./delivery.js";
import type {NewTask} from "./tasks.js";

/** Runs around what `next` does, and must call it once. A hook sees its error, but can't hide it. */
export interface Hook {
  /** Runs in the caller, for each call that adds tasks, for a set's follow-up task, and for a handler's next tasks. */
  aroundEnqueue?(tasks: readonly NewTask[], next: () => Promise<unknown>): unknown;
  /** Runs around each attempt of a handler. */
  aroundHandler?(task: Task<unknown>, next: () => Promise<unknown>): unknown;
}

/** @internal The first of the wrappers is the outermost. */
export function around<Value>(wrappers: ((next: () => Promise<unknown>) => unknown)[], inner: () => Promise<Value>): Promise<Value> {
  return wrappers.reduceRight<() => Promise<Value>>((run, wrapper) => async () => {
    let running: Promise<Value> | undefined;
    await wrapper(() => {
      (running ??= run()).catch(() => undefined);  // the hook may not await it
      return running;
    });
    if (!running) throw new TypeError("a hook has not called next()");
    return running;
  }, inner)();
}

/** @internal Once the tasks are added, a hook's error is only logged. A caller that got it would add them again. */
export function aroundEnqueue<Value>(hooks: readonly Hook[], logger: Logger, tasks: readonly NewTask[], inner: () => Promise<Value>): Promise<Value> {
  return around(hooks.filter((hook) => hook.aroundEnqueue).map((hook) => async (next) => {
    let adding: Promise<unknown> | undefined;
    try {
      await hook.aroundEnqueue?.(tasks, () => adding = next());
    } catch (error) {
      if (!await adding?.then(() => true, () => false)) throw error;
      logger.error(`fila: a hook failed after an enqueue: ${Object(error).message ?? typeof error}`);
    }
  }), inner);
}

import type { Task } from "./delivery.js";
import type { NewTask } from "./tasks.js";
/** Runs around what `next` does, and must call it once. A hook sees its error, but can't hide it. */
export interface Hook {
    /** Runs in the caller, for each call that adds tasks, for a set's follow-up task, and for a handler's next tasks. */
    aroundEnqueue?(tasks: readonly NewTask[], next: () => Promise<unknown>): unknown;
    /** Runs around each attempt of a handler. */
    aroundHandler?(task: Task<unknown>, next: () => Promise<unknown>): unknown;
}

// What both entries export.

export type {Logger} from "./calls.js";
export type {Format} from "./encoding.js";
export type {Code} from "./errors.js";
export {BatchError, FilaError, NotDone, ResultLost, SetFailed, TaskFailed} from "./errors.js";
export type {Hook} from "./hooks.js";
export type {Progress, QueueOptions, QueueStats, TaskStatus} from "./queue.js";
export type {Schedule, ScheduleOptions} from "./schedules.js";
export type {AnySet, CloseSetOptions, MembersOptions, SetMember, SetOptions, TaskSet} from "./sets.js";
export type {QueueSettings, Rate} from "./settings.js";
export type {Label, NewTask, Receipt, State, TaskOptions} from "./tasks.js";
export type {WaitOptions} from "./waits.js";

export type { Logger } from "./calls.js";
export type { Format } from "./encoding.js";
export type { Code } from "./errors.js";
export { BatchError, FilaError, NotDone, ResultLost, TaskFailed } from "./errors.js";
export type { Progress, QueueOptions, QueueStats, TaskStatus, WaitOptions } from "./queue.js";
export type { Schedule, ScheduleOptions } from "./schedules.js";
export type { SetOptions, TaskSet } from "./sets.js";
export type { QueueSettings, Rate } from "./settings.js";
export type { Hook, Label, NewTask, Receipt, State, TaskOptions } from "./tasks.js";

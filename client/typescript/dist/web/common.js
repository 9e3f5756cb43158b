export { BatchError, FilaError, NotDone, ResultLost, SetFailed, TaskFailed } from "./errors.js";

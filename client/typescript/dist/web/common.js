export { BatchError, FilaError, NotDone, ResultLost, TaskFailed } from "./errors.js";

// Adds tasks in batches. Each queue has one call under way, and the tasks that come meanwhile share the next one. So
// they keep their order, and a full queue holds up no other.

import {Calls, final} from "./calls.js";
import {wordIn} from "./encoding.js";
import {errorOf, FilaError, invalid, Status} from "./errors.js";
import {newId} from "./ids.js";
import {Message, messageOf, NewTask, Receipt, State} from "./tasks.js";
import {jitter, now, sleep} from "./timers.js";

const BATCH_TASKS = 1000;
const BATCH_CHARACTERS = 256 << 10;  // so that a call crosses a slow link in time, and a task that is too large fails alone
const TASK_CHARACTERS = 200;  // beside its payload and headers
const REFUSED_PAUSE = 200;

interface Result {
  receipt?: {task_id: string; duplicate: boolean; first_state?: string};
  error?: Status;
}

interface Waiting {
  message: Message;
  since: number;
  maybeDone: boolean;
  resolve(receipt: Receipt): void;
  reject(error: unknown): void;
}

export class Batches {
  private readonly lines = new Map<string, Waiting[]>();  // by queue, while its calls are under way
  private readonly draining = new Set<Promise<void>>();

  constructor(private readonly calls: Calls) {}

  add(task: NewTask): Promise<Receipt> {
    return new Promise((resolve, reject) => {
      const waiting = {message: identified(task), since: now(), maybeDone: false, resolve, reject};
      if (this.lines.get(task.queue)?.push(waiting)) return;
      const line = [waiting];
      this.lines.set(task.queue, line);
      const draining: Promise<void> = this.drain(task.queue, line).finally(() => this.draining.delete(draining));
      this.draining.add(draining);
    });
  }

  /** All tasks or none. */
  async addAtomically(tasks: readonly NewTask[]): Promise<Receipt[]> {
    if (tasks.length === 0) return [];
    if (tasks.length > BATCH_TASKS) throw invalid(`an atomic batch can have ${BATCH_TASKS} tasks, not ${tasks.length}`);
    const queue = tasks.every((task) => task.queue === tasks[0].queue) ? tasks[0].queue : "-";
    const messages = tasks.map((task) => ({...identified(task), queue: queue === "-" ? task.queue : undefined}));
    const {results} = await this.calls.call<{results: Result[]}>("POST", `queues/${queue}/tasks:batch`, {tasks: messages, atomic: true});
    return results.map((result, at) => receiptOf(tasks[at].queue, result));
  }

  /** Until each task so far has its outcome. */
  async flush(): Promise<void> {
    await Promise.all(this.draining);
  }

  private async drain(queue: string, line: Waiting[]): Promise<void> {
    for (await nextTurn(); line.length > 0; await nextTurn()) {
      const failure = await this.send(queue, line.splice(0, batchSize(line)));
      if (!failure?.temporary) continue;
      // Otherwise an outage would cost each batch behind this one a timeout of its own.
      const waitedTooLong = line.findIndex((each) => now() - each.since < this.calls.timeout);
      const unsent = new FilaError(`not sent, after an earlier batch had failed: ${failure.message}`, failure.code,
        {...failure, maybeDone: false});
      for (const each of line.splice(0, waitedTooLong < 0 ? line.length : waitedTooLong)) each.reject(unsent);
    }
    this.lines.delete(queue);
  }

  /** Settles each task. Returns the error with which it gave up, if it did. */
  private async send(queue: string, batch: Waiting[]): Promise<FilaError | undefined> {
    const began = now();
    let failure: FilaError | undefined;
    while (batch.length) {
      const sent = batch, timeout = began + this.calls.timeout - now();
      try {
        const {results} = await this.calls.call<{results: Result[]}>("POST", `queues/${queue}/tasks:batch`,
          {tasks: sent.map((each) => each.message)}, {timeout, onDoubt: () => sent.forEach((each) => each.maybeDone = true)});
        const isLast = now() + REFUSED_PAUSE > began + this.calls.timeout;
        batch = sent.filter((each, at) => {
          const status = results[at].error, error = status && errorOf(status);
          if (error?.temporary && !isLast) return true;
          if (error) each.reject(failure = final(error, each.maybeDone || error.maybeDone, now() - began));
          else each.resolve(receiptOf(queue, results[at]));
          return false;
        });
      } catch (error) {
        for (const each of sent) each.reject(error);
        return error as FilaError;
      }
      if (batch.length) await sleep(jitter(REFUSED_PAUSE));
    }
    return failure;
  }
}

/** Lets callers whose tasks were just confirmed add their next ones first. */
function nextTurn(): Promise<void> {
  const later = (globalThis as {setImmediate?: (action: () => void) => void}).setImmediate ?? ((action) => setTimeout(action));
  return new Promise((resolve) => later(resolve));
}

/** A key comes once in a batch. Otherwise the repeat of a refused task could replace a newer one. */
function batchSize(line: Waiting[]): number {
  const keys = new Set<string>();
  let count = 0, characters = 0;
  for (const {message} of line) {
    characters += TASK_CHARACTERS + String(message.payload_text ?? message.payload).length + JSON.stringify(message.headers ?? 0).length;
    if (count === BATCH_TASKS || (count > 0 && characters > BATCH_CHARACTERS) || keys.has(message.replace_key ?? "")) break;
    if (message.replace_key) keys.add(message.replace_key);
    count++;
  }
  return count;
}

function identified(task: NewTask): Message {
  const message = messageOf(task);
  message.task_id ||= newId();
  return message;
}

function receiptOf(queue: string, {receipt, error}: Result): Receipt {
  if (!receipt) throw errorOf(error ?? {code: 2, message: "the node's answer has no receipt"});
  if (!receipt.duplicate) return {queue, id: receipt.task_id, duplicate: false};
  return {queue, id: receipt.task_id, duplicate: true, firstState: wordIn(receipt.first_state ?? "") as State};
}

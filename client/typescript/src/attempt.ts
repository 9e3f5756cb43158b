// One call of a handler, and what its end means for the task.

import type {Logger} from "./calls.js";
import {checkpointOf, Checkpoints, encodeCheckpoint} from "./checkpoints.js";
import {mistakes, Reject, ResumableTask, Retry, Snooze, Task} from "./delivery.js";
import {Content, contentField, contentIn, decode, durationOf, encode, Format, forPeople} from "./encoding.js";
import {FollowUp, Leased, Nack, NEXT_REFUSED, Outcome, Report} from "./keeper_messages.js";
import {retryDelay} from "./policy.js";
import {familyOf, stackOf, summaryOf} from "./reasons.js";
import {checkedTask, messageOf, NewTask} from "./tasks.js";
import {after, cancel, now, Timer} from "./timers.js";
import type {Verdicts} from "./verdicts.js";
import type {Warn} from "./warnings.js";

const RESULT_BYTES = 64 << 10;
const NEXT_MOST = 1000;
const DELAY_MOST = 366 * 24 * 3600 * 1000;
const REASON_MOST = 1000, NOTE_MOST = 256, STACK_MOST = 16_000;  // characters; the node cuts further
const STEPS_MOST = 2n ** 64n - 1n;
const REPORT_INTERVAL = 100;

export interface Surroundings {
  queue: string;
  format: Format;
  /** For checkpoints. A handler waits for those, so they take no detour through the keeper's thread. */
  verdicts: Verdicts;
  logger: Logger;
  warnOnce: Warn;
  backoff?(attempt: number, error: unknown): number;
  report(token: string, progress: Report): void;
}

const isChosen = (error: unknown): error is Snooze | Retry | Reject =>
  error instanceof Snooze || error instanceof Retry || error instanceof Reject;

export class Attempt implements ResumableTask {
  readonly queue: string;
  readonly id: string;
  readonly payload: Content;
  readonly headers: Record<string, string>;
  readonly attempt: number;
  readonly lastAttempt: boolean;
  readonly snoozes: number;
  readonly priority: number;
  readonly group: string;
  readonly set: string;
  readonly traceparent: string;
  readonly tracestate: string;
  data: unknown;
  checkpoint: unknown;
  // Truly private, because people log their tasks.
  readonly #leased: Leased;
  readonly #around: Surroundings;
  readonly #next: NewTask[] = [];
  #result?: Record<string, string>;
  #controller?: AbortController;
  #stop?: AbortController;
  #checkpoints?: Checkpoints;
  #report?: Report;
  #reportedAt = -Infinity;
  #reporter?: Timer;
  #isOver = false;
  #hasGivenSignal = false;

  constructor(leased: Leased, around: Surroundings) {
    [this.#leased, this.#around] = [leased, around];
    this.queue = around.queue;
    this.payload = contentIn(leased.payload_text, leased.payload);
    this.checkpoint = checkpointOf(leased);
    ({task_id: this.id, headers: this.headers, attempt: this.attempt, last_attempt: this.lastAttempt = false} = leased);
    ({snoozes: this.snoozes = 0, priority: this.priority = 0, group: this.group = "", set: this.set = ""} = leased);
    ({traceparent: this.traceparent = "", tracestate: this.tracestate = ""} = leased);
  }

  get leaseToken(): bigint {
    return BigInt(this.#leased.lease_token);
  }

  get enqueuedAt(): Date {
    return new Date(this.#leased.enqueue_time);
  }

  get finishedSet(): Task["finishedSet"] {
    const {"fila-set": name, "fila-set-done": done, "fila-set-failed": failed} = this.headers;
    if (!name || !done || !failed) return undefined;
    // Not enumerable, so that a program can compare the counts.
    return Object.defineProperty({name, done: Number(done), failed: Number(failed)}, "followUp", {value: {queue: this.queue, id: this.id}});
  }

  get signal(): AbortSignal {
    this.#hasGivenSignal = true;
    return (this.#controller ??= new AbortController()).signal;
  }

  /** Whether the handler can have noticed the end of its attempt. Then it may have returned with its work unfinished. */
  get mayKnowItsEnd(): boolean {
    return this.#hasGivenSignal || Boolean(this.#checkpoints?.wasRefused);
  }

  get stopping(): boolean {
    return this.#stop?.signal.aborted ?? false;
  }

  get stoppingSignal(): AbortSignal {
    return (this.#stop ??= new AbortController()).signal;
  }

  /** Checkpoints that the handler has not awaited. A nack would end their lease. */
  get saving(): Promise<void> | undefined {
    return this.#checkpoints?.ended;
  }

  // Handlers can take these three out of their task.
  readonly saveCheckpoint = (value: unknown): Promise<void> => {
    const text = encodeCheckpoint(value);
    this.checkpoint = checkpointOf({checkpoint_text: text});
    const {signal} = this.#controller ??= new AbortController();
    return (this.#checkpoints ??= new Checkpoints(this.#around.verdicts, this.#leased, signal)).save(text);
  };

  readonly progress = (done: number | bigint, total: number | bigint = 0, note = ""): void => {
    try {
      this.#report = {done: stepsOf(done), total: stepsOf(total), note: forPeople(String(note ?? ""), NOTE_MOST)};
      if ([done, total].some((each) => typeof each !== "number" && Number.isNaN(Number(each)))) this.warnOfProgress();
    } catch {
      return this.warnOfProgress();
    }
    const send = () => {
      cancel(this.#reporter);
      [this.#reporter, this.#reportedAt] = [undefined, now()];
      if (this.#report && !this.#isOver) this.#around.report(this.#leased.lease_token, this.#report);
    };
    // No timer fires while the handler blocks the event loop.
    if (now() >= this.#reportedAt + REPORT_INTERVAL) send();
    else this.#reporter ??= after(REPORT_INTERVAL, send);
  };

  readonly addNext = (...tasks: NewTask[]): void => {
    if (this.#isOver) throw new TypeError("addNext() comes too late: the handler has ended");
    this.#next.push(...tasks.map(checkedTask));
  };

  /** Call this before the handler. */
  readPayload(): void {
    try {
      this.data = decode(this.payload, this.#around.format);
    } catch (error) {
      throw new Reject(`its payload is not ${this.#around.format === "json" ? "JSON" : "UTF-8"}; see the queue's option format`, {cause: error});
    }
  }

  /** Only the first call counts, so the program can change the value afterwards. */
  takeResult(value: unknown): Record<string, string> {
    return this.#result ??= this.resultOf(value);
  }

  /** Call this after the handler. */
  takeNext(): NewTask[] {
    this.#isOver = true;
    return this.#next;
  }

  announceStop(): void {
    (this.#stop ??= new AbortController()).abort(new Snooze(0, "the worker is stopping"));
  }

  abort(reason: Error): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }

  /** The work is done, so it never asks for another attempt. */
  succeeded(value: unknown): Outcome {
    let next: FollowUp[];
    try {
      if (this.#next.length > NEXT_MOST) throw new RangeError(`there are ${this.#next.length}, and the limit is ${NEXT_MOST}`);
      const trace = this.traceparent ? {traceparent: this.traceparent, tracestate: this.tracestate} : {};
      next = this.#next.map((task) => ({queue: task.queue, task: {...task.options.traceparent ? {} : trace, ...messageOf(task)}}));
    } catch (error) {
      return this.failed(new Reject(NEXT_REFUSED + (error as Error).message));
    }
    const result = this.takeResult(value), problem = result.result_problem;
    if (problem) this.#around.logger.warn(`fila: task ${this.id} is done without its result: ${problem}`);
    return {kind: "done", id: this.id, token: this.#leased.lease_token, progress: this.#report, result, next};
  }

  failed(thrown: unknown): Outcome {
    // Node's own functions wrap the reason of a signal, and a handler may wrap that error again.
    const stop = this.stopping && !isChosen(thrown) ? this.stoppingSignal.reason : undefined;
    const error = stop && familyOf(thrown).includes(stop) ? stop : thrown;
    const chosen = isChosen(error);
    if (chosen && mistakes.has(error)) this.#around.warnOnce(error.name, `fila: ${mistakes.get(error)} (logged only once)`);
    const reason = forPeople(chosen && error.message ? String(error.message) : summaryOf(error), REASON_MOST);
    if (error instanceof Snooze) {
      const {delay = durationOf("delay", retryDelay(this.attempt + this.snoozes))} = this.delayOf(() => error.delay);
      return this.returned({reason, delay, snooze: true, whole_group: error.wholeGroup});
    }
    const trace = stackOf(error), stack_trace = forPeople(trace, STACK_MOST), {logger, backoff} = this.#around;
    if (error instanceof Retry) return this.returned({reason, stack_trace, ...this.delayOf(() => error.delay)});
    logger.warn(chosen ? `fila: task ${this.id} was rejected: ${reason}` : `fila: task ${this.id} failed at attempt ${this.attempt}: ${trace}`);
    return this.returned(chosen ? {reason, stack_trace, reject: true} : {reason, stack_trace, ...this.delayOf(() => backoff?.(this.attempt, error))});
  }

  returned(nack: Nack): Outcome {
    this.#isOver = true;
    return {kind: "failed", token: this.#leased.lease_token, progress: this.#report, nack, unbegun: []};
  }

  /** A wrong report must not fail the work. */
  private warnOfProgress(): void {
    this.#around.warnOnce("progress", "fila: task.progress() takes two numbers and a note (logged only once)");
  }

  private resultOf(value: unknown): Record<string, string> {
    let problem: string;
    try {
      const content = encode(value, this.#around.format);
      const bytes = typeof content === "string" ? Buffer.byteLength(content) : content.length;
      if (bytes <= RESULT_BYTES) return contentField("result", content);
      problem = `the result is too large: it has ${bytes} bytes, and the limit is ${RESULT_BYTES}`;
    } catch (error) {
      problem = forPeople(`the result can't be encoded: ${summaryOf(error)}`, 200);
    }
    return {result_problem: problem};
  }

  /** The queue's backoff applies if the program names no delay, or a wrong one, such as NaN from a missing header. */
  private delayOf(choose: () => unknown): Pick<Nack, "delay" | "backoff"> {
    let delay: unknown;
    try {
      delay = choose();
    } catch (error) {
      this.#around.logger.warn(`fila: the worker's backoff has failed: ${summaryOf(error)}`);
    }
    if (typeof delay === "number" && !Number.isNaN(delay)) return {delay: durationOf("delay", Math.max(0, Math.min(delay, DELAY_MOST)))};
    return {backoff: true};
  }
}

/** The nearest count that the API takes. */
function stepsOf(value: unknown): string {
  const whole = typeof value === "bigint" ? value : Math.floor(Number(value));
  return String(whole > 0 && whole < Infinity ? whole < STEPS_MOST ? BigInt(whole) : STEPS_MOST : 0);
}

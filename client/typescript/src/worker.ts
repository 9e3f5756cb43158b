// Runs a queue's handlers on the event loop. Its keeper makes the calls (keeper_messages.ts).

import {AsyncResource} from "node:async_hooks";

import {Attempt, Surroundings} from "./attempt.js";
import type {Calls, Logger} from "./calls.js";
import {closed} from "./cluster.js";
import type {ResumableHandler} from "./delivery.js";
import {Format, millisecondsIn} from "./encoding.js";
import {FilaError, shareAmongCopies} from "./errors.js";
import {SLOW} from "./group_speeds.js";
import {around, aroundEnqueue, Hook} from "./hooks.js";
import {startKeeper} from "./keeper_link.js";
import {Batch, Connection, Outcome, sharedCells, sharedNow, STOPPED, ToKeeper, ToWorker} from "./keeper_messages.js";
import {nextTick} from "./node_clock.js";
import {checked, countFrom, FUNCTION, limitArguments, SIGNAL, timeFrom} from "./options.js";
import {stopPatience, Wanted} from "./policy.js";
import {Reserve, Waiting} from "./reserve.js";
import {SlowGroup} from "./slow_group.js";
import {after, cancel, clock, now, Timer} from "./timers.js";
import {Verdicts} from "./verdicts.js";

const SLICE = 5;  // after beginning handlers for so long, it lets timers, signals and messages in
const BLOCKING = 100;  // a handler that takes so long to its first await blocks the event loop
const LAST_CHANCE = 1000;  // for handlers to end after the grace period
const OPTIONS = {
  concurrency: countFrom(1), prefetch: countFrom(0), lease: timeFrom(1000, 12 * 3600 * 1000), backoff: FUNCTION, grace: timeFrom(0),
  stuck: timeFrom(1), signal: SIGNAL,
};

const atWork = new Set<Worker>();  // of all clients

/** Times are in milliseconds. */
export interface WorkerOptions {
  /** How many tasks it handles at a time. Default: 1. */
  concurrency?: number;
  /** How many more it holds in reserve. Default: what its handlers finish in 100 ms, if that is 10 to 1,000. */
  prefetch?: number;
  /** If the process dies, others get its tasks after this time: 1 s to 12 hours. Default: the queue's lease. */
  lease?: number;
  /** The delay after a handler has thrown. Default: the queue's backoff. */
  backoff?: (attempt: number, error: unknown) => number;
  /** How long stop() lets handlers go on, before it aborts their signals and returns their tasks. Default: no limit. */
  grace?: number;
  /** A handler is stuck if it goes on for this long after its attempt has ended. Default: 30,000. Infinity: never. */
  stuck?: number;
  /** Stops the worker. */
  signal?: AbortSignal;
}

/** Stuck handlers hold all of a worker's places. Only a new process helps. */
export class WorkerStuck extends Error {
  override name = "WorkerStuck";
}
shareAmongCopies({WorkerStuck});

/** What a worker uses of its client. */
interface Owner {
  readonly calls: Calls;
  readonly connection: Connection;
  readonly hooks: readonly Hook[];
  readonly isClosed: boolean;
  readonly workers: Set<Worker>;
}

interface Running {
  attempt: Attempt;
  token: string;
  began: number;
  finishedBefore: number;
  timer?: Timer;
  hasTimedOut?: boolean;
  /** In the last two, only a success can still count. */
  state: "running" | "hurried" | "ended" | "stuck";
}

export class Worker {
  /**
   * Resolves when it has stopped. Rejects if the cluster refuses it, if it stops without delivering its acks, or with WorkerStuck.
   * Unless you catch that, Node ends.
   */
  readonly done: Promise<void>;
  private readonly concurrency: number;
  private readonly stuck: number;
  private readonly surroundings: Surroundings;
  private readonly reserve: Reserve;
  private readonly slowGroup: SlowGroup;
  private readonly send: (message: ToKeeper) => void;
  private readonly running = new Map<string, Running>();  // by lease token; each holds a place
  private readonly timers: {reserve?: Timer; grace?: Timer} = {};
  private readonly context = new AsyncResource("FilaWorker");  // of the call of work()
  private readonly onAbort = () => this.beginToStop();
  private phase: "working" | "stopping" | "closing" = "working";
  /** The dequeue that is under way. The tasks of an outdated one would overtake a reserve that has gone back. */
  private taking?: Wanted & {isOutdated?: boolean; isAwaited: boolean};
  /** A task came for a free slot, and none has begun since. */
  private owesStart = false;
  private finished = 0;  // handlers
  private graceEnds = Infinity;
  private isScheduled = false;
  private hasBlocked = false;  // then it takes one task at a time, because the time limits of others would run
  private error?: Error;
  private end: () => void = () => undefined;

  /** @internal */
  constructor(private readonly client: Owner, {name, format}: {name: string; format: Format},
              private readonly handler: ResumableHandler<unknown, unknown>, private readonly options: WorkerOptions) {
    if (typeof handler !== "function" || /Generator/.test(handler.constructor.name)) throw new TypeError("the handler must be a function, and no generator");
    this.options = checked("a worker", options, OPTIONS);
    if (client.isClosed) throw closed();
    this.refuseRivals(name);
    const {concurrency = 1, lease, prefetch, stuck = 30_000, backoff, signal} = this.options;
    [this.concurrency, this.stuck, this.reserve] = [concurrency, stuck, new Reserve(prefetch, concurrency)];
    this.slowGroup = new SlowGroup(concurrency);
    const {logger, warnOnce, timeout} = client.calls;
    this.surroundings = {
      queue: name, format, verdicts: new Verdicts(client.calls, name), logger, warnOnce, backoff,
      report: (token, progress) => this.send({kind: "progress", token, progress}),
    };
    this.done = new Promise((resolve, reject) => this.end = () => {
      client.workers.delete(this);
      atWork.delete(this);
      signal?.removeEventListener("abort", this.onAbort);
      for (const timer of [...Object.values(this.timers), ...[...this.running.values()].map((each) => each.timer)]) cancel(timer);
      return this.error ? reject(this.error) : resolve();
    });
    this.send = startKeeper({...client.connection, queue: name, lease, prefetch, timeout, stuck}, (message) => this.hear(message), (error) => {
      [this.error, this.phase] = [error, "closing"];
      for (const each of this.running.values()) each.attempt.abort(error);
      this.end();
    });
    client.workers.add(this);
    atWork.add(this);
    signal?.addEventListener("abort", this.onAbort);
    if (signal?.aborted) this.beginToStop();
    this.schedule();
  }

  /** Takes no more tasks, returns those that have not begun, and waits for the handlers. A handler must not await it. */
  stop(): Promise<void> {
    this.beginToStop();
    return this.done;
  }

  /** Either handler could get any task of the queue, and ack it. Closures of one function have the same text, and may well do the same.
   * Another client's worker may be about to stop. */
  private refuseRivals(queue: string): void {
    const addressesOf = ({client}: Worker) => String([...client.connection.urls].sort());
    for (const other of atWork) {
      if (other.phase !== "working" || other.surroundings.queue !== queue || other.handler === this.handler) continue;
      if (addressesOf(other) !== addressesOf(this)) continue;
      const problem = `queue ${queue} has two handlers, and either can get any task; give each its own queue`;
      if (other.client === this.client && String(other.handler) !== String(this.handler)) throw new TypeError(problem);
      return this.client.calls.warnOnce(problem, `fila: ${problem}`);
    }
  }

  private beginToStop(error?: Error): void {
    if (error && !this.error) this.surroundings.logger.error(`fila: the worker of queue ${this.surroundings.queue} ends: ${error.message}`);
    this.error ??= error;
    if (this.phase !== "working") return;
    this.phase = "stopping";
    this.send({kind: "stop"});
    for (const each of this.running.values()) each.attempt.announceStop();
    const grace = this.options.grace ?? Infinity;
    this.graceEnds = now() + grace;
    if (grace < Infinity) this.timers.grace = after(grace, () => this.hurry());
    this.schedule();
  }

  private hurry(): void {
    const hurried = [...this.running.values()].filter((each) => each.state === "running");
    for (const each of hurried) {
      each.state = "hurried";
      each.attempt.abort(new Error("the worker was stopped"));
    }
    this.timers.grace = after(LAST_CHANCE, () => {
      for (const each of this.running.values()) {
        if (each.state === "hurried") this.settle(each.attempt.returned(STOPPED));
        each.state = "stuck";
      }
      this.schedule();
    });
  }

  private hear(message: ToWorker): void {
    if (message.kind === "log") return this.surroundings.logger[message.level](message.text);
    if (message.kind === "warning") return this.client.calls.warnOnce(message.reason, message.text);
    if (message.kind === "closed") return this.end();
    if (message.kind === "failed") this.beginToStop(new FilaError(message.message, message.code, message.facts));
    if (message.kind === "tasks") this.receive(message);
    if (message.kind === "lost") {
      for (const token of message.tokens) this.interrupt(token, "its lease has ended; unless it was cancelled, another worker may get it");
    }
    this.schedule();
  }

  private receive(batch: Batch): void {
    const {count = 0, prefetch = 0, isOutdated = false, isAwaited = false} = this.taking ?? {};
    this.taking = undefined;
    this.reserve.add(batch, {count, prefetch}, now() - Math.max(sharedNow() - batch.at, 0));
    if (isOutdated) return this.giveBack(this.reserve.clear());
    if (count > prefetch) this.owesStart = batch.tasks.length > 0;
    if (isAwaited && now() < this.reserve.deadline) void this.beginSome();
  }

  private giveBack(tokens: string[]): void {
    if (tokens.length) this.send({kind: "settle", outcomes: tokens.map((token) => ({kind: "unbegun", token}))});
  }

  /** Through the event loop, so that timers and signals get their turn between handlers. */
  private schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    clock.soon(() => {
      this.isScheduled = false;
      if (this.phase !== "closing") this.step();
    });
  }

  /** It talks to the keeper before it begins handlers, because one may block. */
  private step(): void {
    if (this.phase === "stopping" || now() >= this.reserve.deadline) {
      this.giveBack(this.reserve.clear());
      if (this.taking) this.taking.isOutdated = true;
    }
    if (this.phase === "stopping") return this.closeIfIdle();
    if (this.reserve.length) void this.beginSome();
    if (!this.taking) this.take();
  }

  /**
   * If the event loop was too busy to begin the last tasks in time, it would be too late for the next ones as well. So
   * the worker then holds the loop for one dequeue, and begins its tasks in the same turn.
   */
  private take(): void {
    const isIdle = !this.reserve.length && this.running.size < this.concurrency, isAwaited = isIdle && this.owesStart;
    const wanted = this.hasBlocked ? {count: Number(isIdle), prefetch: 0} : this.reserve.wanted(this.running.size);
    if (!wanted.count) return;
    this.taking = {...wanted, isAwaited};
    const slowGroup = wanted.prefetch ? undefined : this.slowGroup.at(now()) ?? this.reserve.groups.withBacklog();
    this.send({kind: "take", ...wanted, slowGroup, answered: isAwaited ? sharedCells(1) : undefined});
  }

  /** A handler that does not wait for anything is settled before the next begins, because that one may block. */
  private async beginSome(): Promise<void> {
    const until = Math.min(now() + SLICE, this.reserve.deadline);
    await undefined;  // from a microtask, the next tick comes after all other microtasks
    for (let next; this.phase === "working" && this.running.size < this.concurrency && (next = this.reserve.next(now()));) {
      const began = now(), hadBlocked = this.hasBlocked;
      this.inNewContext(this.begin.bind(this, next));
      await new Promise<void>((resolve) => nextTick(resolve));
      this.hasBlocked = now() - began > BLOCKING;
      if (now() < until && !hadBlocked) continue;
      this.schedule();
      break;
    }
    if (this.reserve.length && !this.timers.reserve) this.watchReserve();
  }

  /** At once, because another handler may block the event loop next. */
  private settle(outcome: Outcome): void {
    this.send({kind: "settle", outcomes: [outcome]});
  }

  private watchReserve(): void {
    this.timers.reserve = after(Math.min(Math.max(this.reserve.deadline - now(), 0), 50), () => {
      this.timers.reserve = undefined;
      this.schedule();
    });
  }

  private closeIfIdle(): void {
    if (this.taking || [...this.running.values()].some((each) => each.state !== "stuck")) return;
    this.phase = "closing";
    this.send({kind: "close", patience: stopPatience(this.graceEnds - now())});
  }

  /** So that no handler sees what another has stored with AsyncLocalStorage.enterWith. */
  private inNewContext(action: () => void): void {
    this.context.runInAsyncScope(() => new AsyncResource("FilaTask").runInAsyncScope(action));
  }

  private begin({leased, since}: Waiting): void {
    const attempt = new Attempt(leased, this.surroundings), token = leased.lease_token;
    const running: Running = {attempt, token, began: now(), finishedBefore: this.finished, state: "running"};
    this.running.set(token, running);
    this.reserve.groups.began(attempt.group);
    this.slowGroup.began(attempt.group, running.began);
    this.owesStart = false;
    const limit = leased.time_limit && millisecondsIn(leased.time_limit);
    if (limit && limit < 2 ** 31) {
      running.timer = after(since + limit - now(), () => {
        running.hasTimedOut = true;
        this.interrupt(token, `it has timed out after ${limit / 1000} s`);
      });
    }
    runHandler(attempt, this.handler, this.client.hooks, this.surroundings.logger).then(
      (value) => this.finish(running, this.afterSuccess(running, value)),
      async (error) => {
        if (attempt.saving) await attempt.saving;
        this.finish(running, running.state === "running" ? attempt.failed(error) : afterEnd(running));
      });
  }

  /** The cluster accepts an ack after its lease too, until the task is leased again. */
  private afterSuccess(running: Running, value: unknown): Outcome | undefined {
    const {attempt, state, hasTimedOut} = running;
    const counts = state === "running" || (!attempt.mayKnowItsEnd && !hasTimedOut && this.phase !== "closing");
    return counts ? attempt.succeeded(value) : afterEnd(running);
  }

  private finish(running: Running, outcome?: Outcome): void {
    cancel(running.timer);
    this.running.delete(running.token);
    const group = running.attempt.group, ended = now(), time = ended - running.began;
    const setsPace = this.reserve.setsPace(group);
    this.reserve.groups.ended(group, time);
    this.slowGroup.ended(group, time, ended);
    this.schedule();
    if (outcome) {
      if (outcome.kind === "done" && time < SLOW) outcome.quickGroup = group;
      if (outcome.kind === "failed" && outcome.nack.whole_group && group) outcome.unbegun = this.reserve.remove((leased) => leased.group === group);
      this.settle(outcome);
    }
    const together = Math.min(this.running.size + ++this.finished - running.finishedBefore, this.concurrency);
    if (setsPace) this.reserve.finished(now() - running.began, together);  // last, because settling can take longer than a handler
  }

  /** The cluster has ended the attempt, and counted it. Its handler keeps its place until it returns. */
  private interrupt(token: string, why: string): void {
    this.settle({kind: "drop", token});
    this.schedule();
    const running = this.running.get(token);
    if (!running || running.state === "ended" || running.state === "stuck") return;
    running.state = "ended";
    cancel(running.timer);
    if (this.stuck < Infinity) running.timer = after(this.stuck, () => this.noteStuck(running));
    this.surroundings.logger.warn(`fila: task ${running.attempt.id} is aborted, because ${why}`);
    running.attempt.abort(new Error(why));
  }

  private noteStuck(running: Running): void {
    running.state = "stuck";
    this.surroundings.logger.warn(`fila: the handler of task ${running.attempt.id} goes on without its lease; it should end once task.signal aborts`);
    if ([...this.running.values()].filter((each) => each.state === "stuck").length === this.concurrency && this.phase === "working") {
      this.beginToStop(new WorkerStuck(`all ${this.concurrency} handlers are stuck, although their attempts have ended`));
    }
    this.schedule();
  }
}
limitArguments(Worker.prototype, {stop: 0});

/** What to report when a stopped handler's own outcome does not count: the task goes back, unless its lease is already over. */
function afterEnd({attempt, state}: Running): Outcome | undefined {
  return state === "hurried" ? attempt.returned(STOPPED) : undefined;
}

/** @internal Calls the handler inside the hooks. */
export async function runHandler(attempt: Attempt, handler: ResumableHandler<unknown, unknown>, hooks: readonly Hook[], logger: Logger): Promise<unknown> {
  const outer = hooks.filter((hook) => hook.aroundHandler);
  const inner = async () => {
    const value = await handler(attempt), next = attempt.takeNext();
    if (!outer.length) attempt.takeResult(value);  // otherwise the hooks can still change it
    if (next.length) await aroundEnqueue(hooks, logger, next, async () => undefined);
    return value;
  };
  attempt.readPayload();
  return around(outer.map((hook) => (next) => hook.aroundHandler?.(attempt, next)), inner);
}

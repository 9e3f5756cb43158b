// Takes a worker's tasks and keeps their leases. keeper_messages.ts says what it hears and answers.

import {writeSync} from "node:fs";
import {hostname} from "node:os";
import {setFlagsFromString} from "node:v8";
import {runInThisContext} from "node:vm";

import {Calls} from "./calls.js";
import {Cluster} from "./cluster.js";
import {durationOf, millisecondsIn} from "./encoding.js";
import {FilaError} from "./errors.js";
import {newId} from "./ids.js";
import {Batch, claim, isClaimed, KeeperSettings, Leased, Outcome, Report, sharedCells, sharedNow, Take, ToKeeper, ToWorker} from "./keeper_messages.js";
import {patienceOf, waitMost} from "./policy.js";
import {Lease, referenceTo, Settler} from "./settler.js";
import {now, sleep} from "./timers.js";
import {LIBRARY, Transport} from "./transport.js";
import {CALL_LEASES} from "./verdicts.js";

const WAIT = 10_000;  // at an empty queue
const HOST_BYTES = 117;  // with the pid, a worker's id has at most 128
const TICK = 100;
const REPORT_INTERVAL = 1000;

export class Keeper {
  private readonly calls: Calls;
  private readonly settler: Settler;
  private readonly leases = new Map<string, Lease>();  // by token, until they are settled
  private readonly reports = new Set<Lease>();  // whose progress is not sent yet
  private readonly unheard = new Map<string, number>();  // lost leases that the worker has not dropped, and since when
  private readonly outcomes: Outcome[] = [];
  private readonly stopping = new AbortController();
  private readonly identity: object;
  private readonly timer = setInterval(() => this.tick(), TICK);
  private lease = 0;  // the worker's own, or that of the last delivery
  private isExtending = false;
  private reportedAt = -Infinity;

  constructor(private readonly settings: KeeperSettings, cluster: Cluster, transport: Transport, private readonly tell: (message: ToWorker) => void) {
    const host = hostName();
    const logger = {
      warn: (text: string) => tell({kind: "log", level: "warn", text}),
      error: (text: string) => tell({kind: "log", level: "error", text}),
    };
    const warnOnce = (reason: string, text: string) => tell({kind: "warning", reason, text});
    this.calls = new Calls(cluster, transport, settings.timeout, logger, {patient: true, warnOnce});
    this.settler = new Settler(this.calls, settings.queue, this.leases, this.stopping.signal);
    this.identity = {
      worker_id: `${host}-${process.pid}`, worker_info: {host, library: LIBRARY},
      lease_duration: durationOf("lease", settings.lease ?? 0),
    };
  }

  hear(message: ToKeeper): void {
    if (message.kind === "take") void this.take(message);
    else if (message.kind === "settle") this.settle(message.outcomes);
    else if (message.kind === "progress") this.noteProgress(message.token, message.progress);
    else if (message.kind === "stop") this.stopping.abort();
    else void this.close(message.patience);
  }

  /** Those that arrive together share a call. */
  private settle(outcomes: Outcome[]): void {
    if (this.outcomes.length === 0) setImmediate(() => this.settler.add(this.outcomes.splice(0)));
    for (const outcome of outcomes) {
      this.unheard.delete(outcome.token);
      this.outcomes.push(outcome);
    }
  }

  private noteProgress(token: string, progress: Report): void {
    const lease = this.leases.get(token);
    if (lease) this.reports.add(Object.assign(lease, {progress}));
  }

  private async close(patience: number): Promise<void> {
    this.settler.add(this.outcomes.splice(0));
    const unconfirmed = await this.settler.finish(patience);
    const message = `it stopped before all its acks were confirmed; tasks that may run again: ${unconfirmed}`;
    if (unconfirmed) this.tell({kind: "failed", message, code: "UNAVAILABLE", facts: {maybeDone: true, temporary: true}});
    clearInterval(this.timer);
    this.tell({kind: "closed"});
  }

  private async take({count, prefetch, answered, slowGroup}: Take): Promise<void> {
    const signal = this.stopping.signal;
    let batch = this.hold([], now());
    this.settler.add(this.outcomes.splice(0));
    if (slowGroup !== undefined) await this.settler.afterQuickAcks(slowGroup);
    await this.settler.room();
    if (!signal.aborted) {
      const request = {...this.identity, max_tasks: count, prefetch: prefetch || undefined, request_id: newId()};
      try {
        batch = await this.dequeue(request, answered ? 0 : WAIT);
      } catch (error) {
        if (!signal.aborted) {
          const {message, code, reason, metadata} = error as FilaError;
          this.tell({kind: "failed", message, code, facts: {reason, metadata}});
          this.stopping.abort();
        } else if (this.calls.cluster.isReachable && !this.settler.isLate) {
          // The dequeue may have leased tasks. Repeating it shows which; if it leased none, this may lease some.
          const answer = await this.calls.call<{tasks: Leased[]}>("POST", this.path("dequeue"), request, {timeout: 2000}).catch(() => undefined);
          batch = this.hold(answer?.tasks ?? [], now());
        }
      }
    }
    this.tell({kind: "tasks", ...batch});
    if (!answered) return;
    Atomics.store(answered, 0, 1);
    Atomics.notify(answered, 0);
  }

  /** Repeats the request for as long as no node answers, because that returns the tasks of a lost answer. */
  private async dequeue(request: object, wait: number): Promise<Batch> {
    const signal = this.stopping.signal, began = now();
    let isDoubtful = false;
    for (;;) {
      try {
        const {tasks} = await this.calls.call<{tasks: Leased[]}>("POST", this.path("dequeue?payloads=text"),
          {...request, wait: durationOf("wait", wait)}, {signal, onDoubt: () => isDoubtful = true, hold: () => this.settler.afterLateAcks()});
        // Those of a lost answer may have little time left, so the next tick extends them.
        return this.hold(tasks, isDoubtful ? began : now());
      } catch (error) {
        if (signal.aborted || !(error as FilaError).temporary) throw error;
        this.calls.logger.warn(`fila: no tasks from queue ${this.settings.queue}: ${(error as Error).message}`);
        await sleep(TICK, signal);
      }
    }
  }

  private hold(tasks: Leased[], leasedAt: number): Batch {
    if (tasks.length) this.lease = this.settings.lease ?? millisecondsIn(tasks[0].lease_duration);
    const due = leasedAt + this.lease / 3, until = now() + this.lease, claims = sharedCells(tasks.length);
    const beginBy = now() + waitMost(patienceOf(tasks), this.settings.prefetch);
    tasks.forEach(({task_id: id, lease_token: token}, index) => this.leases.set(token, {id, token, claims, index, beginBy, due, until, isSettling: false}));
    return {tasks, claims, at: sharedNow()};
  }

  /** Returns those that have not begun. A worker whose event loop is blocked can't do that. */
  private takeBack(leases: Lease[]): void {
    this.settler.add(leases.filter(claim).map(({token}) => ({kind: "unbegun", token})));
  }

  private tick(): void {
    const time = now(), all = [...this.leases.values()];
    if (all.some((lease) => lease.beginBy <= time && !isClaimed(lease))) this.takeBack(all);
    this.lose(all.filter((lease) => lease.until <= time));
    this.checkWorker(time);
    if (this.isExtending) return;
    const due = new Set(all.filter((lease) => lease.until > time && lease.due <= time));
    if (this.reports.size && time - this.reportedAt >= REPORT_INTERVAL) {
      this.reportedAt = time;
      for (const lease of this.reports) if (this.leases.has(lease.token)) due.add(lease);
      this.reports.clear();
    }
    const leases = [...due], calls = [];
    while (leases.length) calls.push(this.extend(leases.splice(0, CALL_LEASES)));
    this.isExtending = true;
    void Promise.all(calls).then(() => this.isExtending = false);
  }

  private async extend(leases: Lease[]): Promise<void> {
    const began = now(), time = this.lease;
    try {
      const {results} = await this.calls.call<{results: {status: string}[]}>("POST", this.path("extend"),
        {...this.identity, lease_duration: durationOf("lease", time), leases: leases.map((lease) => referenceTo(lease, lease.progress))},
        {timeout: Math.min(time / 3, WAIT)});
      for (const lease of leases) Object.assign(lease, {due: began + time / 3, until: began + time});
      this.lose(leases.filter((_, at) => results[at].status !== "ACK_STATUS_OK"));
    } catch (error) {
      if (leases.some((lease) => this.leases.has(lease.token))) {
        this.calls.logger.warn(`fila: ${leases.length} leases were not extended: ${(error as Error).message}`);
      }
      await sleep(Math.min(this.lease / 10, REPORT_INTERVAL));
    }
  }

  /** One that is being settled may have ended by that. */
  private lose(leases: Lease[]): void {
    this.takeBack(leases);
    const tokens = leases.filter((lease) => this.leases.delete(lease.token) && !lease.isSettling).map((lease) => lease.token);
    for (const token of tokens) this.unheard.set(token, now());
    if (tokens.length) this.tell({kind: "lost", tokens});
  }

  /** Nothing else can end a process whose event loop is blocked for good. */
  private checkWorker(time: number): void {
    if (this.leases.size || !this.unheard.size || [...this.unheard.values()].some((since) => time - since < this.settings.stuck)) return;
    writeSync(2, `fila: the process ends, because a handler of queue ${this.settings.queue} still blocks the event loop ` +
      `${this.settings.stuck / 1000} s after its attempt has ended\n`);
    endProcess();
  }

  private path(verb: string): string {
    return `queues/${this.settings.queue}/tasks:${verb}`;
  }
}

/** In a form that nodes accept. The names of pods differ at their end, and those with a domain at their start. */
function hostName(): string {
  try {
    const letters = [...hostname().replace(/\p{Cc}/gu, "?")];
    while (Buffer.byteLength(letters.join("")) > HOST_BYTES) letters.splice(letters.length >> 1, 1);
    return letters.join("");
  } catch {
    return "unknown";
  }
}

/**
 * Linux drops the signals that process 1 of a container sends to itself, but not a real fault. A thread has no
 * process.abort(), so it asks V8 for a trap.
 */
function endProcess(): void {
  process.kill(process.pid, "SIGKILL");
  setFlagsFromString("--allow-natives-syntax");
  runInThisContext("%SystemBreak()");
}

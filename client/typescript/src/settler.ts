// Tells the cluster how attempts have ended. It repeats each call for as long as no node answers.

import {setMaxListeners} from "node:events";

import {Calls} from "./calls.js";
import {durationOf, forPeople} from "./encoding.js";
import {FilaError} from "./errors.js";
import {Nack, NEXT_REFUSED, Outcome, Report, Ticket} from "./keeper_messages.js";
import {afterRefusal, TIDY_UP} from "./policy.js";
import {after, cancel} from "./timers.js";
import {CALL_LEASES, CALLS_MOST, Result, Verdict, Verdicts} from "./verdicts.js";

const ACK_WAIT = 100;  // the longest that a dequeue waits for the acks of quick tasks
const UNSETTLED_MOST = 5000;
const REFUSED_DELAY = 10_000;

export interface Lease extends Ticket {
  id: string;
  token: string;
  beginBy: number;
  due: number;  // for its next extension
  until: number;
  isSettling: boolean;
  progress?: Report;
}

type Done = Extract<Outcome, {kind: "done"}>;

/** Enough to settle a task, also after the keeper has given up its lease. */
type Settled = Pick<Lease, "id" | "token">;

export function referenceTo(lease: Settled, progress?: Report): object {
  return {task_id: lease.id, lease_token: lease.token, progress};
}

export class Settler {
  private readonly verdicts: Verdicts;
  private open = 0;  // outcomes that are being sent
  private returns = 0;  // of groups or unbegun tasks, which later tasks must not overtake
  private waiters: (() => void)[] = [];
  private readonly unconfirmed = new Map<Settled, "done" | "failed">();  // verdicts that are not answered yet
  private readonly quickAcks = new Map<Settled, string>();  // those that are acks of quick tasks, with their groups
  private readonly givenUp = new AbortController();

  constructor(private readonly calls: Calls, private readonly queue: string, private readonly leases: Map<string, Lease>,
              private readonly stopping: AbortSignal) {
    stopping.addEventListener("abort", () => this.changed());
    setMaxListeners(2 * CALLS_MOST, this.givenUp.signal);
    setMaxListeners(0, stopping);  // one for each task that waits for its turn at a full queue
    this.verdicts = new Verdicts(calls, queue, {givenUp: this.givenUp.signal, stopping});
  }

  add(outcomes: Outcome[]): void {
    const unbegun: Lease[] = [];
    for (const outcome of outcomes) {
      const [lease] = this.claim([outcome.token]);
      if (outcome.kind === "done") this.addSuccess({id: outcome.id, token: outcome.token}, outcome);
      else if (outcome.kind === "failed") this.addFailure(lease, outcome);
      else if (!lease) continue;
      else if (outcome.kind === "unbegun") unbegun.push(lease);
      else this.leases.delete(lease.token);
    }
    if (unbegun.length) this.trackReturn(this.giveBack(unbegun));
    this.verdicts.flush();
  }

  /** Until the worker may take more tasks. */
  async room(): Promise<void> {
    while (!this.stopping.aborted && (this.returns || this.open >= UNSETTLED_MOST)) await this.change();
  }

  /** An ack is on its way although its lease may be over. It counts only if no dequeue overtakes it. */
  get isLate(): boolean {
    for (const [{token}, kind] of this.unconfirmed) if (kind === "done" && !this.leases.has(token)) return true;
    return false;
  }

  async afterLateAcks(): Promise<void> {
    while (!this.stopping.aborted && this.isLate) await this.change();
  }

  /** Until the node knows of the other groups' quick tasks that are done by now (slow_group.ts). */
  async afterQuickAcks(slowGroup: string): Promise<void> {
    let awaited = [...this.quickAcks].flatMap(([lease, group]) => group === slowGroup ? [] : [lease]);
    if (!awaited.length) return;
    const timer = after(ACK_WAIT, () => {
      awaited = [];
      this.changed();
    });
    while (!this.stopping.aborted && awaited.some((lease) => this.quickAcks.has(lease))) await this.change();
    cancel(timer);
  }

  /**
   * Until all is settled, but no longer than `patience`. A verdict can outlast its lease, which a restarted cluster keeps for a
   * while. Returns how many acks no node has confirmed.
   */
  async finish(patience: number): Promise<number> {
    const giveUp = () => {
      this.calls.logger.warn(`fila: no node has answered, so tasks of queue ${this.queue} may stay leased`);
      this.givenUp.abort();
    };
    const timer = after(patience, giveUp);
    while (this.unconfirmed.size && this.open) await this.change();
    const tidyUp = after(TIDY_UP, giveUp);
    while (this.open) await this.change();
    cancel(timer);
    cancel(tidyUp);
    return [...this.unconfirmed.values()].filter((kind) => kind === "done").length;
  }

  private claim(tokens: string[]): Lease[] {
    return tokens.flatMap((token) => this.leases.get(token) ?? []).map((lease) => Object.assign(lease, {isSettling: true}));
  }

  private addSuccess(lease: Settled, outcome: Done): void {
    this.unconfirmed.set(lease, "done");
    if (outcome.next.length) return this.track(this.complete(lease, outcome));
    if (outcome.quickGroup !== undefined) this.quickAcks.set(lease, outcome.quickGroup);
    this.track(this.update([lease], {verb: "ack", leases: [{...referenceTo(lease), ...outcome.result}]}));
  }

  /** The group's other tasks go back after its snooze, or this worker would get them again. */
  private addFailure(lease: Lease | undefined, {nack, progress, unbegun}: Extract<Outcome, {kind: "failed"}>): void {
    if (lease) this.unconfirmed.set(lease, "failed");
    const waiting = this.claim(unbegun);
    const send = async () => {
      if (lease) await this.nack(lease, nack, progress);
      await this.giveBack(waiting);
    };
    if (nack.whole_group) this.trackReturn(send());
    else this.track(send());
  }

  private trackReturn(sending: Promise<void>): void {
    this.returns++;
    this.track(sending.finally(() => this.returns--));
  }

  private track(sending: Promise<unknown>): void {
    this.open++;
    void sending.then(() => {
      this.open--;
      this.changed();
    });
  }

  private change(): Promise<void> {
    return new Promise((resolve) => this.waiters.push(resolve));
  }

  private changed(): void {
    for (const wake of this.waiters.splice(0)) wake();
  }

  private async giveBack(leases: Settled[]): Promise<void> {
    for (let first = 0; first < leases.length; first += CALL_LEASES) {
      const part = leases.slice(first, first + CALL_LEASES);
      await this.update(part, {verb: "nack", leases: part.map((lease) => referenceTo(lease)), options: {not_begun: true}});
    }
  }

  private async nack(lease: Settled, nack: Nack, progress?: Report): Promise<void> {
    const [result] = await this.update([lease], {verb: "nack", leases: [referenceTo(lease, progress)], options: nack});
    if (result?.dead) this.calls.logger.error(`fila: task ${lease.id} failed for good, and is now a dead letter`);
  }

  /** While the next tasks are refused, for example because their queue is full, this one waits with its lease. */
  private async complete(lease: Settled, {result, next, progress}: Done): Promise<void> {
    const verdict: Verdict = {verb: "complete", leases: [{...referenceTo(lease), ...result}], options: {follow_ups: next}};
    for (;;) {
      try {
        return this.ended([lease], await this.verdicts.send(verdict));
      } catch (caught) {
        if (this.givenUp.signal.aborted) return;
        const error = caught as FilaError, reason = forPeople(NEXT_REFUSED + error.message, 1000);
        const step = afterRefusal(error, this.stopping.aborted);
        this.calls.logger[step === "reject" ? "error" : "warn"](`fila: task ${lease.id} was handled, but ${reason}`);
        if (step === "reject") return this.nack(lease, {reason, reject: true}, progress);
        if (step === "retry") return this.nack(lease, {reason, delay: durationOf("delay", REFUSED_DELAY)}, progress);
        if (step === "return") return this.giveBack([lease]);
        if (error.code === "RESOURCE_EXHAUSTED" && !this.leases.has(lease.token)) return this.ended([lease], []);
      }
    }
  }

  /** Returns no results if it has failed for good. */
  private async update(leases: Settled[], verdict: Verdict): Promise<Result[]> {
    let results: Result[] = [];
    for (;;) {
      try {
        results = await this.verdicts.send(verdict);
        break;
      } catch (error) {
        if (this.givenUp.signal.aborted) return [];
        const {message, temporary} = error as FilaError;
        if (temporary) continue;
        const which = leases.length === 1 ? `task ${leases[0].id} of queue ${this.queue} stays` : `${leases.length} tasks of queue ${this.queue} stay`;
        this.calls.logger.error(`fila: ${which} leased: ${message}`);
        break;
      }
    }
    this.ended(leases, results);
    return results;
  }

  private ended(leases: Settled[], results: Result[]): void {
    leases.forEach((lease, at) => {
      this.leases.delete(lease.token);
      this.unconfirmed.delete(lease);
      this.quickAcks.delete(lease);
      if (!results[at] || ["ACK_STATUS_OK", "ACK_STATUS_ALREADY_DONE"].includes(results[at].status)) return;
      this.calls.logger.warn(`fila: the lease of task ${lease.id} had ended; unless it was cancelled, another worker may get it`);
    });
  }
}

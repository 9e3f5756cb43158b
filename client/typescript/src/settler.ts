// Tells the cluster how attempts have ended. It repeats each call for as long as no node answers.

import {setMaxListeners} from "node:events";

import {Calls} from "./calls.js";
import {durationOf, forPeople} from "./encoding.js";
import {FilaError} from "./errors.js";
import {Nack, NEXT_REFUSED, Outcome, Report, Ticket} from "./keeper_messages.js";
import {afterRefusal, TIDY_UP} from "./policy.js";
import {after, cancel} from "./timers.js";

export const CALL_LEASES = 1000;
const ACK_CALLS = 2;  // at the same time; more would only be smaller
const ACK_CHARACTERS = 512 << 10;
const ACK_WAIT = 100;  // the longest that a dequeue waits for the acks of quick tasks
const OTHER_CALLS = 16;  // each takes a connection
const UNSETTLED_MOST = 5000;
const CALL_TIMEOUT = 5000;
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

interface Result {
  status: string;
  dead?: boolean;
}

type Done = Extract<Outcome, {kind: "done"}>;

/** Enough to settle a task, also after the keeper has given up its lease. */
type Settled = Pick<Lease, "id" | "token">;

export function referenceTo(lease: Settled, progress?: Report): object {
  return {task_id: lease.id, lease_token: lease.token, progress};
}

export class Settler {
  private readonly acks: {lease: Settled; result: Record<string, string>}[] = [];
  private readonly others: (() => Promise<void>)[] = [];
  private ackCalls = 0;
  private otherCalls = 0;
  private returns = 0;  // of groups or unbegun tasks, which later tasks must not overtake
  private waiters: (() => void)[] = [];
  private readonly unconfirmed = new Map<Settled, "done" | "failed">();  // verdicts that are not answered yet
  private readonly quickAcks = new Map<Settled, string>();  // those that are acks of quick tasks, with their groups
  private readonly givenUp = new AbortController();

  constructor(private readonly calls: Calls, private readonly queue: string, private readonly leases: Map<string, Lease>,
              private readonly stopping: AbortSignal) {
    stopping.addEventListener("abort", () => this.changed());
    setMaxListeners(2 * (ACK_CALLS + OTHER_CALLS), this.givenUp.signal);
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
    if (unbegun.length) this.addReturn(() => this.giveBack(unbegun));
    while (this.ackCalls < ACK_CALLS && this.acks.length) void this.sendAcks();
    while (this.otherCalls < OTHER_CALLS && this.others.length) void this.sendOthers();
  }

  /** Until the worker may take more tasks. */
  async room(): Promise<void> {
    while (!this.stopping.aborted && (this.returns || this.acks.length + this.others.length >= UNSETTLED_MOST)) await this.change();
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
    while (this.unconfirmed.size && (this.ackCalls || this.otherCalls)) await this.change();
    const tidyUp = after(TIDY_UP, giveUp);
    while (this.ackCalls || this.otherCalls) await this.change();
    cancel(timer);
    cancel(tidyUp);
    return [...this.unconfirmed.values()].filter((kind) => kind === "done").length;
  }

  private claim(tokens: string[]): Lease[] {
    return tokens.flatMap((token) => this.leases.get(token) ?? []).map((lease) => Object.assign(lease, {isSettling: true}));
  }

  private addSuccess(lease: Settled, outcome: Done): void {
    this.unconfirmed.set(lease, "done");
    if (outcome.next.length) return void this.others.push(() => this.complete(lease, outcome));
    this.acks.push({lease, result: outcome.result});
    if (outcome.quickGroup !== undefined) this.quickAcks.set(lease, outcome.quickGroup);
  }

  /** The group's other tasks go back after its snooze, or this worker would get them again. */
  private addFailure(lease: Lease | undefined, {nack, progress, unbegun}: Extract<Outcome, {kind: "failed"}>): void {
    if (lease) this.unconfirmed.set(lease, "failed");
    const waiting = this.claim(unbegun);
    const send = async () => {
      if (lease) await this.nack(lease, nack, progress);
      await this.giveBack(waiting);
    };
    if (nack.whole_group) this.addReturn(send);
    else this.others.push(send);
  }

  private addReturn(send: () => Promise<void>): void {
    this.returns++;
    this.others.push(() => send().finally(() => this.returns--));
  }

  private change(): Promise<void> {
    return new Promise((resolve) => this.waiters.push(resolve));
  }

  private changed(): void {
    for (const wake of this.waiters.splice(0)) wake();
  }

  private async sendAcks(): Promise<void> {
    this.ackCalls++;
    while (this.acks.length) {
      let count = 0;
      for (let size = 0; count < Math.min(this.acks.length, CALL_LEASES) && size < ACK_CHARACTERS; count++) {
        size += Object.values(this.acks[count].result)[0].length;
      }
      const batch = this.acks.splice(0, count);
      await this.update("ack", batch.map((each) => each.lease), {leases: batch.map((each) => ({...referenceTo(each.lease), ...each.result}))});
      this.changed();
    }
    this.ackCalls--;
  }

  private async sendOthers(): Promise<void> {
    this.otherCalls++;
    for (let send; (send = this.others.shift()); this.changed()) await send();
    this.otherCalls--;
  }

  private async giveBack(leases: Settled[]): Promise<void> {
    for (let first = 0; first < leases.length; first += CALL_LEASES) {
      const part = leases.slice(first, first + CALL_LEASES);
      await this.update("nack", part, {leases: part.map((lease) => referenceTo(lease)), not_begun: true});
    }
  }

  private async nack(lease: Settled, nack: Nack, progress?: Report): Promise<void> {
    const [result] = await this.update("nack", [lease], {...nack, leases: [referenceTo(lease, progress)]});
    if (result?.dead) this.calls.logger.error(`fila: task ${lease.id} failed for good, and is now a dead letter`);
  }

  /** While the next tasks are refused, for example because their queue is full, this one waits with its lease. */
  private async complete(lease: Settled, {result, next, progress}: Done): Promise<void> {
    const request = {lease: {...referenceTo(lease), ...result}, follow_ups: next};
    for (;;) {
      try {
        return this.ended([lease], [await this.call<Result>("complete", request)]);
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
  private async update(verb: string, leases: Settled[], request: Partial<Nack> & {leases: object[]; not_begun?: boolean}): Promise<Result[]> {
    let results: Result[] = [];
    for (;;) {
      try {
        ({results} = await this.call<{results: Result[]}>(verb, request));
        break;
      } catch (error) {
        if (this.givenUp.signal.aborted) return [];
        const {message, temporary} = error as FilaError;
        if (temporary) continue;
        this.calls.logger.error(`fila: ${leases.length} tasks of queue ${this.queue} stay leased: ${message}`);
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

  private call<Response>(verb: string, request: object): Promise<Response> {
    return this.calls.call("POST", `queues/${this.queue}/tasks:${verb}`, request, {timeout: CALL_TIMEOUT, signal: this.givenUp.signal});
  }
}

// Lets the small batches of different queues share a request, whose tasks name their own queues.
//
// While two requests are under way, further batches gather for the next one. A request counts for a few milliseconds at
// most, so neither a distant cluster nor a queue that refuses its tasks holds the others up for longer. Only one try is
// shared. What that leaves open, each queue sends by itself.

import {BATCH_CHARACTERS} from "./batch_limit.js";
import type {Calls} from "./calls.js";
import type {FilaError, Status} from "./errors.js";
import type {Message} from "./tasks.js";
import {after, cancel, clock} from "./timers.js";

export const BATCH_TASKS = 1000;
export const SHARE_CHARACTERS = 16 << 10;  // a larger batch would slow the others down
const REQUESTS = 2;
const GATHER_MOST = 4;

/** An EnqueueResult of the API. */
export interface Result {
  receipt?: {task_id: string; duplicate: boolean; first_state?: string; warning?: {reason: string}};
  error?: Status;
}

/** One queue's batch. */
export interface Share {
  readonly queue: string;
  readonly count: number;
  readonly characters: number;
  readonly timeout: number;
  /** Called before the try, and returns the tasks that are still wanted. */
  onTry(): Message[];
  onDoubt(): void;
  onFailure(error: FilaError): void;
  /** Gets one result for each task of the try. */
  onSharedResults(results: Result[]): void;
  /** Sends the tasks that are still open in a request of their own, if there are any. Never rejects. */
  sendRest(): Promise<void> | undefined;
}

export class Sharing {
  private readonly waiting: {share: Share; resolve(rest?: Promise<void>): void}[] = [];
  private requests = 0;
  private isScheduled = false;

  constructor(private readonly calls: Calls) {}

  /** Ends with the share's sendRest. */
  send(share: Share): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push({share, resolve});
      this.schedule();
    });
  }

  private schedule(): void {
    if (this.isScheduled || !this.waiting.length || this.requests >= REQUESTS) return;
    this.isScheduled = true;
    clock.soon(() => {
      this.isScheduled = false;
      while (this.waiting.length) void this.sendNext();
    });
  }

  private async sendNext(): Promise<void> {
    let tasks = 0, characters = 0, isCounted = true;
    const surplus = this.waiting.findIndex(({share}) => (tasks += share.count) > BATCH_TASKS || (characters += share.characters) > BATCH_CHARACTERS);
    const together = this.waiting.splice(0, surplus < 0 ? Infinity : surplus);
    const release = () => {
      if (isCounted) this.requests--;
      isCounted = false;
      this.schedule();
    };
    const timer = after(GATHER_MOST, release);
    this.requests++;
    if (together.length > 1) await this.tryTogether(together.map(({share}) => share));
    const rests = together.map(({share}) => share.sendRest());
    together.forEach(({resolve}, at) => resolve(rests[at]));
    if (together.length === 1) await rests[0];
    cancel(timer);
    release();
  }

  private async tryTogether(shares: Share[]): Promise<void> {
    let sent: Message[][] = [];
    const answer = await this.calls.call<{results: Result[]}>("POST", "queues/-/tasks:batch", undefined, {
      timeout: Math.max(...shares.map((share) => share.timeout)),
      onTry: () => {
        sent = shares.map((share) => share.onTry().map((message) => ({queue: share.queue, ...message})));
        return requestFor(sent.flat());
      },
      onDoubt: () => shares.forEach((share) => share.onDoubt()),
      onFailure: (error) => shares.forEach((share) => share.onFailure(error)),
      endsWith: () => true,
    }).catch(() => undefined);
    let first = 0;
    if (answer) shares.forEach((share, at) => share.onSharedResults(answer.results.slice(first, first += sent[at].length)));
  }
}

/** For the next try of a batch. */
export function requestFor(tasks: Message[]): object {
  if (!tasks.length) throw new Error("all its callers have given up");
  return {tasks};
}

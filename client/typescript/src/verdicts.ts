// Sends the verdicts on a queue's tasks: acks, nacks, checkpoints and completions. Those that come while calls are under
// way share the next one, as the parts of a Settle. Each caller gets the answer or the error of a call of its own.

import {Calls, final, pauseAfter, pauses} from "./calls.js";
import {charactersOf} from "./encoding.js";
import {errorOf, FilaError, Status} from "./errors.js";
import type {FollowUp} from "./keeper_messages.js";
import {clock, now, sleep} from "./timers.js";
import {Turns} from "./turns.js";

export const CALL_LEASES = 1000;
export const CALLS_MOST = 18;  // each takes a connection
const CALL_FOLLOW_UPS = 1000;
const CALL_CHARACTERS = 512 << 10;
const CALL_TIMEOUT = 5000;
const CALLS_WITH_ROOM = 2;  // at the same time; more would only be smaller. A full call gains nothing by waiting
const ASKING_FOR_ROOM = 16;  // in one full queue or group; each refusal costs the nodes a write

/** A request of the call with that name. `options` are its fields beside the leases. */
export type Verdict =
  {verb: "ack" | "nack" | "extend"; leases: object[]; options?: object} |
  {verb: "complete"; leases: [object]; options: {follow_ups: FollowUp[]}};

/** For one lease. */
export interface Result {
  status: string;
  dead?: boolean;
}

type Reply = Result & {results: Result[]};
type PartReply = Partial<Record<Verdict["verb"], Reply>> & {error?: Status};

interface Waiting {
  verdict: Verdict;
  key: unknown;  // verdicts with the same one differ only in their leases
  characters: number;
  goesAlone: boolean;
  /** An error here is a refusal for now. */
  resolve(answer: Result[] | FilaError): void;
  reject(error: unknown): void;
}

/** Verdicts with the same key. */
type Part = Waiting[];

export class Verdicts {
  private waiting: Waiting[] = [];
  private readonly calling = {full: 0, withRoom: 0};
  private readonly crowds = new Map<string, {turns: Turns; size: number}>();  // by the queue or group that has no room
  private isScheduled = false;

  /** `signal` ends all calls. */
  constructor(private readonly calls: Calls, private readonly queue: string, private readonly signal?: AbortSignal) {}

  /** Returns one result per lease. It leaves in the next turn of the event loop, and is repeated for a few seconds. */
  async send(verdict: Verdict): Promise<Result[]> {
    const answer = await this.tryOnce(verdict);
    if (Array.isArray(answer)) return answer;
    const refusedAt = now(), repeat = () => this.repeat(verdict, answer, refusedAt);
    return lacksRoom(verdict, answer) ? this.inTurn(placeOf(verdict, answer), repeat) : repeat();
  }

  /** Sends what waits now, as far as the calls under way allow. */
  flush(): void {
    while (this.waiting.length && this.calling.full + this.calling.withRoom < CALLS_MOST) {
      const {count, isFull} = nextCall(this.waiting), kind = isFull ? "full" : "withRoom";
      if (!isFull && this.calling.withRoom === CALLS_WITH_ROOM) return;
      this.calling[kind]++;
      void this.call(partsOf(this.waiting.splice(0, count))).then(() => {
        this.calling[kind]--;
        this.schedule();
      });
    }
  }

  private schedule(): void {
    if (this.isScheduled || !this.waiting.length) return;
    this.isScheduled = true;
    clock.soon(() => {
      this.isScheduled = false;
      this.flush();
    });
  }

  private tryOnce(verdict: Verdict): Promise<Result[] | FilaError> {
    const {verb, leases, options} = verdict, key = verb === "complete" ? verdict : verb + JSON.stringify(options);
    return new Promise((resolve, reject) => {
      this.waiting.push({verdict, key, characters: charactersOf(leases) + charactersOf(options), goesAlone: false, resolve, reject});
      this.schedule();
    });
  }

  private async repeat(verdict: Verdict, refusal: FilaError, refusedAt: number): Promise<Result[]> {
    const began = now(), nextPause = pauses();
    for (;;) {
      await sleep(refusedAt + pauseAfter(refusal, nextPause()) - now());
      const answer = await this.tryOnce(verdict);
      if (Array.isArray(answer)) return answer;
      [refusal, refusedAt] = [answer, now()];
      if (refusedAt > began + CALL_TIMEOUT) throw final(refusal, refusal.maybeDone, refusedAt - began);
    }
  }

  private async inTurn(place: string, run: () => Promise<Result[]>): Promise<Result[]> {
    const crowd = this.crowds.get(place) ?? {turns: new Turns(ASKING_FOR_ROOM), size: 0};
    this.crowds.set(place, crowd);
    crowd.size++;
    await crowd.turns.begin(Infinity);
    try {
      return await run();
    } finally {
      crowd.turns.end();
      if (--crowd.size === 0) this.crowds.delete(place);
    }
  }

  /** Never rejects. */
  private async call(parts: Part[]): Promise<void> {
    const {verdict} = parts[0][0], isPlain = parts.length === 1;
    const request = isPlain ? requestOf(parts[0]) : {parts: parts.map((part) => ({[part[0].verdict.verb]: requestOf(part)}))};
    let maybeDone = false, roomRefusal: FilaError | undefined;
    try {
      const reply = await this.calls.call<Reply & {results: PartReply[]}>("POST", `queues/${this.queue}/tasks:${isPlain ? verdict.verb : "settle"}`, request, {
        timeout: CALL_TIMEOUT, signal: this.signal, onDoubt: () => maybeDone = true,
        endsWith: (error) => isPlain && lacksRoom(verdict, error) && Boolean(roomRefusal = error),  // its wait must hold up no other verdict
      });
      parts.forEach((part, at) => this.answer(part, isPlain ? {[verdict.verb]: reply} : reply.results[at], maybeDone));
    } catch (error) {
      const isForGood = error instanceof FilaError && !error.temporary, all = parts.flat();
      if (roomRefusal) all[0].resolve(roomRefusal);
      else if (isForGood && all.length > 1) this.separate(all);
      else for (const each of all) each.reject(error);
    }
  }

  private answer(part: Part, reply: PartReply | undefined, maybeDone: boolean): void {
    const {verb} = part[0].verdict, own = reply?.[verb];
    if (own) {
      let first = 0;
      for (const each of part) each.resolve(verb === "complete" ? [own] : own.results.slice(first, first += each.verdict.leases.length));
      return;
    }
    const error = errorOf(reply?.error ?? {code: 2, message: "the node's answer has no result"});
    if (error.temporary) for (const each of part) each.resolve(error);
    // A call of its own finds out which verdict is at fault, and tries a renewed token.
    else if (part.length > 1 || error.code === "PERMISSION_DENIED") this.separate(part);
    else part[0].reject(final(error, maybeDone, 0));
  }

  private separate(refused: Waiting[]): void {
    for (const each of refused) each.goesAlone = true;
    this.waiting = refused.concat(this.waiting);
  }
}

const followUpsOf = (verdict: Verdict): FollowUp[] => verdict.verb === "complete" ? verdict.options.follow_ups : [];
const lacksRoom = ({verb}: Verdict, error: FilaError): boolean => verb === "complete" && error.temporary && error.code === "RESOURCE_EXHAUSTED";

/** A refusal names no queue, so all those of the follow-ups stand for the full one. */
const placeOf = (verdict: Verdict, refusal: FilaError): string => `${[...new Set(followUpsOf(verdict).map((each) => each.queue))]} ${refusal.metadata.group}`;

/** How many of these fit into one call: at least one. */
function nextCall(waiting: Waiting[]): {count: number; isFull: boolean} {
  let count = 0, leases = 0, followUps = 0, characters = 0;
  for (const each of waiting) {
    leases += each.verdict.leases.length;
    followUps += followUpsOf(each.verdict).length;
    characters += each.characters;
    if (each.goesAlone || leases > CALL_LEASES || followUps > CALL_FOLLOW_UPS || characters > CALL_CHARACTERS) {
      return {count: Math.max(count, 1), isFull: true};
    }
    count++;
  }
  return {count, isFull: false};
}

function partsOf(batch: Waiting[]): Part[] {
  const parts = new Map<unknown, Part>();
  for (const each of batch) if (!parts.get(each.key)?.push(each)) parts.set(each.key, [each]);
  return [...parts.values()];
}

function requestOf(part: Part): object {
  const {verb, leases, options} = part[0].verdict;
  return verb === "complete" ? {lease: leases[0], ...options} : {leases: part.flatMap((each) => each.verdict.leases), ...options};
}

// Sends the verdicts on a queue's tasks: acks, nacks, checkpoints and completions. Those that come while calls are under
// way share the next one, as the parts of a Settle. Each caller gets the answer or the error of a call of its own.
//
// Small and large verdicts have a line each, so that no small one waits for the upload of large ones. Plain acks wait for
// the calls ahead. The others wait only a few milliseconds, up to LINE_CALLS calls, so a distant cluster costs them no
// second round trip.

import {Calls, final, pauseAfter, pauses} from "./calls.js";
import {charactersOf} from "./encoding.js";
import {errorOf, FilaError, Status} from "./errors.js";
import type {FollowUp} from "./keeper_messages.js";
import {after, cancel, clock, now, sleep} from "./timers.js";
import {Turns} from "./turns.js";

export const CALL_LEASES = 1000;
const LINE_CALLS = 14;  // each takes a connection, and one of the 32 turns for changes
export const CALLS_MOST = 2 * LINE_CALLS;
const CALL_FOLLOW_UPS = 1000;
const CALL_CHARACTERS = 512 << 10;
const CALL_TIMEOUT = 5000;
const CALLS_WITH_ROOM = 2;  // so many hold their line back; more would only be smaller. A full call gains nothing by waiting
const HOLD_BACK_MOST = 4;
const SMALL_CHARACTERS = 1 << 10;  // per lease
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
  line: Line;
  isPlainAck: boolean;
  goesAlone: boolean;
  /** An error here is a refusal for now. */
  resolve(answer: Result[] | FilaError): void;
  reject(error: unknown): void;
}

/** Verdicts with the same key. */
type Part = Waiting[];

/** Verdicts that can share calls, and how many of their calls are under way. */
class Line {
  waiting: Waiting[] = [];
  calls = 0;
  withRoom = 0;  // of those
  recent = 0;  // of those with room, begun within HOLD_BACK_MOST

  get isHeldBack(): boolean {
    return this.recent >= CALLS_WITH_ROOM || (this.withRoom >= CALLS_WITH_ROOM && this.waiting.every((each) => each.isPlainAck));
  }
}

interface Signals {
  /** Ends all calls. */
  givenUp?: AbortSignal;
  /** Ends the waits for room in a queue, after one more try. */
  stopping?: AbortSignal;
}

export class Verdicts {
  private readonly small = new Line();
  private readonly large = new Line();
  private readonly crowds = new Map<string, {turns: Turns; size: number}>();  // by the queue or group that has no room
  private isScheduled = false;

  constructor(private readonly calls: Calls, private readonly queue: string, private readonly signals: Signals = {}) {}

  /** Returns one result per lease. It leaves in the next turn of the event loop, and is repeated for a few seconds. */
  async send(verdict: Verdict): Promise<Result[]> {
    const answer = await this.tryOnce(verdict);
    if (Array.isArray(answer)) return answer;
    const refusedAt = now(), repeat = () => this.repeat(verdict, answer, refusedAt);
    return lacksRoom(verdict, answer) ? this.inTurn(placeOf(verdict, answer), repeat) : repeat();
  }

  /** Sends what waits now, as far as the calls under way allow. */
  flush(): void {
    for (const line of [this.small, this.large]) {
      while (line.waiting.length && line.calls < LINE_CALLS) {
        const {count, isFull} = nextCall(line.waiting);
        if (!isFull && line.isHeldBack) break;
        void this.callFrom(line, partsOf(line.waiting.splice(0, count)), isFull ? 0 : 1);
      }
    }
  }

  /** Counts the call while it is under way. `withRoom` is 1 or 0. */
  private async callFrom(line: Line, parts: Part[], withRoom: number): Promise<void> {
    let recent = withRoom;
    const age = () => {
      line.recent -= recent;
      recent = 0;
      this.schedule();
    };
    const timer = after(HOLD_BACK_MOST, age);
    line.calls++;
    line.withRoom += withRoom;
    line.recent += recent;
    await this.call(parts);
    line.calls--;
    line.withRoom -= withRoom;
    cancel(timer);
    age();
  }

  private schedule(): void {
    if (this.isScheduled || !(this.small.waiting.length || this.large.waiting.length)) return;
    this.isScheduled = true;
    clock.soon(() => {
      this.isScheduled = false;
      this.flush();
    });
  }

  private tryOnce(verdict: Verdict): Promise<Result[] | FilaError> {
    const {verb, leases, options} = verdict, key = verb === "complete" ? verdict : verb + JSON.stringify(options);
    const characters = charactersOf(leases) + charactersOf(options), isSmall = characters <= SMALL_CHARACTERS * leases.length;
    const line = isSmall ? this.small : this.large;
    return new Promise((resolve, reject) => {
      line.waiting.push({verdict, key, characters, line, isPlainAck: isSmall && verb === "ack", goesAlone: false, resolve, reject});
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
      const isOver = this.signals.stopping?.aborted && lacksRoom(verdict, refusal) && refusal.reason !== "OVERLOADED";
      if (isOver || refusedAt > began + CALL_TIMEOUT) throw final(refusal, refusal.maybeDone, refusedAt - began);
    }
  }

  private async inTurn(place: string, run: () => Promise<Result[]>): Promise<Result[]> {
    const crowd = this.crowds.get(place) ?? {turns: new Turns(ASKING_FOR_ROOM), size: 0};
    this.crowds.set(place, crowd);
    crowd.size++;
    const hasTurn = await crowd.turns.begin(Infinity, this.signals.stopping).then(() => true, () => false);  // at a stop, all go at once
    try {
      return await run();
    } finally {
      if (hasTurn) crowd.turns.end();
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
        timeout: CALL_TIMEOUT, signal: this.signals.givenUp, onDoubt: () => maybeDone = true,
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
    refused[0].line.waiting.unshift(...refused);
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

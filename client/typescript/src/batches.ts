// Adds tasks in batches. Each queue has one request under way, and the tasks that come meanwhile share the next one.
// So they keep their order, and a full queue holds up no other. Each caller has its own deadline and its own errors.
// The small batches of several queues can share their first try (sharing.ts).
//
// A queue's line is sent in rounds. Tasks that are refused for now come first in the next round, but the tasks behind
// them are sent too, because those may fit. A full group sits out the rounds for a while, so it holds up no other.

import {BATCH_CHARACTERS, BatchLimit} from "./batch_limit.js";
import {Calls, final, timeForRepeats} from "./calls.js";
import {charactersOf, wordIn} from "./encoding.js";
import {Code, errorOf, FilaError, invalid, unavailable} from "./errors.js";
import {FIRST_REQUEST, newId} from "./ids.js";
import {BATCH_TASKS, requestFor, Result, Share, SHARE_CHARACTERS, Sharing} from "./sharing.js";
import {Message, messageOf, NewTask, Receipt, State} from "./tasks.js";
import {after, cancel, deadline, jitter, nextTurn, now} from "./timers.js";

const REFUSED_PAUSE = 200;
const LATE_TIMEOUT = 1000;  // for tasks whose time has passed while the event loop was blocked
// One task can be the reason why a whole request gets these, for example from a proxy.
const CAUSED_BY_A_TASK: Code[] = ["INVALID_ARGUMENT", "PERMISSION_DENIED", "FAILED_PRECONDITION", "RESOURCE_EXHAUSTED"];

type Outcome = Receipt | Error;

interface Entry {
  message: Message;
  hasNewId: boolean;
  characters: number;
  outcome?: Outcome;
}

interface Waiting {
  entry: Entry;
  caller: {since: number; open: number; end(): void; onFullGroups?(entries: Entry[]): void};
  isUnderWay: boolean;
  maybeDone: boolean;
  failure?: FilaError;  // of its last try
}

/** What the lines of a client have in common. */
interface Common {
  readonly calls: Calls;
  readonly lines: Map<string, Line>;  // by queue, while its calls are under way
  readonly sharing: Sharing;
  readonly limit: BatchLimit;
}

export class Batches {
  private readonly common: Common;

  constructor(private readonly calls: Calls) {
    this.common = {calls, lines: new Map(), sharing: new Sharing(calls), limit: new BatchLimit()};
  }

  async add(task: NewTask): Promise<Receipt> {
    const entry = entryOf(task);
    await this.lineOf(task.queue).add([entry]);
    if (!isReceipt(entry.outcome)) throw entry.outcome;
    return entry.outcome;
  }

  async addMany(tasks: readonly NewTask[]): Promise<Outcome[]> {
    const queues = new Map<string, Entry[]>(), requestId = newId();
    const entries = tasks.map((task) => {
      try {
        const entry = entryOf(task, requestId);
        if (!queues.get(task.queue)?.push(entry)) queues.set(task.queue, [entry]);
        return entry;
      } catch (error) {
        return {outcome: error};
      }
    });
    await Promise.all([...queues].map(([queue, own]) => this.addInParts(queue, own)));
    return entries.map((each) => each.outcome as Outcome);
  }

  /** All tasks or none. */
  async addAtomically(tasks: readonly NewTask[]): Promise<Receipt[]> {
    if (tasks.length === 0) return [];
    if (tasks.length > BATCH_TASKS) throw invalid(`an atomic batch can have ${BATCH_TASKS} tasks, not ${tasks.length}`);
    const queue = tasks.every((task) => task.queue === tasks[0].queue) ? tasks[0].queue : "-";
    const requestId = newId(), entries = tasks.map((task) => entryOf(task, requestId));
    const messages = entries.map(({message}, at) => ({...message, queue: queue === "-" ? tasks[at].queue : undefined}));
    const {results} = await this.calls.call<{results: Result[]}>("POST", `queues/${queue}/tasks:batch`, {tasks: messages, atomic: true},
      {identified: messages});
    const outcomes = entries.map((entry, at) => outcomeOf(tasks[at].queue, entry, results[at]));
    if (outcomes.every(isReceipt)) return outcomes;
    throw outcomes.find((each) => !isReceipt(each));
  }

  /** A list can have any length, so each part gets the timeout, and other callers get their turn in between. */
  private async addInParts(queue: string, entries: Entry[]): Promise<void> {
    const aside: Promise<void>[] = [];
    while (entries.length) {
      const part = entries.splice(0, batchSize((at) => entries[at], BATCH_CHARACTERS));
      let ended!: Promise<void>;
      const stuck = await new Promise<Entry[]>((resolve) => {
        ended = this.lineOf(queue).add(part, resolve).then(() => resolve([]));
      });
      if (stuck.length) {  // their groups go on by themselves
        const behind = takeBehind(stuck, entries);
        aside.push(ended.then(() => this.addInParts(queue, unlessFailed(stuck, behind))));
      }
      entries = unlessFailed(stuck.length ? [] : part, entries);
    }
    await Promise.all(aside);
  }

  private lineOf(queue: string): Line {
    const {lines} = this.common;
    let line = lines.get(queue);
    if (!line) lines.set(queue, line = new Line(this.common, queue));
    return line;
  }
}

class Line {
  private waiting: Waiting[] = [];
  private failure?: FilaError;  // the last, for those that time out before their first try
  private wake?: () => void;
  private fullGroups?: Map<unknown, {until: number; refusal: FilaError}>;
  private readonly calls: Calls;

  constructor(readonly common: Common, readonly queue: string) {
    this.calls = common.calls;
    void this.drain();
  }

  /** Resolves when each has its outcome, at the timeout at the latest. `onFullGroups` hears if only tasks of such are left. */
  add(entries: Entry[], onFullGroups?: (entries: Entry[]) => void): Promise<void> {
    return new Promise((resolve) => {
      const cancelDeadline = deadline(this.calls.timeout, () => own.forEach((each) => this.expire(each)));
      const end = () => {
        cancelDeadline();
        resolve();
      };
      const caller = {since: now(), open: entries.length, end, onFullGroups};
      const own = entries.map((entry) => ({entry, caller, isUnderWay: false, maybeDone: false}));
      this.waiting.push(...own);
      this.wake?.();
    });
  }

  private expire(each: Waiting): void {
    const {cluster} = this.calls;
    settle(each, each.failure ?? this.failure ?? (cluster.isReachable ? unavailable("the cluster does not answer in time") : cluster.whyNone()));
  }

  isWorthATry({entry, failure, caller}: Waiting): boolean {
    return !entry.outcome && (!failure || now() < caller.since + timeForRepeats(this.calls.timeout));
  }

  /** Each turn lets callers whose tasks were just confirmed add their next ones first. */
  private async drain(): Promise<void> {
    for (await nextTurn(); this.waiting.length > 0; await nextTurn()) {
      const round = this.waiting.splice(0), newest = round[round.length - 1], wasTried = Boolean(newest.failure);
      await (this.share(round) ?? this.sendRound(round));
      const refused = round.filter((each) => this.isWorthATry(each));
      if (!refused.length) continue;
      reportFullGroups(refused);
      // A new task ends the pause, unless the last new one did not fit into the queue either.
      const isFull = !wasTried && !newest.entry.outcome && !isGroupFull(newest.failure);
      if (isFull || !this.waiting.length) {
        await new Promise<void>((resolve) => {
          const timer = after(jitter(REFUSED_PAUSE), resolve);
          this.wake = isFull ? undefined : () => resolve(cancel(timer));
        });
      }
      this.waiting = refused.concat(this.waiting);
    }
    this.common.lines.delete(this.queue);
  }

  /** Does nothing unless the round is one small batch of new tasks, and other queues have tasks too. */
  private share(round: Waiting[]): Promise<void> | undefined {
    const {lines, sharing} = this.common;
    if (lines.size === 1 || this.failure || this.fullGroups?.size || round.some((each) => each.failure)) return undefined;
    const batch = new Batch(this, round);
    return batch.characters <= SHARE_CHARACTERS && batchSize((at) => round[at]?.entry, Infinity) === round.length ? sharing.send(batch) : undefined;
  }

  private async sendRound(round: Waiting[]): Promise<void> {
    const held = new Set<unknown>(), free = this.withoutFullGroups(round);
    for (let first = 0; first < free.length;) {
      const part = free.slice(first, first += batchSize((at) => free[first + at]?.entry, this.common.limit.characters));
      await this.send(held.size ? part.filter((each) => !ordersOf(each).some((order) => held.has(order))) : part);
      for (const order of part.filter((each) => this.isWorthATry(each)).flatMap(ordersOf)) held.add(order);
    }
  }

  /** Also leaves out the tasks that must not overtake theirs. */
  private withoutFullGroups(round: Waiting[]): Waiting[] {
    const {fullGroups} = this;
    for (const [group, {until}] of fullGroups ?? []) if (until <= now()) fullGroups?.delete(group);
    if (!fullGroups?.size) return round;
    const held = new Set<unknown>();
    return round.filter((each) => {
      const full = fullGroups.get(each.entry.message.group), orders = sharedOrdersOf(each.entry);
      if (each.entry.outcome || (!full && !orders.some((order) => held.has(order)))) return true;
      if (full) each.failure = full.refusal;
      orders.forEach((order) => held.add(order));
      return false;
    });
  }

  /** Settles each task, unless its failure is temporary. */
  async send(given: Waiting[]): Promise<void> {
    const batch = new Batch(this, given.filter((each) => this.isWorthATry(each))), {limit} = this.common, began = now();
    if (!batch.count) return;
    const isOnTrial = batch.count > 1 && batch.characters > BATCH_CHARACTERS;
    try {
      const {results} = await this.calls.call<{results: Result[]}>("POST", `queues/${this.queue}/tasks:batch`, undefined, {
        timeout: batch.timeout, identified: batch.tasks.map((each) => each.entry.message), endsWith: () => isOnTrial,
        onTry: () => requestFor(batch.onTry()), onDoubt: () => batch.onDoubt(), onFailure: (error) => batch.onFailure(error),
      });
      limit.answered(batch.characters, now() - began);
      this.failure = undefined;
      batch.tasks.forEach((each, at) => this.noteOutcome(each, outcomeOf(this.queue, each.entry, results[at])));
    } catch (caught) {
      const error = caught as FilaError, {tasks} = batch;
      if (isOnTrial) {
        limit.failed();
        return this.sendRound(tasks);
      }
      if (error.temporary) return;
      const isShared = tasks.some((each) => each.caller !== tasks[0].caller);
      if (!isShared || !CAUSED_BY_A_TASK.includes(error.code)) return tasks.forEach((each) => settle(each, error));
      await this.send(tasks.slice(0, tasks.length >> 1));
      await this.send(tasks.slice(tasks.length >> 1));
    }
  }

  noteOutcome(each: Waiting, outcome: Receipt | FilaError): void {
    if (!isReceipt(outcome)) this.noteFailure(each, outcome);
    if (isReceipt(outcome) || !outcome.temporary) settle(each, outcome);
  }

  noteFailure(each: Waiting, error: FilaError): void {
    each.maybeDone ||= each.isUnderWay && error.maybeDone;
    each.isUnderWay = false;
    if (error.temporary) each.failure = error;
    if (isGroupFull(error)) (this.fullGroups ??= new Map()).set(each.entry.message.group, {until: now() + REFUSED_PAUSE / 2, refusal: error});
    else if (error.temporary) this.failure = error;
  }
}

/** The tasks of a line that go in one request. */
class Batch implements Share {
  readonly queue: string;
  readonly count: number;
  readonly characters: number;

  constructor(private readonly line: Line, public tasks: Waiting[]) {
    this.queue = line.queue;
    this.count = tasks.length;
    this.characters = tasks.reduce((sum, each) => sum + each.entry.characters, 0);
  }

  get timeout(): number {
    const left = this.tasks[this.tasks.length - 1].caller.since + this.line.common.calls.timeout - now();
    return left > 0 ? left : LATE_TIMEOUT;
  }

  onTry(): Message[] {
    this.tasks = this.tasks.filter((each) => each.isUnderWay = this.line.isWorthATry(each));
    return this.tasks.map((each) => each.entry.message);
  }

  onDoubt(): void {
    for (const each of this.tasks) each.maybeDone = true;
  }

  onFailure(error: FilaError): void {
    for (const each of this.tasks) this.line.noteFailure(each, error);
  }

  /** A task that is refused for good stays, because its caller expects the error of the queue's own request. */
  onSharedResults(results: Result[]): void {
    this.tasks = this.tasks.filter((each, at) => {
      const outcome = outcomeOf(this.queue, each.entry, results[at]), stays = !isReceipt(outcome) && !outcome.temporary;
      if (stays) this.line.noteFailure(each, outcome);
      else this.line.noteOutcome(each, outcome);
      return stays;
    });
  }

  sendRest(): Promise<void> | undefined {
    return this.tasks.length ? this.line.send(this.tasks) : undefined;
  }
}

export const isReceipt = (outcome?: Outcome): outcome is Receipt => "duplicate" in Object(outcome);

function settle({entry, caller, maybeDone, isUnderWay}: Waiting, outcome: Outcome): void {
  if (entry.outcome) return;
  entry.outcome = outcome instanceof FilaError ? final(outcome, maybeDone || isUnderWay, now() - caller.since) : outcome;
  if (--caller.open === 0) caller.end();
}

/** A later request must not overtake a refused task with one that shares any of these. */
function ordersOf({caller, entry, failure}: Waiting): unknown[] {
  return isGroupFull(failure) ? sharedOrdersOf(entry) : [caller, ...sharedOrdersOf(entry)];
}

/** Those that hold between callers too. */
function sharedOrdersOf({message: {group, replace_key: key}}: Entry): unknown[] {
  return [group && `group ${group}`, key && `key ${key}`].filter(Boolean);
}

const isGroupFull = (error?: FilaError): boolean => error?.reason === "QUEUE_FULL" && "group" in error.metadata;

/** Tells the callers that wait only for full groups. */
function reportFullGroups(refused: Waiting[]): void {
  const callers = new Map<Waiting["caller"], Entry[]>();
  for (const {caller, entry, failure} of refused) {
    if (caller.onFullGroups && isGroupFull(failure) && !callers.get(caller)?.push(entry)) callers.set(caller, [entry]);
  }
  for (const [caller, entries] of callers) if (entries.length === caller.open) caller.onFullGroups?.(entries);
}

/** Removes the entries that must not overtake the stuck ones, and returns them. */
function takeBehind(stuck: Entry[], entries: Entry[]): Entry[] {
  const held = new Set(stuck.flatMap(sharedOrdersOf)), behind: Entry[] = [];
  for (const entry of entries.splice(0)) {
    const orders = sharedOrdersOf(entry), waits = orders.some((order) => held.has(order));
    if (waits) orders.forEach((order) => held.add(order));
    (waits ? behind : entries).push(entry);
  }
  return behind;
}

/** Returns the later entries, or fails them too if one that was sent has timed out. */
function unlessFailed(sent: Entry[], later: Entry[]): Entry[] {
  const failure = sent.map((each) => each.outcome as FilaError).find((each) => each.temporary);
  if (!failure) return later;
  const outcome = new FilaError(`not sent, after an earlier batch had failed: ${failure.message}`, failure.code, {...failure, maybeDone: false});
  for (const entry of later) entry.outcome = outcome;
  return [];
}

/** A key comes once in a batch. Otherwise the repeat of a refused task could replace a newer one. */
function batchSize(entryAt: (at: number) => Entry | undefined, limit: number): number {
  let keys: Set<string> | undefined, count = 0, characters = 0;
  for (let entry; count < BATCH_TASKS && (entry = entryAt(count)); count++) {
    const key = entry.message.replace_key;
    characters += entry.characters;
    if ((count > 0 && characters > limit) || (key && keys?.has(key))) break;
    if (key) (keys ??= new Set()).add(key);
  }
  return count;
}

/** The tasks of one call share their request id, because a task id can come twice. */
function entryOf(task: NewTask, requestId?: string): Entry {
  const message = messageOf(task), hasNewId = !message.task_id;
  if (hasNewId) message.task_id = newId();
  message.request_id = hasNewId ? FIRST_REQUEST : requestId ?? newId();
  return {message, hasNewId, characters: charactersOf(message), outcome: undefined};
}

/** Nobody else knows a new id, so its "duplicate" only means that this call has repeated its request. */
function outcomeOf(queue: string, {hasNewId}: Entry, {receipt, error}: Result = {}): Receipt | FilaError {
  if (!receipt) return errorOf(error ?? {code: 2, message: "the node's answer has no receipt"});
  const outcome: Receipt = {queue, id: receipt.task_id, duplicate: false};
  if (receipt.duplicate && !hasNewId) Object.assign(outcome, {duplicate: true, firstState: wordIn(receipt.first_state ?? "") as State});
  // Programs compare whole receipts, so this is not enumerable.
  return receipt.warning ? Object.defineProperty(outcome, "warning", {value: receipt.warning.reason}) : outcome;
}

// Adds tasks in batches. Each queue has one request under way, and the tasks that come meanwhile share the next one.
// So they keep their order, and a full queue holds up no other. Each caller has its own deadline and its own errors.
//
// A queue's line is sent in rounds. Tasks that are refused for now come first in the next round, but the tasks behind
// them are sent too, because those may fit. A full group sits out the rounds for a while, so it holds up no other.

import {Calls, final, timeForRepeats} from "./calls.js";
import {wordIn} from "./encoding.js";
import {Code, errorOf, FilaError, invalid, Status, unavailable} from "./errors.js";
import {FIRST_REQUEST, newId} from "./ids.js";
import {Message, messageOf, NewTask, Receipt, State} from "./tasks.js";
import {after, cancel, deadline, jitter, nextTurn, now} from "./timers.js";

const BATCH_TASKS = 1000;
const BATCH_CHARACTERS = 256 << 10;  // so that a call crosses a slow link in time, and a task that is too large fails alone
const TASK_CHARACTERS = 160;  // beside its values
const REFUSED_PAUSE = 200;
const LATE_TIMEOUT = 1000;  // for tasks whose time has passed while the event loop was blocked
// One task can be the reason why a whole request gets these, for example from a proxy.
const CAUSED_BY_A_TASK: Code[] = ["INVALID_ARGUMENT", "PERMISSION_DENIED", "FAILED_PRECONDITION", "RESOURCE_EXHAUSTED"];

type Outcome = Receipt | Error;

interface Result {
  receipt?: {task_id: string; duplicate: boolean; first_state?: string; warning?: {reason: string}};
  error?: Status;
}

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

export class Batches {
  private readonly lines = new Map<string, Line>();  // by queue, while its calls are under way

  constructor(private readonly calls: Calls) {}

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
      const part = entries.splice(0, batchSize((at) => entries[at]));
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
    let line = this.lines.get(queue);
    if (!line) this.lines.set(queue, line = new Line(this.calls, queue, () => this.lines.delete(queue)));
    return line;
  }
}

class Line {
  private waiting: Waiting[] = [];
  private failure?: FilaError;  // the last, for those that time out before their first try
  private wake?: () => void;
  private readonly fullGroups = new Map<unknown, {until: number; refusal: FilaError}>();

  constructor(private readonly calls: Calls, private readonly queue: string, onEmpty: () => void) {
    void this.drain(onEmpty);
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

  private isWorthATry({entry, failure, caller}: Waiting): boolean {
    return !entry.outcome && (!failure || now() < caller.since + timeForRepeats(this.calls.timeout));
  }

  /** Each turn lets callers whose tasks were just confirmed add their next ones first. */
  private async drain(onEmpty: () => void): Promise<void> {
    for (await nextTurn(); this.waiting.length > 0; await nextTurn()) {
      const round = this.waiting.splice(0), newest = round[round.length - 1], wasTried = Boolean(newest.failure);
      await this.sendRound(round);
      const refused = round.filter((each) => this.isWorthATry(each));
      reportFullGroups(refused);
      // A new task ends the pause, unless the last new one did not fit into the queue either.
      const isFull = !wasTried && !newest.entry.outcome && !isGroupFull(newest.failure);
      if (refused.length && (isFull || !this.waiting.length)) {
        await new Promise<void>((resolve) => {
          const timer = after(jitter(REFUSED_PAUSE), resolve);
          this.wake = isFull ? undefined : () => resolve(cancel(timer));
        });
      }
      this.waiting = refused.concat(this.waiting);
    }
    onEmpty();
  }

  private async sendRound(round: Waiting[]): Promise<void> {
    const held = new Set<unknown>(), free = this.withoutFullGroups(round);
    for (let first = 0; first < free.length;) {
      const part = free.slice(first, first += batchSize((at) => free[first + at]?.entry));
      await this.send(held.size ? part.filter((each) => !ordersOf(each).some((order) => held.has(order))) : part);
      for (const order of part.filter((each) => this.isWorthATry(each)).flatMap(ordersOf)) held.add(order);
    }
  }

  /** Also leaves out the tasks that must not overtake theirs. */
  private withoutFullGroups(round: Waiting[]): Waiting[] {
    for (const [group, {until}] of this.fullGroups) if (until <= now()) this.fullGroups.delete(group);
    if (!this.fullGroups.size) return round;
    const held = new Set<unknown>();
    return round.filter((each) => {
      const full = this.fullGroups.get(each.entry.message.group), orders = sharedOrdersOf(each.entry);
      if (each.entry.outcome || (!full && !orders.some((order) => held.has(order)))) return true;
      if (full) each.failure = full.refusal;
      orders.forEach((order) => held.add(order));
      return false;
    });
  }

  /** Settles each task, unless its failure is temporary. */
  private async send(given: Waiting[]): Promise<void> {
    let batch = given.filter((each) => this.isWorthATry(each));
    if (!batch.length) return;
    const left = batch[batch.length - 1].caller.since + this.calls.timeout - now();
    try {
      const {results} = await this.calls.call<{results: Result[]}>("POST", `queues/${this.queue}/tasks:batch`, undefined, {
        timeout: left > 0 ? left : LATE_TIMEOUT,
        onTry: () => {
          batch = batch.filter((each) => each.isUnderWay = this.isWorthATry(each));
          if (!batch.length) throw new Error("all its callers have given up");
          return {tasks: batch.map((each) => each.entry.message)};
        },
        identified: batch.map((each) => each.entry.message),
        onDoubt: () => batch.forEach((each) => each.maybeDone = true),
        onFailure: (error) => batch.forEach((each) => this.noteFailure(each, error)),
      });
      this.failure = undefined;
      batch.forEach((each, at) => {
        const outcome = outcomeOf(this.queue, each.entry, results[at]) as FilaError;
        if (!isReceipt(outcome)) this.noteFailure(each, outcome);
        if (!outcome.temporary) settle(each, outcome);
      });
    } catch (caught) {
      const error = caught as FilaError;
      if (error.temporary) return;
      const isShared = batch.some((each) => each.caller !== batch[0].caller);
      if (!isShared || !CAUSED_BY_A_TASK.includes(error.code)) return batch.forEach((each) => settle(each, error));
      await this.send(batch.slice(0, batch.length >> 1));
      await this.send(batch.slice(batch.length >> 1));
    }
  }

  private noteFailure(each: Waiting, error: FilaError): void {
    each.maybeDone ||= each.isUnderWay && error.maybeDone;
    each.isUnderWay = false;
    if (error.temporary) each.failure = error;
    if (isGroupFull(error)) this.fullGroups.set(each.entry.message.group, {until: now() + REFUSED_PAUSE / 2, refusal: error});
    else if (error.temporary) this.failure = error;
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
function batchSize(entryAt: (at: number) => Entry | undefined): number {
  const keys = new Set<string>();
  let count = 0, characters = 0;
  for (let entry; count < BATCH_TASKS && (entry = entryAt(count)); count++) {
    const key = entry.message.replace_key;
    characters += entry.characters;
    if ((count > 0 && characters > BATCH_CHARACTERS) || (key && keys.has(key))) break;
    if (key) keys.add(key);
  }
  return count;
}

/** The tasks of one call share their request id, because a task id can come twice. */
function entryOf(task: NewTask, requestId?: string): Entry {
  const message = messageOf(task), hasNewId = !message.task_id;
  if (hasNewId) message.task_id = newId();
  message.request_id = hasNewId ? FIRST_REQUEST : requestId ?? newId();
  let characters = TASK_CHARACTERS;
  for (const value of Object.values(message)) if (value) characters += (typeof value === "string" ? value : JSON.stringify(value)).length;
  return {message, hasNewId, characters, outcome: undefined};
}

/** Nobody else knows a new id, so its "duplicate" only means that this call has repeated its request. */
function outcomeOf(queue: string, {hasNewId}: Entry, {receipt, error}: Result = {}): Outcome {
  if (!receipt) return errorOf(error ?? {code: 2, message: "the node's answer has no receipt"});
  const outcome: Receipt = {queue, id: receipt.task_id, duplicate: false};
  if (receipt.duplicate && !hasNewId) Object.assign(outcome, {duplicate: true, firstState: wordIn(receipt.first_state ?? "") as State});
  // Programs compare whole receipts, so this is not enumerable.
  return receipt.warning ? Object.defineProperty(outcome, "warning", {value: receipt.warning.reason}) : outcome;
}

import { BATCH_CHARACTERS, BatchLimit } from "./batch_limit.js";
import { final, timeForRepeats } from "./calls.js";
import { charactersOf, wordIn } from "./encoding.js";
import { errorOf, FilaError, invalid, unavailable } from "./errors.js";
import { FIRST_REQUEST, newId } from "./ids.js";
import { BATCH_TASKS, requestFor, SHARE_CHARACTERS, Sharing } from "./sharing.js";
import { messageOf } from "./tasks.js";
import { after, cancel, deadline, jitter, nextTurn, now } from "./timers.js";
const REFUSED_PAUSE = 200;
const LATE_TIMEOUT = 1000;
const CAUSED_BY_A_TASK = ["INVALID_ARGUMENT", "PERMISSION_DENIED", "FAILED_PRECONDITION", "RESOURCE_EXHAUSTED"];
export class Batches {
    constructor(calls) {
        this.calls = calls;
        this.common = { calls, lines: new Map(), sharing: new Sharing(calls), limit: new BatchLimit() };
    }
    async add(task) {
        const entry = entryOf(task);
        await this.lineOf(task.queue).add([entry]);
        if (!isReceipt(entry.outcome))
            throw entry.outcome;
        return entry.outcome;
    }
    async addMany(tasks) {
        const queues = new Map(), requestId = newId();
        const entries = tasks.map((task) => {
            try {
                const entry = entryOf(task, requestId);
                if (!queues.get(task.queue)?.push(entry))
                    queues.set(task.queue, [entry]);
                return entry;
            }
            catch (error) {
                return { outcome: error };
            }
        });
        await Promise.all([...queues].map(([queue, own]) => this.addInParts(queue, own)));
        return entries.map((each) => each.outcome);
    }
    async addAtomically(tasks) {
        if (tasks.length === 0)
            return [];
        if (tasks.length > BATCH_TASKS)
            throw invalid(`an atomic batch can have ${BATCH_TASKS} tasks, not ${tasks.length}`);
        const queue = tasks.every((task) => task.queue === tasks[0].queue) ? tasks[0].queue : "-";
        const requestId = newId(), entries = tasks.map((task) => entryOf(task, requestId));
        const messages = entries.map(({ message }, at) => ({ ...message, queue: queue === "-" ? tasks[at].queue : undefined }));
        const { results } = await this.calls.call("POST", `queues/${queue}/tasks:batch`, { tasks: messages, atomic: true }, { identified: messages });
        const outcomes = entries.map((entry, at) => outcomeOf(tasks[at].queue, entry, results[at]));
        if (outcomes.every(isReceipt))
            return outcomes;
        throw outcomes.find((each) => !isReceipt(each));
    }
    async addInParts(queue, entries) {
        const aside = [];
        while (entries.length) {
            const part = entries.splice(0, batchSize((at) => entries[at], BATCH_CHARACTERS));
            let ended;
            const stuck = await new Promise((resolve) => {
                ended = this.lineOf(queue).add(part, resolve).then(() => resolve([]));
            });
            if (stuck.length) {
                const behind = takeBehind(stuck, entries);
                aside.push(ended.then(() => this.addInParts(queue, unlessFailed(stuck, behind))));
            }
            entries = unlessFailed(stuck.length ? [] : part, entries);
        }
        await Promise.all(aside);
    }
    lineOf(queue) {
        const { lines } = this.common;
        let line = lines.get(queue);
        if (!line)
            lines.set(queue, line = new Line(this.common, queue));
        return line;
    }
}
class Line {
    constructor(common, queue) {
        this.common = common;
        this.queue = queue;
        this.waiting = [];
        this.calls = common.calls;
        void this.drain();
    }
    add(entries, onFullGroups) {
        return new Promise((resolve) => {
            const cancelDeadline = deadline(this.calls.timeout, () => own.forEach((each) => this.expire(each)));
            const end = () => {
                cancelDeadline();
                resolve();
            };
            const caller = { since: now(), open: entries.length, end, onFullGroups };
            const own = entries.map((entry) => ({ entry, caller, isUnderWay: false, maybeDone: false }));
            this.waiting.push(...own);
            this.wake?.();
        });
    }
    expire(each) {
        const { cluster } = this.calls;
        settle(each, each.failure ?? this.failure ?? (cluster.isReachable ? unavailable("the cluster does not answer in time") : cluster.whyNone()));
    }
    isWorthATry({ entry, failure, caller }) {
        return !entry.outcome && (!failure || now() < caller.since + timeForRepeats(this.calls.timeout));
    }
    async drain() {
        for (await nextTurn(); this.waiting.length > 0; await nextTurn()) {
            const round = this.waiting.splice(0), newest = round[round.length - 1], wasTried = Boolean(newest.failure);
            await (this.share(round) ?? this.sendRound(round));
            const refused = round.filter((each) => this.isWorthATry(each));
            if (!refused.length)
                continue;
            reportFullGroups(refused);
            const isFull = !wasTried && !newest.entry.outcome && !isGroupFull(newest.failure);
            if (isFull || !this.waiting.length) {
                await new Promise((resolve) => {
                    const timer = after(jitter(REFUSED_PAUSE), resolve);
                    this.wake = isFull ? undefined : () => resolve(cancel(timer));
                });
            }
            this.waiting = refused.concat(this.waiting);
        }
        this.common.lines.delete(this.queue);
    }
    share(round) {
        const { lines, sharing } = this.common;
        if (lines.size === 1 || this.failure || this.fullGroups?.size || round.some((each) => each.failure))
            return undefined;
        const batch = new Batch(this, round);
        return batch.characters <= SHARE_CHARACTERS && batchSize((at) => round[at]?.entry, Infinity) === round.length ? sharing.send(batch) : undefined;
    }
    async sendRound(round) {
        const held = new Set(), free = this.withoutFullGroups(round);
        for (let first = 0; first < free.length;) {
            const part = free.slice(first, first += batchSize((at) => free[first + at]?.entry, this.common.limit.characters));
            await this.send(held.size ? part.filter((each) => !ordersOf(each).some((order) => held.has(order))) : part);
            for (const order of part.filter((each) => this.isWorthATry(each)).flatMap(ordersOf))
                held.add(order);
        }
    }
    withoutFullGroups(round) {
        const { fullGroups } = this;
        for (const [group, { until }] of fullGroups ?? [])
            if (until <= now())
                fullGroups?.delete(group);
        if (!fullGroups?.size)
            return round;
        const held = new Set();
        return round.filter((each) => {
            const full = fullGroups.get(each.entry.message.group), orders = sharedOrdersOf(each.entry);
            if (each.entry.outcome || (!full && !orders.some((order) => held.has(order))))
                return true;
            if (full)
                each.failure = full.refusal;
            orders.forEach((order) => held.add(order));
            return false;
        });
    }
    async send(given) {
        const batch = new Batch(this, given.filter((each) => this.isWorthATry(each))), { limit } = this.common, began = now();
        if (!batch.count)
            return;
        const isOnTrial = batch.count > 1 && batch.characters > BATCH_CHARACTERS;
        try {
            const { results } = await this.calls.call("POST", `queues/${this.queue}/tasks:batch`, undefined, {
                timeout: batch.timeout, identified: batch.tasks.map((each) => each.entry.message), endsWith: () => isOnTrial,
                onTry: () => requestFor(batch.onTry()), onDoubt: () => batch.onDoubt(), onFailure: (error) => batch.onFailure(error),
            });
            limit.answered(batch.characters, now() - began);
            this.failure = undefined;
            batch.tasks.forEach((each, at) => this.noteOutcome(each, outcomeOf(this.queue, each.entry, results[at])));
        }
        catch (caught) {
            const error = caught, { tasks } = batch;
            if (isOnTrial) {
                limit.failed();
                return this.sendRound(tasks);
            }
            if (error.temporary)
                return;
            const isShared = tasks.some((each) => each.caller !== tasks[0].caller);
            if (!isShared || !CAUSED_BY_A_TASK.includes(error.code))
                return tasks.forEach((each) => settle(each, error));
            await this.send(tasks.slice(0, tasks.length >> 1));
            await this.send(tasks.slice(tasks.length >> 1));
        }
    }
    noteOutcome(each, outcome) {
        if (!isReceipt(outcome))
            this.noteFailure(each, outcome);
        if (isReceipt(outcome) || !outcome.temporary)
            settle(each, outcome);
    }
    noteFailure(each, error) {
        each.maybeDone ||= each.isUnderWay && error.maybeDone;
        each.isUnderWay = false;
        if (error.temporary)
            each.failure = error;
        if (isGroupFull(error))
            (this.fullGroups ??= new Map()).set(each.entry.message.group, { until: now() + REFUSED_PAUSE / 2, refusal: error });
        else if (error.temporary)
            this.failure = error;
    }
}
class Batch {
    constructor(line, tasks) {
        this.line = line;
        this.tasks = tasks;
        this.queue = line.queue;
        this.count = tasks.length;
        this.characters = tasks.reduce((sum, each) => sum + each.entry.characters, 0);
    }
    get timeout() {
        const left = this.tasks[this.tasks.length - 1].caller.since + this.line.common.calls.timeout - now();
        return left > 0 ? left : LATE_TIMEOUT;
    }
    onTry() {
        this.tasks = this.tasks.filter((each) => each.isUnderWay = this.line.isWorthATry(each));
        return this.tasks.map((each) => each.entry.message);
    }
    onDoubt() {
        for (const each of this.tasks)
            each.maybeDone = true;
    }
    onFailure(error) {
        for (const each of this.tasks)
            this.line.noteFailure(each, error);
    }
    onSharedResults(results) {
        this.tasks = this.tasks.filter((each, at) => {
            const outcome = outcomeOf(this.queue, each.entry, results[at]), stays = !isReceipt(outcome) && !outcome.temporary;
            if (stays)
                this.line.noteFailure(each, outcome);
            else
                this.line.noteOutcome(each, outcome);
            return stays;
        });
    }
    sendRest() {
        return this.tasks.length ? this.line.send(this.tasks) : undefined;
    }
}
export const isReceipt = (outcome) => "duplicate" in Object(outcome);
function settle({ entry, caller, maybeDone, isUnderWay }, outcome) {
    if (entry.outcome)
        return;
    entry.outcome = outcome instanceof FilaError ? final(outcome, maybeDone || isUnderWay, now() - caller.since) : outcome;
    if (--caller.open === 0)
        caller.end();
}
function ordersOf({ caller, entry, failure }) {
    return isGroupFull(failure) ? sharedOrdersOf(entry) : [caller, ...sharedOrdersOf(entry)];
}
function sharedOrdersOf({ message: { group, replace_key: key } }) {
    return [group && `group ${group}`, key && `key ${key}`].filter(Boolean);
}
const isGroupFull = (error) => error?.reason === "QUEUE_FULL" && "group" in error.metadata;
function reportFullGroups(refused) {
    const callers = new Map();
    for (const { caller, entry, failure } of refused) {
        if (caller.onFullGroups && isGroupFull(failure) && !callers.get(caller)?.push(entry))
            callers.set(caller, [entry]);
    }
    for (const [caller, entries] of callers)
        if (entries.length === caller.open)
            caller.onFullGroups?.(entries);
}
function takeBehind(stuck, entries) {
    const held = new Set(stuck.flatMap(sharedOrdersOf)), behind = [];
    for (const entry of entries.splice(0)) {
        const orders = sharedOrdersOf(entry), waits = orders.some((order) => held.has(order));
        if (waits)
            orders.forEach((order) => held.add(order));
        (waits ? behind : entries).push(entry);
    }
    return behind;
}
function unlessFailed(sent, later) {
    const failure = sent.map((each) => each.outcome).find((each) => each.temporary);
    if (!failure)
        return later;
    const outcome = new FilaError(`not sent, after an earlier batch had failed: ${failure.message}`, failure.code, { ...failure, maybeDone: false });
    for (const entry of later)
        entry.outcome = outcome;
    return [];
}
function batchSize(entryAt, limit) {
    let keys, count = 0, characters = 0;
    for (let entry; count < BATCH_TASKS && (entry = entryAt(count)); count++) {
        const key = entry.message.replace_key;
        characters += entry.characters;
        if ((count > 0 && characters > limit) || (key && keys?.has(key)))
            break;
        if (key)
            (keys ??= new Set()).add(key);
    }
    return count;
}
function entryOf(task, requestId) {
    const message = messageOf(task), hasNewId = !message.task_id;
    if (hasNewId)
        message.task_id = newId();
    message.request_id = hasNewId ? FIRST_REQUEST : requestId ?? newId();
    return { message, hasNewId, characters: charactersOf(message), outcome: undefined };
}
function outcomeOf(queue, { hasNewId }, { receipt, error } = {}) {
    if (!receipt)
        return errorOf(error ?? { code: 2, message: "the node's answer has no receipt" });
    const outcome = { queue, id: receipt.task_id, duplicate: false };
    if (receipt.duplicate && !hasNewId)
        Object.assign(outcome, { duplicate: true, firstState: wordIn(receipt.first_state ?? "") });
    return receipt.warning ? Object.defineProperty(outcome, "warning", { value: receipt.warning.reason }) : outcome;
}

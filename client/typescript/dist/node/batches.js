"use strict";
// Adds tasks in batches. Each queue has one request under way, and the tasks that come meanwhile share the next one.
// So they keep their order, and a full queue holds up no other. Each caller has its own deadline and its own errors.
// The small batches of several queues can share their first try (sharing.ts).
//
// A queue's line is sent in rounds. Tasks that are refused for now come first in the next round, but the tasks behind
// them are sent too, because those may fit. A full group sits out the rounds for a while, so it holds up no other.
Object.defineProperty(exports, "__esModule", { value: true });
exports.isReceipt = exports.Batches = void 0;
const batch_limit_js_1 = require("./batch_limit.js");
const calls_js_1 = require("./calls.js");
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const ids_js_1 = require("./ids.js");
const sharing_js_1 = require("./sharing.js");
const tasks_js_1 = require("./tasks.js");
const timers_js_1 = require("./timers.js");
const REFUSED_PAUSE = 200;
const LATE_TIMEOUT = 1000; // for tasks whose time has passed while the event loop was blocked
// One task can be the reason why a whole request gets these, for example from a proxy.
const CAUSED_BY_A_TASK = ["INVALID_ARGUMENT", "PERMISSION_DENIED", "FAILED_PRECONDITION", "RESOURCE_EXHAUSTED"];
class Batches {
    constructor(calls) {
        this.calls = calls;
        this.common = { calls, lines: new Map(), sharing: new sharing_js_1.Sharing(calls), limit: new batch_limit_js_1.BatchLimit() };
    }
    async add(task) {
        const entry = entryOf(task);
        await this.lineOf(task.queue).add([entry]);
        if (!(0, exports.isReceipt)(entry.outcome))
            throw entry.outcome;
        return entry.outcome;
    }
    async addMany(tasks) {
        const queues = new Map(), requestId = (0, ids_js_1.newId)();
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
    /** All tasks or none. */
    async addAtomically(tasks) {
        if (tasks.length === 0)
            return [];
        if (tasks.length > sharing_js_1.BATCH_TASKS)
            throw (0, errors_js_1.invalid)(`an atomic batch can have ${sharing_js_1.BATCH_TASKS} tasks, not ${tasks.length}`);
        const queue = tasks.every((task) => task.queue === tasks[0].queue) ? tasks[0].queue : "-";
        const requestId = (0, ids_js_1.newId)(), entries = tasks.map((task) => entryOf(task, requestId));
        const messages = entries.map(({ message }, at) => ({ ...message, queue: queue === "-" ? tasks[at].queue : undefined }));
        const { results } = await this.calls.call("POST", `queues/${queue}/tasks:batch`, { tasks: messages, atomic: true }, { identified: messages });
        const outcomes = entries.map((entry, at) => outcomeOf(tasks[at].queue, entry, results[at]));
        if (outcomes.every(exports.isReceipt))
            return outcomes;
        throw outcomes.find((each) => !(0, exports.isReceipt)(each));
    }
    /** A list can have any length, so each part gets the timeout, and other callers get their turn in between. */
    async addInParts(queue, entries) {
        const aside = [];
        while (entries.length) {
            const part = entries.splice(0, batchSize((at) => entries[at], batch_limit_js_1.BATCH_CHARACTERS));
            let ended;
            const stuck = await new Promise((resolve) => {
                ended = this.lineOf(queue).add(part, resolve).then(() => resolve([]));
            });
            if (stuck.length) { // their groups go on by themselves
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
exports.Batches = Batches;
class Line {
    constructor(common, queue) {
        this.common = common;
        this.queue = queue;
        this.waiting = [];
        this.calls = common.calls;
        void this.drain();
    }
    /** Resolves when each has its outcome, at the timeout at the latest. `onFullGroups` hears if only tasks of such are left. */
    add(entries, onFullGroups) {
        return new Promise((resolve) => {
            const cancelDeadline = (0, timers_js_1.deadline)(this.calls.timeout, () => own.forEach((each) => this.expire(each)));
            const end = () => {
                cancelDeadline();
                resolve();
            };
            const caller = { since: (0, timers_js_1.now)(), open: entries.length, end, onFullGroups };
            const own = entries.map((entry) => ({ entry, caller, isUnderWay: false, maybeDone: false }));
            this.waiting.push(...own);
            this.wake?.();
        });
    }
    expire(each) {
        const { cluster } = this.calls;
        settle(each, each.failure ?? this.failure ?? (cluster.isReachable ? (0, errors_js_1.unavailable)("the cluster does not answer in time") : cluster.whyNone()));
    }
    isWorthATry({ entry, failure, caller }) {
        return !entry.outcome && (!failure || (0, timers_js_1.now)() < caller.since + (0, calls_js_1.timeForRepeats)(this.calls.timeout));
    }
    /** Each turn lets callers whose tasks were just confirmed add their next ones first. */
    async drain() {
        for (await (0, timers_js_1.nextTurn)(); this.waiting.length > 0; await (0, timers_js_1.nextTurn)()) {
            const round = this.waiting.splice(0), newest = round[round.length - 1], wasTried = Boolean(newest.failure);
            await (this.share(round) ?? this.sendRound(round));
            const refused = round.filter((each) => this.isWorthATry(each));
            if (!refused.length)
                continue;
            reportFullGroups(refused);
            // A new task ends the pause, unless the last new one did not fit into the queue either.
            const isFull = !wasTried && !newest.entry.outcome && !isGroupFull(newest.failure);
            if (isFull || !this.waiting.length) {
                await new Promise((resolve) => {
                    const timer = (0, timers_js_1.after)((0, timers_js_1.jitter)(REFUSED_PAUSE), resolve);
                    this.wake = isFull ? undefined : () => resolve((0, timers_js_1.cancel)(timer));
                });
            }
            this.waiting = refused.concat(this.waiting);
        }
        this.common.lines.delete(this.queue);
    }
    /** Does nothing unless the round is one small batch of new tasks, and other queues have tasks too. */
    share(round) {
        const { lines, sharing } = this.common;
        if (lines.size === 1 || this.failure || this.fullGroups?.size || round.some((each) => each.failure))
            return undefined;
        const batch = new Batch(this, round);
        return batch.characters <= sharing_js_1.SHARE_CHARACTERS && batchSize((at) => round[at]?.entry, Infinity) === round.length ? sharing.send(batch) : undefined;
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
    /** Also leaves out the tasks that must not overtake theirs. */
    withoutFullGroups(round) {
        const { fullGroups } = this;
        for (const [group, { until }] of fullGroups ?? [])
            if (until <= (0, timers_js_1.now)())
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
    /** Settles each task, unless its failure is temporary. */
    async send(given) {
        const batch = new Batch(this, given.filter((each) => this.isWorthATry(each))), { limit } = this.common, began = (0, timers_js_1.now)();
        if (!batch.count)
            return;
        const isOnTrial = batch.count > 1 && batch.characters > batch_limit_js_1.BATCH_CHARACTERS;
        try {
            const { results } = await this.calls.call("POST", `queues/${this.queue}/tasks:batch`, undefined, {
                timeout: batch.timeout, identified: batch.tasks.map((each) => each.entry.message), endsWith: () => isOnTrial,
                onTry: () => (0, sharing_js_1.requestFor)(batch.onTry()), onDoubt: () => batch.onDoubt(), onFailure: (error) => batch.onFailure(error),
            });
            limit.answered(batch.characters, (0, timers_js_1.now)() - began);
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
        if (!(0, exports.isReceipt)(outcome))
            this.noteFailure(each, outcome);
        if ((0, exports.isReceipt)(outcome) || !outcome.temporary)
            settle(each, outcome);
    }
    noteFailure(each, error) {
        each.maybeDone ||= each.isUnderWay && error.maybeDone;
        each.isUnderWay = false;
        if (error.temporary)
            each.failure = error;
        if (isGroupFull(error))
            (this.fullGroups ??= new Map()).set(each.entry.message.group, { until: (0, timers_js_1.now)() + REFUSED_PAUSE / 2, refusal: error });
        else if (error.temporary)
            this.failure = error;
    }
}
/** The tasks of a line that go in one request. */
class Batch {
    constructor(line, tasks) {
        this.line = line;
        this.tasks = tasks;
        this.queue = line.queue;
        this.count = tasks.length;
        this.characters = tasks.reduce((sum, each) => sum + each.entry.characters, 0);
    }
    get timeout() {
        const left = this.tasks[this.tasks.length - 1].caller.since + this.line.common.calls.timeout - (0, timers_js_1.now)();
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
    /** A task that is refused for good stays, because its caller expects the error of the queue's own request. */
    onSharedResults(results) {
        this.tasks = this.tasks.filter((each, at) => {
            const outcome = outcomeOf(this.queue, each.entry, results[at]), stays = !(0, exports.isReceipt)(outcome) && !outcome.temporary;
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
const isReceipt = (outcome) => "duplicate" in Object(outcome);
exports.isReceipt = isReceipt;
function settle({ entry, caller, maybeDone, isUnderWay }, outcome) {
    if (entry.outcome)
        return;
    entry.outcome = outcome instanceof errors_js_1.FilaError ? (0, calls_js_1.final)(outcome, maybeDone || isUnderWay, (0, timers_js_1.now)() - caller.since) : outcome;
    if (--caller.open === 0)
        caller.end();
}
/** A later request must not overtake a refused task with one that shares any of these. */
function ordersOf({ caller, entry, failure }) {
    return isGroupFull(failure) ? sharedOrdersOf(entry) : [caller, ...sharedOrdersOf(entry)];
}
/** Those that hold between callers too. */
function sharedOrdersOf({ message: { group, replace_key: key } }) {
    return [group && `group ${group}`, key && `key ${key}`].filter(Boolean);
}
const isGroupFull = (error) => error?.reason === "QUEUE_FULL" && "group" in error.metadata;
/** Tells the callers that wait only for full groups. */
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
/** Removes the entries that must not overtake the stuck ones, and returns them. */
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
/** Returns the later entries, or fails them too if one that was sent has timed out. */
function unlessFailed(sent, later) {
    const failure = sent.map((each) => each.outcome).find((each) => each.temporary);
    if (!failure)
        return later;
    const outcome = new errors_js_1.FilaError(`not sent, after an earlier batch had failed: ${failure.message}`, failure.code, { ...failure, maybeDone: false });
    for (const entry of later)
        entry.outcome = outcome;
    return [];
}
/** A key comes once in a batch. Otherwise the repeat of a refused task could replace a newer one. */
function batchSize(entryAt, limit) {
    let keys, count = 0, characters = 0;
    for (let entry; count < sharing_js_1.BATCH_TASKS && (entry = entryAt(count)); count++) {
        const key = entry.message.replace_key;
        characters += entry.characters;
        if ((count > 0 && characters > limit) || (key && keys?.has(key)))
            break;
        if (key)
            (keys ??= new Set()).add(key);
    }
    return count;
}
/** The tasks of one call share their request id, because a task id can come twice. */
function entryOf(task, requestId) {
    const message = (0, tasks_js_1.messageOf)(task), hasNewId = !message.task_id;
    if (hasNewId)
        message.task_id = (0, ids_js_1.newId)();
    message.request_id = hasNewId ? ids_js_1.FIRST_REQUEST : requestId ?? (0, ids_js_1.newId)();
    return { message, hasNewId, characters: (0, encoding_js_1.charactersOf)(message), outcome: undefined };
}
/** Nobody else knows a new id, so its "duplicate" only means that this call has repeated its request. */
function outcomeOf(queue, { hasNewId }, { receipt, error } = {}) {
    if (!receipt)
        return (0, errors_js_1.errorOf)(error ?? { code: 2, message: "the node's answer has no receipt" });
    const outcome = { queue, id: receipt.task_id, duplicate: false };
    if (receipt.duplicate && !hasNewId)
        Object.assign(outcome, { duplicate: true, firstState: (0, encoding_js_1.wordIn)(receipt.first_state ?? "") });
    // Programs compare whole receipts, so this is not enumerable.
    return receipt.warning ? Object.defineProperty(outcome, "warning", { value: receipt.warning.reason }) : outcome;
}

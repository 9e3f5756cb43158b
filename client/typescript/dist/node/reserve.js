"use strict";
// The tasks that a worker has leased and not begun. Taking tasks costs a write to the replicated log, so quick handlers
// would mostly wait without them.
//
// The rule: the tasks of a dequeue begin by its deadline, or the whole reserve goes back, so tasks never overtake each
// other. To make returns rare, the reserve is no longer than the least patient of the recent tasks allows (policy.ts).
// client/cpp/work/short_reserve.h has the same rule.
//
// An automatic reserve also keeps the groups' shares of the slots (group_speeds.ts).
Object.defineProperty(exports, "__esModule", { value: true });
exports.Reserve = void 0;
const group_speeds_js_1 = require("./group_speeds.js");
const keeper_messages_js_1 = require("./keeper_messages.js");
const policy_js_1 = require("./policy.js");
const WORK = 100; // an automatic reserve lasts about this long
const AUTOMATIC_LEAST = 10, AUTOMATIC_MOST = 1000;
const QUICK = 20; // a handler that takes longer has probably waited for something
// A task's patience counts until this many more patient ones have come in a row. The number doubles each time.
// Otherwise, a task that comes rarely could meet a long reserve every time, and never begin.
const FIRST_QUIET_TASKS = 1000;
class Reserve {
    /** Without `prefetch`, it follows the speed of the handlers. */
    constructor(prefetch, slots) {
        this.prefetch = prefetch;
        this.slots = slots;
        this.waiting = [];
        this.backlog = 0; // a guess from the last dequeue
        this.quietTasks = FIRST_QUIET_TASKS;
        this.patience = Infinity; // the least of the recent tasks
        this.tasksLeft = 0; // until that no longer counts
        this.awaitsSlot = false; // prefetching is of no use until a slot is free
        this.hasPrefetched = false; // since it was last empty. Otherwise, the node chose each task for a free slot
        this.trialEnds = Infinity; // the first task waits until then for its group to prove quick
        this.groups = new group_speeds_js_1.GroupSpeeds(slots);
    }
    get length() {
        return this.waiting.length;
    }
    /** When it must go back. */
    get deadline() {
        return this.waiting.reduce((first, each) => Math.min(first, each.until), this.trialEnds);
    }
    wanted(running) {
        const { slots, perTask } = this, inHand = running + this.length, pace = (0, policy_js_1.reserveFor)(WORK, slots, perTask);
        let size = this.prefetch ?? (pace < AUTOMATIC_LEAST ? 0 : Math.min(pace, this.backlog, AUTOMATIC_MOST));
        // Handlers share a thread, so they count as one quicker slot, and the tasks for the other slots wait for it too.
        size = Math.min(size, Math.max((0, policy_js_1.reserveWithin)(this.patience, 1, perTask && perTask / slots) - (slots - 1), 0));
        const wanted = (0, policy_js_1.tasksWanted)(slots, inHand, this.awaitsSlot && inHand >= slots ? 0 : size);
        return wanted.prefetch && this.prefetch === undefined && !this.groups.allowsPrefetch() ? (0, policy_js_1.tasksWanted)(slots, inHand, 0) : wanted;
    }
    /** The answer to a dequeue, which the keeper got at `since`. */
    add({ tasks, claims }, { count, prefetch }, since) {
        this.hasPrefetched = (this.prefetch === undefined && tasks.length > count - prefetch) || (this.hasPrefetched && this.length > 0);
        const patience = (0, policy_js_1.patienceOf)(tasks), until = since + (0, policy_js_1.waitMost)(patience, this.prefetch);
        this.backlog = Math.max(tasks.length === count ? this.backlog : 0, 4 * tasks.length);
        this.awaitsSlot = !tasks.length || Boolean(tasks[tasks.length - 1].last_attempt);
        this.tasksLeft -= tasks.length;
        if (patience <= this.patience || this.tasksLeft <= 0) {
            if (patience > this.patience)
                this.quietTasks *= 2;
            [this.patience, this.tasksLeft] = [patience, this.quietTasks];
        }
        tasks.forEach((leased, index) => this.waiting.push({ leased, claims, index, since, until }));
    }
    /** For a free slot. If the keeper has taken that task back, the rest must follow. */
    next(now) {
        const [first] = this.waiting, isOnTrial = first && this.hasPrefetched && !this.groups.allowsStart(first.leased.group ?? "");
        this.trialEnds = isOnTrial ? Math.min(this.trialEnds, now + group_speeds_js_1.SLOW) : Infinity;
        if (isOnTrial) {
            this.groups.heldBack(first.leased.group ?? "");
            return undefined;
        }
        if (first && (0, keeper_messages_js_1.claim)(first))
            return this.waiting.shift();
        if (first)
            first.until = -Infinity;
        return undefined;
    }
    /** Whether a task that has just ended counts for finished(). Ask before `groups` hears of its end. */
    setsPace(group) {
        return this.prefetch !== undefined || !this.groups.trickles(group);
    }
    /** One of so many overlapping handlers has ended after this time. Quick ones that run alone may have had the thread to themselves. */
    finished(time, running) {
        const perTask = time > QUICK ? time : time * this.slots / running;
        this.perTask = this.perTask === undefined ? perTask : this.perTask + (perTask - this.perTask) / 16;
    }
    /** Takes these tasks out, and returns the lease tokens of those that the keeper has not taken back. */
    remove(isUnwanted) {
        this.trialEnds = Infinity;
        const tokens = this.waiting.filter((each) => isUnwanted(each.leased) && (0, keeper_messages_js_1.claim)(each)).map((each) => each.leased.lease_token);
        this.waiting = this.waiting.filter((each) => !isUnwanted(each.leased));
        return tokens;
    }
    /** For a reserve that goes back. It also forgets how fast the handlers were. */
    clear() {
        if (this.trialEnds < Infinity)
            this.groups.keptWaiting(this.waiting[0].leased.group ?? "");
        [this.perTask, this.backlog, this.awaitsSlot] = [undefined, 0, true];
        return this.remove(() => true);
    }
}
exports.Reserve = Reserve;

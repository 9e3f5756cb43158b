import { GroupSpeeds, SLOW } from "./group_speeds.js";
import { claim } from "./keeper_messages.js";
import { patienceOf, reserveFor, reserveWithin, tasksWanted, waitMost } from "./policy.js";
const WORK = 100;
const AUTOMATIC_LEAST = 10, AUTOMATIC_MOST = 1000;
const QUICK = 20;
const FIRST_QUIET_TASKS = 1000;
export class Reserve {
    constructor(prefetch, slots) {
        this.prefetch = prefetch;
        this.slots = slots;
        this.waiting = [];
        this.backlog = 0;
        this.quietTasks = FIRST_QUIET_TASKS;
        this.patience = Infinity;
        this.tasksLeft = 0;
        this.awaitsSlot = false;
        this.hasPrefetched = false;
        this.trialEnds = Infinity;
        this.groups = new GroupSpeeds(slots);
    }
    get length() {
        return this.waiting.length;
    }
    get deadline() {
        return this.waiting.reduce((first, each) => Math.min(first, each.until), this.trialEnds);
    }
    wanted(running) {
        const { slots, perTask } = this, inHand = running + this.length, pace = reserveFor(WORK, slots, perTask);
        let size = this.prefetch ?? (pace < AUTOMATIC_LEAST ? 0 : Math.min(pace, this.backlog, AUTOMATIC_MOST));
        size = Math.min(size, Math.max(reserveWithin(this.patience, 1, perTask && perTask / slots) - (slots - 1), 0));
        const wanted = tasksWanted(slots, inHand, this.awaitsSlot && inHand >= slots ? 0 : size);
        return wanted.prefetch && this.prefetch === undefined && !this.groups.allowsPrefetch() ? tasksWanted(slots, inHand, 0) : wanted;
    }
    add({ tasks, claims }, { count, prefetch }, since) {
        this.hasPrefetched = (this.prefetch === undefined && tasks.length > count - prefetch) || (this.hasPrefetched && this.length > 0);
        const patience = patienceOf(tasks), until = since + waitMost(patience, this.prefetch);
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
    next(now) {
        const [first] = this.waiting, isOnTrial = first && this.hasPrefetched && !this.groups.allowsStart(first.leased.group ?? "");
        this.trialEnds = isOnTrial ? Math.min(this.trialEnds, now + SLOW) : Infinity;
        if (isOnTrial) {
            this.groups.heldBack(first.leased.group ?? "");
            return undefined;
        }
        if (first && claim(first))
            return this.waiting.shift();
        if (first)
            first.until = -Infinity;
        return undefined;
    }
    setsPace(group) {
        return this.prefetch !== undefined || !this.groups.trickles(group);
    }
    finished(time, running) {
        const perTask = time > QUICK ? time : time * this.slots / running;
        this.perTask = this.perTask === undefined ? perTask : this.perTask + (perTask - this.perTask) / 16;
    }
    remove(isUnwanted) {
        this.trialEnds = Infinity;
        const tokens = this.waiting.filter((each) => isUnwanted(each.leased) && claim(each)).map((each) => each.leased.lease_token);
        this.waiting = this.waiting.filter((each) => !isUnwanted(each.leased));
        return tokens;
    }
    clear() {
        if (this.trialEnds < Infinity)
            this.groups.keptWaiting(this.waiting[0].leased.group ?? "");
        [this.perTask, this.backlog, this.awaitsSlot] = [undefined, 0, true];
        return this.remove(() => true);
    }
}

"use strict";
// Sets of tasks: when a set is closed and its last member has ended, the cluster adds one follow-up task.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Sets = void 0;
const calls_js_1 = require("./calls.js");
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const hooks_js_1 = require("./hooks.js");
const options_js_1 = require("./options.js");
const results_js_1 = require("./results.js");
const tasks_js_1 = require("./tasks.js");
const waits_js_1 = require("./waits.js");
class Sets {
    /** @internal */
    constructor(calls, hooks) {
        this.calls = calls;
        this.hooks = hooks;
    }
    /** Tasks join it with the option `set`. If the follow-up has that option too, this set is inside that one. A repeat has no effect. */
    async open(name, followUp, options) {
        const { abandonAfter, requireSuccess, countRedriven } = (0, options_js_1.checked)("a set", options, { abandonAfter: options_js_1.TIME, requireSuccess: options_js_1.FLAG, countRedriven: options_js_1.FLAG });
        const task = (0, tasks_js_1.checkedTask)(followUp);
        return this.calls.track((0, hooks_js_1.aroundEnqueue)(this.hooks, this.calls.logger, [task], () => this.ask("POST", "sets", {
            name: (0, encoding_js_1.nameOf)("set", name), queue: task.queue, task: (0, tasks_js_1.messageOf)(task), count_redriven: countRedriven,
            require_success: requireSuccess || undefined,
            abandon_after: abandonAfter === undefined ? undefined : (0, encoding_js_1.durationOf)("abandonAfter", abandonAfter),
        })));
    }
    /** Lets it finish once no member is pending. Until then it takes new members, so a member can add more. */
    async close(set, options) {
        const { acceptFailures, force } = (0, options_js_1.checked)("sets.close", options, { acceptFailures: options_js_1.FLAG, force: options_js_1.FLAG });
        return this.ask("POST", `${pathOf(set)}:close`, { accept_failures: acceptFailures, force });
    }
    /** It is kept until 10 minutes after its follow-up task has ended. */
    async get(set) {
        return this.ask("GET", pathOf(set));
    }
    async list() {
        return (await (0, calls_js_1.listAll)(this.calls, "sets", "sets")).map(setIn);
    }
    /** Forgets it and its results, without adding its follow-up task. Its members stay in their queues. */
    async delete(set) {
        return (0, calls_js_1.remove)(this.calls, pathOf(set));
    }
    /** Waits until it has finished, even if members have failed. If it requires success, it throws SetFailed instead. */
    async wait(set, options) {
        const path = pathOf(set), about = `set ${typeof set === "string" ? set : set.name}`;
        const found = await (0, waits_js_1.waitFor)(this.calls, options, {
            kind: "set",
            about,
            ask: (wait, given) => this.ask("GET", `${path}?wait=${wait}`, undefined, given),
            hasEnded: ({ state }) => state === "finished" || state === "failed",
        });
        if (found.state === "finished")
            return found;
        if (found.state === "failed")
            throw new errors_js_1.SetFailed(`${about} requires success, but ${found.failed} of its members failed`);
        throw new errors_js_1.NotDone(`${about} has not finished within ${options?.timeout} ms: it is ${found.state}, with ${found.pending} pending`);
    }
    /** Its members with their results, for `for await`, which reads them page by page. */
    async *members(set, options) {
        const { state, format = "json" } = (0, options_js_1.checked)("sets.members", options, { state: (0, options_js_1.oneOf)("pending", "done", "dead", "cancelled", "failed"), format: (0, options_js_1.oneOf)("json", "text", "bytes") });
        const states = state === "failed" ? ["dead", "cancelled"] : state ? [state] : [];
        const filter = states.map((each) => `&states=SET_MEMBER_STATE_${each.toUpperCase()}`).join("");
        const path = `${pathOf(set)}/members?page_size=1000&with_results=true&payloads=text${filter}`;
        let token = "";
        do {
            const page = await this.calls.call("GET", `${path}&page_token=${encodeURIComponent(token)}`);
            for (const member of page.members)
                yield memberIn(member, format);
            token = page.next_page_token;
        } while (token);
    }
    /**
     * Cancels the pending members, also of inner sets, and returns how many. A task that another set or caller has added too
     * goes on, but this set no longer waits for it. It needs `admin`.
     */
    async cancelMembers(set) {
        return this.calls.track(this.sumOfPages(`${pathOf(set)}/members:cancel`, "cancelled"));
    }
    /** Redrives the dead members, also of inner sets, and returns how many. It needs `admin`. */
    async redriveMembers(set) {
        return this.calls.track(this.sumOfPages(`${pathOf(set)}/members:redrive`, "redriven"));
    }
    async sumOfPages(path, count) {
        let sum = 0, token = "";
        do {
            const page = await this.calls.call("POST", path, { page_token: token });
            sum += Number(page[count]);
            token = page.next_page_token;
        } while (token);
        return sum;
    }
    async ask(method, path, request, options) {
        return setIn((await this.calls.call(method, path, request, options)).set);
    }
}
exports.Sets = Sets;
(0, options_js_1.limitArguments)(Sets.prototype, { open: 3, close: 2, get: 1, list: 0, delete: 1, wait: 2, members: 2, cancelMembers: 1, redriveMembers: 1 });
/** The id of a follow-up task can stand for its set's name. A rerun of that task has another id. */
function pathOf(set) {
    const names = set && typeof set === "object" ? [set.followUp?.id, set.name] : [set];
    const id = names.find((each) => typeof each === "string" && each.startsWith("set:"));
    return `sets/${id ? encodeURIComponent(id) : (0, encoding_js_1.nameOf)("set", names.pop())}`;
}
function memberIn(member, format) {
    const id = member.task_id, state = (0, encoding_js_1.wordIn)(member.state);
    const get = () => {
        if (state === "pending")
            throw new errors_js_1.NotDone(`task ${id} has not ended`);
        if (state !== "done")
            throw new errors_js_1.TaskFailed(`task ${id} has no result: it is ${state}`, state);
        const { result, problem } = (0, results_js_1.resultIn)(member, format, "sets.members(set");
        if (problem)
            throw (0, results_js_1.lost)(id, problem);
        return result;
    };
    // Not enumerable, so that a program can log any member.
    return Object.defineProperty({ queue: member.queue, id, state, innerSet: member.inner_set }, "result", { get });
}
function setIn(set) {
    return {
        name: set.name, state: (0, encoding_js_1.wordIn)(set.state), pending: Number(set.pending), done: Number(set.done),
        failed: Number(set.failed), followUp: { queue: set.queue, id: set.task_id },
    };
}

"use strict";
// Sets of tasks: when a set is closed and its last member has ended, the cluster adds one follow-up task.
Object.defineProperty(exports, "__esModule", { value: true });
exports.Sets = void 0;
const calls_js_1 = require("./calls.js");
const encoding_js_1 = require("./encoding.js");
const errors_js_1 = require("./errors.js");
const hooks_js_1 = require("./hooks.js");
const options_js_1 = require("./options.js");
const tasks_js_1 = require("./tasks.js");
const timers_js_1 = require("./timers.js");
const waits_js_1 = require("./waits.js");
const POLL_FIRST = 20, POLL_MOST = 1000;
class Sets {
    /** @internal */
    constructor(calls, hooks) {
        this.calls = calls;
        this.hooks = hooks;
    }
    /** Tasks join it with the option `set`. If the follow-up has that option too, this set is inside that one. A repeat has no effect. */
    async open(name, followUp, options) {
        const { abandonAfter, countRedriven } = (0, options_js_1.checked)("a set", options, { abandonAfter: options_js_1.TIME, countRedriven: options_js_1.FLAG });
        const task = (0, tasks_js_1.checkedTask)(followUp);
        return this.calls.track((0, hooks_js_1.aroundEnqueue)(this.hooks, this.calls.logger, [task], () => this.ask("POST", "sets", {
            name: (0, encoding_js_1.nameOf)("set", name), queue: task.queue, task: (0, tasks_js_1.messageOf)(task), count_redriven: countRedriven,
            abandon_after: abandonAfter === undefined ? undefined : (0, encoding_js_1.durationOf)("abandonAfter", abandonAfter),
        })));
    }
    /** Lets it finish once no member is pending. Until then it takes new members, so a member can add more. */
    async close(name) {
        return this.ask("POST", `sets/${(0, encoding_js_1.nameOf)("set", name)}:close`, {});
    }
    /** A finished one is forgotten after 10 minutes. */
    async get(name) {
        return this.ask("GET", `sets/${(0, encoding_js_1.nameOf)("set", name)}`);
    }
    async list() {
        return (await (0, calls_js_1.listAll)(this.calls, "sets", "sets")).map(setIn);
    }
    /** Forgets it without adding its follow-up task. Its members stay in their queues. */
    async delete(name) {
        return (0, calls_js_1.remove)(this.calls, `sets/${(0, encoding_js_1.nameOf)("set", name)}`);
    }
    /** Waits until it has finished, even if members have failed. */
    async wait(name, options) {
        return (0, waits_js_1.waitFor)(this.calls, `set ${name}`, options, async (until, signal) => {
            for (let pause = POLL_FIRST;; pause = Math.min(pause * 1.5, POLL_MOST)) {
                const set = await this.ask("GET", `sets/${(0, encoding_js_1.nameOf)("set", name)}`, undefined, { signal, isPoll: true });
                if (set.state === "finished")
                    return set;
                if ((0, timers_js_1.now)() >= until)
                    throw new errors_js_1.NotDone(`set ${name} has not finished within ${options?.timeout} ms: it is ${set.state}, with ${set.pending} pending`);
                await (0, timers_js_1.sleep)(Math.min(pause, until - (0, timers_js_1.now)()), signal);
            }
        });
    }
    async ask(method, path, request, options) {
        return setIn((await this.calls.call(method, path, request, options)).set);
    }
}
exports.Sets = Sets;
(0, options_js_1.limitArguments)(Sets.prototype, { open: 3, close: 1, get: 1, list: 0, delete: 1, wait: 2 });
function setIn(set) {
    return {
        name: set.name, state: (0, encoding_js_1.wordIn)(set.state), pending: Number(set.pending), done: Number(set.done),
        failed: Number(set.failed), followUp: { queue: set.queue, id: set.task_id },
    };
}

import { listAll, remove } from "./calls.js";
import { durationOf, nameOf, wordIn } from "./encoding.js";
import { NotDone } from "./errors.js";
import { aroundEnqueue } from "./hooks.js";
import { checked, FLAG, limitArguments, TIME } from "./options.js";
import { checkedTask, messageOf } from "./tasks.js";
import { now, sleep } from "./timers.js";
import { waitFor } from "./waits.js";
const POLL_FIRST = 20, POLL_MOST = 1000;
export class Sets {
    constructor(calls, hooks) {
        this.calls = calls;
        this.hooks = hooks;
    }
    async open(name, followUp, options) {
        const { abandonAfter, countRedriven } = checked("a set", options, { abandonAfter: TIME, countRedriven: FLAG });
        const task = checkedTask(followUp);
        return this.calls.track(aroundEnqueue(this.hooks, this.calls.logger, [task], () => this.ask("POST", "sets", {
            name: nameOf("set", name), queue: task.queue, task: messageOf(task), count_redriven: countRedriven,
            abandon_after: abandonAfter === undefined ? undefined : durationOf("abandonAfter", abandonAfter),
        })));
    }
    async close(name) {
        return this.ask("POST", `sets/${nameOf("set", name)}:close`, {});
    }
    async get(name) {
        return this.ask("GET", `sets/${nameOf("set", name)}`);
    }
    async list() {
        return (await listAll(this.calls, "sets", "sets")).map(setIn);
    }
    async delete(name) {
        return remove(this.calls, `sets/${nameOf("set", name)}`);
    }
    async wait(name, options) {
        return waitFor(this.calls, `set ${name}`, options, async (until, signal) => {
            for (let pause = POLL_FIRST;; pause = Math.min(pause * 1.5, POLL_MOST)) {
                const set = await this.ask("GET", `sets/${nameOf("set", name)}`, undefined, { signal, isPoll: true });
                if (set.state === "finished")
                    return set;
                if (now() >= until)
                    throw new NotDone(`set ${name} has not finished within ${options?.timeout} ms: it is ${set.state}, with ${set.pending} pending`);
                await sleep(Math.min(pause, until - now()), signal);
            }
        });
    }
    async ask(method, path, request, options) {
        return setIn((await this.calls.call(method, path, request, options)).set);
    }
}
limitArguments(Sets.prototype, { open: 3, close: 1, get: 1, list: 0, delete: 1, wait: 2 });
function setIn(set) {
    return {
        name: set.name, state: wordIn(set.state), pending: Number(set.pending), done: Number(set.done),
        failed: Number(set.failed), followUp: { queue: set.queue, id: set.task_id },
    };
}

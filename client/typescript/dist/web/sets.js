import { listAll, remove } from "./calls.js";
import { durationOf, nameOf, wordIn } from "./encoding.js";
import { NotDone, SetFailed, TaskFailed } from "./errors.js";
import { aroundEnqueue } from "./hooks.js";
import { checked, FLAG, limitArguments, oneOf, TIME } from "./options.js";
import { lost, resultIn } from "./results.js";
import { checkedTask, messageOf } from "./tasks.js";
import { waitFor } from "./waits.js";
export class Sets {
    constructor(calls, hooks) {
        this.calls = calls;
        this.hooks = hooks;
    }
    async open(name, followUp, options) {
        const { abandonAfter, requireSuccess, countRedriven } = checked("a set", options, { abandonAfter: TIME, requireSuccess: FLAG, countRedriven: FLAG });
        const task = checkedTask(followUp);
        return this.calls.track(aroundEnqueue(this.hooks, this.calls.logger, [task], () => this.ask("POST", "sets", {
            name: nameOf("set", name), queue: task.queue, task: messageOf(task), count_redriven: countRedriven,
            require_success: requireSuccess || undefined,
            abandon_after: abandonAfter === undefined ? undefined : durationOf("abandonAfter", abandonAfter),
        })));
    }
    async close(set, options) {
        const { acceptFailures, force } = checked("sets.close", options, { acceptFailures: FLAG, force: FLAG });
        return this.ask("POST", `${pathOf(set)}:close`, { accept_failures: acceptFailures, force });
    }
    async get(set) {
        return this.ask("GET", pathOf(set));
    }
    async list() {
        return (await listAll(this.calls, "sets", "sets")).map(setIn);
    }
    async delete(set) {
        return remove(this.calls, pathOf(set));
    }
    async wait(set, options) {
        const path = pathOf(set), about = `set ${typeof set === "string" ? set : set.name}`;
        const found = await waitFor(this.calls, options, {
            kind: "set",
            about,
            ask: (wait, given) => this.ask("GET", `${path}?wait=${wait}`, undefined, given),
            hasEnded: ({ state }) => state === "finished" || state === "failed",
        });
        if (found.state === "finished")
            return found;
        if (found.state === "failed")
            throw new SetFailed(`${about} requires success, but ${found.failed} of its members failed`);
        throw new NotDone(`${about} has not finished within ${options?.timeout} ms: it is ${found.state}, with ${found.pending} pending`);
    }
    async *members(set, options) {
        const { state, format = "json" } = checked("sets.members", options, { state: oneOf("pending", "done", "dead", "cancelled", "failed"), format: oneOf("json", "text", "bytes") });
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
    async cancelMembers(set) {
        return this.calls.track(this.sumOfPages(`${pathOf(set)}/members:cancel`, "cancelled"));
    }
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
limitArguments(Sets.prototype, { open: 3, close: 2, get: 1, list: 0, delete: 1, wait: 2, members: 2, cancelMembers: 1, redriveMembers: 1 });
function pathOf(set) {
    const names = set && typeof set === "object" ? [set.followUp?.id, set.name] : [set];
    const id = names.find((each) => typeof each === "string" && each.startsWith("set:"));
    return `sets/${id ? encodeURIComponent(id) : nameOf("set", names.pop())}`;
}
function memberIn(member, format) {
    const id = member.task_id, state = wordIn(member.state);
    const get = () => {
        if (state === "pending")
            throw new NotDone(`task ${id} has not ended`);
        if (state !== "done")
            throw new TaskFailed(`task ${id} has no result: it is ${state}`, state);
        const { result, problem } = resultIn(member, format, "sets.members(set");
        if (problem)
            throw lost(id, problem);
        return result;
    };
    return Object.defineProperty({ queue: member.queue, id, state, innerSet: member.inner_set }, "result", { get });
}
function setIn(set) {
    return {
        name: set.name, state: wordIn(set.state), pending: Number(set.pending), done: Number(set.done),
        failed: Number(set.failed), followUp: { queue: set.queue, id: set.task_id },
    };
}

// Sets of tasks: when a set is closed and its last member has ended, the cluster adds one follow-up task.

import {CallOptions, Calls, listAll, remove} from "./calls.js";
import {durationOf, Format, nameOf, wordIn} from "./encoding.js";
import {NotDone, SetFailed, TaskFailed} from "./errors.js";
import {aroundEnqueue, Hook} from "./hooks.js";
import {checked, FLAG, limitArguments, oneOf, TIME} from "./options.js";
import {lost, ResultFields, resultIn} from "./results.js";
import {checkedTask, messageOf, NewTask} from "./tasks.js";
import {waitFor, WaitOptions} from "./waits.js";

export interface TaskSet {
  name: string;
  /** "failed": it requires success, and only failed members are left. */
  state: "open" | "closed" | "finished" | "failed";
  /** Members that have not ended. */
  pending: number;
  done: number;
  /** Dead, cancelled, purged or expired. */
  failed: number;
  /** Once the set has finished, Queue.wait returns the result of this task. */
  followUp: {queue: string; id: string};
}

export interface SetOptions {
  /** If it is never closed, it is forgotten when nothing has happened to it for so many milliseconds. Default: 7 days. */
  abandonAfter?: number;
  /** Add the follow-up task only once all members are done. The sets inside this one inherit that. */
  requireSuccess?: boolean;
  /** It has no effect: a set always waits for a redriven member. */
  countRedriven?: boolean;
}

/** A name, or a TaskSet or a task's finishedSet. Those find their set even if a newer one has taken the name. */
export type AnySet = string | {name: string; followUp?: {id: string}};

export interface CloseSetOptions {
  /** Drop its requireSuccess, so that it finishes although members have failed. */
  acceptFailures?: boolean;
  /** Close a set that an outbox has opened, although rows for it may still come. */
  force?: boolean;
}

export interface SetMember<Result = unknown> {
  queue: string;
  id: string;
  state: "pending" | "done" | "dead" | "cancelled";
  /** If it is the follow-up task of a set inside this one: that set's name. */
  innerSet: string;
  /** What its handler returned. Like Queue.wait, reading it can throw TaskFailed, ResultLost or NotDone. */
  readonly result: Result;
}

export interface MembersOptions {
  /** Only these. "failed" means dead or cancelled. */
  state?: SetMember["state"] | "failed";
  /** Of the results. Default: "json". */
  format?: Format;
}

type MemberMessage = ResultFields & Record<"queue" | "task_id" | "state" | "inner_set", string>;
type Page = {next_page_token: string};
type SetMessage = Record<"name" | "state" | "pending" | "done" | "failed" | "queue" | "task_id", string>;

export class Sets {
  /** @internal */
  constructor(private readonly calls: Calls, private readonly hooks: readonly Hook[]) {}

  /** Tasks join it with the option `set`. If the follow-up has that option too, this set is inside that one. A repeat has no effect. */
  async open(name: string, followUp: NewTask, options?: SetOptions): Promise<TaskSet> {
    const {abandonAfter, requireSuccess, countRedriven} =
      checked("a set", options, {abandonAfter: TIME, requireSuccess: FLAG, countRedriven: FLAG});
    const task = checkedTask(followUp);
    return this.calls.track(aroundEnqueue(this.hooks, this.calls.logger, [task], () => this.ask("POST", "sets", {
      name: nameOf("set", name), queue: task.queue, task: messageOf(task), count_redriven: countRedriven,
      require_success: requireSuccess || undefined,
      abandon_after: abandonAfter === undefined ? undefined : durationOf("abandonAfter", abandonAfter),
    })));
  }

  /** Lets it finish once no member is pending. Until then it takes new members, so a member can add more. */
  async close(set: AnySet, options?: CloseSetOptions): Promise<TaskSet> {
    const {acceptFailures, force} = checked("sets.close", options, {acceptFailures: FLAG, force: FLAG});
    return this.ask("POST", `${pathOf(set)}:close`, {accept_failures: acceptFailures, force});
  }

  /** It is kept until 10 minutes after its follow-up task has ended. */
  async get(set: AnySet): Promise<TaskSet> {
    return this.ask("GET", pathOf(set));
  }

  async list(): Promise<TaskSet[]> {
    return (await listAll<SetMessage>(this.calls, "sets", "sets")).map(setIn);
  }

  /** Forgets it and its results, without adding its follow-up task. Its members stay in their queues. */
  async delete(set: AnySet): Promise<void> {
    return remove(this.calls, pathOf(set));
  }

  /** Waits until it has finished, even if members have failed. If it requires success, it throws SetFailed instead. */
  async wait(set: AnySet, options?: WaitOptions): Promise<TaskSet> {
    const path = pathOf(set), about = `set ${typeof set === "string" ? set : set.name}`;
    const found = await waitFor<TaskSet>(this.calls, options, {
      kind: "set",
      about,
      ask: (wait, given) => this.ask("GET", `${path}?wait=${wait}`, undefined, given),
      hasEnded: ({state}) => state === "finished" || state === "failed",
    });
    if (found.state === "finished") return found;
    if (found.state === "failed") throw new SetFailed(`${about} requires success, but ${found.failed} of its members failed`);
    throw new NotDone(`${about} has not finished within ${options?.timeout} ms: it is ${found.state}, with ${found.pending} pending`);
  }

  /** Its members with their results, for `for await`, which reads them page by page. */
  async* members<Result = unknown>(set: AnySet, options?: MembersOptions): AsyncGenerator<SetMember<Result>, void, undefined> {
    const {state, format = "json"} = checked("sets.members", options,
      {state: oneOf("pending", "done", "dead", "cancelled", "failed"), format: oneOf("json", "text", "bytes")});
    const states = state === "failed" ? ["dead", "cancelled"] : state ? [state] : [];
    const filter = states.map((each) => `&states=SET_MEMBER_STATE_${each.toUpperCase()}`).join("");
    const path = `${pathOf(set)}/members?page_size=1000&with_results=true&payloads=text${filter}`;
    let token = "";
    do {
      const page = await this.calls.call<Page & {members: MemberMessage[]}>("GET", `${path}&page_token=${encodeURIComponent(token)}`);
      for (const member of page.members) yield memberIn<Result>(member, format);
      token = page.next_page_token;
    } while (token);
  }

  /**
   * Cancels the pending members, also of inner sets, and returns how many. A task that another set or caller has added too
   * goes on, but this set no longer waits for it. It needs `admin`.
   */
  async cancelMembers(set: AnySet): Promise<number> {
    return this.calls.track(this.sumOfPages(`${pathOf(set)}/members:cancel`, "cancelled"));
  }

  /** Redrives the dead members, also of inner sets, and returns how many. It needs `admin`. */
  async redriveMembers(set: AnySet): Promise<number> {
    return this.calls.track(this.sumOfPages(`${pathOf(set)}/members:redrive`, "redriven"));
  }

  private async sumOfPages(path: string, count: string): Promise<number> {
    let sum = 0, token = "";
    do {
      const page = await this.calls.call<Page & Record<string, string>>("POST", path, {page_token: token});
      sum += Number(page[count]);
      token = page.next_page_token;
    } while (token);
    return sum;
  }

  private async ask(method: string, path: string, request?: object, options?: CallOptions): Promise<TaskSet> {
    return setIn((await this.calls.call<{set: SetMessage}>(method, path, request, options)).set);
  }
}
limitArguments(Sets.prototype, {open: 3, close: 2, get: 1, list: 0, delete: 1, wait: 2, members: 2, cancelMembers: 1, redriveMembers: 1});

/** The id of a follow-up task can stand for its set's name. A rerun of that task has another id. */
function pathOf(set: AnySet): string {
  const names = set && typeof set === "object" ? [set.followUp?.id, set.name] : [set];
  const id = names.find((each) => typeof each === "string" && each.startsWith("set:"));
  return `sets/${id ? encodeURIComponent(id) : nameOf("set", names.pop())}`;
}

function memberIn<Result>(member: MemberMessage, format: Format): SetMember<Result> {
  const id = member.task_id, state = wordIn(member.state) as SetMember["state"];
  const get = () => {
    if (state === "pending") throw new NotDone(`task ${id} has not ended`);
    if (state !== "done") throw new TaskFailed(`task ${id} has no result: it is ${state}`, state);
    const {result, problem} = resultIn<Result>(member, format, "sets.members(set");
    if (problem) throw lost(id, problem);
    return result;
  };
  // Not enumerable, so that a program can log any member.
  return Object.defineProperty({queue: member.queue, id, state, innerSet: member.inner_set}, "result", {get}) as SetMember<Result>;
}

function setIn(set: SetMessage): TaskSet {
  return {
    name: set.name, state: wordIn(set.state) as TaskSet["state"], pending: Number(set.pending), done: Number(set.done),
    failed: Number(set.failed), followUp: {queue: set.queue, id: set.task_id},
  };
}

// Sets of tasks: when a set is closed and its last member has ended, the cluster adds one follow-up task.

import {CallOptions, Calls, listAll, remove} from "./calls.js";
import {durationOf, nameOf, wordIn} from "./encoding.js";
import {NotDone} from "./errors.js";
import {aroundEnqueue, Hook} from "./hooks.js";
import {checked, FLAG, limitArguments, TIME} from "./options.js";
import {checkedTask, messageOf, NewTask} from "./tasks.js";
import {now, sleep} from "./timers.js";
import {waitFor, WaitOptions} from "./waits.js";

const POLL_FIRST = 20, POLL_MOST = 1000;

export interface TaskSet {
  name: string;
  state: "open" | "closed" | "finished";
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
  /** A dead member that is redriven before the set has finished is pending again. */
  countRedriven?: boolean;
}

type SetMessage = Record<"name" | "state" | "pending" | "done" | "failed" | "queue" | "task_id", string>;

export class Sets {
  /** @internal */
  constructor(private readonly calls: Calls, private readonly hooks: readonly Hook[]) {}

  /** Tasks join it with the option `set`. If the follow-up has that option too, this set is inside that one. A repeat has no effect. */
  async open(name: string, followUp: NewTask, options?: SetOptions): Promise<TaskSet> {
    const {abandonAfter, countRedriven} = checked("a set", options, {abandonAfter: TIME, countRedriven: FLAG});
    const task = checkedTask(followUp);
    return this.calls.track(aroundEnqueue(this.hooks, this.calls.logger, [task], () => this.ask("POST", "sets", {
      name: nameOf("set", name), queue: task.queue, task: messageOf(task), count_redriven: countRedriven,
      abandon_after: abandonAfter === undefined ? undefined : durationOf("abandonAfter", abandonAfter),
    })));
  }

  /** Lets it finish once no member is pending. Until then it takes new members, so a member can add more. */
  async close(name: string): Promise<TaskSet> {
    return this.ask("POST", `sets/${nameOf("set", name)}:close`, {});
  }

  /** A finished one is forgotten after 10 minutes. */
  async get(name: string): Promise<TaskSet> {
    return this.ask("GET", `sets/${nameOf("set", name)}`);
  }

  async list(): Promise<TaskSet[]> {
    return (await listAll<SetMessage>(this.calls, "sets", "sets")).map(setIn);
  }

  /** Forgets it without adding its follow-up task. Its members stay in their queues. */
  async delete(name: string): Promise<void> {
    return remove(this.calls, `sets/${nameOf("set", name)}`);
  }

  /** Waits until it has finished, even if members have failed. */
  async wait(name: string, options?: WaitOptions): Promise<TaskSet> {
    return waitFor(this.calls, `set ${name}`, options, async (until, signal) => {
      for (let pause = POLL_FIRST; ; pause = Math.min(pause * 1.5, POLL_MOST)) {
        const set = await this.ask("GET", `sets/${nameOf("set", name)}`, undefined, {signal, isPoll: true});
        if (set.state === "finished") return set;
        if (now() >= until) throw new NotDone(`set ${name} has not finished within ${options?.timeout} ms: it is ${set.state}, with ${set.pending} pending`);
        await sleep(Math.min(pause, until - now()), signal);
      }
    });
  }

  private async ask(method: string, path: string, request?: object, options?: CallOptions): Promise<TaskSet> {
    return setIn((await this.calls.call<{set: SetMessage}>(method, path, request, options)).set);
  }
}
limitArguments(Sets.prototype, {open: 3, close: 1, get: 1, list: 0, delete: 1, wait: 2});

function setIn(set: SetMessage): TaskSet {
  return {
    name: set.name, state: wordIn(set.state) as TaskSet["state"], pending: Number(set.pending), done: Number(set.done),
    failed: Number(set.failed), followUp: {queue: set.queue, id: set.task_id},
  };
}

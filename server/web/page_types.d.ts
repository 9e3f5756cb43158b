// The types that the page's modules share, for tsc in scripts/lint.py. This file is outside page/, so no node embeds it.

// The messages of protos/fila/v1 as JSON, with the fields that the page reads.
declare namespace api {
  type Count = string;     // a 64-bit number
  type Time = string;      // "2027-01-31T22:00:00Z"
  type Duration = string;  // "1.5s"

  type Rate = {per_second: number, burst: number, default_burst?: boolean};
  type Progress = {done: Count, total: Count, note: string};
  type Blocker = {task_id: string, worker_id: string};
  type WaitReason = {kind: string, text: string, until?: Time, blocking: Blocker[]};
  type Task = {
    queue: string, task_id: string, state: string, retrying: boolean, history_number: Count, enqueue_time?: Time,
  };
  type FoundTasks = {tasks: Task[], incomplete: boolean};
  type QueueStats = {ready: Count, leased: Count, delayed: Count, added: Count, demand: Count, workers?: number};

  type Failed = {dead: Count, retrying: Count};
  type QueueFailures = Failed & {queue: string};
  type Failure = Failed & {
    kind: string, last_time: Time, example_queue: string, example_reason: string, queues: QueueFailures[],
    total_queues: number, groups: (Failed & {group: string})[],
  };
  type Failures = Failed & {
    failures: Failure[], incomplete: boolean, incomplete_queues: string[], queues_left_out: boolean,
  };
  type Span = {ended_from?: Time, ended_before?: Time};
  type Scope = Span & {group?: string};

  type GroupSettings = {rate?: Rate, max_leased?: number, paused?: boolean, weight?: number, max_tasks?: Count};
  // The page makes one with only a name for a group that the nodes don't know.
  type Group = {
    group: string, tasks?: Count, ready?: Count, in_progress?: Count, settings?: GroupSettings,
    waits_for?: WaitReason[], retrying?: Count, dead?: Count, queue?: string,
  };
  type Groups = {groups: Group[], total_groups: Count, index: Count};
  type GroupUpdate = {queue: string, group: string, settings: GroupSettings, update_mask?: {paths: string[]}};

  type Schedule = {name: string, queue: string, every?: Duration, cron?: string, time_zone: string, overlap: string};
  type ListedSchedule = {
    schedule: Schedule, paused: boolean, problem: string, next_time?: Time, last_time?: Time, tasks: Count,
    skipped: Count, last_run?: {task_id: string, outcome: string, reason: string},
  };
  type TaskSet = {
    name: string, state: string, pending: Count, done: Count, failed: Count, queue: string, task_id: string,
    abandon_after?: Duration, parent: string, require_success: boolean, from_outbox: boolean,
  };
  type SetMember = {queue: string, task_id: string, state: string, inner_set: string};

  type HeldTask = {queue: string, task_id: string, attempt: number, held_for?: Duration, progress?: Progress};
  type Worker = {
    worker_id: string, host: string, library: string, address: string, queues: string[], waiting: boolean,
    last_heard?: Duration, leased: Count, tasks: HeldTask[],
  };
  type Workers = {workers: Worker[], next_page_token: string, total_workers: number, missing_nodes: number[]};

  type Member = {
    node_id: number, reachable: boolean, membership: string, data_verdict: string, prepared_index: Count,
    committed_index: Count,
  };
  type Status = {leader_id: number, members: Member[], non_voters: Member[]};
  type Event = {node_id: number, name: string};

  // Of /web/state and /web/day, in server/filad/dashboard.cc.
  type Outage = {start: Time, seconds: number | null, leader_id: number};
  type State = {time: Time, outages: Outage[], outages_since?: Time};
  type Sample = {time: Time};
  type Minute = Sample & {failed_attempts: number};
}

// What `el` takes as a child.
type Content = Node | string | number | false | null | undefined | Content[];
type Named<T> = Record<string, T>;
// An event of a field or a form.
type EventOf<T> = Event & {target: T};
// What a call throws. `http` is the status, if a node has answered.
type Problem = Error & {http?: number, reason?: string};
// What app.js shows for an address.
type View<Parameters> = {
  title?: string, name?: string, show(main: HTMLElement, parameters: Parameters, signal: AbortSignal): unknown,
};
type Translation = {texts: Map<string, string>, separators: Named<string>};
type Timed<T> = T & {at: number};
type WorkerList = {workers: api.Worker[], total: number, missing: number[]};
type FoundWorkers = {list?: WorkerList, problem?: Problem | null};

// The protocol view. An Item is an event of history.js, and a Lane is a node's line.
type Item = {
  node: number, name: string, fields: Named<string>, time?: number, at: number, twin: Item | null,
};
type Log = {last: number, prepared: number, committed: number, epochs: string[]};
type Lane = {id: number, up: boolean, leads: boolean, standing?: string, why?: string, note?: string, log?: Log};
type Point = [number, number];
type Label = {middle: Point, width: number, angle?: number};

// Browsers have these, but tsc 4.8 doesn't know them.
interface Array<T> {
  findLast(test: (value: T) => unknown): T | undefined;
}
interface AbortSignal {
  throwIfAborted(): void;
}
interface URLSearchParams {
  readonly size: number;
}

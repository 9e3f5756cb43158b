"""Queues and their settings. docs/guide/queues.md is the guide."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Optional


@dataclass(frozen=True)
class Rate:
    """Limits deliveries."""

    per_second: float  # 0: no limit
    burst: int = 0  # how many can come at once; 0: as many as in a tenth of a second


@dataclass(frozen=True)
class QueueSettings:
    """Times are in seconds. Unless it says otherwise, 0 means no limit. A new queue does not get this class's
    defaults, but the node's: normally 20 attempts, and a dedup window of 10 minutes."""

    lease_duration: float = 0.0  # for workers that ask for none; 0: the node's default
    max_attempts: int = 0  # after these, a task is a dead letter
    retry_delay: float = 0.0  # a failed task waits at least this long
    retry_delay_max: float = 0.0  # the delay doubles up to this; 0: the longer of retry_delay and the default backoff
    dedup_window: float = 0.0  # how long the id and result of a finished task are remembered
    default_ttl: float = 0.0  # for tasks without a ttl
    drop_expired: bool = False  # tasks whose ttl has ended are dropped, instead of becoming dead letters
    ordered_groups: bool = False  # each group runs one task at a time, in order
    dead_letter_retention: float = 0.0  # dead letters are dropped after this time
    max_tasks: int = 0  # beyond this many, new tasks are refused
    max_bytes: int = 0  # the same for their payloads and headers
    max_leased: int = 0  # how many tasks all workers together can have
    rate: Optional[Rate] = None  # of all deliveries; None: no limit
    time_limit: float = 0.0  # for tasks without one
    max_leased_per_group: int = 0  # how many tasks of one group workers can have
    rate_per_group: Optional[Rate] = None  # of each group's deliveries; None: no limit
    keep_done: float = 0.0  # how long the history keeps an ended task; 0: there is no history
    keep_done_bytes: int = 0  # the size of the history; 0: 1 GiB
    max_tasks_per_group: int = 0  # beyond this many of one group, its new tasks are refused


@dataclass(frozen=True)
class Queue:
    """A queue with its counts, at the time of the call."""

    name: str  # as in enqueue
    ready: int  # tasks that wait for a worker
    leased: int  # tasks that workers have
    delayed: int  # tasks that will be ready later
    dead: int  # dead letters
    settings: QueueSettings  # all of them
    deliveries_paused: bool = False  # it delivers no tasks
    enqueues_paused: bool = False  # it accepts no new tasks
    retrying: int = 0  # failed tasks among the delayed, ready and leased ones

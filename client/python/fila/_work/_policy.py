"""What a worker prefetches, and how it settles a task. Pure. Times are in seconds.

The workers in all languages are tested against the same tables, in tests/support/policy.
"""

from __future__ import annotations

import math
from typing import Optional, Tuple

from fila.errors import Error
from fila.v1 import queue_pb2

DEQUEUE_TASKS = 1000
URGENT_SECONDS = 0.05
WORK_SHARE = 0.4  # of its tasks' patience, which a prefetch buffer can last
SHORTEST_LEASE = 1.0
TIDY_UP_SECONDS = 5.0  # for the calls of a stopping worker that no verdict depends on; it outlasts an election
REPEAT, RETURN, RETRY, REJECT = "repeat", "return", "retry", "reject"


def patience(task: queue_pb2.LeasedTask) -> float:
    """How long it can wait in a worker without harm to its rate, its last attempt or its time limit."""
    if task.no_reserve or task.last_attempt:
        return URGENT_SECONDS
    limit: float = task.time_limit.seconds if task.HasField("time_limit") else math.inf
    return max(limit / 100, URGENT_SECONDS)


def wait_seconds(patience: float, prefetch: int) -> float:
    """How long a task waits for a slot. After that, the prefetch buffer goes back. `prefetch` is the user's setting."""
    return min(patience, 10.0 if prefetch else 0.5)


def prefetch_for(work_seconds: float, slots: int, task_seconds: Optional[float]) -> int:
    """How many tasks the handlers finish in that time."""
    return 0 if task_seconds is None else slots * int(work_seconds / max(task_seconds, 1e-6))


def prefetch_within(patience: float, buffer_size: int, slots: int, task_seconds: Optional[float]) -> int:
    """As much of a buffer as will begin in time. Until the handlers' speed is known, only urgent tasks get none."""
    if patience == math.inf or (task_seconds is None and patience > URGENT_SECONDS):
        return buffer_size
    return min(buffer_size, prefetch_for(WORK_SHARE * patience, slots, task_seconds))


def tasks_wanted(slots: int, in_hand: int, buffer_size: int) -> Tuple[int, int]:
    """A dequeue's max_tasks and prefetch, for a worker that would like `buffer_size` more tasks than it has slots."""
    room, free = min(slots + buffer_size - in_hand, DEQUEUE_TASKS), max(slots - in_hand, 0)
    # While all slots are busy, a dequeue for only a few tasks is not worth it.
    if room <= 0 or (not free and room < min(buffer_size // 2, DEQUEUE_TASKS)):
        return 0, 0
    return room, max(room - free, 0)


def lease_times(own: Optional[float], task: queue_pb2.LeasedTask) -> Tuple[float, float]:
    """How long the task's lease lasts, and when to extend it first. `own` is the user's setting."""
    seconds = own or task.lease_duration.ToMicroseconds() / 1e6
    return seconds, seconds / 3


def after_refusal(error: Error, stopping: bool) -> str:
    """What becomes of a task that is done, if the call that adds its follow-up tasks fails."""
    if error.maybe_done:
        return REPEAT
    if error.code in ("INVALID_ARGUMENT", "ALREADY_EXISTS", "PERMISSION_DENIED") or error.reason == "SET_NOT_OPEN":
        return REJECT
    if not error.temporary:
        return RETRY
    return RETURN if stopping and error.code == "RESOURCE_EXHAUSTED" else REPEAT


def stop_patience(grace_left: float) -> float:
    """How long a stopping worker tries to deliver its acks after its last handler."""
    return 60.0 if grace_left == math.inf else max(grace_left, 3.0)

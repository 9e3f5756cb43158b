"""Keeps a worker's reserve short while its queue has tasks with LeasedTask.no_reserve.

A rate counts deliveries, so it holds for the starts of handlers only if each start follows its delivery closely.

The rule: if a dequeue brings such a task, all its tasks begin within WAIT_SECONDS, or the whole reserve goes back. To
make that rare, the worker then holds only what its handlers finish in WORK_SECONDS. So it also asks often enough to use
up a rate. Tasks never overtake each other. client/short_reserve.h has the same rule.
"""

from __future__ import annotations

import math
import time
from collections import deque
from typing import Deque, Optional, Tuple

WAIT_SECONDS = 0.05
WORK_SECONDS = 0.02
# The reserve is short until this many other tasks have come in a row. The number doubles each time that it was too
# small. Otherwise, a task that comes rarely could meet a long reserve every time, and never begin.
FIRST_QUIET_TASKS = 1000


class Starts:
    """Coroutines that are scheduled together start in turn. If one blocks the event loop, the rest are late.

    The first is never late, so that a worker goes on even if something else keeps blocking its loop.
    """

    def __init__(self) -> None:
        self._last = math.inf

    def is_late(self) -> bool:
        """Each one asks this before it calls its handler."""
        now = time.monotonic()
        if now - self._last > WAIT_SECONDS:
            return True
        self._last = now
        return False


class ShortReserve:
    """Tasks must begin in the order in which they came."""

    def __init__(self, places: int) -> None:
        self._places = places
        self._quiet_tasks = FIRST_QUIET_TASKS // 2  # doubles before its first use
        self._tasks_left = 0
        self._begun = 0
        self._seconds: Optional[float] = None  # per task, a moving average
        self._batches: Deque[Tuple[int, float]] = deque()  # _begun when its last task has begun, and its deadline

    def limit(self, reserve: int) -> int:
        """How many tasks to hold, for a worker that would like so many."""
        if not self._tasks_left:
            return reserve
        if self._seconds is None:
            return 0
        return min(reserve, self._places * int(WORK_SECONDS / max(self._seconds, 1e-6)))

    def starts(self) -> Optional[Starts]:
        """For tasks that get their places now. None if they may start late."""
        return Starts() if self._tasks_left else None

    @property
    def deadline(self) -> float:
        """When the reserve must go back."""
        return self._batches[0][1] if self._batches else math.inf

    def took(self, tasks: int, marked: int) -> None:
        """A dequeue has brought so many tasks, of which `marked` have no_reserve."""
        if marked and not self._tasks_left:
            self._quiet_tasks *= 2
        self._tasks_left = self._quiet_tasks if marked else max(self._tasks_left - tasks, 0)

    def expect(self, tasks: int, now: float) -> float:
        """After a dequeue with marked tasks: so many must begin by the time that this returns."""
        self._batches.append((self._begun + tasks, now + WAIT_SECONDS))
        return now + WAIT_SECONDS

    def began(self) -> None:
        self._begun += 1
        while self._batches and self._batches[0][0] <= self._begun:
            self._batches.popleft()

    def handled(self, seconds: float) -> None:
        """A task has left its place after this time."""
        self._seconds = seconds if self._seconds is None else self._seconds + (seconds - self._seconds) / 16

    def returned(self) -> None:
        """The reserve has gone back. There is no new one until a handler has ended."""
        self._batches.clear()
        self._seconds = None

"""The tasks that a worker has prefetched: how many it wants, and when they must go back. It has no clock of its own.

The rule: the tasks of a dequeue begin by its deadline, or the whole buffer goes back, so tasks never overtake each
other. To make returns rare, the buffer is no longer than the least patient of the recent tasks allows (_policy.py). So
the worker also asks often enough to use up a rate. client/cpp/work/short_reserve.h has the same rule.

An automatic buffer also keeps the groups' shares of the slots (_group_speeds.py).
"""

from __future__ import annotations

import math
from collections import deque
from typing import Callable, Deque, List, Optional, Sequence, Tuple

from fila._work import _policy
from fila._work._group_speeds import SLOW_SECONDS, GroupSpeeds
from fila._worker import Worker
from fila.tasks import Task

TASKS_MOST = 500
WORK_SECONDS = 0.05  # an automatic buffer lasts about this long
FAST_SECONDS = 0.025  # handlers that take longer get none
# A task's patience counts until this many more patient ones have come in a row. The number doubles each time.
# Otherwise, a task that comes rarely could meet a long buffer every time, and never begin.
FIRST_QUIET_TASKS = 1000


class PrefetchBuffer:
    """Has the size `prefetch`, or else grows only while handlers are fast and the queue has a backlog."""

    def __init__(self, worker: Worker) -> None:
        self.patience = math.inf  # the least of the recent tasks
        self.groups = GroupSpeeds(worker.concurrency)  # the worker reports its handlers to it
        self._worker = worker
        self._is_automatic = worker.automatic_reserve and not worker.prefetch
        self._tasks: Deque[Tuple[Task, float]] = deque()  # with their deadlines, which rise
        self._handler_seconds: Optional[float] = None  # moving averages
        self._slot_seconds: Optional[float] = None
        self._backlog = 0  # a guess from the last dequeue
        self._quiet_tasks = FIRST_QUIET_TASKS
        self._tasks_left = 0  # until that patience no longer counts
        self._awaits_slot = False  # prefetching is of no use until a slot is free
        self._has_prefetched = False  # since it was last empty. Otherwise, the node chose each task for a free slot
        self._trial_ends = math.inf  # the first task waits until then for its group to prove quick

    def __len__(self) -> int:
        return len(self._tasks)

    @property
    def deadline(self) -> float:
        return min(self._tasks[0][1], self._trial_ends) if self._tasks else math.inf

    def wanted(self, running: int) -> Tuple[int, int]:
        """The next dequeue's max_tasks and prefetch."""
        slots, size, in_hand = self._worker.concurrency, self._worker.prefetch, running + len(self._tasks)
        if self._awaits_slot and in_hand >= slots:
            return 0, 0
        if self._is_automatic and (self._handler_seconds or 0) <= FAST_SECONDS:
            size = min(TASKS_MOST, self._backlog, _policy.prefetch_for(WORK_SECONDS, slots, self._handler_seconds))
        size = _policy.prefetch_within(self.patience, size, slots, self._slot_seconds)
        count, prefetch = _policy.tasks_wanted(slots, in_hand, size)
        if prefetch and self._is_automatic and not self.groups.allows_prefetch():
            return _policy.tasks_wanted(slots, in_hand, 0)
        return count, prefetch

    def add(self, tasks: Sequence[Task], wanted: int, patience: float, now: float, prefetch: int = 0) -> float:
        """The answer to a dequeue with this max_tasks and prefetch, and its least patience. Returns its deadline."""
        prefetched = self._is_automatic and len(tasks) > wanted - prefetch
        self._has_prefetched = prefetched or (self._has_prefetched and bool(self._tasks))
        self._backlog = max(self._backlog, 4 * wanted) if len(tasks) == wanted else 4 * len(tasks)
        self._awaits_slot = not tasks or tasks[-1].last_attempt
        self._tasks_left -= len(tasks)
        if patience <= self.patience or self._tasks_left <= 0:
            self._quiet_tasks *= 2 if patience > self.patience else 1
            self.patience, self._tasks_left = patience, self._quiet_tasks
        deadline = now + _policy.wait_seconds(patience, self._worker.prefetch)
        if self._tasks and self._tasks[-1][1] > deadline:
            self._tasks = deque((task, min(own, deadline)) for task, own in self._tasks)
        self._tasks.extend((task, deadline) for task in tasks)
        return deadline

    def next(self, now: float) -> Optional[Task]:
        """For a free slot. If it returns None, the deadline may have moved up."""
        if self._has_prefetched and not self.groups.allows_start(self._tasks[0][0].group):
            self.groups.held_back(self._tasks[0][0].group)
            self._trial_ends = min(self._trial_ends, now + SLOW_SECONDS)
            return None
        self._trial_ends = math.inf
        return self._tasks.popleft()[0]

    def sets_pace(self, group: str) -> bool:
        """Whether a task that has just ended counts for handled(). Ask before `groups` hears of its end."""
        return not self._is_automatic or not self.groups.trickles(group)

    def handled(self, handler_seconds: float, slot_seconds: float) -> None:
        """A task holds its slot for longer than its handler runs, because the worker's own work shares the GIL."""
        self._handler_seconds = _average(self._handler_seconds, handler_seconds)
        self._slot_seconds = _average(self._slot_seconds, slot_seconds)

    def remove(self, unwanted: Callable[[Task], bool]) -> List[Task]:
        self._trial_ends = math.inf
        removed = [task for task, _ in self._tasks if unwanted(task)]
        self._tasks = deque(each for each in self._tasks if not unwanted(each[0]))
        return removed

    def clear(self) -> List[Task]:
        """For a buffer that goes back. It also forgets how fast the handlers were."""
        if self._trial_ends < math.inf:
            self.groups.kept_waiting(self._tasks[0][0].group)
        self._handler_seconds = self._slot_seconds = None
        self._backlog, self._awaits_slot = 0, True
        return self.remove(lambda _: True)


def _average(so_far: Optional[float], seconds: float) -> float:
    return seconds if so_far is None else so_far + (seconds - so_far) / 16

"""Which tasks a worker has, and how many more its keeper should take."""

from __future__ import annotations

import asyncio
import bisect
import math
from collections import deque
from typing import Callable, Container, Deque, Dict, Iterable, List, Optional, Set, Tuple

from fila._base import _clock
from fila._base._frames import frame
from fila._celery import tickets
from fila._celery.leases import ABANDON, Lease, Leases
from fila._celery.link import CANCEL, REJECT, REQUEUE, TASK, UNBEGUN
from fila._work import _policy

PACE_SECONDS = 0.1  # the prefetch buffer has as many tasks as the worker has settled in this time
PREFETCH_LEAST, PREFETCH_MOST = 10, 500  # a worker that is too slow for the least gets none
HISTORY_TASKS = 2000  # that show how quick tasks are
# A free slot has this share of a task's time limit to start it. With less, a slow machine might never start one.
START_SHARE, START_SECONDS_LEAST, START_SECONDS_MOST = 0.1, 0.25, 5.0


class Window:
    """A task that has not begun within its patience goes back, so the worker takes only what it can start in time.

    Celery never has more tasks than its prefetch limit, which covers all queues. But taking a task costs a write to the
    replicated log, so while tasks are short, some wait here in a prefetch buffer. A program that uses kombu alone
    reports no slots.
    """

    def __init__(self, leases: Leases, write: Callable[[bytes], None]) -> None:
        self.delivered: Dict[str, Lease] = {}  # by tag, oldest first
        self.paused_until: Dict[str, float] = {}  # by queue
        self.overtaken: Set[str] = set()  # queues whose running dequeue began before late tasks went back
        self._leases = leases
        self._write = write
        self._tickets = tickets.Tickets()
        self._limit = tickets.TICKETS_MOST
        self._credit, self._slots, self._sent = math.inf, 0, 0  # see link.py
        self._prefetch_buffer: Deque[Tuple[Lease, bytes]] = deque()
        # A second clock runs only as fast as the slots are busy, so that slow dequeues don't look like slow tasks.
        self._worked, self._busy_share, self._ticked_at = 0.0, 0.0, 0.0
        self._settled_at: List[float] = []
        self._settled_at_worked: List[float] = []
        # By queue: the shortest wait limit of its recent tasks, and the value of _sent at which that limit expires.
        self._patience: Dict[str, Tuple[float, int]] = {}
        self._early: Set[Lease] = set()  # running tasks that Celery has acked, so its limit no longer counts them
        self._look: Optional[asyncio.TimerHandle] = None
        self._changed = asyncio.Event()
        self._waiting: Optional[str] = None  # the queue in room()
        self._asked_pace: Dict[str, int] = {}  # for the queue that last got room, until its answer

    def set_limit(self, count: int) -> None:
        self._limit = min(count or tickets.TICKETS_MOST, tickets.TICKETS_MOST)
        self._deliver()

    def set_credit(self, credit: float, slots: int) -> None:
        self._credit, self._slots = credit, slots
        self._deliver()

    def is_overdue(self) -> bool:
        """Whether the worker is full of tasks that have timed out."""
        ends = [lease.taken_at + lease.time_limit for lease in self.delivered.values() if lease.has_begun()]
        is_full = self._slots > 0 and (self._sent >= self._credit or len(ends) - len(self._early) >= self._limit)
        return is_full and max(ends, default=math.inf) < _clock.now()

    async def room(self, queue: str) -> int:
        """Waits until it is worth taking tasks, and returns how many. For one queue at a time."""
        while not (wanted := self._wanted(queue)):
            self._waiting = queue
            self._changed.clear()
            await self._changed.wait()
        self._waiting, self._asked_pace = None, {queue: self._pace()}
        return 1 if _clock.now() < self.paused_until.get(queue, -math.inf) + PACE_SECONDS else wanted

    def prefetch(self, count: int) -> int:
        """How many of so many new tasks would have to wait."""
        return count - min(max(self._free_slots(), 0), count)

    def add(self, queue: str, tasks: List[Tuple[Lease, bytes]], *, needs_slot: bool = False) -> None:
        """After each dequeue. Tasks for which the room is gone go back at once, because another worker may be idle."""
        least = min((lease.patience for lease, _ in tasks), default=math.inf)
        known, until = self._patience.get(queue, (math.inf, 0))
        # An empty queue may only be waiting for its rate. That matters if the others would fill the worker for long.
        if needs_slot or least <= known or self._sent >= until or (not tasks and self._pace()):
            window = len(self._prefetch_buffer) + len(tasks) + min(self._limit, PREFETCH_MOST) + self._pace()
            self._patience[queue] = 0.0 if needs_slot else least, self._sent + window
        # Half the least pace keeps a prefetch buffer that was asked for. Otherwise a worker near the least would
        # return many tasks, often from the same queue.
        pace = self._pace(PREFETCH_LEAST // 2 if self._asked_pace.pop(queue, 0) else PREFETCH_LEAST)
        if self._free() + pace <= 0 or queue in self.overtaken:
            return self.give_back(lease for lease, _ in tasks)
        for lease, _ in tasks:
            lease.taken_at = _clock.now()
        self._prefetch_buffer.extend(tasks)
        self._deliver()
        self._look_in(_policy.wait_seconds(least, prefetch=0))

    def shed(self, unwanted: Callable[[Lease], bool]) -> None:
        """Gives back these tasks of the prefetch buffer."""
        self.give_back(lease for lease, _ in self._prefetch_buffer if unwanted(lease))
        self._prefetch_buffer = deque(task for task in self._prefetch_buffer if not task[0].verdict)
        self._deliver()

    def recall(self, queue: str, seen: Container[str]) -> None:
        """Gives back the queue's tasks whose tags the worker has not read. It skips them, up to a frame CANCEL."""
        unseen = [tag for tag, lease in self.delivered.items() if lease.queue == queue and tag not in seen]
        self.give_back(map(self._remove, unseen))
        self._patience.pop(queue, None)
        self._write(frame(CANCEL, queue))
        self._deliver()

    def settle(self, tag: str, verdict: str, reason: str, stack_trace: str = "", delay: float = 0.0,
               credit: Optional[Tuple[float, int]] = None) -> None:
        """With UNBEGUN, a delay pauses the fetching from the task's queue."""
        if lease := self.delivered.get(tag):
            if verdict == UNBEGUN and delay:
                self.paused_until[lease.queue], delay = _clock.now() + delay, 0.0
            elif verdict != UNBEGUN and not delay:
                self._settled_at.append(_clock.now())
                self._settled_at_worked.append(self._tick())
                del self._settled_at[:-PREFETCH_MOST], self._settled_at_worked[:-HISTORY_TASKS]
            self._leases.settle(self._remove(tag), verdict, reason, stack_trace, delay)
        self.set_credit(*credit or (self._credit, self._slots))

    def hold(self, lease: Lease) -> None:
        self.delivered[lease.tag] = self._leases.hold(lease)

    def forbid_retry(self, tag: str) -> None:
        if lease := self.delivered.get(tag):
            self._early.add(lease)
            self._leases.forbid_retry(lease)
            self._deliver()

    def settle_rest(self, *, has_died: bool) -> None:
        """When the worker has ended. If it dies during a retry, that lease expires instead of being nacked, so that
        the cluster keeps a task that kills workers apart from the others. Even reading a message can kill one."""
        reason = f"its Celery worker {'died' if has_died else 'stopped'} while it ran"
        for tag, lease in list(self.delivered.items()):
            ticket = lease.ticket
            if ticket and ticket.cancel() and not (has_died and ticket.kind() == tickets.READING):
                self.settle(tag, UNBEGUN, "")
            elif lease in self._early or ticket and ticket.kind() == tickets.ACKS_EARLY:
                self.settle(tag, REJECT, reason)
            else:
                self.settle(tag, ABANDON if has_died and ticket and lease.attempt > 1 else REQUEUE, reason)

    def give_back(self, leases: Iterable[Lease]) -> None:
        for lease in leases:
            self._leases.settle(lease, UNBEGUN)

    def return_late(self) -> None:
        """The tasks behind a late one in its queue go back too, so that they don't overtake it."""
        self._look, now, late = None, _clock.now(), set()
        for tag, lease in list(self.delivered.items()):
            if not lease.ticket or lease.has_begun():
                continue
            left, is_parked = lease.taken_at + self._wait_seconds(lease) - now, lease.ticket.is_parked()
            if left > 0 and (is_parked or lease.queue not in late):
                self._look_in(min(left, lease.patience))
            elif lease.ticket.cancel():
                self.give_back([self._remove(tag)])
                late.update([] if is_parked else [lease.queue])
        for lease, _ in self._prefetch_buffer:
            if (left := lease.taken_at + _policy.wait_seconds(lease.patience, prefetch=0) - now) > 0:
                self._look_in(left)
            else:
                late.add(lease.queue)
        self.overtaken |= late
        self.shed(lambda lease: lease.queue in late)

    def _wait_seconds(self, lease: Lease) -> float:
        if lease.ticket and lease.ticket.is_parked():
            return lease.time_limit / 2
        if self._sent > self._credit:
            return lease.patience
        return max(min(START_SHARE * lease.time_limit, START_SECONDS_MOST), START_SECONDS_LEAST, lease.patience)

    def _look_in(self, seconds: float) -> None:
        loop = asyncio.get_running_loop()
        if loop.time() + seconds < (self._look.when() if self._look else math.inf):
            if self._look:
                self._look.cancel()
            self._look = loop.call_later(seconds, self.return_late)

    def _remove(self, tag: str) -> Lease:
        self._early.discard(lease := self.delivered.pop(tag))
        if lease.ticket:
            self._tickets.recycle(lease.ticket)
        return lease

    def _deliver(self) -> None:
        frames = []
        while self._prefetch_buffer and len(self.delivered) - len(self._early) < self._limit:
            lease, payload = self._prefetch_buffer.popleft()
            if lease.lost:
                self.give_back([lease])
                continue
            self.delivered[lease.tag] = lease
            self._sent += 1
            fields = tuple(vars(lease).values())  # plain tuples are much quicker to pickle
            lease.ticket = self._tickets.issue(lease.ends_at) if self._credit < math.inf else None
            frames.append(frame(TASK, fields, lease.ticket and tuple(lease.ticket), payload))
        self._tick()
        if frames:
            self._write(b"".join(frames))
        if self._waiting is not None and self._wanted(self._waiting):
            self._changed.set()

    def _free(self) -> int:
        return self._limit + len(self._early) - len(self.delivered) - len(self._prefetch_buffer)

    def _free_slots(self) -> int:
        return int(min(self._free(), self._credit - self._sent - len(self._prefetch_buffer)))

    def _tick(self) -> float:
        before, self._ticked_at = self._ticked_at, _clock.now()
        self._worked += (self._ticked_at - before) * self._busy_share
        self._busy_share = 1 - max(self._credit - self._sent, 0) / self._slots if self._slots else 1.0
        return self._worked

    def _pace(self, least: int = PREFETCH_LEAST) -> int:
        count = _count_after(self._settled_at, _clock.now() - PACE_SECONDS)
        return count if count >= least else 0

    def _wanted(self, queue: str) -> int:
        """All queues share the least patience. Otherwise one would fill the worker, and leave the others few turns."""
        if not (wanted := _policy.tasks_wanted(self._limit, self._limit - self._free(), self._pace())[0]):
            return 0
        patience = min((seconds for name, (seconds, until) in self._patience.items()
                        if name == queue or self._sent < until), default=math.inf)
        if patience == math.inf:
            return wanted
        # Slow tasks can end together, so only a slot's second task in this time shows that they are quick.
        settled = _count_after(self._settled_at_worked, self._tick() - 2 * _policy.WORK_SHARE * patience)
        ahead = max(min(settled // 2, settled - self._slots), 0)
        return min(wanted, _policy.tasks_wanted(self._limit, self._limit - self._free_slots(), ahead)[0])


def _count_after(times: List[float], moment: float) -> int:
    return len(times) - bisect.bisect(times, moment)

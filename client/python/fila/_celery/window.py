"""Which tasks a worker has, and how many more its keeper should take."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from typing import Callable, Container, Deque, Dict, Iterable, List, Optional, Set, Tuple

from fila import _clock, _policy
from fila._celery.leases import Lease, Leases
from fila._celery.link import CANCEL, TASK, UNBEGUN, frame
from fila._celery.tickets import TICKETS_MOST, Tickets

PACE_SECONDS = 0.1  # the reserve has as many tasks as the worker has settled in this time
RESERVE_LEAST, RESERVE_MOST = 10, 500  # a worker that is too slow for the least gets none
QUIET_SECONDS = 10.0  # after a queue's last urgent task, until it fills Celery's prefetch again
# A free slot loses a task that it has not started within this share of its time limit.
START_SHARE, START_SECONDS_LEAST, START_SECONDS_MOST = 0.1, 0.25, 5.0


class Window:
    """The worker never has more tasks than its prefetch limit, which covers all queues. It gets an urgent task only for
    a free slot. A program that uses kombu alone reports no slots, so only its limit counts.

    Taking a task costs a write to the replicated log. So while tasks are short, a reserve waits here.
    """

    def __init__(self, leases: Leases, write: Callable[[bytes], None]) -> None:
        self.delivered: Dict[str, Lease] = {}  # by tag
        self._leases = leases
        self._write = write
        self._tickets = Tickets()
        self._limit = TICKETS_MOST
        self._credit, self._sent = math.inf, 0  # see link.py
        self._reserve: Deque[Tuple[Lease, bytes]] = deque()
        self._settled_at: Deque[float] = deque(maxlen=RESERVE_MOST)
        self._urgent_at: Dict[str, float] = {}  # by queue, until it is quiet
        self._needs_slot: Set[str] = set()  # queues whose next task can't wait
        self._ends_at: Dict[str, float] = {}  # by queue, the time limit of its last task
        self._took_last_slot = False  # the newest task did, and no slot has changed since
        self._changed = asyncio.Event()
        self._waiting: Optional[str] = None  # the queue in room()

    def set_limit(self, count: int) -> None:
        self._limit = min(count or TICKETS_MOST, TICKETS_MOST)
        self._deliver()

    def set_credit(self, credit: float) -> None:
        self._took_last_slot &= credit == self._credit
        self._credit = credit
        self._deliver()

    def is_overdue(self) -> bool:
        """Whether the worker is full of tasks that have timed out.

        Without acks_late, a task that runs is already acked, so the keeper can't see it. That is why the last task of
        every queue must have timed out: a queue without a time limit may have a long task in the worker.
        """
        is_full = self._took_last_slot or len(self.delivered) >= self._limit
        return (is_full and _clock.now() > max(self._ends_at.values(), default=math.inf)
                and all(lease.time_limit < math.inf for lease in self.delivered.values()))

    async def room(self, queue: str) -> int:
        """Waits until it is worth taking tasks, and returns how many. For one queue at a time."""
        while not (wanted := self._wanted(queue)):
            self._waiting = queue
            self._changed.clear()
            await self._changed.wait()
        self._waiting = None
        return wanted

    def prefetch(self, count: int) -> int:
        """How many of so many new tasks would have to wait."""
        return count - min(max(self._free_slots(), 0), count)

    def add(self, queue: str, tasks: List[Tuple[Lease, bytes]], *, needs_slot: bool = False) -> None:
        """After each dequeue. Tasks for which the room is gone go back at once, because another worker may be idle."""
        leases = [lease for lease, _ in tasks]
        if any(lease.no_reserve or lease.time_limit < math.inf for lease in leases):  # nodes hold back last attempts
            self._urgent_at[queue] = _clock.now()
        elif _clock.now() > self._urgent_at.get(queue, math.inf) + QUIET_SECONDS:
            del self._urgent_at[queue]
        (self._needs_slot.add if needs_slot else self._needs_slot.discard)(queue)
        if self._free() + self._pace() <= 0:
            return self.give_back(leases)
        self._reserve.extend(tasks)
        self._deliver()
        for urgent in {lease.urgent for lease in leases} if self._reserve else ():
            asyncio.get_running_loop().call_later(_policy.URGENT_SECONDS if urgent else 0.5, self._end_wait,
                                                  {lease for lease in leases if lease.urgent == urgent})

    def shed(self, unwanted: Callable[[Lease], bool]) -> None:
        """Gives back these tasks of the reserve."""
        self.give_back(lease for lease, _ in self._reserve if unwanted(lease))
        self._reserve = deque(task for task in self._reserve if not task[0].verdict)
        self._deliver()

    def recall(self, queue: str, seen: Container[str]) -> None:
        """Gives back the queue's tasks whose tags the worker has not read. It skips them, up to a frame CANCEL."""
        unseen = [tag for tag, lease in self.delivered.items() if lease.queue == queue and tag not in seen]
        self.give_back(map(self._remove, unseen))
        self._write(frame(CANCEL, queue))
        self._deliver()

    def settle(self, tag: str, verdict: str, reason: str, stack_trace: str = "", delay: float = 0.0,
               credit: Optional[float] = None) -> None:
        if tag in self.delivered:
            self._leases.settle(self._remove(tag), verdict, reason, stack_trace, delay)
            if verdict != UNBEGUN and not delay:
                self._settled_at.append(_clock.now())
        self.set_credit(self._credit if credit is None else credit)

    def give_back(self, leases: Iterable[Lease]) -> None:
        for lease in leases:
            self._leases.settle(lease, UNBEGUN)

    def _remove(self, tag: str) -> Lease:
        lease = self.delivered.pop(tag)
        if lease.ticket:
            self._tickets.recycle(lease.ticket)
        return lease

    def _end_wait(self, late: Set[Lease]) -> None:
        if any(lease in late for lease, _ in self._reserve):
            self._settled_at.clear()
            self.shed(lambda _: True)

    def _end_start(self, tag: str) -> None:
        """The slot looked free, but the worker is blocked, or the slot's process is slow to start."""
        lease = self.delivered.get(tag)
        if lease and lease.ticket and not lease.ticket.is_used():
            self._took_last_slot = False
            self.settle(tag, UNBEGUN, "")

    def _deliver(self) -> None:
        frames = []
        while self._reserve and len(self.delivered) < self._limit:
            if self._reserve[0][0].urgent and self._sent >= self._credit:
                break
            lease, payload = self._reserve.popleft()
            if lease.lost:
                self.give_back([lease])
            else:
                frames.append(self._hand_over(lease, payload))
        if frames:
            self._write(b"".join(frames))
        if self._waiting is not None and self._wanted(self._waiting):
            self._changed.set()

    def _hand_over(self, lease: Lease, payload: bytes) -> bytes:
        tag = lease.tag
        self.delivered[tag] = lease
        self._sent += 1
        if self._credit < math.inf:
            lease.ticket = self._tickets.issue()
            self._took_last_slot = self._sent >= self._credit
            self._ends_at[lease.queue] = _clock.now() + lease.time_limit
            if lease.time_limit < math.inf:
                seconds = min(max(START_SHARE * lease.time_limit, START_SECONDS_LEAST), START_SECONDS_MOST)
                asyncio.get_running_loop().call_later(seconds, self._end_start, tag)
        ticket = lease.ticket and tuple(lease.ticket)  # which is quicker to pickle
        return frame(TASK, lease.queue, lease.task_id, tag, lease.attempt, lease.no_reserve, lease.urgent, ticket,
                     payload, lease.standing)

    def _free(self) -> int:
        return self._limit - len(self.delivered) - len(self._reserve)

    def _free_slots(self) -> int:
        return int(min(self._free(), self._credit - self._sent - len(self._reserve)))

    def _pace(self) -> int:
        since = _clock.now() - PACE_SECONDS
        while self._settled_at and self._settled_at[0] < since:
            self._settled_at.popleft()
        return len(self._settled_at) if len(self._settled_at) >= RESERVE_LEAST else 0

    def _wanted(self, queue: str) -> int:
        if queue in self._needs_slot:
            free, reserve = self._free_slots(), 0
        elif queue in self._urgent_at:
            free, reserve = self._free_slots(), int(self._pace() * _policy.SHORT_WORK_SECONDS / PACE_SECONDS)
        else:
            free, reserve = self._free(), self._pace()
        return _policy.tasks_wanted(self._limit, self._limit - free, reserve)[0]

"""Tells the cluster how attempts have ended. It repeats each call for as long as no node answers."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import random
from collections import deque
from typing import Any, Awaitable, Callable, Container, Deque, Dict, Iterator, List, Optional, Set, Tuple, TypeVar

from fila._base import _clock
from fila._base._steps import Steps
from fila._calls import _calls
from fila._work import _policy
from fila._work._settlement import Settlement, follow_ups_refused, lease_of, retry_delay, returned
from fila.errors import Error
from fila.tasks import Task
from fila.v1 import queue_pb2

CALL_SECONDS = 5.0  # for one call that settles tasks; it is repeated
REFUSED_SECONDS = 10.0  # until a task is tried again whose next tasks were refused
QUIET_SECONDS = 60.0  # between warnings that a queue's tasks wait for their next tasks
ACK_CALLS = 2  # at the same time; more calls would only be smaller
ACKS_APART = 0.02  # seconds
ACK_WAIT_SECONDS = 0.1  # the longest that a dequeue waits for the acks of quick tasks
CALL_LEASES = 1000
ACK_BYTES = 1 << 20
# With the results of a full prefetch buffer, this stays below the 64 MiB that a cluster with low disks still takes.
UNSENT_BYTES_MOST = 8 << 20

log = logging.getLogger("fila")
S = TypeVar("S")
CarryOut = Callable[[Steps[Any]], Awaitable[Any]]
Answer = asyncio.Future[Optional[int]]  # the status of an ack; None if the call was refused


class Settler:
    """For one worker, on its event loop. `held` has the tasks whose leases it keeps."""

    def __init__(self, carry_out: CarryOut, calls: _calls.Calls, queue: str, held: Container[Task],
                 can_wait: Callable[[], bool]) -> None:
        self.stopping = False
        self.unconfirmed: Dict[Task, bool] = {}  # verdicts whose calls have not ended, and whether each is an ack
        self._carry_out = carry_out
        self._calls = calls
        self._queue = queue
        self._held = held
        self._quiet_until = _clock.now()
        self._acks = _Acks(queue, self.call, can_wait)
        self._quick_acks: Dict[Task, Answer] = {}  # those of quick tasks, until they are answered

    @property
    def keeps_up(self) -> bool:
        """False while results pile up, because handlers make them faster than the cluster stores them."""
        return self._acks.unsent_bytes < UNSENT_BYTES_MOST

    def is_late(self) -> bool:
        """Whether an ack is on its way although its lease may be over. A dequeue must not overtake it: the ack counts
        only until the task is leased again."""
        now = _clock.now()
        return any(is_ack and task.leased_until <= now for task, is_ack in self.unconfirmed.items())

    async def await_quick_acks(self, slow_group: str) -> None:
        """Until the node knows of the other groups' quick tasks that are done by now (_slow_group.py)."""
        answers = [answer for task, answer in self._quick_acks.items() if task.group != slow_group]
        if answers:
            with self._acks.hurried():
                await asyncio.wait(answers, timeout=ACK_WAIT_SECONDS)

    async def settle(self, task: Task, settlement: Settlement, is_quick: bool = False) -> None:
        self.unconfirmed[task] = not isinstance(settlement, queue_pb2.NackRequest)
        if isinstance(settlement, queue_pb2.NackRequest):
            status = await self._return(task, settlement)
        elif isinstance(settlement, queue_pb2.AckRequest):
            answer = self._acks.add(settlement.leases[0])
            if is_quick:
                self._quick_acks[task] = answer
            status = await answer
            self._quick_acks.pop(task, None)
        else:
            status = await self._complete(task, settlement)
        del self.unconfirmed[task]
        task._accepted = status in (queue_pb2.ACK_STATUS_OK, queue_pb2.ACK_STATUS_ALREADY_DONE)
        if not task._accepted:
            log.warning("task %s was handled, but another worker may get it too: %s", task.id,
                        "the call was refused" if status is None else "its lease had ended")

    async def give_back(self, tasks: List[Task]) -> None:
        """The attempts don't count."""
        for first in range(0, len(tasks), CALL_LEASES):
            leases = [lease_of(task) for task in tasks[first:first + CALL_LEASES]]
            await self.call(queue_pb2.NackRequest(queue=self._queue, leases=leases, not_begun=True))

    def close(self) -> None:
        self._acks.cancel()

    async def _return(self, task: Task, request: queue_pb2.NackRequest) -> Optional[int]:
        response = await self.call(request)
        if response is None:
            return None
        task._dead = response.results[0].dead
        if task._dead:
            log.error("task %s failed for good and is now a dead letter", task.id)
        return int(response.results[0].status)

    async def _complete(self, task: Task, request: queue_pb2.CompleteAndEnqueueRequest) -> Optional[int]:
        """While the next tasks are refused, for example because their queue is full, this task waits with its lease."""
        while True:
            try:
                response = await self._carry_out(self._calls.call(request, timeout=_patience(request)))
                break
            except Error as error:
                step = _policy.after_refusal(error, self.stopping)
                if step == _policy.REJECT:
                    return await self._return(task, logged(task, follow_ups_refused(task, error)))
                if step != _policy.REPEAT:
                    log.warning("task %s is tried again, because its next tasks were refused: %s", task.id, error)
                    delay = max(REFUSED_SECONDS * random.uniform(1.0, 1.25), retry_delay(task.attempt))
                    free = queue_pb2.NackRequest(queue=self._queue, leases=[lease_of(task)], not_begun=True)
                    nack = free if step == _policy.RETURN else returned(task, str(error), delay)
                    return await self._return(task, nack)
                has_no_room = error.code == "RESOURCE_EXHAUSTED"
                if not error.maybe_done and (task.timed_out or (has_no_room and task not in self._held)):
                    return int(queue_pb2.ACK_STATUS_STALE_LEASE)
                if _clock.now() >= self._quiet_until:
                    self._quiet_until = _clock.now() + QUIET_SECONDS
                    log.warning("task %s waits until its next tasks are added: %s", task.id, error)
        _log_problem(task.id, "" if request.lease.result_problem else response.result_problem)
        return int(response.status)

    async def call(self, request: Any) -> Any:
        """The response. Repeats the call for as long as no node answers. None if it failed for good."""
        is_held = self.is_late if isinstance(request, queue_pb2.DequeueRequest) else None
        while True:
            try:
                steps = self._calls.timed_call(request, timeout=_patience(request), is_held=is_held)
                response, _ = await self._carry_out(steps)
                return response
            except Error as error:
                if not error.temporary:
                    log.error("tasks of queue %s stay leased: %s", self._queue, error)
                    return None
                log.warning("trying again: %s", error)


def _patience(request: Any) -> float:
    return CALL_SECONDS + _calls.upload_seconds(request)


def logged(task: Task, settlement: S) -> S:
    """Logs what is amiss with the value that a handler has returned."""
    if isinstance(settlement, queue_pb2.NackRequest):
        log.error("task %s was handled, but %s", task.id, settlement.reason)
    elif isinstance(settlement, queue_pb2.AckRequest):
        _log_problem(task.id, settlement.leases[0].result_problem)
    elif isinstance(settlement, queue_pb2.CompleteAndEnqueueRequest):
        _log_problem(task.id, settlement.lease.result_problem)
    return settlement


def _log_problem(task_id: str, problem: str) -> None:
    if problem:
        log.warning("task %s is done without its result: %s", task_id, problem)


class _Acks:
    """Sends acks in batches: while calls are on their way, new acks wait and share the next one.

    A call costs as much as several quick tasks. So for as long as acks `can_wait`, calls are ACKS_APART.
    """

    def __init__(self, queue: str, settle: Callable[[Any], Awaitable[Any]], can_wait: Callable[[], bool]) -> None:
        self.unsent_bytes = 0  # of results
        self._is_hurried = False
        self._can_wait: Callable[[], bool] = lambda: not self._is_hurried and can_wait()
        self._queue = queue
        self._settle = settle
        self._waiting: Deque[Tuple[queue_pb2.LeaseRef, Answer]] = deque()
        self._calls: Set["asyncio.Task[None]"] = set()

    def add(self, lease: queue_pb2.LeaseRef) -> Answer:
        answer: Answer = asyncio.get_running_loop().create_future()
        self._waiting.append((lease, answer))
        self.unsent_bytes += len(lease.result)
        self._start_call()
        return answer

    @contextlib.contextmanager
    def hurried(self) -> Iterator[None]:
        """Meanwhile, no ack waits for others."""
        self._is_hurried = True
        self._start_call()
        try:
            yield
        finally:
            self._is_hurried = False

    def cancel(self) -> None:
        for call in self._calls:
            call.cancel()

    def _start_call(self) -> None:
        if self._waiting and len(self._calls) < self._calls_wanted():
            self._calls.add(asyncio.ensure_future(self._send()))

    def _calls_wanted(self) -> int:
        return 1 if self._can_wait() else ACK_CALLS

    async def _send(self) -> None:
        while self._waiting and len(self._calls) <= self._calls_wanted():
            batch: List[Tuple[queue_pb2.LeaseRef, Answer]] = []
            size, began = 0, _clock.now()
            while self._waiting and len(batch) < CALL_LEASES and size < ACK_BYTES:
                batch.append(self._waiting.popleft())
                size += len(batch[-1][0].result)
            self.unsent_bytes -= size
            try:
                leases = [lease for lease, _ in batch]
                response = await self._settle(queue_pb2.AckRequest(queue=self._queue, leases=leases))
            except Exception as error:
                for _, answer in batch:
                    answer.set_exception(error)
                continue
            for position, (lease, answer) in enumerate(batch):
                if response is not None and not lease.result_problem:
                    _log_problem(lease.task_id, response.results[position].result_problem)
                answer.set_result(None if response is None else response.results[position].status)
            if self._can_wait() and len(self._calls) == 1 and size < ACK_BYTES:
                await _clock.sleep(began + ACKS_APART - _clock.now())
        self._calls -= {asyncio.current_task()}  # at once: the next ack must not rely on this call

"""Tells the cluster how attempts have ended. It repeats each call for as long as no node answers."""

from __future__ import annotations

import asyncio
import copy
import logging
import random
from typing import Any, Awaitable, Callable, Container, Dict, List, Optional, TypeVar

from fila._base import _clock
from fila._base._steps import Steps
from fila._calls import _calls
from fila._work import _policy
from fila._work._settle_line import CALL_LEASES, SettleLine
from fila._work._settlement import Settlement, follow_ups_refused, lease_of, retry_delay, returned
from fila.errors import Error
from fila.tasks import Task
from fila.v1 import queue_pb2

CALL_SECONDS = 5.0  # for one call that settles tasks; it is repeated
PAUSE_SECONDS_MOST = 1.0  # between its tries, so that a stop or a lost lease is noticed in time
REFUSED_SECONDS = 10.0  # until a task is tried again whose next tasks were refused
QUIET_SECONDS = 60.0  # between warnings that a queue's tasks wait for their next tasks
ACK_WAIT_SECONDS = 0.1  # the longest that a dequeue waits for the acks of quick tasks
# With the results of a full prefetch buffer, this stays below the 64 MiB that a cluster with low disks still takes.
UNSENT_BYTES_MOST = 8 << 20

log = logging.getLogger("fila")
S = TypeVar("S")
CarryOut = Callable[[Steps[Any]], Awaitable[Any]]


class Settler:
    """For one worker, on its event loop. `held` has the tasks whose leases it keeps. `on_room` hears that
    `keeps_up` may have become true although no task was settled.

    Verdicts share one line. Checkpoints have their own, because handlers wait for them, and must not wait for a pause
    or a large result. So have next tasks that were refused, because thousands can be waiting for room in a queue.
    """

    def __init__(self, carry_out: CarryOut, calls: _calls.Calls, queue: str, held: Container[Task],
                 can_wait: Callable[[], bool], on_room: Callable[[], None] = lambda: None) -> None:
        self.stopping = False
        self.unconfirmed: Dict[Task, bool] = {}  # verdicts whose calls have not ended, and whether each is an ack
        self._carry_out = carry_out
        self._calls = calls
        self._queue = queue
        self._held = held
        self._on_room = on_room
        self._quiet_until = _clock.now()
        self._unsent_bytes = 0  # of verdicts that wait or are on their way, except next tasks that were refused
        self._logged_error: Optional[Error] = None
        self._verdicts = SettleLine(queue, self._send, can_wait)
        self._checkpoints = SettleLine(queue, self._send)
        self._refused = SettleLine(queue, self._send)
        self._quick_acks: Dict[Task, "asyncio.Future[Any]"] = {}  # those of quick tasks, until they are answered

    @property
    def keeps_up(self) -> bool:
        """False while verdicts pile up, because handlers make them faster than the cluster stores them."""
        return self._unsent_bytes < UNSENT_BYTES_MOST

    def is_late(self) -> bool:
        """Whether an ack is on its way although its lease may be over. A dequeue must not overtake it: the ack counts
        only until the task is leased again."""
        now = _clock.now()
        return any(is_ack and task.leased_until <= now for task, is_ack in self.unconfirmed.items())

    async def await_quick_acks(self, slow_group: str) -> None:
        """Until the node knows of the other groups' quick tasks that are done by now (_slow_group.py)."""
        answers = [answer for task, answer in self._quick_acks.items() if task.group != slow_group]
        if answers:
            with self._verdicts.hurried():
                await asyncio.wait(answers, timeout=ACK_WAIT_SECONDS)

    def send_due(self) -> None:
        """Call it when `can_wait` may have become false."""
        self._verdicts.send_due()

    async def settle(self, task: Task, settlement: Settlement, is_quick: bool = False) -> None:
        self.unconfirmed[task] = not isinstance(settlement, queue_pb2.NackRequest)
        if isinstance(settlement, queue_pb2.NackRequest):
            status = await self._return(task, settlement)
        elif isinstance(settlement, queue_pb2.AckRequest):
            status = _status_of_ack(settlement, await self._deliver(settlement, task if is_quick else None))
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

    async def extend(self, request: queue_pb2.ExtendLeaseRequest) -> queue_pb2.ExtendLeaseResult:
        """For one lease with a checkpoint. Raises the Error of its call."""
        outcome = await self._outcome_of(request, self._checkpoints.add(request), self._checkpoints)
        if isinstance(outcome, Error):
            raise copy.copy(outcome)
        result: queue_pb2.ExtendLeaseResult = outcome
        return result

    def close(self) -> None:
        for line in self._verdicts, self._checkpoints, self._refused:
            line.cancel()

    async def call(self, request: Any) -> Any:
        """The response. Repeats the call for as long as no node answers. None if it failed for good."""
        is_held = self.is_late if isinstance(request, queue_pb2.DequeueRequest) else None
        while True:
            try:
                steps = self._calls.timed_call(request, timeout=_patience(request), is_held=is_held)
                response, _ = await self._carry_out(steps)
                return response
            except Error as error:
                self._log_failure(error)
                if not error.temporary:
                    return None

    async def _deliver(self, request: Settlement, quick: Optional[Task] = None) -> Any:
        """Sends a verdict, which counts as unsent meanwhile. The outcome of an ack or nack is that of _result_of. Next
        tasks get only one try, because refused ones must not stop the worker. `quick`: the task of a quick ack."""
        size, answer = request.ByteSize(), self._verdicts.add(request)
        self._unsent_bytes += size
        if quick:
            self._quick_acks[quick] = answer
        outcome = await answer
        if isinstance(outcome, Error) and not isinstance(request, queue_pb2.CompleteAndEnqueueRequest):
            outcome = await self._result_of(request, answer)
        self._unsent_bytes -= size
        if quick:
            self._quick_acks.pop(quick, None)
        return outcome

    async def _return(self, task: Task, request: queue_pb2.NackRequest) -> Optional[int]:
        result = await self._deliver(request)
        if result is None:
            return None
        task._dead = result.dead
        if task._dead:
            log.error("task %s failed for good and is now a dead letter", task.id)
        return int(result.status)

    async def _complete(self, task: Task, request: queue_pb2.CompleteAndEnqueueRequest) -> Optional[int]:
        """While the next tasks are refused, for example because their queue is full, this task waits with its lease."""
        outcome = await self._outcome_of(request, self._first_try(request), self._refused)
        while isinstance(error := outcome, Error):
            step = _policy.after_refusal(error, self.stopping)
            if step == _policy.REJECT:
                return await self._return(task, logged(task, follow_ups_refused(task, error)))
            if step != _policy.REPEAT:
                log.warning("task %s is tried again, because its next tasks were refused: %s", task.id, error)
                delay = max(REFUSED_SECONDS * random.uniform(1.0, 1.25), retry_delay(task.attempt))
                free = queue_pb2.NackRequest(queue=self._queue, leases=[lease_of(task)], not_begun=True)
                return await self._return(task, free if step == _policy.RETURN else returned(task, str(error), delay))
            has_no_room = error.code == "RESOURCE_EXHAUSTED"
            if not error.maybe_done and (task.timed_out or (has_no_room and task not in self._held)):
                return int(queue_pb2.ACK_STATUS_STALE_LEASE)
            if _clock.now() >= self._quiet_until:
                self._quiet_until = _clock.now() + QUIET_SECONDS
                log.warning("task %s waits until its next tasks are added: %s", task.id, error)
            outcome = await self._outcome_of(request, self._refused.add(request), self._refused)
        _log_problem(task.id, "" if request.lease.result_problem else outcome.result_problem)
        return int(outcome.status)

    async def _first_try(self, request: queue_pb2.CompleteAndEnqueueRequest) -> Any:
        outcome = await self._deliver(request)
        if isinstance(outcome, Error):
            self._on_room()
        return outcome

    async def _result_of(self, request: Any, answer: Awaitable[Any]) -> Any:
        """Repeats an ack or nack for as long as that can help. None if it failed for good."""
        while isinstance(outcome := await self._outcome_of(request, answer, self._verdicts), Error):
            self._log_failure(outcome)
            if not outcome.temporary:
                return None
            answer = self._verdicts.add(request)
        return outcome

    async def _outcome_of(self, request: Any, answer: Awaitable[Any], line: SettleLine) -> Any:
        """The result, or the last Error. After the first `answer`, it tries in `line` for as long as a call would."""
        began, tries = _clock.now(), 0
        while isinstance(outcome := await answer, Error):
            if not outcome.temporary or _clock.now() >= began + _patience(request) - PAUSE_SECONDS_MOST:
                break
            await _clock.sleep(min(_calls.pause_after(outcome, tries), PAUSE_SECONDS_MOST))
            answer, tries = line.add(request), tries + 1
        return outcome

    def _send(self, request: Any) -> Awaitable[Any]:
        return self._carry_out(self._calls.settle(request, _patience(request)))

    def _log_failure(self, error: Error) -> None:
        """Once for all the tasks that shared the call."""
        if error is self._logged_error:
            return
        self._logged_error = error
        if error.temporary:
            log.warning("trying again: %s", error)
        else:
            log.error("tasks of queue %s stay leased: %s", self._queue, error)


def _patience(request: Any) -> float:
    return CALL_SECONDS + _calls.upload_seconds(request)


def _status_of_ack(request: queue_pb2.AckRequest, result: Optional[queue_pb2.AckResult]) -> Optional[int]:
    if result is None:
        return None
    if result.result_problem and not request.leases[0].result_problem:
        _log_problem(request.leases[0].task_id, result.result_problem)
    return int(result.status)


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

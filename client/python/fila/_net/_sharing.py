"""Lets concurrent enqueues share a request, whatever their queues.

While two tasks or more are on their way, further ones gather in a batch. It leaves when the others are answered, when
it is full, or after a few milliseconds. So one or two callers never wait, and a distant cluster costs no second round
trip. The first caller of a batch keeps its time. A task does not wait behind a flood of one other queue.

Only a call's first try is shared. A caller that gets no receipt goes on alone, and so gets the errors of Enqueue.
"""

from __future__ import annotations

import _thread
import asyncio
import contextlib
import copy
import functools
import math
import os
import threading
from typing import Callable, Dict, List, Optional, Set, Tuple

from fila._base import _clock
from fila._base._steps import OWN_QUEUES, Answer, Cancel, Outcome, SharedTry, Try
from fila._base._thread_waits import Alarm, await_report, block_for_report
from fila._net._wire import Wire, rest_of
from fila.errors import Failure, Unavailable
from fila.v1 import queue_pb2

BATCH_TASKS = 128  # beyond that, it is faster to fill the next batch while the node works
BATCH_BYTES = 128 << 10
# A batch waits this long for each task ahead, within these counts. Many callers need longer to come back.
GATHER_SECONDS = 0.00025
AHEAD_LEAST, AHEAD_MOST = 16, 100

Loop = Optional[asyncio.AbstractEventLoop]  # None for threads
Key = Tuple[Wire, Loop, str, str]  # with the node and its cluster
Member = Callable[[Optional[Outcome]], None]  # reports to a caller. None: nothing was done, so try it alone

_lock = threading.RLock()  # a signal handler can enqueue too
_lines: Dict[Key, _Line] = {}  # that have tasks


def call(wire: Wire, step: Try) -> Outcome:
    """As wire.call()."""
    began, key = _clock.now(), (wire, None, step.node, step.cluster)
    with _lock:
        own = _line(key).go_ahead(step.request.queue)
    outcome: Optional[Outcome] = None
    if not own:
        alarms: List[Alarm] = []
        outcome = block_for_report(functools.partial(_join, key, step, alarms), alarms)
        return outcome or wire.call(rest_of(step, began))
    try:
        outcome = wire.call(step)  # faster than wire.start()
        return outcome
    finally:
        own.line.release(own, outcome)


async def call_on_loop(wire: Wire, step: Try) -> Outcome:
    """The same for a coroutine. It shares only with those of its own event loop."""
    began, loop = _clock.now(), asyncio.get_running_loop()
    ended: asyncio.Future[Optional[Outcome]] = loop.create_future()
    alarms: List[Alarm] = []
    leave = _join((wire, loop, step.node, step.cluster), step, alarms,
                  lambda outcome: None if ended.done() else ended.set_result(outcome))
    timer = loop.call_later(*alarms[0]) if alarms else None
    try:
        outcome = await ended
    except asyncio.CancelledError:
        leave()
        raise
    if timer:
        timer.cancel()
    if outcome:
        return outcome
    alone: Outcome = await await_report(functools.partial(wire.start, rest_of(step, began)))
    return alone


def _line(key: Key) -> _Line:
    return _lines.get(key) or _lines.setdefault(key, _Line(key))


def _join(key: Key, step: Try, alarms: List[Alarm], member: Member) -> Cancel:
    """Adds to `alarms` if the caller has to keep the time."""
    with _lock:
        batch, is_due = _line(key).add(step, member)
        if not is_due and len(batch.members) == 1:
            seconds = GATHER_SECONDS * min(max(batch.line.ahead(), AHEAD_LEAST), AHEAD_MOST)
            alarms.append((seconds, functools.partial(batch.line.send_if_waiting, batch)))
    if is_due:
        batch.send()
    return lambda: batch.leave(member)


class _Line:
    """The requests for one node. Call go_ahead(), add() and ahead() with the lock."""

    def __init__(self, key: Key) -> None:
        self.key = key
        self._sent: List[_Batch] = []  # and not answered, oldest first
        self._next = _Batch(self)

    def go_ahead(self, queue: str) -> Optional[_Batch]:
        """Counts a task that its caller sends itself, unless it has to wait."""
        if (self._next.members or self._is_busy()) and not self._is_flooded_by_another(queue):
            return None
        self._sent.append(_Batch(self))
        self._sent[-1].queues.add(queue)
        return self._sent[-1]

    def add(self, step: Try, member: Member) -> Tuple[_Batch, bool]:
        """Returns the member's batch, and whether to send it now."""
        if own := self.go_ahead(step.request.queue):
            own.add(step, member)
            return own, True
        batch = self._next
        batch.add(step, member)
        if batch.bytes < BATCH_BYTES and len(batch.members) < BATCH_TASKS and self._is_busy():
            return batch, False
        return self._take(), True

    def send_if_waiting(self, batch: _Batch) -> None:
        with _lock:
            if batch is not self._next or not batch.members:
                return
            self._take()
        batch.send()

    def release(self, batch: _Batch, outcome: Optional[Outcome]) -> None:
        """If the node has failed, that ends the try of those that wait too. They can then look for another one."""
        with _lock:
            if batch not in self._sent:
                return
            self._sent.remove(batch)
            due = self._take() if self._next.members and not self._is_busy() else None
            if not self._sent:
                _lines.pop(self.key, None)
        if due and isinstance(outcome, Failure) and isinstance(outcome.error, Unavailable):
            unsent = Failure(copy.copy(outcome.error), outcome.retry, outcome.silent, outcome.verdict)
            unsent.error.maybe_done = False
            due.end(list(due.members), unsent)
        elif due:
            due.send()

    def ahead(self) -> int:
        """Counts the tasks of the last two requests that are on their way."""
        return sum(len(batch.members) or 1 for batch in self._sent[-2:])

    def _is_busy(self) -> bool:
        return self.ahead() > 1

    def _is_flooded_by_another(self, queue: str) -> bool:
        """Whether the tasks that wait and those ahead are all for one queue, and not for this one."""
        queues = self._next.queues if self._next.members else set()
        if queue in queues or len(queues) > 1:
            return False
        queues = queues.union(*(batch.queues for batch in self._sent[-2:]))
        return len(queues) == 1 and queue not in queues

    def _take(self) -> _Batch:
        batch, self._next = self._next, _Batch(self)
        self._sent.append(batch)
        return batch


class _Batch:
    """One request. It belongs to none of its callers, so it goes on until the last one has left."""

    def __init__(self, line: _Line) -> None:
        self.line = line
        self.members: Dict[Member, queue_pb2.EnqueueRequest] = {}
        self.queues: Set[str] = set()
        self.bytes = 0
        self.deadline = math.inf  # the earliest; callers with more time then go on alone
        self._cancel: Optional[Cancel] = None

    def add(self, step: Try, member: Member) -> None:
        if not self.members:  # earlier ones may have left
            self.queues, self.bytes, self.deadline = set(), 0, math.inf
        self.members[member] = step.request
        self.queues.add(step.request.queue)
        self.bytes += step.request.ByteSize()
        self.deadline = min(self.deadline, _clock.now() + step.timeout)

    def leave(self, member: Member) -> None:
        self.members.pop(member, None)
        if not self.line.key[1]:  # a thread takes its alarm with it
            self.line.send_if_waiting(self)
        cancel = self._cancel
        if cancel and not self.members:
            self.line.release(self, None)
            cancel()

    def send(self) -> None:
        """A signal handler can raise an exception anywhere in the main thread, and that must not hit other callers."""
        if not self.line.key[1] and threading.get_ident() == threading.main_thread().ident:
            with contextlib.suppress(RuntimeError):  # no thread can start now
                _thread.start_new_thread(self._start, ())
                return
        self._start()

    def _start(self) -> None:
        wire, loop, node, cluster = self.line.key
        members = self.members.copy()
        if len(self.queues) > 1:  # queue by queue, which costs a node the least
            members = dict(sorted(members.items(), key=lambda item: item[1].queue or "default"))

        def report(outcome: Outcome) -> None:
            if not loop:
                return self.end(list(members), outcome)
            with contextlib.suppress(RuntimeError):  # the loop is closed
                loop.call_soon_threadsafe(self.end, list(members), outcome)

        try:
            request = _request_for(list(members.values()))
            self._cancel = wire.start(SharedTry(node, request, self.deadline - _clock.now(), cluster), report)
        except Exception as error:  # such as an unreadable token file
            report(error)

    def end(self, members: List[Member], outcome: Outcome) -> None:
        self._cancel = None
        for member, own in zip(members, _split(outcome, len(members))):
            member(own)
        loop = self.line.key[1]
        if loop and len(members) > 1:  # those that were just woken run first, and add their next tasks
            loop.call_soon(self.line.release, self, outcome)
        else:
            self.line.release(self, outcome)


def _request_for(own: List[queue_pb2.EnqueueRequest]) -> object:
    """They are sorted by queue."""
    if len(own) == 1:
        return own[0]
    request = queue_pb2.EnqueueBatchRequest(queue=own[0].queue, tasks=[each.task for each in own])
    if own[0].queue != own[-1].queue:
        request.queue = OWN_QUEUES
        for task, each in zip(request.tasks, own):
            task.queue = each.queue or "default"
    return request


def _split(outcome: Outcome, tasks: int) -> List[Optional[Outcome]]:
    if tasks == 1 or (isinstance(outcome, Failure) and outcome.retry):
        return [outcome] * tasks
    if not isinstance(outcome, Answer):
        return [None] * tasks
    return [Answer(queue_pb2.EnqueueResponse(receipt=result.receipt), outcome.leader)
            if result.HasField("receipt") else None for result in outcome.response.results]


def _after_fork() -> None:
    global _lock
    _lock = threading.RLock()  # another thread may have held it
    _lines.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

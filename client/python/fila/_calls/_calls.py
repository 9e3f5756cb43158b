"""The logic of every call, without input and output: which node to ask, what to repeat, and when to give up.

Each function is a generator that yields a Try or a Pause and gets the outcome. The blocking client and the asyncio client
only carry these out, so both behave in the same way, and tests need no server.
"""

from __future__ import annotations

import copy
import dataclasses
import logging
import random
from typing import Any, Callable, Iterable, List, Optional, Sequence, Tuple, Union

from fila._base import _arguments, _clock, _outbox_memory
from fila._base._ids import FIRST_REQUEST, new_id
from fila._base._steps import LARGE_BYTES, OWN_QUEUES, Answer, Pause, SharedTry, Steps, Try, method_of
from fila._calls import _enqueue_hooks
from fila._calls._batches import Batches, BatchSize
from fila._calls._enqueue_across import Across
from fila._calls._member_changes import note_seen_voters
from fila._calls._schedule_calls import ScheduleCalls
from fila._calls._set_calls import SetCalls
from fila._calls._status_call import get_status
from fila._calls._traces import drop_invalid_traces
from fila._calls._wait_limit import WaitLimit, Waits
from fila._calls._warnings import log_warnings
from fila._net._route import Route
from fila.errors import Error, Failure, NotDone, NotFound, TaskFailed
from fila.hooks import Edit, Enqueue, Hook
from fila.status import TaskStatus
from fila.tasks import Label, NewTask, Receipt, Result, Seconds, duration, receipt_of
from fila.v1 import queue_pb2, schedule_pb2, set_pb2

TRY_SECONDS = 10.0  # then another node is asked, with twice the time
LEAST_SECONDS = 0.05  # a try with less time is not worth it
WAIT_SECONDS_MOST = 60.0  # a node refuses a longer wait
PAUSE_FIRST, PAUSE_MOST = 0.01, 0.5
HELD_SECONDS = 0.02  # between two looks at whether a held call can go on
WARNINGS_APART_SECONDS = 10.0  # however many calls have to wait
SLOWEST_BYTES_PER_SECOND = 8 << 10
_READS = queue_pb2.WaitTaskRequest, set_pb2.GetSetRequest, set_pb2.ListSetMembersRequest

log = logging.getLogger("fila")


def upload_seconds(request: Any) -> float:
    """How long sending it can take on a slow link."""
    return float(request.ByteSize() // SLOWEST_BYTES_PER_SECOND)


def pause_after(error: Error, tries: int) -> float:
    """Before the next try, if so many had failed before this one."""
    pause = min(PAUSE_FIRST * 1.5 ** min(tries, 20), PAUSE_MOST)
    return max(error.retry_after or 0.0, pause * random.uniform(0.5, 1.0))


def checked_message(task: NewTask) -> queue_pb2.NewTask:
    """For the arguments of an enqueue, whose payload can be a whole NewTask."""
    if isinstance(task.payload, NewTask) and task == NewTask(task.payload):
        task = task.payload
    message = task.message()
    _arguments.check_ranges(message)
    return message


def _fits_in_batch(request: Any) -> bool:
    return (isinstance(request, queue_pb2.EnqueueRequest) and not request.temporary_queue
            and request.queue != OWN_QUEUES and not request.task.queue and request.ByteSize() <= LARGE_BYTES)


def _wait_of(request: Any) -> float:
    """How long the node may take on purpose."""
    if not isinstance(request, (queue_pb2.DequeueRequest, queue_pb2.WaitTaskRequest, set_pb2.GetSetRequest)):
        return 0.0
    seconds: float = request.wait.seconds + request.wait.nanos / 1e9
    return seconds if 0 < seconds <= WAIT_SECONDS_MOST else 0.0


def _new_tasks(request: Any) -> Iterable[Any]:
    """The messages that have the ids of the tasks that it adds."""
    if isinstance(request, queue_pb2.EnqueueRequest):
        return [request.task]
    if isinstance(request, queue_pb2.EnqueueBatchRequest):
        return list(request.tasks)
    return [request] if isinstance(request, schedule_pb2.RunScheduleRequest) else []


def _identified(original: Any) -> Any:
    """A copy with its own ids: a repeated call has no second effect, and the caller can use the request for another call."""
    method_of(original)
    request = type(original)()
    request.CopyFrom(original)
    fields = request.DESCRIPTOR.fields_by_name
    if "new_task_id" in fields:
        request.new_task_id = request.new_task_id or new_id()
    if "request_id" in fields:
        request.request_id = request.request_id or new_id()
    request_id = ""  # one for all its tasks
    for task in _new_tasks(request):
        if not task.request_id:
            task.request_id = request_id = request_id or new_id()
        task.task_id = task.task_id or new_id()
    return request


class Calls:
    """The calls of one client. Threads can share it."""

    def __init__(self, servers: Sequence[str], timeout: float, may_call: Callable[[str], bool],
                 hooks: Sequence[Hook] = ()) -> None:
        self.servers = frozenset(servers)
        self.timeout = timeout
        self.hooks = hooks
        self._waits = Waits(self.call)
        self.sets = SetCalls(self.call, self._waits, hooks, timeout)
        self.schedules = ScheduleCalls(self.call)
        self._route = Route(servers, may_call)
        self._batch_size = BatchSize(timeout)
        self._quiet_until = 0.0

    def call(self, request: Any, *, timeout: Optional[float] = None, own_ids: bool = False) -> Steps[Any]:
        """The response. `timeout`: if not the client's; the request's wait is added. `own_ids`: as for log_warnings."""
        response, _ = yield from self._repeat(_identified(request), timeout, own_ids)
        return response

    def timed_call(self, request: Any, *, timeout: Optional[float] = None,
                   is_held: Optional[Callable[[], bool]] = None) -> Steps[Tuple[Any, float]]:
        """Also the earliest time at which the call can have taken effect, if it was repeated; otherwise now.
        No try begins while `is_held`."""
        return self._repeat(_identified(request), timeout, is_held=is_held)

    def settle(self, request: Any, timeout: float) -> Steps[Any]:
        """For a worker's shared requests, which need no ids. If there is no room, it fails at once."""
        response, _ = yield from self._repeat(request, timeout, waits_for_room=False)
        return response

    def _repeat(self, request: Any, timeout: Optional[float] = None, own_ids: bool = False,
                is_held: Optional[Callable[[], bool]] = None, waits_for_room: bool = True) -> Steps[Tuple[Any, float]]:
        """The request has its ids, and may be changed."""
        began, wait = _clock.now(), _wait_of(request)
        kind = SharedTry if _fits_in_batch(request) else Try
        deadline = began + (self.timeout if timeout is None else timeout) + wait
        patience, tries, maybe_done = TRY_SECONDS, 0, False
        upload = upload_seconds(request)
        while True:
            node = ""
            try:
                node = yield from self._route.find(deadline)
                while is_held and is_held():
                    yield Pause(HELD_SECONDS)
                    deadline = max(deadline, _clock.now() + wait + TRY_SECONDS)
                left = deadline - _clock.now()
                step = kind(node, request, min(left, patience + wait + upload), self._route.cluster_for(node))
                yield from note_seen_voters(step)
                answer: Answer = yield step
                self._route.answered(answer.leader)
                log_warnings(request, answer.response, own_ids)
                return answer.response, began if maybe_done else _clock.now()
            except Failure as failure:
                error, kind = failure.error, Try
                if drop_invalid_traces(request, error):
                    continue
                if node and error.code in ("UNAVAILABLE", "DEADLINE_EXCEEDED"):
                    self._route.failed(node)
                if failure.silent:
                    patience *= 1.0 if failure.broken else 2.0
                maybe_done = not failure.verdict and (maybe_done or error.maybe_done)
                if error.code == "RESOURCE_EXHAUSTED" and not waits_for_room:
                    failure = dataclasses.replace(failure, retry=False)
                seconds, tries = pause_after(error, tries), tries + 1
                if not failure.retry or _clock.now() + seconds + LEAST_SECONDS > deadline:
                    only_reads = isinstance(request, _READS)
                    raise self._final(failure, maybe_done and not only_reads, _clock.now() - began) from None
                if _clock.now() > max(began + wait + 1.0, self._quiet_until):
                    self._quiet_until = _clock.now() + WARNINGS_APART_SECONDS
                    log.warning("waiting for Fila's nodes: %s", error)
                yield Pause(seconds)
                if wait:  # only the rest. Even a node with too many waits answers a call that has none left
                    request.wait.CopyFrom(duration(max(0.0, began + wait - _clock.now())))

    def enqueue(self, queue: str, task: NewTask) -> Steps[Receipt]:
        name, message = _arguments.queue_name(queue), checked_message(task)
        made = ""
        if not message.task_id:
            message.task_id = made = new_id()

        def send(edit: Edit) -> Steps[Any]:
            edit(message)
            message.request_id = FIRST_REQUEST if made and message.task_id == made else new_id()
            return self._repeat(queue_pb2.EnqueueRequest(queue=name, task=message))

        response, _ = yield from _enqueue_hooks.enqueue(self.hooks, Enqueue(name), send)
        return receipt_of(queue, response.receipt, [made])

    def enqueue_many(self, queue: str, tasks: Iterable[object], set: str = "") -> Steps[List[Receipt]]:
        batches = Batches(self.call, queue, self._batch_size, self.timeout, set)
        return _enqueue_hooks.enqueue(self.hooks, Enqueue(batches.queue), lambda edit: batches.add(tasks, edit))

    def enqueue_across(self, tasks: Iterable[Tuple[str, object]], atomic: bool, set: str) -> Steps[List[Receipt]]:
        return Across(self.call, tasks, self._batch_size, self.timeout, set).run(self.hooks, atomic)

    def status(self, queue: Union[str, Receipt], task_id: Optional[Label]) -> Steps[TaskStatus]:
        return get_status(self.call, queue, task_id)

    def wait(self, receipt: Union[Receipt, str], timeout: Optional[Seconds]) -> Steps[Result]:
        """The result of a task that may not have ended yet."""
        if isinstance(receipt, str) and len(queues := _outbox_memory.tasks.queues_of(receipt)) == 1:
            receipt = Receipt(queues[0], receipt)
        if isinstance(receipt, str) or not hasattr(receipt, "queue") or not hasattr(receipt, "task_id"):
            raise _arguments.wrong_type("receipt", "what enqueue has returned, or fila.Receipt(queue, task_id)", receipt)
        request = queue_pb2.WaitTaskRequest(queue=_arguments.queue_name(receipt.queue, "receipt.queue"),
                                            task_id=_arguments.label("receipt.task_id", receipt.task_id))
        limit = WaitLimit(timeout, self.timeout)
        may_be_a_row = (request.queue or "default") in _outbox_memory.tasks.queues_of(request.task_id)
        written = _outbox_memory.chosen_ids.of(request.queue or "default", request.task_id)
        while True:
            try:
                response = yield from self._waits.ask(request, limit)
            except NotFound as missing:
                if not may_be_a_row:
                    raise
                yield from limit.await_row(f"task {receipt.task_id}", missing)
                continue
            if may_be_a_row and limit.expects_row and _outbox_memory.is_newer(written, response.age):
                yield from limit.pause_for_row(f"task {receipt.task_id}")  # that will run the failed task again
                continue
            may_be_a_row = False
            if response.end == queue_pb2.TASK_END_DONE:
                if response.result_problem:
                    log.warning("task %s is done, but: %s", receipt.task_id, response.result_problem)
                return Result(response.result, response.result_problem)
            if response.end == queue_pb2.TASK_END_DEAD:
                raise TaskFailed(f"task {receipt.task_id} failed for good: {response.reason}", reason="DEAD")
            if response.replaced_by:
                raise TaskFailed(f"task {receipt.task_id} was replaced by task {response.replaced_by}",
                                 reason="CANCELLED", metadata={"replaced_by": response.replaced_by})
            if response.end == queue_pb2.TASK_END_CANCELLED:
                why = f": {response.reason}" if response.reason else ""
                raise TaskFailed(f"task {receipt.task_id} was cancelled{why}", reason="CANCELLED")
            if not limit.left:
                raise NotDone(f"task {receipt.task_id} has not ended within {limit.seconds:g} s")
            yield from limit.pause()

    def _final(self, failure: Failure, maybe_done: bool, seconds: float) -> Error:
        """The error for the caller, who needs to know about all tries."""
        error = copy.copy(failure.error)  # calls that waited for the same node share it
        error.maybe_done = maybe_done
        if failure.retry:
            where = "" if self._route.node else f" (asked {', '.join(self._route.nodes)})"
            doubt = "the call may have taken effect; its last try failed: " if maybe_done else ""
            error.args = (f"gave up after {seconds:.1f} s: {doubt}{error}{where}",)
        return error

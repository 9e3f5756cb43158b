"""What a handler's end means for its task. That is decided here, without a server; _run.py does the rest."""

from __future__ import annotations

import inspect
import os
import random
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any, List, Optional, Sequence, Union

from fila._base import _arguments, _clock
from fila._base._encoding import encode
from fila._work._reasons import KEPT_BYTES, chosen_reason, cut, text_of, with_traceback
from fila._work._stack_traces import stack_trace_of
from fila.tasks import Done, Later, Reject, Retry, Seconds, Task, checkpoint_in, duration, new_task
from fila.v1 import queue_pb2

RESULT_BYTES = 64 << 10
FOLLOW_UPS_MOST = 1000
RETRY_FIRST, RETRY_MOST = 0.1, 420.0  # 20 attempts span about an hour
FOLLOW_UPS_REFUSED = "its follow-up tasks can't be added: "

Settlement = Union[queue_pb2.AckRequest, queue_pb2.NackRequest, queue_pb2.CompleteAndEnqueueRequest]

_chance = random.SystemRandom()  # programs seed the usual generator, and then all their workers would agree


def retry_delay(attempt: int) -> float:
    """The backoff of a queue without retry settings."""
    return min(RETRY_FIRST * 2.0 ** min(max(attempt, 1) - 1, 20), RETRY_MOST) * _chance.uniform(1.0, 1.25)


def task_of(task: queue_pb2.LeasedTask, leased_until: float) -> Task:
    leased = Task(task.queue, task.task_id, task.payload, dict(task.headers), task.attempt, task.lease_token,
                  leased_until, set=task.set, traceparent=task.traceparent, tracestate=task.tracestate,
                  deferred=task.deferred, snoozes=task.snoozes, group=task.group, priority=task.priority,
                  enqueued_at=datetime.fromtimestamp(task.enqueue_time.ToMicroseconds() / 1e6, timezone.utc))
    setattr(leased, "_process", os.getpid())
    leased.last_attempt = task.last_attempt
    if task.checkpoint:
        leased.checkpoint = checkpoint_in(task.checkpoint)
    if task.HasField("time_limit"):
        leased.time_limit = limit = task.time_limit.ToMicroseconds() / 1e6
        leased.time_limit_at = _clock.now() + limit  # so the cluster ends the attempt first
    return leased


def lease_of(task: Task) -> queue_pb2.LeaseRef:
    return queue_pb2.LeaseRef(task_id=task.id, lease_token=task.lease_token)


def lease_with_progress(task: Task) -> queue_pb2.LeaseRef:
    lease = lease_of(task)
    if task._progress:
        lease.progress.done, lease.progress.total, note = task._progress
        lease.progress.note = cut(note, KEPT_BYTES)
    return lease


@dataclass
class Encoded:
    """What a handler has returned, safe from the program's later changes."""

    result: bytes = b""
    result_problem: str = ""
    following: Sequence[queue_pb2.EnqueueRequest] = ()
    refusal: str = ""  # why its follow-up tasks can't be added


def encoded(value: object) -> Encoded:
    if isinstance(value, Encoded):
        return value
    own = Encoded()
    try:
        result = encode(value.result if isinstance(value, Done) else value, "the result")
    except Exception as error:  # encoding runs the program's own code
        own.result_problem = cut(text_of(error) or type(error).__name__)
    else:
        if len(result) > RESULT_BYTES:
            own.result_problem = f"the result is too large: it has {len(result)} bytes, and the limit is {RESULT_BYTES}"
        else:
            own.result = result
    try:
        own.following = _encode_follow_ups(value.then) if isinstance(value, Done) else ()
    except Exception as error:
        own.refusal = FOLLOW_UPS_REFUSED + text_of(error)
    return own


def taken_over(value: object) -> object:
    """Call it as soon as a handler returns: the next one may reuse its objects. Code that has yet to run stays."""
    if value is None or inspect.isawaitable(value) or inspect.isgenerator(value) or inspect.isasyncgen(value):
        return value
    return encoded(value)


def after_success(task: Task, value: object) -> Settlement:
    """The request for a task whose handler returned `value`. The work is done, so it never asks for another attempt."""
    done, lease = encoded(value), lease_of(task)
    if done.refusal:
        return _rejected(task, done.refusal)
    lease.result, lease.result_problem, following = done.result, done.result_problem, done.following
    if not following:
        return queue_pb2.AckRequest(queue=task.queue, leases=[lease])
    for each in following:
        if task.traceparent and not each.task.traceparent:
            each.task.traceparent, each.task.tracestate = task.traceparent, task.tracestate
    request = queue_pb2.CompleteAndEnqueueRequest(queue=task.queue, lease=lease, follow_ups=following)
    if request.ByteSize() > _arguments.REQUEST_BYTES_MAX:
        return follow_ups_refused(task, ValueError(f"they are too large, with {request.ByteSize()} bytes in all"))
    return request


def _encode_follow_ups(then: Any) -> List[queue_pb2.EnqueueRequest]:
    """Each is encoded before the next is read, because a generator may reuse its objects."""
    following: List[queue_pb2.EnqueueRequest] = []
    pairs = iter(then or ())
    for position, pair in enumerate(pairs):
        if position == FOLLOW_UPS_MOST:
            count = position + 1 + sum(1 for _ in pairs)
            raise ValueError(f"there are too many: {count}, and the limit is {FOLLOW_UPS_MOST}")
        queue, task = _arguments.queue_and_payload("then", position, pair)
        try:
            request = queue_pb2.EnqueueRequest(queue=_arguments.queue_name(queue), task=new_task(task).message())
            _arguments.check_ranges(request.task)
        except (TypeError, ValueError) as error:
            raise ValueError(f"then[{position}]: {error}") from None
        following.append(request)
    return following


def follow_ups_refused(task: Task, error: Exception) -> queue_pb2.NackRequest:
    """Another attempt would repeat the work, and end in the same way."""
    return _rejected(task, FOLLOW_UPS_REFUSED + text_of(error))


def after_failure(task: Task, error: BaseException) -> Settlement:
    """The request for a task whose handler raised `error`."""
    if isinstance(error, Reject):
        return _rejected(task, chosen_reason(error), stack_trace_of(error))
    if isinstance(error, Later):
        delay = _chosen_delay(error)
        request = returned(task, text_of(error), retry_delay(task.attempt) if delay is None else delay)
        request.snooze, request.whole_group = True, bool(error.whole_group)
        return request
    if isinstance(error, Retry):
        return returned(task, chosen_reason(error), _chosen_delay(error), stack_trace_of(error))
    return returned(task, with_traceback(error), None, stack_trace_of(error))


def _chosen_delay(error: Union[Later, Retry]) -> Optional[float]:
    try:
        seconds = _arguments.seconds("delay", getattr(error, "delay", None))
    except (TypeError, ValueError):  # there is none, or a subclass has set something else
        return None
    return min(max(seconds, 0.0), _arguments.SECONDS_MAX)  # a time that has passed means "at once"


def returned(task: Task, reason: str, delay: Optional[Seconds] = 0.0, stack_trace: str = "") -> queue_pb2.NackRequest:
    """The request that gives a task back to be tried again. Counts as an attempt.

    With None, the queue's backoff applies.
    """
    return queue_pb2.NackRequest(queue=task.queue, leases=[lease_with_progress(task)], reason=cut(reason),
                                 delay=None if delay is None else duration(delay), backoff=delay is None,
                                 stack_trace=stack_trace)


def _rejected(task: Task, reason: str, stack_trace: str = "") -> queue_pb2.NackRequest:
    return queue_pb2.NackRequest(queue=task.queue, leases=[lease_with_progress(task)], reason=cut(reason), reject=True,
                                 stack_trace=stack_trace)

"""Tasks on their way into a queue, out of it, and back: what callers and handlers see."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Awaitable, Callable, Container, Dict, Generator, Mapping, Optional, Sequence, Tuple, Union
from uuid import UUID

from google.protobuf import duration_pb2, timestamp_pb2

from fila._base import _arguments, _clock
from fila._base._encoding import NoPayload, encode as encode, encode_exactly
from fila.errors import ResultLost
from fila.v1 import queue_pb2

Seconds = Union[float, timedelta]
Label = Union[str, int, UUID]
_CHECKPOINT_BYTES = 4 << 10


def duration(seconds: Seconds) -> duration_pb2.Duration:
    exact = seconds if isinstance(seconds, timedelta) else timedelta(seconds=seconds)
    message = duration_pb2.Duration()
    message.FromTimedelta(exact)
    return message


def timestamp(moment: datetime) -> timestamp_pb2.Timestamp:
    """A datetime without a time zone is in local time."""
    message = timestamp_pb2.Timestamp()
    message.FromDatetime(moment.astimezone(timezone.utc).replace(tzinfo=None))
    return message


class _Unset(int):
    """A default that differs from the same number as an argument."""


@dataclass(frozen=True)
class NewTask(NoPayload):
    """A payload with options, for many tasks at once (enqueue_many) and for next tasks (Done)."""

    payload: object  # bytes, str, or anything JSON
    id: Label = ""  # a repeat adds nothing, unless the task is cancelled or dead; empty: a new id
    headers: Mapping[str, str] = field(default_factory=dict)  # strings for the worker, beside the payload
    delay: Seconds = 0.0  # deliver it after this time
    at: Optional[datetime] = None  # or at this time
    priority: int = _Unset(0)  # 0-9; higher ones are delivered first
    ttl: Optional[Seconds] = None  # it expires this long after its enqueue, delay included; None: the queue decides
    group: Label = ""  # groups share the workers, such as "customer-17"
    time_limit: Optional[Seconds] = None  # an attempt that takes longer fails; None: the queue decides
    set: str = ""  # it becomes a member of this set (Client.open_set)
    traceparent: str = ""  # a W3C trace context for the worker; fila.otel fills it in
    tracestate: str = ""  # the W3C trace state that goes with traceparent
    replace_key: Label = ""  # it replaces the queue's task with this key, unless that was ever delivered
    max_delay: Optional[Seconds] = None  # with replace_key: it is due at most this long after the first task was added

    def message(self) -> queue_pb2.NewTask:
        """The task as a message of the API. Raises TypeError or Invalid, with the name of the option."""
        message = queue_pb2.NewTask(task_id=_arguments.label("id", self.id), payload=encode(self.payload))
        if self.headers:
            message.headers.update(_arguments.headers(self.headers))
        if self.group != "":
            message.group = _arguments.label("group", self.group)
        if self.set != "":
            message.set = _arguments.label("set", self.set)
        if self.traceparent or self.tracestate:
            message.traceparent = _arguments.text("traceparent", self.traceparent or "")
            message.tracestate = _arguments.text("tracestate", self.tracestate or "")
        if self.priority:
            priority = _arguments.whole("priority", self.priority)
            if not 0 <= priority < 1 << 32:
                raise _arguments.invalid("priority", "must be from 0 to 9", "PRIORITY_OUT_OF_RANGE")
            message.priority = priority
        if self.at is not None:
            if not isinstance(self.at, datetime):
                raise _arguments.wrong_type("at", "a datetime", self.at)
            if self.delay:
                raise _arguments.invalid("delay", "can't be used together with at")
            message.deliver_at.CopyFrom(timestamp(self.at))
        elif self.delay:
            message.delay.CopyFrom(duration_option("delay", self.delay))
        if self.ttl is not None:
            message.ttl.CopyFrom(duration_option("ttl", self.ttl))
        if self.time_limit:
            message.time_limit.CopyFrom(duration_option("time_limit", self.time_limit))
        if self.replace_key != "":
            message.replace_key = _arguments.label("replace_key", self.replace_key)
        if self.max_delay:
            message.max_delay.CopyFrom(duration_option("max_delay", self.max_delay))
        return message


def duration_option(name: str, value: Seconds) -> duration_pb2.Duration:
    """What is far out of range stays out of range, but fits the message."""
    most = 2 * _arguments.SECONDS_MAX
    return duration(max(-most, min(_arguments.seconds(name, value), most)))


def new_task(task: object) -> NewTask:
    return task if isinstance(task, NewTask) else NewTask(task)


@dataclass(frozen=True)
class Receipt:
    """Proof that a majority of the nodes has a task on disk."""

    queue: str  # the queue that has the task
    task_id: str  # the id that you gave, or a new one
    duplicate: bool = False  # an earlier call had already added the task
    # What has become of that task: "ready", "leased", "delayed" or "done". It is "dead" or "cancelled" only if it was
    # replaced, or ended while this call was being retried. Otherwise empty.
    first_state: str = field(default="", compare=False)
    # If the task will not run as you asked: the reason, such as "ID_OF_CANCELLED_TASK". Otherwise empty.
    warning: str = field(default="", compare=False, repr=False)


_FIRST_STATES = {number: name.rpartition("_")[2].lower() for name, number in queue_pb2.FirstTaskState.items() if number}


def receipt_of(queue: str, receipt: queue_pb2.Receipt, new_ids: Container[str]) -> Receipt:
    """`new_ids`: those that this call has made. Nobody else knows them, so no other call can have added their tasks."""
    warning = receipt.warning.reason if receipt.HasField("warning") else ""
    if receipt.task_id in new_ids:
        return Receipt(queue, receipt.task_id, warning=warning)
    return Receipt(queue, receipt.task_id, receipt.duplicate, _FIRST_STATES.get(receipt.first_state, ""), warning)


class _Body:
    payload: bytes = field(repr=False)

    @property
    def text(self) -> str:
        """The payload as a str."""
        return self.payload.decode()

    def json(self) -> Any:
        """The payload, decoded as JSON."""
        return json.loads(self.payload)


@dataclass(frozen=True, init=False)
class Result:
    """What the handler of a task returned. If it has a `problem`, reading it raises ResultLost."""

    _payload: bytes = field(repr=False)
    problem: str = ""  # why the payload is missing or incomplete, although the task is done

    def __init__(self, payload: bytes, problem: str = "") -> None:
        vars(self).update(_payload=payload, problem=problem)

    @property
    def payload(self) -> bytes:
        """The return value, encoded like a task's payload."""
        if self.problem:
            raise ResultLost(f"the task is done, but: {self.problem}")
        return self._payload

    @property
    def text(self) -> str:
        """The payload as a str."""
        return self.payload.decode()

    def json(self) -> Any:
        """The payload, decoded as JSON."""
        return json.loads(self.payload)


@dataclass(frozen=True)
class FinishedSet:
    """What a follow-up task knows about its set."""

    name: str  # the set's name
    done: int  # members that succeeded
    failed: int  # dead, cancelled, purged or expired
    task_id: str = field(default="", compare=False, repr=False)  # the id of the follow-up task


@dataclass(eq=False)
class Task(_Body):
    """A task that a worker has. Its lease is extended for as long as the handler runs."""

    # vars(), asdict and copies must leave these out. One leads to the whole worker, and the other says in which process
    # leased_until moves on.
    __slots__ = ("_save", "_process")

    queue: str  # the queue that it came from
    id: str  # the same in every attempt
    payload: bytes = field(repr=False)  # as enqueued; `text` and `json()` decode it
    headers: Dict[str, str] = field(default_factory=dict)  # as enqueued
    attempt: int = 1  # 1 for the first delivery, and one more for each later one; a snoozed one does not count
    lease_token: int = 0  # identifies this lease; each later lease of the task has a greater one
    leased_until: float = float("inf")  # when the lease ends unless it is extended, by time.monotonic()
    time_limit: Optional[float] = None  # seconds for this attempt
    time_limit_at: float = field(default=float("inf"), repr=False)  # when it times out, by time.monotonic()
    set: str = ""  # the set of which it is a member
    traceparent: str = ""  # the producer's W3C trace context; follow-ups without their own get it
    tracestate: str = ""  # the W3C trace state that goes with traceparent
    deferred: bool = False  # with a traceparent: it was not due when its producer sent it
    snoozes: int = 0  # how often it was snoozed (Later)
    group: str = ""  # as enqueued
    priority: int = 0  # as enqueued
    enqueued_at: Optional[datetime] = None  # when it was added, by the nodes' clocks
    last_attempt: bool = False  # if it fails, the task becomes a dead letter
    checkpoint: Any = field(default=None, repr=False)  # what save_checkpoint last got, in this delivery or an earlier one
    stopping: bool = field(default=False, repr=False)  # the worker has begun to stop; `raise Later(0)` hands the task back
    _warned: bool = field(default=False, init=False, repr=False)  # the handler knows that the lease is lost
    _progress: Optional[Tuple[int, int, str]] = field(default=None, init=False, repr=False)  # the last report
    _progress_sent: Optional[Tuple[int, int, str]] = field(default=None, init=False, repr=False)
    _accepted: bool = field(default=False, init=False, repr=False)  # the cluster has accepted this attempt's ack or nack
    _dead: bool = field(default=False, init=False, repr=False)  # as the answer to its nack says
    # A handler on a thread can set it. It gets the attempt's exception, once the cluster has ended the attempt.
    _epilogue: Optional[Callable[[Optional[BaseException]], None]] = field(default=None, init=False, repr=False)
    _epilogue_only_logs: bool = field(default=False, init=False, repr=False)  # so it needs no slot of the worker

    def __getstate__(self) -> Dict[str, Any]:
        return {**vars(self), "_epilogue": None}

    @property
    def lease_lost(self) -> bool:
        """Another worker may have the task now, because it has timed out, an operator cancelled it, or no node could be
        reached for too long. A long handler should stop. Once it has seen True here, what it returns does not count.
        A copy, as from dataclasses.replace or in a process pool, sees only the time limit."""
        has_ended = _clock.now() >= self.leased_until and not self._is_copy()
        self._warned = self._warned or has_ended or self.timed_out
        return self._warned

    def _is_copy(self) -> bool:
        """A task without a token or an enqueue time was made by a test."""
        return bool(self.lease_token and self.enqueued_at) and getattr(self, "_process", None) != os.getpid()

    @property
    def timed_out(self) -> bool:
        """This attempt has reached its time limit. Then lease_lost is true too."""
        return _clock.now() >= self.time_limit_at

    @property
    def finished_set(self) -> Optional[FinishedSet]:
        """The set whose follow-up task this is; None for other tasks."""
        try:
            return FinishedSet(self.headers["fila-set"], int(self.headers["fila-set-done"]),
                               int(self.headers["fila-set-failed"]), self.id)
        except (KeyError, ValueError):
            return None

    def progress(self, done: int, total: int = 0, note: str = "") -> None:
        """Reports how far the handler is, for `fila task get` and the web page. A total of 0 means unknown. It never
        blocks or raises, so call it as often as you like, from any thread: the worker sends the last report about once a
        second. Fractions are rounded down, and anything but a positive number counts as 0."""
        try:
            note = "" if note is None else str(note)
        except Exception:
            note = ""
        self._progress = _count(done), _count(total), note

    def save_checkpoint(self, value: object) -> Awaitable[None]:
        """Saves where the next delivery should go on: plain JSON values, up to 4 KiB; None removes it. Returns when a
        majority of the nodes has it. In an `async def`, await it. While no node answers, it tries for as long as the
        lease lasts. Raises TypeError for what would come back as another type, such as a tuple or a date; Invalid if
        it is too large; LeaseLost or Unavailable."""
        encoded = b"" if value is None else encode_exactly(value, "the checkpoint")
        if len(encoded) > _CHECKPOINT_BYTES:
            raise _arguments.invalid("the checkpoint", f"has {len(encoded)} bytes; the limit is {_CHECKPOINT_BYTES}",
                                     "CHECKPOINT_TOO_LARGE")
        save = getattr(self, "_save", None)
        if save is None and self.lease_token:
            raise RuntimeError("a copy of a task can't save a checkpoint; use the one that the handler has got")
        saving = save(self, encoded) if save else None
        self.checkpoint = checkpoint_in(encoded)
        return saving or _Saved()


class _Saved:
    def __await__(self) -> Generator[Any, None, None]:
        yield from ()


def checkpoint_in(saved: bytes) -> Any:
    """Another client may have saved something that is not JSON. That stays bytes."""
    try:
        return json.loads(saved) if saved else None
    except (ValueError, RecursionError):
        return saved


def _count(value: Any) -> int:
    try:
        return max(0, min(int(value), (1 << 64) - 1))
    except Exception:
        return 0


@dataclass(frozen=True)
class Done(NoPayload):
    """Returned by a handler that also adds the next tasks. They are added if and only if this one ends:

        return fila.Done("resized", then=[("upload", {"file": name})])
    """

    result: object = None  # for Client.wait: bytes, str, or anything JSON
    then: Sequence[Tuple[str, object]] = ()  # up to 1,000 queues and payloads, or queues and NewTasks


class Retry(Exception):
    """Raised by a handler to try the task again, without a traceback in the log. Any other exception does the same, after a
    delay that grows with each attempt."""

    def __init__(self, reason: str = "", *, delay: Optional[Seconds] = None) -> None:
        super().__init__(reason)
        if delay is not None and _arguments.seconds("delay", delay) > _arguments.SECONDS_MAX:
            raise _arguments.invalid("delay", "must be at most 366 days")
        self.delay = delay


class Later(Exception):
    """Raised by a handler to snooze the task: it returns after exactly `delay`, and this attempt does not count. With
    whole_group, the cluster delivers no other task of its group during that time either."""

    whole_group = False

    def __init__(self, delay: Seconds, reason: str = "", *, whole_group: bool = False) -> None:
        super().__init__(reason)
        if _arguments.seconds("delay", delay) > _arguments.SECONDS_MAX:
            raise _arguments.invalid("delay", "must be at most 366 days")
        self.delay = delay
        self.whole_group = whole_group

    def __reduce__(self) -> Tuple[Any, ...]:
        """For process pools. By default, pickle would call __init__ with only the reason."""
        return Exception.__new__, (type(self), *self.args), vars(self)


class Reject(Exception):
    """Raised by a handler if the task can never succeed. It becomes a dead letter at once, and Client.wait raises TaskFailed."""

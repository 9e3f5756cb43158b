"""Lets a worker's acks, nacks, next tasks and checkpoints share calls."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import math
from collections import defaultdict
from typing import Any, Awaitable, Callable, Dict, Iterator, List, Optional

from fila._base import _clock
from fila._base._steps import LARGE_BYTES
from fila.errors import Error, failure_of
from fila.v1 import queue_pb2

CALLS = 2  # begin at once
HOLD_SECONDS = 0.004  # between further calls, so a distant cluster costs no second round trip
CALLS_APART = 0.02  # seconds
BUSY_HOLD_SECONDS = 0.1  # instead, while a call is unanswered: more calls would only slow a busy cluster
CALL_LEASES = CALL_FOLLOW_UPS = 1000  # queue.proto
CALL_BYTES = 1 << 20
SHARED_BYTES_MOST = 128 << 10  # a larger request gains nothing by sharing a call

_FIELDS = {queue_pb2.AckRequest: "ack", queue_pb2.NackRequest: "nack", queue_pb2.ExtendLeaseRequest: "extend",
           queue_pb2.CompleteAndEnqueueRequest: "complete"}  # of SettlePart and SettleResult


class _Entry:
    __slots__ = ("request", "size", "outcome")

    def __init__(self, request: Any) -> None:
        self.request = request
        self.size: int = request.ByteSize()
        self.outcome: "asyncio.Future[Any]" = asyncio.get_running_loop().create_future()


_Part = List[_Entry]  # requests that differ only in what a lease can carry


class _Batch:
    """Requests that leave at the same time."""

    def __init__(self) -> None:
        self.entries: List[_Entry] = []
        self._bytes = self._follow_ups = 0

    def add(self, entry: _Entry) -> bool:
        """False if one call has no room for it."""
        size, follow_ups = self._bytes + entry.size, self._follow_ups
        if type(entry.request) is queue_pb2.CompleteAndEnqueueRequest:
            follow_ups += len(entry.request.follow_ups)
        if self.entries and (len(self.entries) == CALL_LEASES or size > CALL_BYTES or follow_ups > CALL_FOLLOW_UPS):
            return False
        self.entries.append(entry)
        self._bytes, self._follow_ups = size, follow_ups
        return True

    def calls(self) -> List[List[_Entry]]:
        """A call above LARGE_BYTES takes the connection for uploads, where it can wait for seconds. So small requests
        don't share one with large requests, and small acks share one only with each other."""
        entries = [entry for entry in self.entries if not entry.outcome.cancelled()]
        if self._bytes <= LARGE_BYTES:
            return [entries] if entries else []
        calls: Dict[object, List[_Entry]] = defaultdict(list)
        for entry in entries:
            calls[None if entry.size > LARGE_BYTES else type(entry.request) is queue_pb2.AckRequest].append(entry)
        return list(calls.values())


class SettleLine:
    """While calls are on their way, new requests wait a moment and share the next one. Use it on the event loop.

    A call costs as much as several quick tasks. So for as long as requests `can_wait`, calls are CALLS_APART,
    or further apart while one has no answer.
    A full call leaves at once. If a shared request is refused for good, it is sent again unchanged, in a plain call.
    `call` returns the response or raises an Error. It must not wait for room in a queue, so that repeats can share too.
    """

    def __init__(self, queue: str, call: Callable[[Any], Awaitable[Any]],
                 can_wait: Callable[[], bool] = lambda: False) -> None:
        self._queue = queue
        self._call = call
        self._can_wait = can_wait
        self._is_hurried = False
        self._next = _Batch()
        self._is_leaving = False  # `_next` still takes the requests of this turn of the event loop
        self._under_way = 0  # batches, except those that left because they were full or large
        self._left_at = -math.inf  # the last of those
        self._senders: Dict["asyncio.Task[None]", _Batch] = {}
        self._timer: Optional["asyncio.Task[None]"] = None
        self._timer_ends = math.inf

    def add(self, request: Any) -> "asyncio.Future[Any]":
        """Takes a request with one lease. The outcome is that lease's result, the response to a CompleteAndEnqueue, or
        an Error. An Error is returned, not raised, because many requests can share it."""
        entry = _Entry(request)
        if entry.size > SHARED_BYTES_MOST:
            own = _Batch()
            own.add(entry)
            self._start(self._send(own), own)
            return entry.outcome
        if not self._next.add(entry):
            full, is_leaving = self._next, self._is_leaving
            self._next, self._is_leaving = _Batch(), False
            self._next.add(entry)
            if not is_leaving:
                self._start(self._send(full), full)
        self.send_due()
        return entry.outcome

    def send_due(self) -> None:
        """Call it when `can_wait` may have become false."""
        if self._is_leaving or not self._next.entries:
            return
        due = self._left_at + self._seconds_apart()
        if due <= _clock.now():
            self._is_leaving = True
            self._start(self._send_next(self._next), self._next)
        elif due < self._timer_ends:
            if self._timer:
                self._timer.cancel()
            self._timer, self._timer_ends = asyncio.ensure_future(self._wake_at(due)), due

    @contextlib.contextmanager
    def hurried(self) -> Iterator[None]:
        """Meanwhile, requests go as if they could not wait."""
        self._is_hurried = True
        self.send_due()
        try:
            yield
        finally:
            self._is_hurried = False

    def cancel(self) -> None:
        """Cancels the calls, and all outcomes."""
        outcomes = [entry.outcome for batch in (*self._senders.values(), self._next) for entry in batch.entries]
        for job in filter(None, [*self._senders, self._timer, *outcomes]):
            job.cancel()
        self._next, self._is_leaving = _Batch(), False
        self._timer, self._timer_ends = None, math.inf

    def _seconds_apart(self) -> float:
        if not self._is_hurried and self._can_wait():
            return BUSY_HOLD_SECONDS if self._under_way else CALLS_APART
        return HOLD_SECONDS if self._under_way >= CALLS else 0.0

    async def _wake_at(self, end: float) -> None:
        await _clock.sleep(end - _clock.now())
        self._timer, self._timer_ends = None, math.inf
        self.send_due()

    def _start(self, sending: Awaitable[None], batch: _Batch) -> None:
        sender = asyncio.ensure_future(sending)
        self._senders[sender] = batch
        sender.add_done_callback(self._senders.pop)

    async def _send_next(self, batch: _Batch) -> None:
        if batch is self._next:
            self._next, self._is_leaving = _Batch(), False
        self._under_way, self._left_at = self._under_way + 1, _clock.now()
        try:
            await self._send(batch)
        finally:
            self._under_way -= 1
        self.send_due()

    async def _send(self, batch: _Batch) -> None:
        try:
            await self._make_calls(batch.calls())
        except asyncio.CancelledError:
            for entry in batch.entries:
                entry.outcome.cancel()
            raise
        except Exception as error:  # a fault of this package, which ends the worker
            for entry in batch.entries:
                if not entry.outcome.done():
                    entry.outcome.set_exception(error)

    def _make_calls(self, calls: List[List[_Entry]]) -> Awaitable[object]:
        return self._make_call(calls[0]) if len(calls) == 1 else asyncio.gather(*map(self._make_call, calls))

    async def _make_call(self, entries: List[_Entry]) -> None:
        parts = _parts_of(entries)
        response = await self._response_to(self._request_for(parts))
        is_settled = isinstance(response, queue_pb2.SettleResponse)
        responses = map(_response_in, response.results) if is_settled else [response] * len(parts)
        refused: List[_Entry] = []
        for part, own in zip(parts, responses):
            if isinstance(own, Error) and not own.temporary and len(entries) > 1:
                refused += part
            else:
                _end(part, own)
        if refused:
            await self._make_calls([[entry] for entry in refused])

    def _request_for(self, parts: List[_Part]) -> Any:
        if len(parts) > 1:
            together = queue_pb2.SettleRequest(queue=self._queue)
            for part in parts:
                _merge(part, getattr(together.parts.add(), _FIELDS[type(part[0].request)]))
            return together
        request = parts[0][0].request
        if len(parts[0]) > 1:
            request = type(request)()
            _merge(parts[0], request)
        return request

    async def _response_to(self, request: Any) -> Any:
        try:
            return await self._call(request)
        except Error as error:
            return copy.copy(error)  # without the traceback, which refers to the batch


def _parts_of(entries: List[_Entry]) -> List[_Part]:
    if len(entries) == 1:
        return [entries]
    parts: Dict[object, _Part] = defaultdict(list)
    for entry in entries:
        parts[None if type(entry.request) is queue_pb2.AckRequest else _part_key(entry.request)].append(entry)
    return list(parts.values())


def _part_key(request: Any) -> object:
    """Equal for requests that can be merged, as all acks can."""
    kind = type(request)
    if kind is queue_pb2.CompleteAndEnqueueRequest:
        return id(request)
    options = kind()
    _copy_options(request, options)
    return kind, options.SerializeToString()


def _copy_options(request: Any, into: Any) -> None:
    into.CopyFrom(request)
    into.ClearField("leases")
    if type(request) is queue_pb2.NackRequest:
        into.reason = into.stack_trace = ""


def _merge(part: _Part, into: Any) -> None:
    if len(part) == 1:
        into.CopyFrom(part[0].request)
        return
    _copy_options(part[0].request, into)
    into.leases.extend([entry.request.leases[0] for entry in part])
    if type(into) is queue_pb2.NackRequest:
        for lease, entry in zip(into.leases, part):
            lease.reason, lease.stack_trace = entry.request.reason, entry.request.stack_trace


def _response_in(result: queue_pb2.SettleResult) -> Any:
    field = result.WhichOneof("result")
    return failure_of(result.error).error if field in ("error", None) else getattr(result, str(field))


def _end(part: _Part, response: Any) -> None:
    """Gives each request its outcome."""
    is_whole = isinstance(response, (Error, queue_pb2.CompleteAndEnqueueResponse))
    outcomes = [response] * len(part) if is_whole else response.results
    for position, entry in enumerate(part):
        if not entry.outcome.done():
            entry.outcome.set_result(outcomes[position])

"""Lets a worker's acks, nacks, next tasks and checkpoints share calls."""

from __future__ import annotations

import asyncio
import contextlib
import copy
from collections import defaultdict, deque
from typing import Any, Awaitable, Callable, Deque, Dict, Iterator, List, Optional, Sequence, Set

from fila._base import _clock
from fila.errors import Error, failure_of
from fila.v1 import queue_pb2

CALLS = 2  # at the same time; more calls would only be smaller
CALLS_APART = 0.02  # seconds
CALL_LEASES = CALL_FOLLOW_UPS = 1000  # queue.proto
CALL_BYTES = 1 << 20  # unless one request is larger

_FIELDS = {queue_pb2.AckRequest: "ack", queue_pb2.NackRequest: "nack", queue_pb2.ExtendLeaseRequest: "extend",
           queue_pb2.CompleteAndEnqueueRequest: "complete"}  # of SettlePart and SettleResult


class _Entry:
    __slots__ = ("request", "size", "outcome")

    def __init__(self, request: Any) -> None:
        self.request = request
        self.size: int = request.ByteSize()
        self.outcome: "asyncio.Future[Any]" = asyncio.get_running_loop().create_future()


_Part = List[_Entry]  # requests that differ only in what a lease can carry


class SettleLine:
    """While calls are on their way, new requests wait and share the next one. Use it on the event loop.

    A call costs as much as several quick tasks. So for as long as requests `can_wait`, calls are CALLS_APART.
    `call` returns the response or raises an Error. It must not wait for room in a queue: that would hold up the line.
    """

    def __init__(self, queue: str, call: Callable[[Any], Awaitable[Any]],
                 can_wait: Callable[[], bool] = lambda: False) -> None:
        self.unsent_bytes = 0
        self._queue = queue
        self._call = call
        self._can_wait = can_wait
        self._is_hurried = False
        self._is_behind = False  # the last call had no room for all that waited
        self._waiting: Deque[_Entry] = deque()
        self._senders: Set["asyncio.Task[None]"] = set()
        self._pause: Optional["asyncio.Task[None]"] = None

    def add(self, request: Any) -> "asyncio.Future[Any]":
        """Takes a request with one lease. The outcome is that lease's result, the response to a CompleteAndEnqueue, or
        an Error. An Error is returned, not raised, because many requests can share it."""
        entry = _Entry(request)
        self._waiting.append(entry)
        self.unsent_bytes += entry.size
        self.send_due()
        return entry.outcome

    def send_due(self) -> None:
        """Call it when `can_wait` may have become false."""
        if self._waiting and len(self._senders) < self._calls_wanted():
            self._senders.add(asyncio.ensure_future(self._send()))

    @contextlib.contextmanager
    def hurried(self) -> Iterator[None]:
        """Meanwhile, no request waits for others."""
        self._is_hurried = True
        self.send_due()
        try:
            yield
        finally:
            self._is_hurried = False

    def cancel(self) -> None:
        """Cancels the calls, and all outcomes."""
        for job in filter(None, [*self._senders, self._pause, *(entry.outcome for entry in self._waiting)]):
            job.cancel()
        self._senders.clear()
        self._waiting.clear()
        self.unsent_bytes, self._pause = 0, None

    def _gathers(self) -> bool:
        return not self._is_hurried and not self._is_behind and self._can_wait()

    def _calls_wanted(self) -> int:
        if not self._gathers():
            return CALLS
        return 0 if self._pause else 1

    async def _send(self) -> None:
        while self._waiting and len(self._senders) <= self._calls_wanted():
            began = _clock.now()
            await self._send_batch(self._take())
            if not self._pause and self._gathers():
                self._pause = asyncio.ensure_future(self._pause_until(began + CALLS_APART))
        self._senders -= {asyncio.current_task()}  # at once: the next request must not rely on this sender

    async def _pause_until(self, end: float) -> None:
        await _clock.sleep(end - _clock.now())
        self._pause = None
        self.send_due()

    def _take(self) -> List[_Entry]:
        batch: List[_Entry] = []
        size = follow_ups = 0
        while self._waiting and len(batch) < CALL_LEASES:
            entry = self._waiting[0]
            size += entry.size
            if type(entry.request) is queue_pb2.CompleteAndEnqueueRequest:
                follow_ups += len(entry.request.follow_ups)
            if batch and (size > CALL_BYTES or follow_ups > CALL_FOLLOW_UPS):
                break
            self.unsent_bytes -= self._waiting.popleft().size
            if not entry.outcome.cancelled():
                batch.append(entry)
        self._is_behind = bool(self._waiting)
        self.send_due()
        return batch

    async def _send_batch(self, batch: List[_Entry]) -> None:
        parts: Dict[object, _Part] = defaultdict(list)
        for entry in batch:
            parts[None if type(entry.request) is queue_pb2.AckRequest else _part_key(entry.request)].append(entry)
        try:
            if len(parts) > 1:
                await self._send_together(list(parts.values()))
            elif batch:
                await self._send_alone(batch)
        except asyncio.CancelledError:
            for entry in batch:
                entry.outcome.cancel()
            raise
        except Exception as error:  # a fault of this package, which ends the worker
            for entry in batch:
                if not entry.outcome.done():
                    entry.outcome.set_exception(error)

    async def _send_together(self, parts: List[_Part]) -> None:
        request = queue_pb2.SettleRequest(queue=self._queue)
        for part in parts:
            _merge(part, getattr(request.parts.add(), _FIELDS[type(part[0].request)]))
        response = await self._response_to(request)
        alone: List[_Part] = []
        if not isinstance(response, Error):
            for part, result in zip(parts, response.results):
                field = result.WhichOneof("result")
                alone += _end(part, failure_of(result.error).error if field == "error" else getattr(result, field))
        elif response.temporary:
            _end([entry for part in parts for entry in part], response)
        else:
            alone = parts
        await asyncio.gather(*map(self._send_alone, alone))

    async def _send_alone(self, part: _Part) -> None:
        request = part[0].request
        if len(part) > 1:
            request = type(request)()
            _merge(part, request)
        for half in _end(part, await self._response_to(request)):
            await self._send_alone(half)

    async def _response_to(self, request: Any) -> Any:
        try:
            return await self._call(request)
        except Error as error:
            return copy.copy(error)  # without the traceback, which refers to the batch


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


def _end(part: _Part, response: Any) -> Sequence[_Part]:
    """Gives each request its outcome. But if the part is invalid, returns its halves to be sent instead: one lease
    may be to blame, or the nodes take only smaller requests."""
    if isinstance(response, Error) and response.code == "INVALID_ARGUMENT" and len(part) > 1:
        return part[:len(part) // 2], part[len(part) // 2:]
    is_whole = isinstance(response, (Error, queue_pb2.CompleteAndEnqueueResponse))
    outcomes = [response] * len(part) if is_whole else response.results
    for position, entry in enumerate(part):
        if not entry.outcome.done():
            entry.outcome.set_result(outcomes[position])
    return ()

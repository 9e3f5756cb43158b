"""The reply queues of the result backend rpc:// end with their clients.

A worker sends replies to a temporary queue, which deletes itself when it is empty. A client that exits empties its
queue, and declines the results that have not come yet: it enqueues a marker under the id that each would get, and takes
the marker out again. The queue remembers that id for its dedup window, so the worker learns that nobody waits.

Nothing here guesses whether a client still lives. Replies that it leaves behind in any other way expire.
"""

from __future__ import annotations

import atexit
import contextlib
import contextvars
import dataclasses
import hashlib
import os
import re
import threading
import weakref
from typing import Any, Dict, NamedTuple, Optional

from celery import states
from celery.app.backends import BACKEND_ALIASES
from celery.backends import rpc
from kombu.common import oid_from

from fila import errors
from fila._base import _clock
from fila._base._arguments import SECONDS_MAX
from fila._celery import calls, health
from fila._celery.link import log
from fila._celery.message import TTL_SECONDS_LEAST
from fila.client import Client
from fila.tasks import duration
from fila.v1 import queue_pb2

EXIT_SECONDS = 2.0  # for the calls of a client that exits; less than an empty temporary queue stays
MARKER_SECONDS = 5.0  # the ttl of a marker, in case that nobody takes it out
TASKS_MOST = 1000  # in one call; a client declines only this many of its newest results
QUEUES_MOST = 1000  # each thread has its own
_CELERYS_NAME = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")  # the user may name any other queue


class _Reply(NamedTuple):
    expires: Optional[float]
    result_of: Optional[str]  # Celery's id of the task, if this is its last reply


_storing: "contextvars.ContextVar[Optional[_Reply]]" = contextvars.ContextVar("reply", default=None)


@dataclasses.dataclass
class _OwnQueue:
    """A reply queue that only this process reads."""

    client: Client
    name: str  # as Fila calls it
    backend: "weakref.ref[Backend]"
    thread: int
    awaited: Dict[str, None] = dataclasses.field(default_factory=dict)  # Celery's ids, oldest first

    def abandon(self, until: float) -> float:
        """Returns `until`, later by the wait for the keeper. After an early Ctrl-C, that must first start."""
        self._empty(until)  # first, because stopping a keeper takes long if no node answers
        backend = self.backend()
        if backend and backend.result_consumer._connection and self.thread == threading.get_ident():
            began = _clock.now()
            backend.result_consumer._connection.close()  # returns the replies that its keeper holds
            until += _clock.now() - began
        with contextlib.suppress(errors.Denied):
            self._decline(until)
        self._empty(until)
        return until

    def _decline(self, until: float) -> None:
        if markers := [_marker(self.name, _id_of_result(task)) for task in list(self.awaited)]:
            with contextlib.suppress(errors.Conflict):  # the result has come
                self._call(markers.pop(), until)
        if markers:  # a batch can't create a temporary queue, but finds that of the first marker
            self._call(queue_pb2.EnqueueBatchRequest(queue=self.name, tasks=[each.task for each in markers]), until)

    def _empty(self, until: float) -> None:
        with contextlib.suppress(errors.Denied):
            while tasks := self._call(queue_pb2.DequeueRequest(queue=self.name, max_tasks=TASKS_MOST), until).tasks:
                leases = [queue_pb2.LeaseRef(task_id=task.task_id, lease_token=task.lease_token) for task in tasks]
                self._call(queue_pb2.AckRequest(queue=self.name, leases=leases), until)

    def _call(self, request: Any, until: float) -> Any:
        if _clock.now() >= until:
            raise TimeoutError("the process must exit")
        return calls.call(self.client, request, until - _clock.now())


_own: Dict[str, _OwnQueue] = {}  # by Celery's name
_has_forked = False  # so a child may read the same queues


class Backend(rpc.RPCBackend):  # type: ignore[misc]
    """With any other broker, it does the same as Celery's class."""

    def store_result(self, task_id: str, result: Any, state: str, traceback: Any = None, request: Any = None,
                     **options: Any) -> Any:
        queue, task = self.destination_for(task_id, request)
        reply = _Reply(self.expires, task if state in states.READY_STATES else None)
        token = _storing.set(reply if _CELERYS_NAME.fullmatch(str(queue)) else None)
        try:
            return super().store_result(task_id, result, state, traceback, request, **options)
        finally:
            _storing.reset(token)

    def on_task_call(self, producer: Any, task_id: str) -> None:
        super().on_task_call(producer, task_id)
        if health.is_worker or not _is_filas(producer.channel):
            return
        if self.oid not in _own and self.oid == oid_from(self.app):  # otherwise it was inherited in a fork
            transport, name = producer.channel.connection, producer.channel.name(self.oid)
            _keep_newest(_own, self.oid, _OwnQueue(transport.fila, name, weakref.ref(self), threading.get_ident()),
                         QUEUES_MOST)
        if own := _own.get(self.oid):
            _keep_newest(own.awaited, task_id, None, TASKS_MOST)

    def on_result_fulfilled(self, result: Any) -> None:
        """Celery also calls this when it frees a result that is not ready."""
        super().on_result_fulfilled(result)
        if (own := _own.get(self.oid)) and getattr(result, "_cache", None):
            own.awaited.pop(result.id, None)

    def on_out_of_band_result(self, task_id: str, message: Any) -> None:
        """Celery keeps this reply in memory and never acks it, because RabbitMQ deletes it with the queue."""
        super().on_out_of_band_result(task_id, message)
        if _is_filas(message.channel):
            message.ack()


def enqueue(client: Client, request: queue_pb2.EnqueueRequest, seconds: Optional[float]) -> None:
    """For every message that a channel adds to a queue."""
    if (reply := _storing.get()) and "task" not in request.task.headers:
        return _send(client, request, reply, seconds)
    calls.call(client, request, seconds)


def _send(client: Client, plain: queue_pb2.EnqueueRequest, reply: _Reply, seconds: Optional[float]) -> None:
    request = queue_pb2.EnqueueRequest(queue=plain.queue, task=plain.task, temporary_queue=True)
    if reply.expires:
        request.task.ttl.CopyFrom(duration(min(max(float(reply.expires), TTL_SECONDS_LEAST), SECONDS_MAX)))
    if reply.result_of:
        request.task.task_id = _id_of_result(reply.result_of)
        request.task.request_id = plain.task.task_id  # the same in kombu's retries
        request.task.headers["publish"] = plain.task.task_id  # so an equal result of another run is no duplicate
        with contextlib.suppress(errors.Conflict):
            calls.call(client, request, seconds)
            return
        with contextlib.suppress(errors.Conflict):  # an earlier result has the id
            if calls.call(client, _marker(request.queue, request.task.task_id), seconds).receipt.duplicate:
                return
        request.task.task_id = plain.task.task_id
    calls.call(client, request, seconds)


def _id_of_result(task: str) -> str:
    return "result-" + hashlib.sha256(str(task).encode(errors="surrogatepass")).hexdigest()[:32]


def _marker(queue: str, task_id: str) -> queue_pb2.EnqueueRequest:
    task = queue_pb2.NewTask(task_id=task_id, payload=b"its client has ended", ttl=duration(MARKER_SECONDS))
    return queue_pb2.EnqueueRequest(queue=queue, task=task, temporary_queue=True)


def _is_filas(channel: Any) -> bool:
    return hasattr(getattr(channel, "connection", None), "fila")


def _keep_newest(table: Dict[str, Any], key: str, value: Any, most: int) -> None:
    table[key] = value
    if len(table) > most:
        with contextlib.suppress(RuntimeError):  # another thread has changed it
            table.pop(next(iter(table)), None)


@atexit.register  # early, so that the application's hooks can still read results
def _abandon_queues() -> None:
    until = _clock.now() + EXIT_SECONDS
    try:
        for own in [] if _has_forked else list(_own.values()):
            until = own.abandon(until)
    except Exception as error:
        log.info("unread results stay until they expire: %s", error)


def _note_fork(*, is_parent: bool) -> None:
    global _has_forked
    _has_forked = is_parent
    _own.clear()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_parent=lambda: _note_fork(is_parent=True),
                        after_in_child=lambda: _note_fork(is_parent=False))
BACKEND_ALIASES["rpc"] = f"{__name__}:Backend"

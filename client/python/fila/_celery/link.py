"""The worker's end of its keeper process, and what the two say to each other.

Each frame is a length and a pickled tuple. The worker's first one is (broker, the files it has read, its name). Then:

    to the keeper    (CONSUME, queue, its name without the prefix)  (CANCEL, queue, tags seen)  (PREFETCH, count)
                     (SLOTS, credit, slots)  (SETTLE, tag, verdict, reason, stack trace, delay, those two)
                     (CLOSE, ack seconds)  (FLUSH, id)  (WAKE, how often)  (VOTERS, servers, roster)  (HOLD, lease)
    to the worker    (TASK, the lease's fields, ticket, payload)
                     (CANCEL, queue)  (LOG, level, text)  (WAKE,)  (FLUSH, id)  (VOTERS, servers, roster)

A worker's credit is its free slots plus all TASK frames that it has read, so it also holds for tasks on their way.
"""

from __future__ import annotations

import collections
import contextlib
import logging
import os
import pickle
import threading
import weakref
from typing import Any, Tuple

from fila import _roster, _settings
from fila._celery import spawn
from fila._celery.broker import Broker
from fila._child import EXIT_SECONDS
from fila._ids import new_id
from fila._worker_info import host

CONSUME, CANCEL, PREFETCH, HOLD, SETTLE, CLOSE, TASK, LOG, WAKE, FLUSH, VOTERS, SLOTS = range(12)
ACK, REJECT, REQUEUE, UNBEGUN, SNOOZE = "ack", "reject", "requeue", "unbegun", "snooze"  # verdicts
LENGTH_BYTES = 4

log = logging.getLogger("fila.celery")
_links: "weakref.WeakSet[Link]" = weakref.WeakSet()


def frame(*message: object) -> bytes:
    data = pickle.dumps(message)
    return len(data).to_bytes(LENGTH_BYTES, "big") + data


def read_frame(source: Any) -> Tuple[Any, ...]:
    """From a socket, and no further. Raises EOFError or OSError if the other side has ended."""
    def read(size: int) -> bytearray:
        data = bytearray()
        while len(data) < size:
            if not (part := source.recv(size - len(data))):
                raise EOFError
            data += part
        return data

    return tuple(pickle.loads(read(int.from_bytes(read(LENGTH_BYTES), "big"))))


class Link:
    """Starts a keeper. Any thread can send, and one can receive. It has no thread, so the worker can fork safely."""

    def __init__(self, broker: Broker) -> None:
        self.inherited = False  # this is a forked child, and the keeper belongs to its parent
        self.ack_seconds = 0.0  # how long close() tries to deliver acks, if that exceeds the broker's timeout
        self._in_frame = False  # Celery 5.2 stops a worker with an exception from a signal handler, at any point
        self._close_seconds = broker.settings.timeout + EXIT_SECONDS  # the keeper first settles its last tasks
        self._sending = threading.RLock()  # Celery's signal handlers send too
        self._receiving = threading.RLock()  # a program may cancel a consumer from another thread
        self._postponed: "collections.deque[Tuple[Any, ...]]" = collections.deque()  # frames that flush() has read
        self._socket, self._process = spawn.keeper(shared=broker.of_worker)
        _links.add(self)
        self.send(broker, _settings.files, f"celery-{os.getpid()}@{host()}")
        self.send(VOTERS, broker.settings.servers, _roster.shared(broker.settings.servers))

    def fileno(self) -> int:
        """Readable for as long as a frame waits, because receive() reads no further than one."""
        return self._socket.fileno()

    def send(self, *message: object) -> None:
        with self._sending, contextlib.suppress(OSError):  # receive() reports that the keeper has ended
            self._socket.sendall(frame(*message))

    def receive(self) -> Tuple[Any, ...]:
        """The next frame. Raises EOFError or OSError if the keeper has ended."""
        with self._receiving:
            message = self._next_frame()
            if not self._postponed:
                return message
            if message[0] != WAKE:
                self._postponed.append(message)
            return self._postponed.popleft()

    def flush(self) -> None:
        """Waits until the cluster has all verdicts and the tasks of cancelled queues, or for the broker's timeout.

        Frames that come meanwhile stay for receive(). The keeper sends a WAKE for each, so the socket is readable.
        """
        with self._receiving, contextlib.suppress(EOFError, OSError):  # receive() reports that the keeper has ended
            if self.inherited or self._in_frame:
                return
            request = FLUSH, new_id()
            self.send(*request)
            try:
                while (message := self._next_frame()) != request:
                    if message[0] != WAKE:
                        self._postponed.append(message)
            finally:
                self.send(WAKE, len(self._postponed))

    def close(self) -> None:
        """Waits until the keeper has sent the last acks, and has given back all other tasks."""
        if self.inherited:
            return
        self.send(CLOSE, self.ack_seconds)
        with self._socket, contextlib.suppress(EOFError, OSError):
            self._socket.settimeout(max(self._close_seconds, self.ack_seconds + EXIT_SECONDS))
            while not self._in_frame:
                self.receive()
            while self._socket.recv(1 << 16):
                pass
        self._process.wait()

    def _next_frame(self) -> Tuple[Any, ...]:
        self._in_frame = True
        message = read_frame(self._socket)
        self._in_frame = False
        if message[0] == LOG:
            log.log(message[1], "%s", message[2])
        elif message[0] == VOTERS:
            _roster.share(*message[1:])
            _roster.tell_children()
            log.info("Fila's voters are now at %s", ", ".join(message[2].addresses) or "the broker's URL")
        return message


def _after_fork() -> None:
    """The keeper learns from the end of the socket that its worker has died, so no child may keep that open."""
    for link in list(_links):
        link.inherited = True
        link._socket.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

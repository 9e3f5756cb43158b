"""The worker's end of its keeper process, and what the two say to each other.

The worker's first frame is (broker, the files it has read, its name). Then:

    to the keeper    (CONSUME, queue, its name without the prefix)  (CANCEL, queue, tags seen)  (PREFETCH, count)
                     (SLOTS, credit, slots)  (ONCE, tag)  (SETTLE, tag, verdict, reason, stack trace, delay, those two)
                     (CLOSE, ack seconds)  (FLUSH, id)  (WAKE, how often)  (VOTERS, servers, roster)  (HOLD, lease)
    to the worker    (TASK, the lease's fields, ticket, payload)  (BEAT,)  (STUCK, why)
                     (CANCEL, queue)  (LOG, level, text)  (WAKE,)  (FLUSH, id)  (VOTERS, servers, roster)

A worker's credit is its free slots plus all TASK frames that it has read, so it also holds for tasks on their way.
"""

from __future__ import annotations

import collections
import contextlib
import logging
import os
import threading

from fila import _settings
from fila._base import _clock
from fila._base._child import EXIT_SECONDS
from fila._base._frames import Frame, frame, read_frame
from fila._base._ids import new_id
from fila._celery import spawn
from fila._celery.broker import Broker
from fila._net import _roster
from fila._work._worker_info import host

CONSUME, CANCEL, PREFETCH, HOLD, SETTLE, CLOSE, TASK, LOG, WAKE, FLUSH, VOTERS, SLOTS, ONCE, BEAT, STUCK = range(15)
ACK, REJECT, REQUEUE, UNBEGUN, SNOOZE = "ack", "reject", "requeue", "unbegun", "snooze"  # verdicts
RETRY, FAIL = "retry", "fail"  # after the queue's backoff; a REJECT after Celery has recorded the failure
REJECTED = "Celery has rejected it; see the worker's log"
LOOK_SECONDS = 1.0  # between two looks at the keeper
START_SECONDS = 30.0  # that a keeper has to start, on top of `stuck`

log = logging.getLogger("fila.celery")


class Link:
    """Starts a keeper. Any thread can send, and one can receive. It has no thread, so the worker can fork safely.

    It kills a keeper that hangs (health.py). Then receive() reports its end.
    """

    failed_starts = 0  # keepers in a row that have ended without a word

    def __init__(self, broker: Broker) -> None:
        self._in_frame = False  # Celery 5.2 stops a worker with an exception from a signal handler, at any point
        self._close_seconds = broker.settings.timeout + EXIT_SECONDS  # the keeper first settles its last tasks
        self._sending = threading.RLock()  # Celery's signal handlers send too
        self._receiving = threading.RLock()  # a program may cancel a consumer from another thread
        self._postponed: "collections.deque[Frame]" = collections.deque()  # frames that flush() has read
        self._stuck, self._heard = broker.stuck, False
        self._silence, self._looked_at = -START_SECONDS, _clock.now()
        self.socket, self._process = spawn.keeper(shared=broker.of_worker)
        spawn.socket_owners.add(self)
        self.send(broker, _settings.files, f"celery-{os.getpid()}@{host()}")
        self.send(VOTERS, broker.settings.servers, _roster.shared(broker.settings.servers))

    def fileno(self) -> int:
        """Readable for as long as a frame waits, because receive() reads no further than one."""
        return self.socket.fileno()

    @property
    def inherited(self) -> bool:
        """Whether this is a forked child, and the keeper belongs to its parent."""
        return self.fileno() < 0

    def send(self, *message: object) -> bool:
        with self._sending:
            try:
                self.socket.sendall(frame(*message))
                return True
            except OSError:  # a keeper that hangs stops reading, and half a frame may have gone out
                self._process.kill()
                return False

    def look(self) -> None:
        """Call it every LOOK_SECONDS. Longer gaps don't count: the worker was not listening either."""
        before, self._looked_at = self._looked_at, _clock.now()
        self._silence += min(self._looked_at - before, 2 * LOOK_SECONDS)
        if 0 < self._stuck < self._silence:
            log.error("the process that keeps the leases of this worker hangs, so it is replaced")
            self._process.kill()

    def receive(self) -> Frame:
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
            self.socket.settimeout(self._stuck or None)  # it may hang as it starts
            request = FLUSH, new_id()
            self.send(*request)
            try:
                while (message := self._next_frame()) != request:
                    if message[0] != WAKE:
                        self._postponed.append(message)
            finally:
                self.send(WAKE, len(self._postponed))

    def close(self, ack_seconds: float) -> None:
        """Waits until the keeper has settled all tasks. Acks get this long, if that exceeds the broker's timeout."""
        self.send(CLOSE, ack_seconds)
        with self.socket, contextlib.suppress(EOFError, OSError):
            self.socket.settimeout(max(self._close_seconds, ack_seconds + EXIT_SECONDS))
            while not self._in_frame:
                self.receive()
            while self.socket.recv(1 << 16):
                pass
        self._process.wait()
        self._process.kill()
        self._process.wait()
        Link.failed_starts += not self._heard

    def _next_frame(self) -> Frame:
        self._in_frame = True
        try:
            message = read_frame(self.socket)
        except (EOFError, OSError):
            self._process.kill()
            raise
        self._in_frame, self._silence = False, 0.0
        if not self._heard:
            self._heard, Link.failed_starts = True, 0
            self.socket.settimeout(self._stuck or None)
        if message[0] == LOG:
            log.log(message[1], "%s", message[2])
        elif message[0] == VOTERS:
            _roster.share(*message[1:])
            _roster.tell_children()
            log.info("Fila's voters are now at %s", ", ".join(message[2].addresses) or "the broker's URL")
        return message

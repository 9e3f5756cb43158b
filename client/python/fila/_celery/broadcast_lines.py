"""The application's ends of the jobs in broadcast_jobs.py. They need no thread, and wait in a way that suits gevent."""

from __future__ import annotations

import _socket
import atexit
import contextlib
import os
import socket
import threading
from typing import Any, Callable, Dict, Optional, Tuple

from fila import _settings, errors
from fila._base import _clock
from fila._base._frames import Frame, frame, is_readable, read_frame
from fila._celery import broadcast_jobs, spawn
from fila._celery.broadcast_jobs import CALL, DONE, POST, PUBLISH
from fila._celery.broadcast_parts import Outgoing
from fila._celery.link import START_SECONDS
from fila._net import _process, _roster
from fila._settings import Settings

STALL_SECONDS = 5.0  # for a job to take or finish a frame
END_SECONDS = 3.0  # for a job to send its last messages
LOOK_SECONDS = 0.5  # at least, between two looks for an outbox's problems

# Not gevent's kind, which belongs to one thread. Windows has only the one of the module socket.
_socket_pair: Callable[[], Tuple[_socket.socket, _socket.socket]] = getattr(_socket, "socketpair", socket.socketpair)
worker_process = 0  # the id of a Celery worker's main process
outboxes: Dict[object, Outbox] = {}  # of this process


def in_worker() -> bool:
    return worker_process == os.getpid()


def _runs_jobs_itself() -> bool:
    """A worker leaves them to its keeper, because its pool can fork, and its tasks can hold the GIL."""
    return not in_worker() and _process.grpc_works() and socket.socket.__module__ == "socket"


class Line:
    """One job. If that can't start or has died, receive() says so. For one thread at a time."""

    def __init__(self, job: int, settings: Settings, channel: str, argument: object) -> None:
        self.socket, theirs = _socket_pair()
        self.socket.settimeout(STALL_SECONDS)
        spawn.socket_owners.add(self)
        with contextlib.closing(theirs), contextlib.suppress(OSError, RuntimeError):  # the latter while Python exits
            if _runs_jobs_itself():
                theirs.setblocking(True)
                broadcast_jobs.start(socket.socket(fileno=theirs.detach()))
            else:
                spawn.hand_over(theirs)
        self.send(job, settings, dict(_settings.files), _roster.shared(settings.servers), channel, argument)

    def fileno(self) -> int:
        """Readable for as long as a frame waits. Negative after close(), and in a forked child."""
        return self.socket.fileno()

    def send(self, *message: object) -> bool:
        """False if the job has not taken it, which ends the job."""
        is_sent = False
        try:
            with contextlib.suppress(OSError):
                self.socket.sendall(frame(*message))
                is_sent = True
        finally:
            if not is_sent:  # half a frame may have gone out, also if a signal handler has raised
                self._shut(socket.SHUT_RDWR)
        return is_sent

    def receive(self) -> Optional[Frame]:
        """The next frame; None if the job has ended."""
        with contextlib.suppress(EOFError, OSError):
            return read_frame(self.socket)
        return None

    def outcome(self, seconds: float) -> Any:
        with contextlib.closing(self):
            kind, outcome = is_readable(self, seconds + START_SECONDS) and self.receive() or (None, no_job())
        if kind != DONE:
            raise outcome
        return outcome

    def finish(self, on_frame: Callable[..., object] = lambda *_: None) -> None:
        """Closes it once the job has ended, so that no gRPC is at work when this process exits or forks."""
        until = _clock.now() + END_SECONDS
        with contextlib.closing(self):
            self._shut(socket.SHUT_WR)
            while self.fileno() >= 0 and (left := until - _clock.now()) > 0 and is_readable(self, left):
                if not (message := self.receive()):
                    break
                on_frame(*message)

    def close(self) -> None:
        self.socket.close()

    def _shut(self, how: int) -> None:
        with contextlib.suppress(OSError):
            self.socket.shutdown(how)


def no_job() -> errors.Error:
    return errors.Unavailable("the process that handles broadcasts has ended or hangs", maybe_done=True)


def publish(settings: Settings, channel: str, message: Outgoing) -> int:
    """Returns the number of listeners once the cluster has the message. Raises errors.Error."""
    return int(Line(PUBLISH, settings, channel, message).outcome(settings.timeout))


def call(settings: Settings, request: Any, seconds: float) -> Any:
    """As Client.call(), but it needs no helper process in a worker or its pool."""
    return Line(CALL, settings, "", (request, seconds)).outcome(seconds)


class Outbox:
    """Publishes to one channel, and never waits for the cluster. Thread-safe."""

    def __init__(self, settings: Settings, channel: str, on_refusal: Callable[[errors.Error], object], *,
                 asks_first: bool) -> None:
        self._job = POST, settings, channel, asks_first
        self._on_refusal = on_refusal
        self._lock = threading.RLock()
        self._line: Optional[Line] = None
        self._look_at = 0.0
        with contextlib.suppress(AttributeError, RuntimeError):
            # Unlike atexit, this also runs in the children of multiprocessing, and while threads can still start.
            threading._register_atexit(flush)  # type: ignore[attr-defined]

    def put(self, message: Outgoing) -> None:
        """Also reports a refusal of earlier messages."""
        with self._lock:
            line = self._line
            if not (line and line.send(*message)):
                if line:
                    line.close()
                line = self._line = Line(*self._job)
                line.send(*message)
            if _clock.now() >= self._look_at:
                self._look_at = _clock.now() + LOOK_SECONDS
                if is_readable(line, 0) and (problem := line.receive()):
                    self._on_refusal(problem[1])

    def flush(self) -> None:
        with self._lock:
            line, self._line = self._line, None
        if line:
            line.finish(lambda _, error: self._on_refusal(error))


@atexit.register
def flush(**_: object) -> None:
    """Waits a short time until all outboxes are empty."""
    for outbox in list(outboxes.values()):
        outbox.flush()


def _before_fork() -> None:
    """grpcio 1.51 can hang a process that forks during a call."""
    if outboxes and _runs_jobs_itself():
        flush()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_child=outboxes.clear)

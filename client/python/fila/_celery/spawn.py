"""Starts keeper processes. Besides leases, they handle the broadcasts of a process in which gRPC must not run.

A worker needs broadcasts before it consumes, and a process costs memory. So the process that was started for its
broadcasts later becomes its keeper.
"""

from __future__ import annotations

import _socket
import os
import socket
import threading
import weakref
from typing import Any, Callable, Dict, Optional, Tuple

from fila._base._child import Child, check_platform
from fila._celery import tickets

HAND_OVER_SECONDS = 5.0


class _Process:
    """Gets one socket for each job through its door. It ends when its keeper does, or with its parent."""

    def __init__(self) -> None:
        check_platform()
        self.is_keeper = False
        self.socket, theirs = socket.socketpair()  # for the keeper
        self.socket.settimeout(None)
        self.door, their_door = _socket.socketpair()  # not gevent's kind, which belongs to one thread
        self.door.settimeout(HAND_OVER_SECONDS)
        try:
            socket.send_fds(self.socket, [b"s"], [their_door.fileno(), tickets.file_of(os.getpid())])
            self.child = Child("fila._celery.keeper", theirs.fileno())
        finally:
            theirs.close()
            their_door.close()


socket_owners: "weakref.WeakSet[Any]" = weakref.WeakSet()  # each has a `socket` to a keeper or a job
_shared: Optional[_Process] = None
_locks: Dict[int, threading.RLock] = {}  # by process; made late, so that it is gevent's kind if need be


def keeper(*, shared: bool) -> Tuple[socket.socket, Child]:
    """A process for a new keeper, and the socket to it. Only a worker's keeper lives long enough to be shared."""
    with _lock():
        process = _live() if shared else None
        if process is None or process.is_keeper:
            process = _Process()
            process.door.close()
        process.is_keeper = True
        return process.socket, process.child


def hand_over(job: _socket.socket) -> None:
    """Gives the shared process a copy of this socket. Raises OSError."""
    with _lock():
        socket.send_fds(_live().door, [b"s"], [job.fileno()])  # type: ignore[arg-type]


def take_jobs(start: Callable[[socket.socket], None]) -> None:
    """In the keeper process. The door and the tickets come first on its standard input, the socket to the worker."""
    def keep_taking(door: socket.socket) -> None:
        while descriptors := socket.recv_fds(door, 1, 1)[1]:
            start(_blocking(*descriptors))

    worker = _blocking(0)
    door, file_of_tickets = socket.recv_fds(worker, 1, 2)[1]
    worker.detach()
    tickets.attach(file_of_tickets)
    threading.Thread(target=keep_taking, args=(_blocking(door),), daemon=True).start()


def _blocking(descriptor: int) -> socket.socket:
    end = socket.socket(fileno=descriptor)
    end.setblocking(True)
    return end


def _lock() -> threading.RLock:
    return _locks.setdefault(os.getpid(), threading.RLock())


def _live() -> _Process:
    global _shared
    if _shared is None or not _shared.child.runs():
        _forget()
        _shared = _Process()
    return _shared


def _forget() -> None:
    global _shared
    if _shared:
        _shared.door.close()
        if not _shared.is_keeper:
            _shared.socket.close()
    _shared = None


def _after_fork() -> None:
    """A keeper learns from the end of its socket that the worker has died, so no child may keep that open."""
    _forget()
    for owner in list(socket_owners):
        owner.socket.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

"""Gives each client a wire that works in the current process."""

from __future__ import annotations

import _socket
import contextlib
import functools
import os
import socket
import threading
from typing import List, Optional

from fila._base._steps import Cancel, Outcome, Report, Try
from fila._base._thread_waits import block_for_report, may_be_in_greenlet
from fila._base._threads import threads_are_real
from fila._net import _connection, _linger
from fila._net._relay import Helper
from fila._net._wire import GrpcWire, Wire
from fila._settings import Settings

_forked_after_use = False
_forking_process = 0
_open_before_fork: List[int] = []  # descriptors
_helper: Optional[Helper] = None
_helper_locks: "dict[int, threading.Lock]" = {}  # by process; made late, so that it is gevent's kind if need be


class ProcessWire(Wire):
    """Uses gRPC in this process if it can, and otherwise the helper process."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._own = GrpcWire(settings)

    def start(self, step: Try, report: Report) -> Cancel:
        if grpc_works():
            return self._own.start(step, report)
        return _live_helper().start(self._settings, step, report)

    def call(self, step: Try) -> Outcome:
        if may_be_in_greenlet():
            outcome: Outcome = block_for_report(functools.partial(self.start, step))
            return outcome
        return self._own.call(step) if grpc_works() else super().call(step)

    def call_in_background(self, step: Try) -> Outcome:
        """For a thread of this package, which must not get an event loop of gevent."""
        return self._own.call(step) if grpc_works() else super().call(step)

    def close(self) -> None:
        if grpc_works():
            self._own.close()


def expect_forks() -> None:
    """Keeps gRPC out of this process, but not out of its children. grpcio 1.51 can hang a process that forks."""
    global _forking_process
    _forking_process = os.getpid()


def grpc_works() -> bool:
    return threads_are_real() and not _forked_after_use and _forking_process != os.getpid()


def _live_helper() -> Helper:
    global _helper
    with _helper_locks.setdefault(os.getpid(), threading.Lock()):
        if _helper is None or not _helper.alive:
            # Real threads can't share the sockets of gevent.
            _helper = Helper(_socket.socketpair if threads_are_real() else socket.socketpair)
        return _helper


def _before_fork() -> None:
    _linger.hold()
    if _connection.used:
        with contextlib.suppress(OSError):
            _open_before_fork[:] = map(int, os.listdir("/dev/fd"))


def _reserve_closed_descriptors() -> None:
    """In a child, gRPC closes its sockets, but can still write to their numbers. So nothing else may get those.

    Newer versions also restart their threads there, which can open descriptors while this runs. Unlike dup2, F_DUPFD
    never replaces one.
    """
    import fcntl
    nothing = os.open(os.devnull, os.O_RDWR)  # stays open, because it may have such a number itself
    for number in _open_before_fork:
        try:
            os.fstat(number)
        except OSError:
            fcntl.fcntl(nothing, fcntl.F_DUPFD_CLOEXEC, number)


def _after_fork() -> None:
    global _forked_after_use, _helper
    _linger.release_all()
    if _connection.used:
        _reserve_closed_descriptors()
    if _helper:
        _helper.disown()
        _helper = None
    if _connection.used:
        import ctypes
        _forked_after_use = True
        # Freeing a channel would enter gRPC, and could close the parent's connection. This lasts through the exit.
        ctypes.pythonapi.Py_IncRef(ctypes.py_object(list(_connection.CHANNELS)))


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_linger.release, after_in_child=_after_fork)

"""Keeps gRPC's thread for a moment after a channel's last call.

grpcio starts a thread for a channel's first future, and ends it after the last one's callback. So calls that come one
at a time would each start a thread, and wait until it runs. A callback that waits for the next call prevents that.
"""

from __future__ import annotations

import atexit
import contextlib
import threading
from typing import Callable, Set

LINGER_SECONDS = 0.05

_waiting: Set[Linger] = set()
_holds: Set[int] = set()  # threads that fork or exit


class Linger:
    """For one channel. Thread-safe, also in signal handlers."""

    def __init__(self) -> None:
        self._signal = threading.Lock()  # released by end()

    def wait(self, is_idle: Callable[[], bool]) -> None:
        """On gRPC's thread. Whatever makes `is_idle` false must call end() afterwards."""
        self._signal.acquire(blocking=False)
        _waiting.add(self)
        if is_idle() and not _holds:
            self._signal.acquire(timeout=LINGER_SECONDS)
        _waiting.discard(self)

    def end(self) -> None:
        if self._signal.locked():
            with contextlib.suppress(RuntimeError):  # another thread was faster
                self._signal.release()


def hold() -> None:
    """No thread lingers from now on, because gRPC lets a fork wait for its threads."""
    _holds.add(threading.get_ident())
    for linger in list(_waiting):
        linger.end()


def release() -> None:
    """After a fork, in the parent."""
    _holds.discard(threading.get_ident())


def release_all() -> None:
    """After a fork, in the child."""
    _holds.clear()
    _waiting.clear()


atexit.register(hold)

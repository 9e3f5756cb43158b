"""Asks for the voters in the background, because all nodes could be replaced between two calls of a client."""

from __future__ import annotations

import _thread
import atexit
import contextlib
import os
import threading
import weakref
from typing import Optional, Set

from fila._base import _clock
from fila._base._steps import Answer
from fila._net._process import ProcessWire, grpc_works
from fila._net._route import Route

REFRESH_SECONDS = 5.0
FINISH_SECONDS = 1.0  # at most, that a fork or the exit waits for a question
_LOOK_SECONDS = 0.005

_started: "weakref.WeakSet[MemberRefresher]" = weakref.WeakSet()
_asking: Set[object] = set()
_holds: Set[int] = set()  # threads that fork or exit


class MemberRefresher:
    """Thread-safe. Its thread does not keep it alive, and ends with it."""

    def __init__(self, route: Route, wire: ProcessWire) -> None:
        self._route = route
        self._wire = wire
        self._shift: Optional[threading.Event] = None  # identifies the thread on duty, and wakes it to end

    def start(self) -> None:
        """Cheap if it runs already."""
        if self._shift is None:
            shift = self._shift = threading.Event()
            _started.add(self)
            try:  # under gevent, a threading.Thread would fail at its end in a forked child
                _thread.start_new_thread(_keep_refreshing, (weakref.ref(self), shift))
            except RuntimeError:  # no thread can start now
                self._shift = None

    def stop(self) -> None:
        shift, self._shift = self._shift, None
        if shift:
            shift.set()

    def _refresh(self, shift: threading.Event) -> bool:
        """False if the shift is over."""
        _asking.add(shift)
        try:
            with contextlib.suppress(OSError, RuntimeError, ValueError):  # calls report these
                for question in self._route.questions():
                    if _holds or self._shift is not shift:
                        break
                    outcome = self._wire.call_in_background(question)
                    if self._route.refreshed(question.node, outcome.response if isinstance(outcome, Answer) else None):
                        break
        finally:
            _asking.discard(shift)
        return self._shift is shift


def _keep_refreshing(reference: "weakref.ref[MemberRefresher]", shift: threading.Event) -> None:
    while not shift.wait(REFRESH_SECONDS):
        refresher = reference()
        if not refresher or not refresher._refresh(shift):
            return
        del refresher


def _hold() -> None:
    """gRPC can hang or crash a process that forks or exits during a call, and the program can't know about ours."""
    _holds.add(threading.get_ident())
    until = _clock.now() + FINISH_SECONDS
    while _asking and grpc_works() and _clock.now() < until:
        threading.Event().wait(_LOOK_SECONDS)


def _after_fork() -> None:
    """The child's first call starts its own refresher."""
    _holds.clear()
    _asking.clear()
    for refresher in list(_started):
        refresher._shift = None


atexit.register(_hold)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold, after_in_parent=lambda: _holds.discard(threading.get_ident()),
                        after_in_child=_after_fork)

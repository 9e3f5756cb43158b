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

_started: "weakref.WeakSet[Lookout]" = weakref.WeakSet()
_asking: Set[object] = set()
_holds: Set[int] = set()  # threads that fork or exit


class Lookout:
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
                _thread.start_new_thread(_keep_looking, (weakref.ref(self), shift))
            except RuntimeError:  # no thread can start now
                self._shift = None

    def stop(self) -> None:
        shift, self._shift = self._shift, None
        if shift:
            shift.set()

    def _look(self, shift: threading.Event) -> bool:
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


def _keep_looking(reference: "weakref.ref[Lookout]", shift: threading.Event) -> None:
    while not shift.wait(REFRESH_SECONDS):
        lookout = reference()
        if not lookout or not lookout._look(shift):
            return
        del lookout


def _hold() -> None:
    """gRPC can hang or crash a process that forks or exits during a call, and the program can't know about ours."""
    _holds.add(threading.get_ident())
    until = _clock.now() + FINISH_SECONDS
    while _asking and grpc_works() and _clock.now() < until:
        threading.Event().wait(_LOOK_SECONDS)


def _after_fork() -> None:
    """The child's first call starts its own lookout."""
    _holds.clear()
    _asking.clear()
    for lookout in list(_started):
        lookout._shift = None


atexit.register(_hold)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_hold, after_in_parent=lambda: _holds.discard(threading.get_ident()),
                        after_in_child=_after_fork)

"""Passes SIGTERM and Ctrl-C to every run of workers in this process, but not in its forked children."""

from __future__ import annotations

import functools
import os
import signal
import threading
from typing import Any, Callable, Dict, List

SIGNALS = (signal.SIGTERM, signal.SIGINT)

Listener = Callable[[int], None]
_listeners: List[Listener] = []
_handlers: Dict[int, Any] = {}  # as they were before
_forking = threading.local()


def listen(listener: Listener) -> None:
    """Only on the main thread."""
    if not _listeners:
        _handlers.update({number: signal.signal(number, _on_signal) or signal.SIG_DFL for number in SIGNALS})
    _listeners.append(listener)


def stop_listening(listener: Listener) -> None:
    if listener in _listeners:
        _listeners.remove(listener)
        if not _listeners:
            for number, handler in _handlers.items():
                signal.signal(number, handler)


def _on_signal(number: int, _frame: object) -> None:
    for listener in list(_listeners):
        listener(number)


def _before_fork() -> None:
    """A signal for the child must wait until that has its own handlers."""
    _forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS) if _listeners else None


def _after_fork() -> None:
    mask = getattr(_forking, "mask", None)
    if mask is not None:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _in_child() -> None:
    """A pool ends its processes with SIGTERM, and waits for them."""
    if _listeners:
        _listeners.clear()
        if isinstance(_handlers[signal.SIGINT], functools.partial):  # that of asyncio.run, for the parent's loop
            _handlers[signal.SIGINT] = signal.default_int_handler
        for number, handler in _handlers.items():
            signal.signal(number, handler)
    _after_fork()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_after_fork, after_in_child=_in_child)

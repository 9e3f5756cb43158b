"""Makes the calls of a process in which gRPC can't run, in a helper process.

In a child that was forked after gRPC had started, gRPC hangs or aborts. Under gevent, it stops all other greenlets. The
helper is a fresh interpreter. All clients of a process share one, and it ends with that process.
"""

from __future__ import annotations

import _thread
import contextlib
import functools
import itertools
import os
import queue
import socket
import threading
from typing import Any, Callable, Dict, Iterator, Optional, Tuple

from fila import _settings
from fila._base._child import Child
from fila._base._frames import frame, read_frames
from fila._base._steps import Cancel, Outcome, Report, Try
from fila._base._threads import new_queue
from fila._net._wire import GrpcWire, Wire
from fila.errors import no_answer


class _Link:
    """One end of the socket between the two processes. Sending never blocks."""

    def __init__(self, end: socket.socket) -> None:
        self.socket = end
        self._outbox: "queue.Queue[Optional[bytes]]" = new_queue()
        _start_thread(self._write)

    def send(self, *message: object) -> None:
        self._outbox.put(frame(*message))

    def messages(self) -> Iterator[Tuple[Any, ...]]:
        """Until the other process has ended."""
        for frames in read_frames(self.socket):
            yield from frames
        self._outbox.put(None)

    def _write(self) -> None:
        with contextlib.closing(self.socket):
            for data in iter(self._outbox.get, None):
                with contextlib.suppress(OSError):  # messages() ends too
                    self.socket.sendall(data)


class Helper:
    """The helper process, as its parent sees it. Thread-safe."""

    def __init__(self, socket_pair: Callable[[], Tuple[Any, Any]]) -> None:
        self.alive = True
        self._numbers = itertools.count()
        self._reports: Dict[int, Report] = {}
        ours, theirs = socket_pair()
        ours.settimeout(None)
        with contextlib.closing(theirs):
            self._process = Child("fila._net._relay", theirs.fileno())
        self._link = _Link(ours)
        self._link.send(_settings.files)
        _start_thread(self._read)

    def start(self, settings: _settings.Settings, step: Try, report: Report) -> Cancel:
        number = next(self._numbers)
        self._reports[number] = report
        self._link.send(number, settings, step)
        if not self.alive:
            self._fail_all()
        return functools.partial(self._link.send, number, settings, None)

    def disown(self) -> None:
        """In a forked child: the helper belongs to the parent, and must see its end."""
        self._reports.clear()
        self._link.socket.close()

    def _read(self) -> None:
        for number, outcome in self._link.messages():
            self._report(number, outcome)
        self.alive = False
        self._fail_all()
        self._process.wait()

    def _fail_all(self) -> None:
        for number in list(self._reports):
            self._report(number, no_answer("the helper process that runs gRPC has ended", maybe_done=True))

    def _report(self, number: int, outcome: Outcome) -> None:
        report = self._reports.pop(number, None)
        if report:
            report(outcome)


def _start_thread(function: Callable[[], None]) -> None:
    """Under gevent this is a greenlet, which survives a fork. A threading.Thread would then fail at its end."""
    _thread.start_new_thread(function, ())


def serve() -> None:
    """The helper's main function."""
    end = socket.socket(fileno=0)
    end.settimeout(None)
    link = _Link(end)
    wires: Dict[_settings.Settings, Wire] = {}
    cancels: Dict[int, Optional[Cancel]] = {}
    lock = threading.Lock()

    def report(number: int, outcome: Outcome) -> None:
        with lock:
            del cancels[number]
        link.send(number, outcome)

    messages = link.messages()
    _settings.files.update(*next(messages, ()))
    for number, settings, step in messages:
        if step is None:
            cancel = cancels.get(number)
            if cancel:
                cancel()
            continue
        cancels[number] = None
        try:
            wire = wires.get(settings) or wires.setdefault(settings, GrpcWire(settings))
            cancel = wire.start(step, functools.partial(report, number))
        except ValueError as unreadable_file:
            report(number, unreadable_file)
            continue
        with lock:
            if number in cancels:
                cancels[number] = cancel
    os._exit(0)

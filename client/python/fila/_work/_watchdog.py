"""Ends a process whose worker can't work any more, so that its supervisor restarts it.

Python can't stop a handler, and one that hangs can take more than its own place with it:

    it hangs in                    who notices             what follows
    the loop's default executor    the event loop          run() raises WorkerStuck
    the event loop                 a thread                the process exits
    C code that holds the GIL      faulthandler's timer    the process exits

WorkerStuck alone may not end the process: asyncio.run and the interpreter wait for threads and tasks that hang too.
"""

from __future__ import annotations

import asyncio
import contextlib
import faulthandler
import logging
import math
import os
import sys
import threading
import traceback
import weakref
from typing import Callable, List, NoReturn, Optional, Sequence

from fila._base import _clock
from fila._work._handlers import Attempt, Handlers
from fila.errors import WorkerStuck

STUCK_SECONDS = 30.0
EXIT_SECONDS = 5.0  # for the program to end by itself after WorkerStuck
TICK_SECONDS = 0.5  # time is counted in ticks, so a pause of the whole process does not count

log = logging.getLogger("fila")


class Watchdog:
    """For one run of workers. Make it and call it on their event loop, where it also calls `give_up`."""

    def __init__(self, handlers: Sequence[Handlers], lease: Callable[[], float], seconds: Optional[float],
                 give_up: Callable[[WorkerStuck], None]) -> None:
        self._handlers = handlers
        self._seconds = math.inf if seconds is None else seconds
        self._give_up = give_up
        self._loop = asyncio.get_running_loop()
        self._loop_thread = threading.get_ident()
        self._executor = _ExecutorProbe()
        self._asked = False  # the loop has yet to answer
        self._ended = threading.Event()
        self._ends_process = False
        self._lease = lease

    @property
    def gil_seconds(self) -> float:
        return self._lease() + self._seconds

    def start(self) -> None:
        threading.Thread(target=self._watch, name="fila-watchdog", daemon=True).start()
        _watchdogs.append(self)

    def stop(self, error: Optional[BaseException]) -> None:
        """`error` is what the run ends with."""
        self._ends_process = isinstance(error, WorkerStuck) and self._seconds < math.inf
        self._ended.set()
        _watchdogs.remove(self)
        gil_timer.renew()

    def attempts(self) -> List[Attempt]:
        """Those whose handlers have not returned. Thread-safe."""
        return [attempt for each in self._handlers for attempt in list(each.unfinished)]

    def _watch(self) -> None:
        blocked_seconds = 0.0
        while not self._ended.wait(TICK_SECONDS) and not self._loop.is_closed():
            gil_timer.renew()
            blocked_seconds = blocked_seconds + TICK_SECONDS if self._asked and self._blocks_in_vain() else 0.0
            if blocked_seconds > self._seconds:
                stack = "".join(traceback.format_stack(sys._current_frames()[self._loop_thread], limit=10))
                _exit(f"a handler still blocks the event loop {self._seconds:g} s after its attempt ended, at\n{stack}")
            if not self._asked:
                self._asked = True
                with contextlib.suppress(RuntimeError):  # the loop is closed
                    self._loop.call_soon_threadsafe(self._answer)
        if self._ends_process:
            threading.Event().wait(EXIT_SECONDS)
            _exit(f"its worker is stuck, and it has not ended by itself within {EXIT_SECONDS:g} s")

    def _blocks_in_vain(self) -> bool:
        """A coroutine can block for as long as a lease lasts. Without one, it is not a handler that blocks."""
        attempts, now = self.attempts(), _clock.now()
        return (self._loop.is_running() and any(attempt.coroutine for attempt in attempts)
                and all(now >= min(attempt.task.leased_until, attempt.task.time_limit_at) for attempt in attempts))

    def _answer(self) -> None:
        self._asked = False
        cancelled = sum(each.cancelled_coroutines for each in self._handlers)
        if self._executor.tick(cancelled, self.attempts()) > self._seconds:
            self._give_up(WorkerStuck("all threads of the event loop's default executor hang, in calls such as "
                                      "asyncio.to_thread whose attempts have ended"))


class _ExecutorProbe:
    """A cancelled coroutine leaves its call in the executor behind. Once those fill it, every later call hangs too."""

    def __init__(self) -> None:
        self._call: "Optional[asyncio.Future[int]]" = None
        self._cancelled = 0  # when the call began
        self._ahead: "weakref.WeakSet[Attempt]" = weakref.WeakSet()  # they have a right to keep it waiting
        self._seconds = 0.0

    def tick(self, cancelled: int, attempts: List[Attempt]) -> float:
        """For how long the executor has been useless. `cancelled` counts the coroutines that were interrupted."""
        if self._call is None or self._call.done():
            self._seconds = 0.0
            if cancelled > self._cancelled:
                self._cancelled, self._ahead = cancelled, weakref.WeakSet(attempts)
                with contextlib.suppress(RuntimeError):  # it is shut down, which handlers learn at once
                    self._call = asyncio.get_running_loop().run_in_executor(None, int)
        elif cancelled > self._cancelled and all(attempt.ended.done() for attempt in self._ahead):
            self._seconds += TICK_SECONDS
        return self._seconds


class _GilTimer:
    """Prints all stacks and exits with 1, unless it is renewed in time. A process has only one such timer.

    It can't tell a held GIL from a paused process, so it runs only while handlers do.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running = False

    def start(self) -> None:
        """When an attempt is unfinished, but before its handler begins, which may never let another thread run."""
        if not self._running:
            self.renew()

    def renew(self) -> None:
        with self._lock:
            self._cancel()  # first, so that start() misses no handler that begins meanwhile
            seconds = max((each.gil_seconds for each in list(_watchdogs)), default=math.inf)
            if seconds < math.inf and any(each.attempts() for each in list(_watchdogs)):
                with contextlib.suppress(RuntimeError):  # no thread can be started
                    faulthandler.dump_traceback_later(seconds, exit=True, file=2)
                    self._running = True

    def before_fork(self) -> None:
        """A child would wait for the timer's thread, which it does not have, when it exits."""
        self._lock.acquire()
        self._cancel()

    def after_fork(self) -> None:
        self._lock.release()

    def _cancel(self) -> None:
        if self._running:
            self._running = False
            faulthandler.cancel_dump_traceback_later()


def exit_soon() -> None:
    """Exits with 1 after EXIT_SECONDS, whatever hangs by then, and prints all stacks."""
    with contextlib.suppress(RuntimeError):  # no thread can be started
        faulthandler.dump_traceback_later(EXIT_SECONDS, exit=True, file=2)


def _exit(why: str) -> NoReturn:
    exit_soon()  # a handler may hold the lock of the log or of a stream
    try:
        log.critical("ending this process, because %s", why)
        sys.stdout.flush()
    finally:
        os._exit(1)


def _in_child() -> None:
    _watchdogs.clear()
    gil_timer.after_fork()


_watchdogs: List[Watchdog] = []  # of this process
gil_timer = _GilTimer()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=gil_timer.before_fork, after_in_parent=gil_timer.after_fork, after_in_child=_in_child)

"""A worker and its keeper watch each other, so that the worker never stays alive without working.

    the keeper dies, or is silent for `stuck` seconds    the worker starts another one, by reconnecting
    no keeper can start                                  the worker exits
    the worker is full of tasks that have timed out      the keeper asks it to exit, and kills it if it does not
"""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import os
import signal
from typing import Awaitable, Callable

from fila._base._frames import frame
from fila._celery.link import STUCK, log

FAILED_STARTS_MOST = 10  # in a row
TICK_SECONDS = 0.5  # time is counted in ticks, so a pause of both processes does not count
WAITING_TICKS = 3  # in a row, because another worker may be about to take a task that waits
EXIT_SECONDS = 10.0  # for the worker to exit by itself

is_worker = False  # this process is one of Celery's
_has_failed = False


async def watch_worker(seconds: float, is_overdue: Callable[[], bool], tasks_wait: Callable[[], Awaitable[bool]],
                       write: Callable[[bytes], None]) -> None:
    """For the keeper. Returns after it has ended the worker. Until other tasks wait, slow ones may as well finish."""
    worker, overdue, ticks = os.getppid(), 0.0, 0
    while ticks < WAITING_TICKS:
        await asyncio.sleep(TICK_SECONDS)
        overdue = overdue + TICK_SECONDS if is_overdue() else 0.0
        ticks = ticks + 1 if overdue > seconds and await tasks_wait() and is_overdue() else 0
    why = f"it is stuck: it can take no more tasks, and those it has timed out over {seconds:g} s ago"
    write(frame(STUCK, why))
    await asyncio.sleep(EXIT_SECONDS)
    with contextlib.suppress(OSError):  # a task of the solo or gevent pool can keep it from reading and logging
        os.write(2, f"killing this Celery worker, because {why}\n".encode())
    if os.getppid() == worker:
        os.kill(worker, signal.SIGKILL)


def report_failure(why: str) -> None:
    """The worker is about to end, and its exit code will be 1."""
    global _has_failed
    _has_failed = True
    log.critical("this worker ends, because %s", why)


@atexit.register  # early, so that the application's hooks run first
def _exit_if_failed() -> None:
    """Celery exits with 0 after a cold shutdown, and 5.2 after any."""
    if _has_failed:
        os._exit(1)

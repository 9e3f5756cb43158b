"""How a keeper notices that its worker hangs: it has no room, and the time limits of all its tasks are long past."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
from typing import Awaitable, Callable

from fila._celery.health import STUCK
from fila._celery.link import frame

TICK_SECONDS = 0.5  # time is counted in ticks, so a pause of both processes does not count
WAITING_TICKS = 3  # in a row, because another worker may be about to take a task that waits
EXIT_SECONDS = 10.0  # for the worker to exit by itself


async def watch(seconds: float, is_overdue: Callable[[], bool], may_end: Callable[[], Awaitable[bool]],
                write: Callable[[bytes], None]) -> None:
    """Returns after it has ended the worker."""
    worker, overdue, ticks = os.getppid(), 0.0, 0
    while ticks < WAITING_TICKS:
        await asyncio.sleep(TICK_SECONDS)
        overdue = overdue + TICK_SECONDS if is_overdue() else 0.0
        ticks = ticks + 1 if overdue > seconds and await may_end() and is_overdue() else 0
    why = f"it is stuck: it can take no more tasks, and those it has timed out over {seconds:g} s ago"
    write(frame(STUCK, why))
    await asyncio.sleep(EXIT_SECONDS)
    with contextlib.suppress(OSError):  # a task of the solo or gevent pool can keep it from reading and logging
        os.write(2, f"killing this Celery worker, because {why}\n".encode())
    if os.getppid() == worker:
        os.kill(worker, signal.SIGKILL)

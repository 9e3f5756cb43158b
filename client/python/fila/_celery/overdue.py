"""How a keeper notices that its worker hangs: it has no room, and the time limits of all its tasks are long past."""

from __future__ import annotations

import asyncio
import contextlib
import math
import os
import signal
import time
from typing import Callable, Dict

from fila._celery.health import STUCK
from fila._celery.link import frame
from fila.v1 import queue_pb2

TICK_SECONDS = 0.5  # time is counted in ticks, so a pause of both processes does not count
EXIT_SECONDS = 10.0  # for the worker to exit by itself


class Overdue:
    """Without acks_late, a task that runs is already acked, so the keeper can't see it. That is why the last task of
    every queue must have timed out: a queue without a time limit may have a long task in the worker."""

    def __init__(self, seconds: float, is_full: Callable[[], bool], write: Callable[[bytes], None]) -> None:
        self._seconds = seconds
        self._is_full = is_full
        self._write = write
        self._worker = os.getppid()
        self._ends_at: Dict[str, float] = {}  # by queue, for its last task

    def took(self, task: queue_pb2.LeasedTask) -> None:
        limit = task.time_limit.ToMicroseconds() / 1e6 if task.HasField("time_limit") else math.inf
        self._ends_at[task.queue] = time.monotonic() + limit

    async def watch(self) -> None:
        """Returns after it has ended the worker."""
        overdue = 0.0
        while overdue <= self._seconds:
            await asyncio.sleep(TICK_SECONDS)
            is_overdue = self._is_full() and time.monotonic() > max(self._ends_at.values(), default=math.inf)
            overdue = overdue + TICK_SECONDS if is_overdue else 0.0
        why = f"it is stuck: it can take no more tasks, and those it has timed out over {self._seconds:g} s ago"
        self._write(frame(STUCK, why))
        await asyncio.sleep(EXIT_SECONDS)
        with contextlib.suppress(OSError):  # a task of the solo or gevent pool can keep it from reading and logging
            os.write(2, f"killing this Celery worker, because {why}\n".encode())
        if os.getppid() == self._worker:
            os.kill(self._worker, signal.SIGKILL)

"""The real time. A user's test may freeze or move the usual clocks, with freezegun, time-machine or a mock, but nodes
and leases go on. So this package measures all its timeouts here."""

from __future__ import annotations

import asyncio
import functools
import inspect
import sys
import threading
import time
from typing import Callable

from fila._base._steps import Cancel
from fila._base._thread_waits import await_report

_CLOCK_REALTIME_COARSE = 5  # of Linux

now: Callable[[], float]  # equal to a time.monotonic() that nobody has replaced
_wall: Callable[[], float]
if sys.platform == "linux":
    now = functools.partial(time.clock_gettime, time.CLOCK_MONOTONIC)
    _wall = functools.partial(time.clock_gettime, _CLOCK_REALTIME_COARSE)
else:  # freezegun would replace a plain reference
    now, _wall = functools.partial(time.monotonic), functools.partial(time.time)


class GrpcTimeout(float):
    """grpcio computes time.time() + timeout, and compares that with the real time."""

    def __radd__(self, _: float) -> float:
        return _wall() + float(self)


async def sleep(seconds: float) -> None:
    """An event loop's own timers follow time.monotonic(), and stand still with it."""
    def start(report: Callable[[None], None]) -> Cancel:
        timer = threading.Timer(seconds, report, [None])
        timer.start()
        return timer.cancel

    await (asyncio.sleep(seconds) if inspect.isbuiltin(time.monotonic) else await_report(start))

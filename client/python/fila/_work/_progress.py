"""Sends what handlers report with Task.progress.

It polls, so a report costs a handler almost nothing, and tasks can still be pickled. A failed task's last report goes
with its nack. But an attempt that times out has no nack, so reports are sent more often just before a time limit.
"""

from __future__ import annotations

import asyncio
from typing import Awaitable, Callable, Collection, List

from fila._base import _clock
from fila.tasks import Task

LOOK_SECONDS, SEND_SECONDS = 0.25, 1.0  # between looks for new reports; between calls that send them
URGENT_SECONDS, URGENT_LOOK_SECONDS = 0.5, 0.05  # before a time limit; between looks and calls in that time


class Reporter:
    """`held` has the tasks whose leases the worker keeps. `send` returns whether the cluster has answered."""

    def __init__(self, held: Collection[Task], send: Callable[[List[Task]], Awaitable[bool]]) -> None:
        self._held = held
        self._send = send
        self._next_call_at = 0.0

    async def run(self) -> None:
        """Until it is cancelled."""
        while True:
            await asyncio.sleep(URGENT_LOOK_SECONDS if any(map(_is_urgent, self._held)) else LOOK_SECONDS)
            await self._send_news()

    async def _send_news(self) -> None:
        news = {task: task._progress for task in self._held if task._progress != task._progress_sent}
        if not news or (_clock.now() < self._next_call_at and not any(map(_is_urgent, news))):
            return
        self._next_call_at = _clock.now() + SEND_SECONDS
        if await self._send(list(news)):
            for task, progress in news.items():
                task._progress_sent = progress


def _is_urgent(task: Task) -> bool:
    return task.time_limit is not None and task.time_limit_at - _clock.now() < URGENT_SECONDS

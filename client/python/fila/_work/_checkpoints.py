"""Saves what handlers pass to Task.save_checkpoint."""

from __future__ import annotations

import asyncio
import concurrent.futures
import itertools
import os
import threading
from dataclasses import dataclass, field
from typing import Any, Awaitable, Callable, Optional
from weakref import WeakKeyDictionary

from fila._work._settlement import lease_of
from fila.errors import Error, LeaseLost
from fila.tasks import Task, duration
from fila.v1 import queue_pb2

_numbers = itertools.count(1)  # of checkpoints, for all tasks


def request_for(task: Task, checkpoint: bytes, lease: float) -> queue_pb2.ExtendLeaseRequest:
    request = queue_pb2.ExtendLeaseRequest(queue=task.queue, leases=[lease_of(task)], lease_duration=duration(lease))
    request.leases[0].checkpoint, request.leases[0].checkpoint_number = checkpoint, next(_numbers)
    return request


def check(task: Task, result: queue_pb2.ExtendLeaseResult) -> None:
    if result.status != queue_pb2.ACK_STATUS_OK:
        raise _lost(task)


def _lost(task: Task) -> LeaseLost:
    return LeaseLost(f"the checkpoint of task {task.id} was not saved, because its lease has ended")


@dataclass
class _Saves:
    """Of one task. They take turns, and each sends the newest checkpoint, so a handler need not await them."""

    turn: asyncio.Lock = field(default_factory=asyncio.Lock)
    newest: bytes = b""
    saved: Optional[bytes] = None


class Checkpoints:
    """For one worker. Make it on the event loop. `extend` makes the call; `on_lost` hears that a lease has ended."""

    def __init__(self, extend: Callable[[Task, bytes], Awaitable[Any]], on_lost: Callable[[Task], None]) -> None:
        self._extend = extend
        self._on_lost = on_lost
        self._loop = asyncio.get_running_loop()
        self._process, self._thread = os.getpid(), threading.get_ident()
        self._saves: "WeakKeyDictionary[Task, _Saves]" = WeakKeyDictionary()

    def save(self, task: Task, checkpoint: bytes) -> Optional[Awaitable[None]]:
        """Blocks, except on the event loop."""
        if os.getpid() != self._process:
            raise RuntimeError("a child process can't save a checkpoint; let the handler do it")
        if threading.get_ident() == self._thread:
            return asyncio.ensure_future(self._send(task, self._note(task, checkpoint)))

        async def on_loop() -> None:
            await self._send(task, self._note(task, checkpoint))

        if self._loop.is_closed():
            raise _lost(task)
        try:
            return asyncio.run_coroutine_threadsafe(on_loop(), self._loop).result()
        except LeaseLost:
            task._warned = True
            raise
        except concurrent.futures.CancelledError:  # the worker did not wait for this handler
            raise _lost(task) from None

    async def finish(self, task: Task) -> None:
        """Waits for the checkpoints that the handler has not awaited, because a nack would end the lease."""
        if task in self._saves:
            async with self._saves[task].turn:
                pass

    def _note(self, task: Task, checkpoint: bytes) -> _Saves:
        saves = self._saves.setdefault(task, _Saves())
        saves.newest = checkpoint
        return saves

    async def _send(self, task: Task, saves: _Saves) -> None:
        async with saves.turn:
            while saves.saved != saves.newest:
                checkpoint, saves.saved = saves.newest, None
                try:
                    check(task, await self._extend(task, checkpoint))
                    saves.saved = checkpoint
                    return
                except LeaseLost:
                    self._on_lost(task)
                    raise
                except Error as error:
                    if task.lease_lost or not error.temporary:  # so the handler counts as knowing of the loss
                        raise

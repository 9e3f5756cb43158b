"""Calls a worker's handler: an `async def` on the event loop, anything else on a thread.

A decorator can hide what kind a handler is. So if it returns something to await, that runs on the event loop.
"""

from __future__ import annotations

import asyncio
import inspect
import logging
import queue
import threading
import time
from typing import Any, Callable, Optional, Set, Tuple

from fila._threads import new_queue
from fila._worker import Worker
from fila.tasks import Task

END_SECONDS = 1.0  # for an interrupted handler to end, before the next task begins beside it
LEFT_BEHIND_MOST = 100

log = logging.getLogger("fila")
Outcome = Tuple[object, Optional[BaseException]]  # what a handler returned, or raised


class Attempt:
    """One call of a handler."""

    def __init__(self, task: Task) -> None:
        self.task = task
        self.outcome: "asyncio.Future[Outcome]" = asyncio.get_running_loop().create_future()
        self.seconds = 0.0  # that the handler took
        self.interrupted = False  # the cluster has ended this attempt, so its outcome does not count
        self.overdue = 0  # how often in a row its lease was seen to have run out
        self.progress: object = None  # the last report that the cluster has
        self.coroutine: "Optional[asyncio.Future[Outcome]]" = None

    def end(self, outcome: Outcome) -> None:
        if not self.outcome.done():
            self.outcome.set_result(outcome)

    def cancel(self) -> None:
        """Cancels a coroutine. A thread can't be stopped, so it goes on in vain."""
        self.task.leased_until = 0.0
        if self.coroutine:
            self.coroutine.cancel()
        else:
            self.end((None, asyncio.CancelledError()))


class Handlers:
    """Use it on the event loop. A thread that hangs does not keep the process from ending, as those of
    concurrent.futures do."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker
        self._is_async = _is_async(worker.handler)
        self._loop = asyncio.get_running_loop()
        self._waiting: "queue.Queue[Optional[Attempt]]" = new_queue()
        self._threads = 0
        self._busy_threads = 0
        self._left_behind: Set[Attempt] = set()

    def begin(self, task: Task) -> Attempt:
        attempt = Attempt(task)
        if self._is_async:
            self._on_loop(attempt, lambda: self._worker.handler(task))
            return attempt
        self._busy_threads += 1
        if self._busy_threads > self._threads:
            threading.Thread(target=self._work, name=f"fila-{self._worker.queue}-{self._threads}", daemon=True).start()
            self._threads += 1
        self._waiting.put(attempt)
        return attempt

    def interrupt(self, attempt: Attempt) -> None:
        """Cancels a coroutine, and sets the flag for a thread. The attempt ends soon, even if the handler goes on."""
        attempt.interrupted = True
        attempt.task.leased_until = 0.0
        if attempt.coroutine:
            attempt.coroutine.cancel()
        self._loop.call_later(END_SECONDS, self._leave_behind, attempt)

    def end(self) -> None:
        for _ in range(self._threads):
            self._waiting.put(None)

    def _leave_behind(self, attempt: Attempt) -> None:
        if attempt.outcome.done():
            return
        if len(self._left_behind) >= LEFT_BEHIND_MOST + self._worker.concurrency:
            log.error("the handler of task %s keeps its place, because %d others hang already; restart this worker",
                      attempt.task.id, len(self._left_behind))
            self._loop.call_later(30 * END_SECONDS, self._leave_behind, attempt)
            return
        log.warning("the handler of task %s goes on in vain; it should end once task.lease_lost is true",
                    attempt.task.id)
        self._left_behind.add(attempt)
        attempt.end((None, asyncio.CancelledError()))

    def _on_loop(self, attempt: Attempt, handler: Callable[[], Any]) -> None:
        def ended(coroutine: "asyncio.Future[Outcome]") -> None:
            self._ended(attempt, (None, asyncio.CancelledError()) if coroutine.cancelled() else coroutine.result())

        attempt.coroutine = asyncio.ensure_future(_await(attempt, handler))
        attempt.coroutine.add_done_callback(ended)

    def _ended(self, attempt: Attempt, outcome: Outcome) -> None:
        self._left_behind.discard(attempt)
        if inspect.isgenerator(outcome[0]) or inspect.isasyncgen(outcome[0]):
            outcome = None, TypeError("the handler returned a generator, whose code has not run")
        attempt.end(outcome)

    def _work(self) -> None:
        for attempt in iter(self._waiting.get, None):
            assert attempt
            began = time.monotonic()
            try:
                outcome: Outcome = self._worker.handler(attempt.task), None
            except BaseException as error:  # sys.exit() too ends the task, not the thread
                outcome = None, error
            attempt.seconds = time.monotonic() - began
            try:
                self._loop.call_soon_threadsafe(self._returned, attempt, outcome)
            except RuntimeError:
                return  # the worker did not wait for this handler

    def _returned(self, attempt: Attempt, outcome: Outcome) -> None:
        self._busy_threads -= 1
        value = outcome[0]
        if inspect.isawaitable(value) and not attempt.interrupted and not attempt.outcome.done():
            self._on_loop(attempt, lambda: value)
        else:
            self._ended(attempt, outcome)


async def _await(attempt: Attempt, handler: Callable[[], Any]) -> Outcome:
    began = time.monotonic()
    try:
        value = handler()
        while inspect.isawaitable(value):
            value = await value
        return value, None
    except (asyncio.CancelledError, GeneratorExit):
        raise
    except BaseException as error:
        return None, error
    finally:
        attempt.seconds += time.monotonic() - began


def _is_async(handler: Any) -> bool:
    if isinstance(handler, Worker):
        return _is_async(handler.handler)
    return inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(getattr(handler, "__call__", None))

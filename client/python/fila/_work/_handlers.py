"""Calls a worker's handler: an `async def` on the event loop, anything else on a thread.

A decorator can hide what kind a handler is. So if it returns something to await, that runs on the event loop.
Each call has its own copy of the context variables.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import inspect
import logging
import math
import queue
import threading
from typing import Any, Callable, Optional, Set, Tuple

from fila._base import _clock
from fila._base._own_set import own_set
from fila._base._threads import new_queue
from fila._work._policy import URGENT_SECONDS
from fila._work._settlement import taken_over
from fila._worker import Worker
from fila.errors import WorkerStuck
from fila.tasks import Task

END_SECONDS = 1.0  # for an interrupted handler to end, before the next task begins beside it
CLEAN_UP_SECONDS = 5.0  # for cancelled coroutines to end, when the worker does
LEFT_BEHIND_MOST = 100  # beyond the worker's concurrency
UNBEGUN = object()  # instead of a result: it was too late to call the handler

log = logging.getLogger("fila")
Action = Callable[[], None]
Outcome = Tuple[object, Optional[BaseException]]  # what a handler returned, or raised
_abandoned: "Set[asyncio.Task[Outcome]]" = set()


class Starts:
    """Coroutines that are scheduled together start in turn. If one blocks the event loop, the rest can be late.

    The first is never late, so that a worker goes on even if something else keeps blocking its loop. Nor are hundreds
    that each compute for a moment: returning those would cost their order and much speed.
    """

    def __init__(self, patience: float) -> None:
        self._patience = patience
        self._first = self._last = math.inf

    def is_late(self) -> bool:
        """Each one asks this before it calls its handler."""
        now = _clock.now()
        self._first = min(self._first, now)
        if now - self._last > URGENT_SECONDS and now - self._first > self._patience:
            return True
        self._last = now
        return False


class Attempt:
    """One call of a handler.

    An exception's traceback refers to the attempt. So the attempt lets go of its outcome and its coroutine, or the task
    would stay in memory until the garbage collector's next full pass.
    """

    def __init__(self, task: Task) -> None:
        self.task = task
        self.ended: "asyncio.Future[None]" = asyncio.get_running_loop().create_future()  # the handler may go on
        self.seconds = 0.0  # that the handler took
        self.interrupted = False  # the cluster has ended this attempt, so only a success can still count
        self.overdue = 0  # how often in a row its lease was seen to have run out
        self.coroutine: "Optional[asyncio.Task[Outcome]]" = None  # while it runs
        self.inbox: "Optional[queue.Queue[Action]]" = None  # of its thread, which waits for the epilogue
        self._outcome: Outcome = None, None

    def end(self, outcome: Outcome) -> None:
        """Only the first call counts."""
        if self.ended.done():
            forget_traceback(outcome[1])
        else:
            self._outcome = outcome
            self.ended.set_result(None)

    def cancel_coroutine(self) -> None:
        """One that catches this and returns may have left its work unfinished."""
        if self.coroutine and self.coroutine.cancel():
            self.task._warned = True

    def take_outcome(self) -> Outcome:
        """Once, after it has ended."""
        outcome, self._outcome = self._outcome, (None, None)
        return outcome

    def unless_ended(self, seconds: float, action: Callable[..., None], *arguments: object) -> None:
        """Calls the action after that time. The timer does not outlast the attempt."""
        timer = asyncio.get_running_loop().call_later(seconds, action, *arguments)
        self.ended.add_done_callback(lambda _: timer.cancel())


class Handlers:
    """Use it on the event loop. A thread that hangs does not keep the process from ending, as those of
    concurrent.futures do.

    An interrupted handler that goes on is left behind, and the next task gets its place. Once too many are, it keeps
    its place. When no place is left, `on_stuck` is called. `on_begin` is called before each handler, and
    `on_late` gets what one returns after it was left behind.
    """

    def __init__(self, worker: Worker, on_begin: Callable[[], None], on_stuck: Callable[[WorkerStuck], None],
                 on_late: Callable[[Task, object], None]) -> None:
        self.unfinished: Set[Attempt] = set()  # their handlers have not returned
        self.epilogues: Set[Attempt] = set()  # they have ended, and keep their places until Task._epilogue has run
        self.reporting = 0  # epilogues that have been started, and have not ended
        self.cancelled_coroutines = 0  # by interrupt()
        self._worker = worker
        self._on_begin = on_begin
        self._on_stuck = on_stuck
        self._on_late = on_late
        self._is_async = is_async(worker.handler)
        self._loop = asyncio.get_running_loop()
        self._waiting: "queue.Queue[Optional[Attempt]]" = new_queue()
        self._threads = 0
        self._busy_threads = 0
        self._logs: "queue.Queue[Optional[Action]]" = new_queue()
        self._log_threads = 0
        self._left_behind: Set[Attempt] = set()
        self._in_place: Set[Attempt] = set()  # they hang too, but keep their places
        self._stopping = False

    def begin(self, task: Task, starts: Starts) -> Attempt:
        """Raises WorkerStuck if the system allows no more threads."""
        if not self._is_async and self._busy_threads == self._threads:
            self._add_thread()
        attempt = Attempt(task)
        self.unfinished.add(attempt)
        self._on_begin()
        if self._is_async:
            self._on_loop(attempt, lambda: UNBEGUN if starts.is_late() else self._worker.handler(task))
        else:
            self._busy_threads += 1
            self._waiting.put(attempt)
        return attempt

    def interrupt(self, attempt: Attempt) -> None:
        """As cancel(), but a failure does not count, and a thread has a moment to end too."""
        attempt.interrupted = True
        self.cancelled_coroutines += bool(attempt.coroutine)
        self._ask_to_end(attempt)

    def cancel(self, attempt: Attempt) -> None:
        """Cancels a coroutine, and sets the flag for a thread. The attempt ends soon, even if the handler goes on."""
        self._ask_to_end(attempt)
        if not attempt.coroutine:
            attempt.end((None, asyncio.CancelledError()))

    async def run_epilogue(self, attempt: Attempt, error: Optional[BaseException]) -> None:
        """On the handler's thread if that waits for it, and never on the event loop: even a log can use a database.
        Those that only log an ack or a retry come in numbers, so they share a few threads."""
        def run() -> None:
            call_epilogue(attempt.task, error)
            with contextlib.suppress(RuntimeError):  # the worker did not wait
                self._loop.call_soon_threadsafe(ended.set)

        ended = asyncio.Event()
        if attempt.inbox:
            attempt.inbox.put(run)
        elif attempt not in self.epilogues and attempt.task._accepted and not attempt.task._dead:
            if self._log_threads <= min(self.reporting, self._worker.concurrency - 1):
                threading.Thread(target=self._write_logs, name=f"fila-{self._worker.queue}-log", daemon=True).start()
                self._log_threads += 1
            self._logs.put(run)
        else:
            threading.Thread(target=run, name=f"fila-{self._worker.queue}-epilogue", daemon=True).start()
        self.reporting += 1
        await ended.wait()
        self.reporting -= 1
        self.epilogues.discard(attempt)
        if attempt.inbox:
            self._free_thread()

    def stop(self) -> None:
        """No more tasks will begin, so hung handlers need not keep their places."""
        self._stopping = True
        while self._in_place:
            self._leave_behind(self._in_place.pop())

    async def end(self) -> None:
        """After all attempts have ended."""
        for attempt in self.epilogues:
            if attempt.inbox:
                attempt.inbox.put(lambda: None)
        for _ in range(self._threads):
            self._waiting.put(None)
        for _ in range(self._log_threads):
            self._logs.put(None)
        coroutines = [attempt.coroutine for attempt in self.unfinished if attempt.coroutine]
        if coroutines:
            for coroutine in (await asyncio.wait(coroutines, timeout=CLEAN_UP_SECONDS))[1]:
                _abandon(coroutine)

    def _add_thread(self) -> None:
        try:
            threading.Thread(target=self._work, name=f"fila-{self._worker.queue}-{self._threads}", daemon=True).start()
        except RuntimeError as error:
            raise WorkerStuck(f"the worker of queue {self._worker.queue} can't start a thread, and "
                              f"{len(self._left_behind)} of its {self._threads} handlers hang: {error}") from None
        self._threads += 1

    def _ask_to_end(self, attempt: Attempt) -> None:
        attempt.task.leased_until = 0.0
        attempt.cancel_coroutine()
        attempt.unless_ended(END_SECONDS, self._leave_behind, attempt)

    def _leave_behind(self, attempt: Attempt) -> None:
        if attempt.ended.done():
            return
        if self._stopping or len(self._left_behind) < LEFT_BEHIND_MOST + self._worker.concurrency:
            log.warning("the handler of task %s goes on without its lease; it should end once task.lease_lost is true",
                        attempt.task.id)
            self._left_behind.add(attempt)
            return attempt.end((None, asyncio.CancelledError()))
        log.error("the handler of task %s keeps its place, because %d others hang already", attempt.task.id,
                  len(self._left_behind))
        self._in_place.add(attempt)
        if len(self._in_place) == self._worker.concurrency:
            self._on_stuck(WorkerStuck(f"the worker of queue {self._worker.queue} can take no more tasks, because "
                                       f"{len(self.unfinished)} handlers hang although their attempts have ended"))

    def _on_loop(self, attempt: Attempt, handler: Callable[[], Any]) -> None:
        def ended(coroutine: "asyncio.Task[Outcome]") -> None:
            attempt.coroutine = None
            error = asyncio.CancelledError() if coroutine.cancelled() else coroutine.exception()
            self._ended(attempt, coroutine.result() if error is None else (None, error))

        attempt.coroutine = asyncio.ensure_future(_await(attempt, handler))
        attempt.coroutine.add_done_callback(ended)

    def _ended(self, attempt: Attempt, outcome: Outcome) -> None:
        for attempts in self.unfinished, self._left_behind, self._in_place:
            attempts.discard(attempt)
        if inspect.isgenerator(outcome[0]) or inspect.isasyncgen(outcome[0]):
            outcome = None, TypeError("the handler returned a generator, whose code has not run")
        if attempt.interrupted and attempt.ended.done() and outcome[1] is None and not inspect.isawaitable(outcome[0]):
            self._on_late(attempt.task, outcome[0])
        attempt.end(outcome)
        if self._in_place and len(self._left_behind) < LEFT_BEHIND_MOST + self._worker.concurrency:
            self._leave_behind(self._in_place.pop())

    def _write_logs(self) -> None:
        while write := self._logs.get():
            write()
            del write  # an idle thread keeps nothing of a task

    def _work(self) -> None:
        while self._call_next():
            pass

    def _call_next(self) -> bool:
        """False if the thread should end. A function of its own, so that an idle thread keeps nothing of a task."""
        attempt = self._waiting.get()
        if attempt is None:
            return False
        context = contextvars.copy_context()
        outcome = context.run(_call, attempt, self._worker.handler)
        waits = keeps_place(attempt.task) and not inspect.isawaitable(outcome[0]) and not attempt.ended.done()
        inbox: "Optional[queue.Queue[Action]]" = new_queue() if waits else None
        try:
            self._loop.call_soon_threadsafe(self._returned, attempt, outcome, inbox, context=context)
        except RuntimeError:
            return False  # the worker did not wait for this handler
        del outcome  # the traceback of an exception's cause refers to this frame
        if inbox:
            inbox.get()()
        return True

    def _returned(self, attempt: Attempt, outcome: Outcome, inbox: "Optional[queue.Queue[Action]]") -> None:
        if not attempt.ended.done():
            attempt.inbox = inbox
        elif inbox:
            inbox.put(lambda: None)
        value = outcome[0]
        if inspect.isawaitable(value) and not attempt.interrupted and not attempt.ended.done():
            self._on_loop(attempt, lambda: value)
        else:
            self._ended(attempt, outcome)
        if not attempt.inbox:
            self._free_thread()

    def _free_thread(self) -> None:
        self._busy_threads -= 1
        if self._threads > self._worker.concurrency + len(self._left_behind):  # one was replaced while it hung
            self._threads -= 1
            self._waiting.put(None)


def keeps_place(task: Task) -> bool:
    return task._epilogue is not None and not task._epilogue_only_logs


def call_epilogue(task: Task, error: Optional[BaseException]) -> None:
    epilogue, task._epilogue = task._epilogue, None
    try:
        if epilogue:
            epilogue(error)
    except BaseException:
        log.exception("the end of task %s could not be reported", task.id)


def forget_traceback(error: Optional[BaseException]) -> None:
    """A handler can raise the same exception again and again. Its traceback would grow, and keep every task."""
    if error is not None:
        BaseException.with_traceback(error, None)  # also works for a frozen dataclass


def _abandon(coroutine: "asyncio.Task[Outcome]") -> None:
    """For one that ignores cancellation. asyncio.run would wait for it for ever. So would Python's exit, which throws
    GeneratorExit into each coroutine that it frees."""
    import ctypes
    asyncio._unregister_task(coroutine)
    ctypes.pythonapi.Py_IncRef(ctypes.py_object(_abandoned))
    _abandoned.add(coroutine)
    coroutine.add_done_callback(_abandoned.discard)


def _call(attempt: Attempt, handler: Callable[[Task], object]) -> Outcome:
    own_set.set(attempt.task.set)
    began = _clock.now()
    try:
        return taken_over(handler(attempt.task)), None
    except BaseException as error:  # sys.exit() too ends the task, not the thread
        return None, error
    finally:
        attempt.seconds = _clock.now() - began


async def _await(attempt: Attempt, handler: Callable[[], Any]) -> Outcome:
    own_set.set(attempt.task.set)
    began = _clock.now()
    try:
        value = handler()
        while inspect.isawaitable(value):
            value = await value
        return value if value is UNBEGUN else taken_over(value), None
    except GeneratorExit:
        raise
    except BaseException as error:  # a cancel too, so that its traceback is forgotten like any other
        return None, error
    finally:
        attempt.seconds += _clock.now() - began


def is_async(handler: Any) -> bool:
    if isinstance(handler, Worker):
        return is_async(handler.handler)
    return inspect.iscoroutinefunction(handler) or inspect.iscoroutinefunction(getattr(handler, "__call__", None))

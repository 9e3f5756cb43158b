"""A task can also wait inside a pool. These check it once more, at the moment at which it would begin."""

from __future__ import annotations

import contextlib
import functools
import pickle
import sys
from typing import Any, Callable, Optional, Tuple

from billiard.einfo import ExceptionInfo

from fila import errors
from fila._celery import slots
from fila._celery.broadcast_lines import in_worker
from fila._celery.outcomes import Outcomes
from fila._celery.revoke_keys import CHECK_SECONDS, Standing, ask
from fila._celery.tickets import Ticket

REVOKED, ENDED = "revoked", "ended"  # instead of a task's outcome, which is a tuple
KILLED_SECONDS = 1.0  # before a killed greenlet counts as lost; a revoke settles its task sooner
_pickled = functools.lru_cache(maxsize=1)(pickle.dumps)  # every task carries the broker, but few need it


class ChildTurn:
    """For the prefork pool. Its tasks wait for a process that is starting, or if it takes more than it can run.

    It stands for the task's function, and makes the check while the process unpickles it. Only after that does the
    process accept the task, which starts Celery's time limit and sends an early ack.
    """

    def __init__(self, message: Any, target: Callable[..., Any], *, shares_tickets: bool) -> None:
        ticket = tuple(message.fila_lease.ticket) if shares_tickets else None
        self._arguments = _pickled(message.fila_broker), ticket, message.fila_lease.standing, target

    def __reduce__(self) -> Tuple[Any, ...]:
        return _function_in_child, self._arguments


def _function_in_child(broker: bytes, ticket: Optional[Tuple[int, int]], standing: Optional[Standing],
                       target: Callable[..., Any]) -> Callable[..., Any]:
    if in_worker() or (ticket and not Ticket(*ticket).use()):  # a pool that is terminated reads its own pipes
        return lambda *_: ENDED
    if standing and not standing.is_fresh():
        try:
            ask(pickle.loads(broker), [standing], CHECK_SECONDS)
        except errors.Error:
            return lambda *_: ENDED
    if standing and standing.is_revoked():
        return lambda *_: REVOKED
    return target


class Turn:
    """The three calls that a pool makes for a task, in the task's thread. They do nothing unless `may_begin` agrees."""

    def __init__(self, request: Any, may_begin: Callable[[], bool], target: Callable[..., Any],
                 on_result: Callable[..., Any], on_end: Callable[[], None], timer: Any) -> None:
        self.time_limit: Optional[float] = None  # only under gevent
        self._request, self._may_begin, self._target = request, may_begin, target
        self._on_result, self._on_end, self._timer = on_result, on_end, timer
        self._runs = False
        self._loss: Any = None  # the timer's entry that settles a killed greenlet

    def accept(self, *arguments: Any) -> None:
        self._runs = self._may_begin()
        if self._runs:
            self._request.on_accepted(*arguments)

    def run(self, *arguments: Any, **options: Any) -> Any:
        timeout: Any = contextlib.nullcontext()
        try:
            if self.time_limit:  # inside the try, because a limit of the wrong type raises
                timeout = sys.modules["gevent"].Timeout(self.time_limit)
            with timeout:
                return self._target(*arguments, **options) if self._runs else None
        except BaseException as error:
            if error is timeout:
                self._runs = False
                return self._request.on_timeout(False, self.time_limit)
            if isinstance(error, Exception):  # the pool would report nothing
                return ExceptionInfo()
            self._runs = False  # a pool reports a greenlet that it has killed as a success
            if isinstance(self._request, Outcomes):
                self._loss = self._timer.call_after(KILLED_SECONDS, self._request.settle_as_lost)
            slots.forget(self._request)
            raise

    def report(self, result: Any) -> None:
        """After SystemExit and the like, pools pass an error that Celery's own callback can't read."""
        try:
            if isinstance(result, ExceptionInfo):
                if self._loss is not None:  # the pool has reported it after all, and an errback can take long
                    self._timer.cancel(self._loss)
                self._request.on_failure(result)
            elif self._runs:
                self._on_result(result)
        finally:
            slots.forget(self._request)
            self._on_end()

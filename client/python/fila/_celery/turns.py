"""A task can also wait inside a pool. These check it once more, at the moment at which it would begin."""

from __future__ import annotations

import contextlib
import functools
import pickle
import sys
from typing import Any, Callable, Optional, Tuple

from fila import errors
from fila._celery.broadcast_lines import in_worker
from fila._celery.broker import Broker
from fila._celery.revoke_keys import CHECK_SECONDS, Standing, ask
from fila._celery.tickets import Ticket

REVOKED, ENDED = "revoked", "ended"  # instead of a task's outcome, which is a tuple
_pickled = functools.lru_cache(maxsize=1)(pickle.dumps)  # every task carries the broker, but few need it


class ChildTurn:
    """For the prefork pool. Its tasks wait for a process that is starting, or if it takes more than it can run.

    It stands for the task's function, and makes the check while the process unpickles it. Only after that does the
    process accept the task, which starts Celery's time limit and sends an early ack.
    """

    def __init__(self, broker: Broker, ticket: Optional[Ticket], standing: Optional[Standing],
                 target: Callable[..., Any]) -> None:
        self._arguments = _pickled(broker), ticket and tuple(ticket), standing, target

    def __reduce__(self) -> Tuple[Any, ...]:
        return _function_in_child, self._arguments


def _function_in_child(broker: bytes, ticket: Optional[Tuple[int, int]], standing: Optional[Standing],
                       target: Callable[..., Any]) -> Callable[..., Any]:
    if in_worker() or (ticket and not Ticket(*ticket).use()):  # a pool that is terminated reads its own pipes
        return lambda *_: ENDED
    if standing and not standing.is_fresh():
        with contextlib.suppress(errors.Error):
            ask(pickle.loads(broker), [standing], CHECK_SECONDS)
    if standing and standing.is_revoked():
        return lambda *_: REVOKED
    return target


class Turn:
    """The three calls that a pool makes for a task, in the task's thread. They do nothing unless `may_begin` agrees."""

    def __init__(self, may_begin: Callable[[], bool], target: Callable[..., Any], on_accept: Callable[..., Any],
                 on_result: Callable[..., Any], on_end: Callable[[], None]) -> None:
        self._may_begin, self._target, self._on_accept, self._on_result = may_begin, target, on_accept, on_result
        self._on_end = on_end  # also for a task that has not run
        self._runs = False
        self._time_limit: Optional[float] = None

    def take_over_time_limit(self, seconds: Optional[float], on_timeout: Callable[..., Any]) -> None:
        """For gevent's pool, whose own limit would include the wait for `may_begin`."""
        self._time_limit, self._on_timeout = seconds, on_timeout

    def accept(self, *arguments: Any) -> None:
        self._runs = self._may_begin()
        if self._runs:
            self._on_accept(*arguments)

    def run(self, *arguments: Any, **options: Any) -> Any:
        if not self._runs or not self._time_limit:
            return self._target(*arguments, **options) if self._runs else None
        timeout = sys.modules["gevent"].Timeout
        try:
            with timeout(self._time_limit):
                return self._target(*arguments, **options)
        except timeout:
            self._runs = False
            return self._on_timeout(False, self._time_limit)

    def report(self, result: Any) -> None:
        if self._runs:
            self._on_result(result)
        self._on_end()

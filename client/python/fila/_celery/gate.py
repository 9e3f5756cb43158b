"""A worker begins a task only if the cluster has just said that it is not revoked.

The keeper asks for each task that it takes. If the task then waits in the worker, the gate asks again, because the
worker can miss Celery's broadcast, or be too busy to read it. Without an answer, the task goes on waiting.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import itertools
import threading
import time
from typing import Any, Callable, Optional

from celery import bootsteps, signals, states
from celery.exceptions import TaskRevokedError
from celery.worker import state
from celery.worker.request import Request

from fila import errors
from fila._celery.link import log
from fila._celery.revoke_keys import SINCE, Standing, ask, key_of
from fila._celery.turns import RETRY_SECONDS, REVOKED, Turn, run_in_child

CHECK_TASKS = 200
PATIENCE_SECONDS_FIRST, PATIENCE_SECONDS_MOST = 1.0, 4.0  # for one check, which can block the worker's loop
_POOLS_WITH_A_LINE = {"thread", "gevent", "eventlet"}  # tasks wait inside them, and run in the worker's own process


class _Verdict(enum.Enum):
    BEGIN = enum.auto()
    SKIP = enum.auto()  # it is revoked, or has gone back to its queue
    WAIT = enum.auto()


class Gate(bootsteps.Step):  # type: ignore[misc]
    """Stands before the pool's apply_async(). Thread-safe."""

    def __init__(self, consumer: Any, **options: Any) -> None:
        super().__init__(consumer, **options)
        self._consumer = consumer
        self._asking = threading.Lock()
        self._patience = PATIENCE_SECONDS_FIRST
        self._ask_at = 0.0  # not before this, by time.monotonic()
        pool = consumer.pool
        if pool is not None:
            self._pool = pool
            self._kinds = {kind.__module__.replace("celery.concurrency.", "") for kind in type(pool).__mro__}
            self._apply, pool.apply_async = pool.apply_async, self._apply_async

    def _apply_async(self, target: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        request = getattr(options.get("accept_callback"), "__self__", None)
        if not isinstance(request, Request) or not (standing := _standing_of(request)):
            return self._apply(target, *arguments, **options)
        if self._kinds & _POOLS_WITH_A_LINE:
            turn = Turn(lambda: self._await_verdict(request), target, options["accept_callback"], options["callback"])
            options.update(accept_callback=turn.accept, callback=turn.report)
            if "gevent" in self._kinds:
                turn.take_over_time_limit(options["timeout"] or self._pool.timeout, options["timeout_callback"])
                options["timeout"] = 0
            return self._apply(turn.run, *arguments, **options)
        verdict = self._verdict(request)
        if verdict is _Verdict.BEGIN:
            if "prefork" in self._kinds:
                broker, on_result = request.message.channel.connection.broker, options["callback"]
                target = functools.partial(run_in_child, broker, standing, target)
                options["callback"] = lambda result: _discard(request) if result == REVOKED else on_result(result)
            return self._apply(target, *arguments, **options)
        if verdict is _Verdict.SKIP:
            raise TaskRevokedError(request.id)  # Celery then gives its place to the next task
        self._consumer.timer.call_after(RETRY_SECONDS, self._try_again, (request,))
        return None

    def _try_again(self, request: Any) -> None:
        if self._is_running():
            self._consumer.controller._process_task(request)

    def _await_verdict(self, request: Any) -> bool:
        while (verdict := self._verdict(request)) is _Verdict.WAIT and self._is_running():
            time.sleep(RETRY_SECONDS)
        return verdict is _Verdict.BEGIN

    def _is_running(self) -> bool:
        return bool(self._consumer.controller.blueprint.state == bootsteps.RUN)

    def _verdict(self, request: Any) -> _Verdict:
        standing, channel, tag = _standing_of(request), request.message.channel, request.message.delivery_tag
        assert standing
        is_known = standing.is_fresh() or self._ask(channel, tag, standing)
        if not channel.holds(tag):
            state.task_ready(request)
            return _Verdict.SKIP
        if standing.is_revoked():
            _discard(request)
            return _Verdict.SKIP
        return _Verdict.BEGIN if is_known else _Verdict.WAIT

    def _ask(self, channel: Any, tag: str, standing: Standing) -> bool:
        """Whether the cluster has answered. It also asks for the tasks that come next."""
        with self._asking:
            if standing.is_fresh():
                return True
            connection = channel.connection
            if time.monotonic() < self._ask_at or not connection or not channel.holds(tag):
                return False
            others = (each for each in channel.standings() if each.queue == standing.queue and each is not standing)
            try:
                ask(connection.broker, [standing, *itertools.islice(others, CHECK_TASKS)], self._patience)
            except errors.Error as error:
                self._note_failure(error)
                return False
            self._patience = PATIENCE_SECONDS_FIRST
            return True

    def _note_failure(self, error: errors.Error) -> None:
        if self._patience == PATIENCE_SECONDS_FIRST:
            log.warning("this worker's tasks wait until the cluster says whether they are revoked: %s", error)
        self._patience = min(2 * self._patience, PATIENCE_SECONDS_MOST)
        self._ask_at = time.monotonic() + self._patience / 2


def _discard(request: Any) -> None:
    state.revoked.add(request.id)
    request.revoked()  # stores the state, sends the event, and acks


def _standing_of(request: Any) -> Optional[Standing]:
    return getattr(request.message, "fila_standing", None)


def _keep_revoked(sender: Any, request: Any, **_: Any) -> None:
    """A task stores RETRY after it has sent its retry. By then, a worker may have discarded that and stored REVOKED."""
    properties = request.properties or {}
    if SINCE not in properties or sender.ignore_result or not sender.backend.persistent:
        return
    with sender.app.producer_or_acquire() as producer:
        broker = getattr(producer.connection.transport, "broker", None)
    queue, key = str(properties.get("delivery_tag")).partition("/")[0], key_of(request.id)
    standing = Standing(queue, key, key, properties[SINCE])  # no task has this id, so it asks only about the key
    if broker:
        with contextlib.suppress(errors.Error):
            ask(broker, [standing], broker.settings.timeout)
    if standing.is_revoked():
        sender.backend.store_result(request.id, TaskRevokedError("revoked"), states.REVOKED, request=request)


signals.task_retry.connect(_keep_revoked)

"""A worker begins a task only if it still has the lease, and the cluster has just said that it is not revoked.

The keeper asks for each task that it takes. If the task then waits in the worker, the gate asks again, because the
worker can miss Celery's broadcast, or be too busy to read it. Without an answer, the task goes on waiting, or back to
its queue if it can't wait. A worker that is cut off could not say that the task has begun, so it might run twice.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import math
import threading
from typing import Any, Callable

import billiard
from celery import bootsteps, signals, states
from celery.exceptions import TaskRevokedError
from celery.worker import state
from celery.worker.request import Request

from fila import errors
from fila._base import _clock
from fila._celery import slots
from fila._celery.channel import Channel, lease_of
from fila._celery.link import log
from fila._celery.revoke_keys import CHECK_SECONDS, SINCE, Standing, ask, key_of
from fila._celery.turns import ENDED, REVOKED, ChildTurn, Turn
from fila._work import _policy

CHECK_TASKS = 200
RETRY_SECONDS = 0.5
PATIENCE_SECONDS_MOST = 4.0  # for one check, which can block the worker's loop
_POOLS_WITH_A_LINE = {"thread", "gevent", "eventlet"}  # tasks wait inside them, and run in the worker's own process


class Gate(bootsteps.Step):  # type: ignore[misc]
    """Stands before the pool's apply_async(). Thread-safe."""

    def __init__(self, consumer: Any, **options: Any) -> None:
        super().__init__(consumer, **options)
        self._consumer = consumer
        self._asking = threading.Lock()
        self._patience = CHECK_SECONDS
        self._failed_at = -math.inf  # of the last check without an answer, by time.monotonic()
        self._skipped = 0  # tasks whose places Celery has yet to get back
        self._pool = pool = consumer.pool
        if pool is not None:
            self._kinds = {kind.__module__.replace("celery.concurrency.", "") for kind in type(pool).__mro__}
            self._forks = "prefork" in self._kinds and billiard.get_start_method() == "fork"  # so it shares the tickets
            # With a memory limit, any process may be about to end. Its tasks could be taken back again and again.
            self._child_begins = self._forks and not pool.options.get("max_memory_per_child")
            self._apply, pool.apply_async = pool.apply_async, self._apply_async

    def _apply_async(self, target: Any, *arguments: Any, **options: Any) -> Any:
        if "prefork" not in self._kinds:
            self._report()  # a task from a timer or a broadcast takes a slot too
        request = getattr(options.get("accept_callback"), "__self__", None)
        if not isinstance(request, Request) or not isinstance(request.message.channel, Channel):
            return self._apply(target, *arguments, **options)
        lease, has_line = lease_of(request), bool(self._kinds & _POOLS_WITH_A_LINE)
        if not has_line and not self._may_begin(request, in_pool=False):
            return None
        if has_line or "solo" in self._kinds:
            request.message.fila_in_line = has_line  # while it waits there, an error comes from a signal handler
            turn = Turn(request, lambda: not has_line or self._may_begin(request, in_pool=True), target,
                        options["callback"], self._report, self._consumer.timer)
            if "gevent" in self._kinds:  # its own limit would include the check
                turn.time_limit, options["timeout"] = options["timeout"] or self._pool.timeout, 0
            target, options["accept_callback"], options["callback"] = turn.run, turn.accept, turn.report
        elif "prefork" in self._kinds and lease and lease.ticket:
            options["callback"] = functools.partial(self._on_result_of_child, request, options["callback"])
            target = ChildTurn(request.message, target, shares_tickets=self._forks)
        return self._apply(target, *arguments, **options)

    def _free_place(self) -> None:
        """Celery then offers the next task, which may be skipped too. A long run of those must not recurse."""
        if semaphore := self._consumer.controller.semaphore:
            self._skipped += 1
            if self._skipped == 1:
                try:
                    while self._skipped:
                        semaphore.release()
                        self._skipped -= 1
                finally:
                    self._skipped = 0

    def _report(self) -> None:
        if isinstance(channel := getattr(self._consumer.task_consumer, "channel", None), Channel):
            channel.report_slots()

    def _on_result_of_child(self, request: Any, on_result: Callable[[Any], object], result: Any) -> None:
        slots.count_result(self._pool, request.worker_pid)
        if result == REVOKED:
            _discard(request)
        elif result == ENDED:
            slots.give_back(request)
        else:
            on_result(result)

    def _try_again(self, request: Any) -> None:
        if self._consumer.controller.blueprint.state == bootsteps.RUN:
            try:
                request.execute_using_pool(self._pool)  # it still has its place; process_task would take another
            except TaskRevokedError:
                self._free_place()

    def _may_begin(self, request: Any, *, in_pool: bool) -> bool:
        """If not, the task goes back to its queue, is discarded, or tries again later."""
        lease, channel, tag = lease_of(request), request.message.channel, request.message.delivery_tag
        if not lease or not lease.ticket:  # a broadcast
            return True
        ticket, standing = lease.ticket, lease.standing
        if in_pool and self._consumer.controller.blueprint.state != bootsteps.RUN:
            ticket.cancel()  # a pool that stops would first run all tasks in its line
        can_wait = not in_pool and lease.patience > _policy.URGENT_SECONDS
        if standing and not standing.is_fresh() and (ticket.is_valid() if can_wait else ticket.use()):
            if not self._ask(channel, tag, standing):
                if can_wait and channel.holds(tag):
                    self._consumer.timer.call_after(RETRY_SECONDS, self._try_again, (request,))
                    return False
                channel.give_back(tag)
        if not channel.holds(tag) or not (ticket.is_valid() if self._child_begins else ticket.use()):
            slots.give_back(request)
        elif standing and standing.is_revoked():
            _discard(request)
        else:
            return True
        if not in_pool:
            self._free_place()
        return False

    def _ask(self, channel: Any, tag: str, standing: Standing) -> bool:
        """Whether the cluster has answered. It also asks for the tasks that come next."""
        with self._asking:
            if standing.is_fresh():
                return True
            connection = channel.connection
            if _clock.now() < self._failed_at + self._patience / 2 or not connection or not channel.holds(tag):
                return False
            others = (each for each in channel.standings() if each.queue == standing.queue and each is not standing)
            try:
                ask(connection.broker, [standing, *itertools.islice(others, CHECK_TASKS)], self._patience)
            except errors.Error as error:
                if self._patience == CHECK_SECONDS:
                    log.warning("this worker's tasks wait until the cluster says whether they are revoked: %s", error)
                self._patience, self._failed_at = min(2 * self._patience, PATIENCE_SECONDS_MOST), _clock.now()
                return False
            self._patience = CHECK_SECONDS
            return True


def _discard(request: Any) -> None:
    state.revoked.add(request.id)
    request.revoked()  # stores the state, sends the event, and acks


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

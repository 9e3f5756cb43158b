"""What a channel knows of its worker, such as how many tasks it can start now. Also handles tasks that must wait."""

from __future__ import annotations

import functools
import math
import time
from typing import Any, Callable, Dict, Optional, Tuple

from celery import bootsteps, signals
from celery.utils.time import maybe_make_aware
from celery.worker import state
from celery.worker.consumer import Tasks

from fila._base._arguments import SECONDS_MAX
from fila._celery.channel import Channel, lease_of
from fila._celery.link import SNOOZE
from fila._celery.outcomes import Outcomes
from fila._celery.rate_limits import Parking
from fila._celery.revoke_keys import celery_id_of
from fila._work import _policy


class Slots(bootsteps.StartStopStep):  # type: ignore[misc]
    requires = (Tasks,)

    def __init__(self, consumer: Any, **options: Any) -> None:
        super().__init__(consumer, **options)
        self._consumer = consumer
        self._channel: Optional[Channel] = None
        self._parkings: Dict[str, Parking] = {}  # by the name of the task
        consumer.on_task_request = functools.partial(self._enter_pool, consumer.on_task_request)
        consumer._schedule_bucket_request = functools.partial(self._enter_bucket, consumer._schedule_bucket_request)
        if consumer.hub:
            consumer.hub.fire_timers = functools.partial(self._fire_timers, consumer.hub.fire_timers)

    def start(self, consumer: Any) -> None:
        if isinstance(consumer.task_consumer.channel, Channel):
            state.reserved_requests.update(state.active_requests)  # Celery forgets these when it reconnects
            if not getattr(consumer, "_maximum_prefetch_restored", True):  # it would wait for acks of its own
                consumer.qos.value = consumer.initial_prefetch_count = consumer.max_prefetch_count
            self._channel = consumer.task_consumer.channel
            self._channel.worker, self._parkings = self, {}

    def shutdown(self, consumer: Any) -> None:
        consumer.perform_pending_operations()  # under gevent, Celery before 5.5 forgets the acks of its last tasks

    def ack_seconds(self) -> float:
        """A warm shutdown has no time limit, and a cold one has no time. should_terminate can be the exit code 0."""
        is_warm = state.should_terminate is None or state.should_terminate is False
        return _policy.stop_patience(math.inf if is_warm else 0.0)

    def note_revoke(self, message: Any) -> None:
        """If the task is revoked already, Celery discards it now, instead of waiting for its ETA."""
        if standing := hasattr(message, "fila_lease") and message.fila_lease.standing:
            standing.inherit(message.properties)
            if standing.is_revoked():
                state.revoked.add(celery_id_of(message.headers, message.properties))

    def _fire_timers(self, fire: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        """Timers can start tasks, and they are the last thing that Celery's loop does before it sleeps."""
        seconds = fire(*arguments, **options)
        if self._channel:
            self._channel.report_slots()
        return seconds

    def count(self) -> Tuple[int, int]:
        """Free slots, and all. Tasks that wait for a slot count against them, but not those that wait for a timer."""
        if self._consumer.controller.blueprint.state != bootsteps.RUN:
            return 0, 0
        slots = self._size() - _starting(self._consumer.pool)
        return slots - len(state.reserved_requests), slots

    def _size(self) -> int:
        pool, scaler = self._consumer.pool, self._scaler()
        if scaler:
            return int(max(scaler.max_concurrency, pool.num_processes))
        # In gevent's pool, num_processes counts the running tasks.
        return int(getattr(getattr(pool, "_pool", None), "size", 0) or pool.num_processes or 1)

    def _scaler(self) -> Any:
        """Only the prefork pool grows as soon as it gets a task."""
        return self._consumer.pool.uses_semaphore and getattr(self._consumer.controller, "autoscaler", None)

    def _enter_pool(self, enter: Callable[[Any], object], request: Any) -> object:
        if scaler := self._scaler():  # Celery omits this for a task with an ETA or a rate_limit
            scaler.maybe_scale()
        return enter(request)

    def _enter_bucket(self, schedule: Callable[[Any], object], bucket: Any) -> object:
        """Celery calls it after it has added a task that has a rate_limit, and when a token is due."""
        while bucket.contents and (lease := lease_of(bucket.contents[0][0])) and lease.is_void():
            give_back(bucket.pop()[0])  # or it would use a token
        if bucket.contents and (lease := lease_of(request := bucket.contents[-1][0])) and not lease.is_admitted:
            lease.is_admitted, name = True, request.name
            self._parkings.setdefault(name, Parking(self._consumer, self._channel, name)).admit(lease, bucket)
        return schedule(bucket)


def forget(request: Any) -> None:
    """Frees its slot."""
    newest = state.requests.get(request.id, request)
    state.task_ready(request)
    if newest is not request:  # it has been delivered again
        state.requests[request.id] = newest


def give_back(request: Any) -> None:
    """For a task that has not begun. It uses no attempt."""
    forget(request)
    request.message.channel.give_back(request.message.delivery_tag)


def count_result(pool: Any, process_id: int) -> None:
    """With --max-tasks-per-child, a process looks idle for a moment after its last task."""
    if pool.options.get("maxtasksperchild"):
        for process in (_ready_processes(pool) or {}).values():
            process.fila_results = getattr(process, "fila_results", 0) + (process.pid == process_id)


def _starting(pool: Any) -> int:
    """How many processes of a prefork pool can't take a task yet."""
    ready, most = _ready_processes(pool), pool.options.get("maxtasksperchild")
    if ready is None:
        return 0
    spent = sum(getattr(process, "fila_results", 0) >= most for process in ready.values()) if most else 0
    return int(max(pool.num_processes - len(ready) + spent, 0))


def _ready_processes(pool: Any) -> Optional[Dict[int, Any]]:
    return getattr(getattr(pool, "_pool", None), "_fileno_to_inq", None)


def _on_received(request: Any, **_: Any) -> None:
    """A task is early if clocks differ, or with Celery's protocol 1. The gate skips the copy in Celery's timer."""
    lease = request.eta and isinstance(request, Outcomes) and lease_of(request)
    if lease and (seconds := maybe_make_aware(request.eta).timestamp() - time.time()) > lease.patience:
        request.message.channel.give_back(lease.tag, SNOOZE, min(seconds, SECONDS_MAX))


signals.task_received.connect(_on_received)

"""Tells the keeper how many tasks the pool can start now, and keeps urgent tasks from waiting anywhere in Celery."""

from __future__ import annotations

import functools
import time
import weakref
from typing import Any, Callable, Dict, Optional, Tuple

from celery import bootsteps, signals
from celery.utils.time import maybe_make_aware
from celery.worker import state
from celery.worker.consumer import Tasks

from fila import _clock
from fila._arguments import SECONDS_MAX
from fila._celery.channel import Channel, delivery_of
from fila._policy import URGENT_SECONDS

LINE_SECONDS_MOST = 300.0  # of a snooze behind other tasks, so that a new worker or a higher rate_limit takes effect


class Slots(bootsteps.StartStopStep):  # type: ignore[misc]
    requires = (Tasks,)

    def __init__(self, consumer: Any, **options: Any) -> None:
        super().__init__(consumer, **options)
        self._consumer = consumer
        self._channel: Optional[Channel] = None
        # By Celery's token bucket: when the first and the last of its snoozed tasks return.
        self._lines: "weakref.WeakKeyDictionary[Any, Tuple[float, float]]" = weakref.WeakKeyDictionary()
        consumer.on_task_request = functools.partial(self._enter_pool, consumer.on_task_request)
        consumer._schedule_bucket_request = functools.partial(self._enter_bucket, consumer._schedule_bucket_request)
        if consumer.hub:
            consumer.hub.fire_timers = functools.partial(self._fire_timers, consumer.hub.fire_timers)

    def start(self, consumer: Any) -> None:
        if isinstance(consumer.task_consumer.channel, Channel):
            state.reserved_requests.update(state.active_requests)  # Celery forgets these when it reconnects
            self._channel = consumer.task_consumer.channel
            self._channel.free_slots = self._free

    def _fire_timers(self, fire: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        """Timers can start tasks, and they are the last thing that Celery's loop does before it sleeps."""
        seconds = fire(*arguments, **options)
        if self._channel:
            self._channel.report_slots()
        return seconds

    def _free(self) -> int:
        """Negative if tasks wait for a slot. Those that wait for their ETA or rate_limit are not reserved yet."""
        if self._consumer.controller.blueprint.state != bootsteps.RUN:
            return 0
        return self._size() - _starting(self._consumer.pool) - len(state.reserved_requests)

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
        if _is_urgent(request):
            if len(state.reserved_requests) > self._size():  # a timer or a broadcast has just taken its slot
                give_back(request)
                return None
            if scaler := self._scaler():  # Celery omits this for a task with an ETA or a rate_limit
                scaler.maybe_scale()
        return enter(request)

    def _enter_bucket(self, schedule: Callable[[Any], object], bucket: Any) -> object:
        """Celery calls it after it has added a task that has a rate_limit."""
        if bucket.contents and _is_urgent(request := bucket.contents[-1][0]):
            seconds = bucket.expected_time() + (len(bucket.contents) - 1) / bucket.fill_rate
            if seconds > URGENT_SECONDS:
                bucket.contents.pop()
                give_back(request, self._place_in_line(bucket, seconds))
                return None
            time.sleep(seconds)  # with a timer, another task could take its slot
        return schedule(bucket)

    def _place_in_line(self, bucket: Any, seconds: float) -> float:
        """How long to snooze, if the next token comes in `seconds`. One task returns for each token."""
        now = _clock.now()
        first, last = self._lines.get(bucket, (now, now))
        if first <= now:
            first = due = now + seconds
        else:
            due = min(last + 1 / bucket.fill_rate, now + seconds + LINE_SECONDS_MOST)
        self._lines[bucket] = first, max(last, due)
        return due - now


def give_back(request: Any, snooze_seconds: float = 0.0) -> None:
    """For a task that has not begun. Celery forgets it, and it uses no attempt."""
    newest = state.requests.get(request.id, request)
    state.task_ready(request)
    if newest is not request:  # it has been delivered again
        state.requests[request.id] = newest
    request.message.channel.give_back(request.message.delivery_tag, snooze_seconds)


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


def _is_urgent(request: Any) -> bool:
    delivery = delivery_of(request)
    return bool(delivery and delivery.urgent)


def _on_received(request: Any, **_: Any) -> None:
    delivery = delivery_of(request)
    if not delivery or request.task.Strategy != "celery.worker.strategy:default":  # another one may bypass the gate
        return
    delivery.is_gated = True
    if delivery.urgent and request.eta:  # it is early if clocks differ, or with Celery's protocol 1
        seconds = maybe_make_aware(request.eta).timestamp() - time.time()
        if seconds > URGENT_SECONDS:
            give_back(request, min(seconds, SECONDS_MAX))  # the gate skips the copy in Celery's timer
        elif seconds > 0:
            time.sleep(seconds)


signals.task_received.connect(_on_received)

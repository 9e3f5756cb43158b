"""Lists waiting tasks, and runs them in the calling thread, for fila.testing."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import math
import sys
from typing import Any, Callable, Iterator, List, Optional, Sequence

from fila._base._own_set import own_set
from fila._work import _checkpoints
from fila._work._contexts import own_context
from fila._work._handlers import call_epilogue
from fila._work._settlement import Settlement, after_failure, after_success, task_of
from fila._worker import Worker
from fila.client import Client
from fila.errors import NotFound
from fila.tasks import Task, duration
from fila.v1 import admin_pb2, queue_pb2

LEASE_SECONDS = 12 * 3600  # nothing extends it, and a handler may stand in a debugger
RETRY_SECONDS = 24 * 3600  # so that the speed of a test does not decide whether a failed task runs again


def unfinished(client: Client, queue: str) -> Iterator[admin_pb2.ListedTask]:
    request = admin_pb2.ListTasksRequest(queue=queue, with_payload=True, page_size=1000)
    request.filter.states[:] = admin_pb2.TASK_STATE_READY, admin_pb2.TASK_STATE_DELAYED, admin_pb2.TASK_STATE_LEASED
    with contextlib.suppress(NotFound):
        while True:
            page = client.call(request)
            yield from page.tasks
            if not page.next_page_token:
                return
            request.page_token = page.next_page_token


def end_delays(client: Client, queue: str) -> None:
    send_held()
    request = admin_pb2.RunTasksRequest(queue=queue)
    request.selection.filter.SetInParent()
    with contextlib.suppress(NotFound):
        while token := client.call(request).next_page_token:
            request.selection.page_token = token


def run_ready(client: Client, workers: Sequence[Worker]) -> int:
    """The queues take turns, until none has a ready task."""
    total = 0
    while count := sum(_run_next(client, worker) for worker in workers):
        total += count
    return total


senders: List[Callable[[], None]] = []  # of tasks that wait for a commit, which a test never makes


def send_held() -> None:
    for send in senders:
        send()


def _run_next(client: Client, worker: Worker) -> bool:
    send_held()
    request = queue_pb2.DequeueRequest(queue=worker.queue, lease_duration=duration(LEASE_SECONDS), worker_id="test")
    leased = client.call(request).tasks
    if leased:
        own_context().run(_run, client, worker, task_of(leased[0], math.inf))
    return bool(leased)


def _run(client: Client, worker: Worker, task: Task) -> None:
    def save(_: Task, checkpoint: bytes) -> None:
        _checkpoints.check(task, client.call(_checkpoints.request_for(task, checkpoint, LEASE_SECONDS)).results[0])

    setattr(task, "_save", save)
    own_set.set(task.set)
    try:
        value = worker.handler(task)
        settlement = after_success(task, _awaited(value) if inspect.isawaitable(value) else value)
        if not isinstance(settlement, queue_pb2.NackRequest):
            _settle(client, task, settlement, None)
            if task.timed_out:
                raise TimeoutError(f"task {task.id} has exceeded its time limit of {task.time_limit:g} s")
            return
    except BaseException as error:
        failure = after_failure(task, error)
        if isinstance(failure, queue_pb2.NackRequest) and not failure.reject:
            failure.delay.CopyFrom(duration(max(failure.delay.seconds, RETRY_SECONDS)))
            failure.backoff = False  # or the queue's backoff would replace that delay
        _settle(client, task, failure, error)
        raise
    client.call(settlement)
    raise ValueError(f"task {task.id} was handled, but {settlement.reason}")


def _settle(client: Client, task: Task, settlement: Settlement, error: Optional[BaseException]) -> None:
    response = client.call(settlement)
    if task._epilogue:
        result, = response.results
        task._accepted = result.status in (queue_pb2.ACK_STATUS_OK, queue_pb2.ACK_STATUS_ALREADY_DONE)
        task._dead = getattr(result, "dead", False)
        call_epilogue(task, error)


def _awaited(awaitable: Any) -> object:
    """With asgiref, what the coroutine passes to sync_to_async runs in this thread, such as Django's queries."""
    async def wait() -> object:
        value = awaitable
        while inspect.isawaitable(value):
            value = await value
        return value

    asgiref = sys.modules.get("asgiref.sync")
    return asgiref.async_to_sync(wait)() if asgiref else asyncio.run(wait())

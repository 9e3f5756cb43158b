"""Warns of tasks in the queue that has a consumer's name without its prefix.

They may be from before the application got its prefix. They can also be another deployment's, so nothing here runs
or moves them.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Any, Set

from fila import aio, errors
from fila._celery import calls
from fila._celery.link import log
from fila.client import Client
from fila.v1 import admin_pb2, queue_pb2

LOOK_SECONDS = 10.0
REMIND_SECONDS = 300.0
PRODUCER_SECONDS = 1.0  # that the look can add to one publish
QUEUES_MOST = 1000  # that a producer looks at

_seen: Set[str] = set()


def look_once(client: Client, queue: str, unprefixed: str) -> None:
    """For a producer. It says nothing without the permission to count tasks."""
    if queue not in _seen and len(_seen) < QUEUES_MOST:
        _seen.add(queue)
        with contextlib.suppress(errors.Error):
            stats = calls.call(client, admin_pb2.GetQueueStatsRequest(queue=unprefixed), PRODUCER_SECONDS)
            _report(queue, unprefixed, _unfinished(stats))


async def watch(client: aio.Client, queue: str, unprefixed: str) -> None:
    """For a keeper. Until it is cancelled, or finds that it has no permission to look."""
    stats = admin_pb2.GetQueueStatsRequest(queue=unprefixed)
    for can_count in True, False:
        with contextlib.suppress(errors.Denied):
            while True:
                try:
                    count = _unfinished(await client.call(stats)) if can_count else await _peek(client, unprefixed)
                except errors.Denied:
                    raise
                except errors.Error:  # there is no such queue, or no leader
                    count = ""
                _report(queue, unprefixed, count)
                await asyncio.sleep(REMIND_SECONDS if count else LOOK_SECONDS)
    log.warning("this consumer uses queue %s, and has no permission to see whether queue %s, without the prefix, "
                "still holds tasks", queue, unprefixed)


async def _peek(client: aio.Client, queue: str) -> object:
    """For a caller who can only dequeue. The task keeps its place and its attempts, even if this is cancelled."""
    async def take_and_return() -> str:
        for task in (await client.call(queue_pb2.DequeueRequest(queue=queue, worker_id="celery-prefix-check"))).tasks:
            lease = queue_pb2.LeaseRef(task_id=task.task_id, lease_token=task.lease_token)
            await client.call(queue_pb2.NackRequest(queue=queue, leases=[lease], not_begun=True))
            return "at least 1"
        return ""

    peek = asyncio.ensure_future(take_and_return())
    try:
        return await asyncio.shield(peek)
    finally:
        await asyncio.gather(peek, return_exceptions=True)


def _unfinished(stats: Any) -> int:
    return int(stats.ready + stats.delayed + stats.leased)


def _report(queue: str, unprefixed: str, count: object) -> None:
    if count:
        log.warning("queue %s still holds tasks (%s), but the prefix from global_keyprefix or queue_name_prefix makes "
                    "this process use queue %s. Unless they are another deployment's, run a worker without the prefix "
                    "until they are done", unprefixed, count, queue)

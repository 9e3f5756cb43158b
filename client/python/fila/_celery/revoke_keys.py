"""How a Celery task is known to QueueService.Revoke, and what a worker has learnt from CheckRevoked."""

from __future__ import annotations

import dataclasses
import hashlib
import math
import re
from typing import Any, Mapping, Optional, Sequence

from celery import _state

from fila._celery import broadcast_lines
from fila._celery.broker import Broker
from fila._celery.tickets import now
from fila.v1 import queue_pb2

HEADER = "fila-revoke-key"
SINCE = "fila_since"  # a property of messages: Standing.since, which a task's retries and successors inherit
FRESH_SECONDS = 0.5  # a worker trusts a check for this long, so revoke() waits that long if a worker has the task
CHECK_SECONDS = 1.0  # that a task in a pool waits for the answer, before it goes back to its queue
REUSE_SECONDS = 3 * 3600.0  # after a revoke, its id is free for new work, as in Celery
_PLAIN_KEY = re.compile(r"[ -~]{1,128}")


def scope_of(broker: Broker) -> str:
    return broker.name("celery")


def key_of(celery_id: object) -> str:
    text = str(celery_id)
    return text if _PLAIN_KEY.fullmatch(text) else hashlib.sha256(text.encode(errors="surrogatepass")).hexdigest()


def celery_id_of(headers: Mapping[str, Any], properties: Mapping[str, Any]) -> Any:
    """None for a message that is no task. Those of Celery's protocol 1 have no headers."""
    if "task" in headers:
        return headers.get("id")
    return properties.get("correlation_id") if properties.get("reply_to") else None


def label(message: Mapping[str, Any], broker: Broker) -> Mapping[str, str]:
    """The header that lets revoke() find the task. If a task sends it, this also notes SINCE in the message."""
    if (celery_id := celery_id_of(message["headers"], message["properties"])) is None:
        return {}
    sender = _state.get_current_worker_task()
    if since := sender and (sender.request.properties or {}).get(SINCE):
        message["properties"][SINCE] = since
    return {HEADER: f"{scope_of(broker)}/{key_of(celery_id)}"}


@dataclasses.dataclass(eq=False)
class Standing:
    """Whether a leased task is revoked. Times without a comment come from the nodes, in seconds."""

    queue: str
    task_id: str
    key: str
    since: float  # when it was added, or the first task of those that have led to it
    revoked_at: float = -math.inf
    checked_at: float = -math.inf  # by now(), before the cluster was asked

    @staticmethod
    def of(task: queue_pb2.LeasedTask) -> Optional[Standing]:
        """None for a message that is no task. A stored task may have only the header `id`."""
        headers = task.headers
        if HEADER not in headers and not ("task" in headers and "id" in headers):
            return None
        key = headers[HEADER].partition("/")[2] if HEADER in headers else headers["id"]
        return Standing(task.queue, task.task_id, key_of(key), task.enqueue_time.seconds)

    def inherit(self, properties: Any) -> None:
        """Takes SINCE from its message, or puts it there."""
        if isinstance(properties.get(SINCE), (int, float)):
            self.since = min(self.since, properties[SINCE])
        properties[SINCE] = self.since

    def is_revoked(self) -> bool:
        return self.since <= self.revoked_at + REUSE_SECONDS

    def is_fresh(self) -> bool:
        return now() < self.checked_at + FRESH_SECONDS


def question(broker: Broker, standings: Sequence[Standing]) -> queue_pb2.CheckRevokedRequest:
    """For up to 1,000 tasks of one queue."""
    tasks = [queue_pb2.RevocableTask(task_id=each.task_id, key=each.key) for each in standings]
    return queue_pb2.CheckRevokedRequest(queue=standings[0].queue, scope=scope_of(broker), tasks=tasks)


def note_answer(standings: Sequence[Standing], asked_at: float, response: queue_pb2.CheckRevokedResponse) -> None:
    times = {task_id: moment.seconds for task_id, moment in response.revoke_times.items()}
    for standing in standings:
        standing.revoked_at, standing.checked_at = times.get(standing.task_id, standing.revoked_at), asked_at


def ask(broker: Broker, standings: Sequence[Standing], seconds: float) -> None:
    """From a worker or its pool. Raises an Error if it has no answer."""
    note_answer(standings, now(), broadcast_lines.call(broker.settings, question(broker, standings), seconds))

"""How kombu's messages look in Fila.

A payload is one line of JSON with the message's headers and properties, and then its body as it is.
"""

from __future__ import annotations

import time
from typing import Any, Dict, Tuple

from celery.utils.time import maybe_iso8601, maybe_make_aware
from kombu.utils import json

from fila._base._arguments import SECONDS_MAX
from fila._base._ids import FIRST_REQUEST
from fila._celery import notices
from fila.tasks import duration
from fila.v1 import queue_pb2

Raw = Dict[str, Any]  # a message as kombu's virtual transports pass it around
TASK_ID = "fila_task_id"  # a property that lasts for one publish, and is not sent
LABEL_CHARACTERS_MAX = 256
TTL_SECONDS_LEAST = 1.0
_JSON = json.JSONEncoder(separators=(",", ":"))


def to_request(message: Raw, queue: str, priority: int) -> queue_pb2.EnqueueRequest:
    """A task's `expires` does not become a ttl: only a worker can record in the result backend that it has expired."""
    properties, headers = message["properties"], message["headers"]
    request = queue_pb2.EnqueueRequest(queue=queue)
    task = request.task
    task.task_id, task.priority, task.payload = properties[TASK_ID], priority, to_payload(message)
    task.request_id = FIRST_REQUEST  # each publish has a new task id, and kombu's retries keep both
    for name in "task", "id":  # for the filters of `fila task`
        if name in headers:
            task.headers[name] = str(headers[name])[:LABEL_CHARACTERS_MAX]
    if headers.get("eta"):
        task.delay.CopyFrom(duration(_seconds_until(headers["eta"])))
    if properties.get("expiration") is not None and "task" not in headers:
        task.ttl.CopyFrom(duration(min(max(float(properties["expiration"]) / 1000, TTL_SECONDS_LEAST), SECONDS_MAX)))
        if task.ttl.ToMicroseconds() <= task.delay.ToMicroseconds():
            task.ClearField("delay")  # a node would refuse it, and other brokers leave the eta to the consumer too
    return request


def to_payload(message: Raw) -> bytes:
    properties, body = dict(message["properties"]), message["body"]
    properties.pop(TASK_ID, None)
    head = {"headers": message["headers"], "properties": properties, "content-type": message["content-type"],
            "content-encoding": message["content-encoding"]}
    try:
        line = _JSON.encode(head)
    except TypeError:  # any unknown argument of publish() becomes a property, and RabbitMQ ignores those
        line = _JSON.encode({**head, "properties": dict(filter(_can_be_sent, properties.items()))})
    return b"\n".join((line.encode(), body.encode() if isinstance(body, str) else body))


def from_payload(payload: bytes, tag: str, attempt: int) -> Raw:
    """Raises ValueError if to_payload() has not made the payload."""
    head, _, body = payload.partition(b"\n")
    try:
        message: Raw = json.loads(head.decode())
        message["headers"] = dict(message["headers"])
        message["properties"]["delivery_info"]["redelivered"] = attempt > 1
        message["properties"].update(delivery_tag=tag, body_encoding=None)
    except Exception:  # kombu's decoder builds objects, which can fail in any way
        raise ValueError("it is not a Celery message") from None
    message["body"] = body
    return message


def _can_be_sent(name_and_value: Tuple[str, object]) -> bool:
    try:
        _JSON.encode(name_and_value)
    except TypeError:
        notices.warn_once(f"the property {name_and_value[0]} of a message is left out, because JSON can't hold it")
        return False
    return True


def _seconds_until(eta: object) -> float:
    """The header stays, so the worker waits for what exceeds Fila's longest delay, and reports a wrong value."""
    try:
        moment: float = maybe_make_aware(maybe_iso8601(eta)).timestamp()
    except (AttributeError, OverflowError, TypeError, ValueError):
        return 0.0
    return max(0.0, min(moment - time.time(), SECONDS_MAX))

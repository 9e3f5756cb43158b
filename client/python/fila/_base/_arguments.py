"""Checks arguments before anything is sent. A wrong type is a TypeError, a wrong value is Invalid; both name it.

The ranges are those of queue.proto. Limits that a node's settings can change are left to the node.
"""

from __future__ import annotations

import numbers
import operator
import re
from datetime import timedelta
from typing import Any, Dict, Sequence
from uuid import UUID

from fila.errors import Invalid
from fila.v1 import queue_pb2

SECONDS_MAX = 366 * 24 * 3600
REQUEST_BYTES_MAX = 8 << 20  # whatever a node's max_request_bytes
NAME_BYTES_MAX = 128
PRIORITY_MAX = 9
_QUEUE = re.compile(r"([a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?)?")
_NAME_RULE = "of a-z, 0-9, '.', '_' and '-', with a letter or digit at each end"
_CONTROL = re.compile(r"[\x00-\x1f\x7f]")


class OnlyForOutbox:
    """The base of OutboxSet. A direct call that changes such a set could overtake its rows."""


def invalid(name: str, problem: str, reason: str = "") -> Invalid:
    return Invalid(f"{name}: {problem}", code="INVALID_ARGUMENT", reason=reason, metadata={"field": name})


def wrong_type(name: str, wanted: str, value: object) -> TypeError:
    """Leaves out the value, which may be a secret."""
    return TypeError(f"{name} must be {wanted}, not {type(value).__name__}")


def text(name: str, value: object) -> str:
    if not isinstance(value, (str, bytes)):
        raise wrong_type(name, "a str", value)
    try:
        return (value if isinstance(value, bytes) else value.encode()).decode()
    except UnicodeError:
        raise invalid(name, "must be valid Unicode") from None


def queue_and_payload(name: str, position: int, value: object) -> Sequence[Any]:
    """An item of the list `name`."""
    if not isinstance(value, (tuple, list)) or len(value) != 2:
        raise wrong_type(f"{name}[{position}]", "a pair of a queue and a payload", value)
    return value


def label(name: str, value: object) -> str:
    """An id, a group or a key."""
    if type(value) is str and value.isascii():  # the usual case, and the checks below are slow
        return value
    if isinstance(value, (UUID, numbers.Integral)) and not isinstance(value, bool):
        return str(value)
    if isinstance(value, OnlyForOutbox):
        raise TypeError(f"{name} is a set of an outbox, and this call could overtake its rows; use "
                        "fila.outbox.enqueue, open_set and close_set, or its name once the set has arrived")
    return "" if value is None else text(name, value)


def queue_name(value: object, name: str = "queue") -> str:
    queue = text(name, value)
    if not _QUEUE.fullmatch(queue):
        raise invalid(name, f"must have up to 80 {_NAME_RULE}", "QUEUE_INVALID")
    return queue


def set_name(value: object) -> str:
    name = label("name", value)
    if not name or not _QUEUE.fullmatch(name):
        raise invalid("name", f"must have 1 to 80 {_NAME_RULE}", "SET_INVALID")
    return name


def headers(value: Any) -> Dict[str, str]:
    if value and not hasattr(value, "items"):
        raise wrong_type("headers", "a dictionary of strings", value)
    return {text("a name in headers", key): text(f"headers[{key!r}]", item) for key, item in (value or {}).items()}


def whole(name: str, value: Any) -> int:
    try:
        return operator.index(value)
    except TypeError:
        raise wrong_type(name, "an int", value) from None


def seconds(name: str, value: object) -> float:
    """Can be infinite."""
    if isinstance(value, timedelta):
        return value.total_seconds()
    if not isinstance(value, numbers.Real):
        raise wrong_type(name, "seconds or a timedelta", value)
    if value != value:
        raise invalid(name, "must not be NaN")
    return float(value)


def check_ranges(task: queue_pb2.NewTask) -> None:
    """In a batch, a task that fails this check fails alone."""
    for name, value, reason in (("id", task.task_id, "TASK_ID_INVALID"), ("group", task.group, "GROUP_INVALID"),
                                ("replace_key", task.replace_key, "REPLACE_KEY_INVALID")):
        if value and (len(value.encode()) > NAME_BYTES_MAX or _CONTROL.search(value)):
            raise invalid(name, f"must have at most {NAME_BYTES_MAX} bytes, and no control characters", reason)
    if task.priority > PRIORITY_MAX:
        raise invalid("priority", f"must be from 0 to {PRIORITY_MAX}", "PRIORITY_OUT_OF_RANGE")
    for name, least in ("delay", 0), ("ttl", 1), ("time_limit", 1), ("max_delay", 0):
        if task.HasField(name) and not least <= getattr(task, name).ToMicroseconds() / 1e6 <= SECONDS_MAX:
            reason = name.removeprefix("max_").upper() + "_OUT_OF_RANGE"
            raise invalid(name, f"must be from {least} s to 366 days", reason)
    if task.ByteSize() > REQUEST_BYTES_MAX:
        raise invalid("payload", f"has {len(task.payload)} bytes; by default, nodes take up to 1 MiB",
                      "REQUEST_TOO_LARGE")

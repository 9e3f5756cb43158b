"""How Django's tasks look in Fila.

A payload is JSON: {"task": "shop.tasks.send", "args": [], "kwargs": {}}, with the task's queue_name, priority and
run_after if a backend has made it. A result has the same fields, because a finished task loses its payload, and adds
`value` and the facts of the last attempt. An id is the queue's name, a hash of the task's path, and a unique part.
"""

from __future__ import annotations

import bisect
import hashlib
import json
import re
import secrets
from typing import Any, Dict, Optional, Tuple

from fila._work._settlement import RESULT_BYTES

Record = Dict[str, Any]

# The lowest of Django's priorities that gets Fila's 1, 2, and so on. Small numbers are the most common.
_PRIORITY_STEPS = (-49, -9, 0, 1, 2, 5, 10, 50, 100)
_ID = re.compile(r"([a-z0-9._-]{1,80})-([0-9a-f]{8})[0-9a-f]{24}")


def priority_of(django_priority: int) -> int:
    return bisect.bisect_right(_PRIORITY_STEPS, django_priority)


def hash_of(path: str) -> str:
    return hashlib.sha256(path.encode()).hexdigest()[:8]


def id_of(queue: str, path: str, chosen: str) -> str:
    unique = hashlib.sha256(chosen.encode()).hexdigest()[:24] if chosen else secrets.token_hex(12)
    return f"{queue}-{hash_of(path)}{unique}"


def parts_of(result_id: object) -> Optional[Tuple[str, str]]:
    """The queue and the hash; None if no backend has made the id."""
    found = _ID.fullmatch(str(result_id))
    return (found[1], found[2]) if found else None


def encode(record: Record) -> bytes:
    """Unlike Fila's own encoding, it takes all that Django takes, such as NaN."""
    return json.dumps(record, ensure_ascii=False, separators=(",", ":")).encode(errors="backslashreplace")


def decode(data: bytes) -> Optional[Record]:
    """None if it does not name a task with arguments."""
    try:
        record: Record = {"args": [], "kwargs": {}, **json.loads(data)}
    except (TypeError, ValueError, RecursionError):
        return None
    is_call = isinstance(record.get("task"), str) and isinstance(record["args"], list)
    return record if is_call and isinstance(record["kwargs"], dict) else None


def encode_result(record: Record) -> bytes:
    """If it is too large, it goes without the arguments, and then without the value."""
    data = encode(record)
    if len(data) > RESULT_BYTES:
        record = {name: value for name, value in record.items() if name not in ("args", "kwargs")}
        data = encode(record)
    if len(data) > RESULT_BYTES:
        problem = f"the return value is too large: the result has {len(data)} bytes, and the limit is {RESULT_BYTES}"
        data = encode({**record, "value": None, "problem": problem})
    return data

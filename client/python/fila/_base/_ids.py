"""Ids that sort by time: UUIDs of version 7 (RFC 9562, with method 3 of section 6.2). Thread-safe."""

from __future__ import annotations

import os
import threading
import time

# The request id for a task whose id this package has made. No other call has that task id, so a constant is enough.
FIRST_REQUEST = "0"

_lock = threading.Lock()
_last = 0  # in 4096ths of a millisecond


def new_id() -> str:
    """Greater than every earlier id of this process, even if the clock stands still or goes back."""
    global _last
    with _lock:
        stamp = _last = max(_last + 1, time.time_ns() * 4096 // 1_000_000)
    milliseconds, fraction = divmod(stamp, 4096)
    chance = int.from_bytes(os.urandom(8), "big") >> 2  # from the system, so forked processes differ
    text = (milliseconds << 80 | 7 << 76 | fraction << 64 | 2 << 62 | chance).to_bytes(16, "big").hex()
    return f"{text[:8]}-{text[8:12]}-{text[12:16]}-{text[16:20]}-{text[20:]}"  # uuid.UUID takes much longer


def _after_fork() -> None:
    global _lock
    _lock = threading.Lock()  # another thread may have held it


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

"""What this process has lately written to an outbox. The cluster learns of it only when the relay has moved the row, so
a wait for it must not fail at once. Thread-safe."""

from __future__ import annotations

import os
import threading
from typing import Dict, Tuple

from fila._base import _clock

ENTRIES = 50_000  # it keeps at least the last so many,
SECONDS = 600.0  # for at least this long

_lock = threading.Lock()


class Memory:
    """Names, each with the queues that it was written for. It forgets its older half at once."""

    def __init__(self) -> None:
        self._newer: Dict[str, Tuple[str, ...]] = {}
        self._older: Dict[str, Tuple[str, ...]] = {}
        self._since = _clock.now()  # of the newer half

    def note(self, name: str, queue: str) -> None:
        with _lock:
            known = self._find(name)
            self._newer[name] = known if queue in known else (*known, queue)

    def queues_of(self, name: str) -> Tuple[str, ...]:
        with _lock:
            return self._find(name)

    def _find(self, name: str) -> Tuple[str, ...]:
        age = _clock.now() - self._since
        if age > SECONDS or len(self._newer) >= ENTRIES:
            self._since += age
            self._older = self._newer if age < 2 * SECONDS else {}
            self._newer = {}
        return self._newer.get(name, self._older.get(name, ()))


def _after_fork() -> None:
    global _lock
    _lock = threading.Lock()  # another thread may have held it


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

tasks, sets = Memory(), Memory()

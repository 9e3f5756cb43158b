"""What this process has lately written to an outbox. The cluster learns of it only when the relay has moved the row, so
a wait for it must not fail at once. Thread-safe."""

from __future__ import annotations

import os
import threading
from typing import Dict, Generic, Optional, Tuple, TypeVar

from google.protobuf.duration_pb2 import Duration

from fila._base import _clock

ENTRIES = 50_000  # it keeps at least the last so many,
SECONDS = 600.0  # for at least this long
CLOCK_DRIFT = 1.001  # between this machine and the nodes, at most

_lock = threading.Lock()
_Value = TypeVar("_Value")


class _Recent(Generic[_Value]):
    """Values by name. It forgets its older half at once."""

    def __init__(self, unknown: _Value) -> None:
        self._unknown = unknown
        self._newer: Dict[str, _Value] = {}
        self._older: Dict[str, _Value] = {}
        self._since = _clock.now()  # of the newer half

    def _find(self, name: str) -> _Value:
        age = _clock.now() - self._since
        if age > SECONDS or len(self._newer) >= ENTRIES:
            self._since += age
            self._older = self._newer if age < 2 * SECONDS else {}
            self._newer = {}
        return self._newer.get(name, self._older.get(name, self._unknown))


class Memory(_Recent[Tuple[str, ...]]):
    """Names, each with the queues that it was written for."""

    def __init__(self) -> None:
        super().__init__(())

    def note(self, name: str, queue: str) -> None:
        with _lock:
            known = self._find(name)
            self._newer[name] = known if queue in known else (*known, queue)

    def queues_of(self, name: str) -> Tuple[str, ...]:
        with _lock:
            return self._find(name)


class Times(_Recent[Optional[float]]):
    """When the last row with an id was written, by _clock.now()."""

    def __init__(self) -> None:
        super().__init__(None)

    def note(self, queue: str, task_id: str) -> None:
        with _lock:
            self._find("")  # makes room
            self._newer[f"{queue}/{task_id}"] = _clock.now()

    def of(self, queue: str, task_id: str) -> Optional[float]:
        with _lock:
            return self._find(f"{queue}/{task_id}")


def is_newer(written: Optional[float], age: Duration) -> bool:
    """Whether a row was written after something that a node has just reported the age of."""
    return written is not None and (_clock.now() - written) * CLOCK_DRIFT < age.ToNanoseconds() / 1e9


def _after_fork() -> None:
    global _lock
    _lock = threading.Lock()  # another thread may have held it


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

tasks, sets = Memory(), Memory()
chosen_ids = Times()  # only such an id can have belonged to an earlier task

"""Memory that a worker and its pool share with the keeper: which tasks may still begin, and which have begun.

Frames can't carry that. A busy worker reads them late, its pool never does, and a killed worker sends none.
use() and cancel() each write their own word before they read the other, so that one of them sees a collision.
"""

from __future__ import annotations

import functools
import itertools
import mmap
import os
import random
import tempfile
import time
from typing import Any, List, NamedTuple

TICKETS_MOST = 1 << 20  # at a time; only those in use take memory
READING, ACKS_LATE, ACKS_EARLY = 1, 2, 3  # what the worker knows of a task
_VALID, _USED, _DEADLINE, _KIND = range(4)  # a ticket's words; the first two hold its number
_BYTES = 2 * TICKETS_MOST * 4 * 8  # running tasks that are acked early come on top

_words: Any = memoryview(b"")


def now() -> float:
    """The same clock in a worker and its keeper."""
    return time.clock_gettime(time.CLOCK_MONOTONIC)


@functools.lru_cache(maxsize=None)
def file_of(process: int) -> int:
    """A descriptor that this process gives to all its keepers."""
    if hasattr(os, "memfd_create"):  # it needs no writable folder
        descriptor = os.memfd_create(f"fila-celery-{process}")
    else:
        descriptor, path = tempfile.mkstemp()
        os.unlink(path)
    os.ftruncate(descriptor, _BYTES)
    return descriptor


def attach(descriptor: int) -> None:
    """A worker calls it before it forks its pool."""
    global _words
    _words = memoryview(mmap.mmap(descriptor, _BYTES)).cast("d")


class Ticket(NamedTuple):
    """Lets one task begin."""

    word: int
    number: int

    def is_valid(self) -> bool:
        return bool(_words[self.word + _VALID] == self.number)

    def is_used(self) -> bool:
        return bool(_words[self.word + _USED] == self.number)

    def is_parked(self) -> bool:
        return bool(_words[self.word + _USED] == -self.number)

    def kind(self) -> int:
        return int(_words[self.word + _KIND])

    def use(self) -> bool:
        """Whether the task may begin. It can be repeated. After the deadline, another worker may have the task."""
        if now() < _words[self.word + _DEADLINE]:
            self._write(_USED, self.number)
        return self.is_valid() and self.is_used()

    def cancel(self) -> bool:
        """Whether that was in time to keep the task from beginning."""
        self._write(_VALID, 0)
        return not self.is_used()

    def park(self) -> None:
        """See rate_limits.py."""
        self._write(_USED, -self.number)

    def renew(self, deadline: float) -> None:
        self._write(_DEADLINE, deadline)

    def note(self, kind: int) -> None:
        self._write(_KIND, kind)

    def _write(self, offset: int, value: float) -> None:
        if self.is_valid():
            _words[self.word + offset] = value


class Tickets:
    """The keeper's supply."""

    def __init__(self) -> None:
        self._numbers = itertools.count(1 + random.getrandbits(52))  # unlike those of the worker's earlier keepers
        self._new_words = itertools.count(0, 4)
        self._free_words: List[int] = []

    def issue(self, deadline: float) -> Ticket:
        ticket = Ticket(self._free_words.pop() if self._free_words else next(self._new_words), next(self._numbers))
        _words[ticket.word + _DEADLINE], _words[ticket.word + _KIND] = deadline, 0
        _words[ticket.word + _VALID] = ticket.number
        return ticket

    def recycle(self, ticket: Ticket) -> None:
        ticket.cancel()
        self._free_words.append(ticket.word)

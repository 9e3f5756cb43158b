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
from typing import List, NamedTuple

TICKETS_MOST = 1 << 20  # at a time; only those in use take memory
_BYTES = TICKETS_MOST * 2 * 8

_words = memoryview(b"")  # two for each ticket; they hold its number while it is valid, and once it is used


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
    _words = memoryview(mmap.mmap(descriptor, _BYTES)).cast("q")


class Ticket(NamedTuple):
    """Lets one task begin."""

    word: int
    number: int

    def is_valid(self) -> bool:
        return _words[self.word] == self.number

    def is_used(self) -> bool:
        return _words[self.word + 1] == self.number

    def use(self) -> bool:
        """Whether the task may begin. It can be repeated."""
        if self.is_valid():
            _words[self.word + 1] = self.number
        return self.is_valid()

    def cancel(self) -> bool:
        """Whether that was in time to keep the task from beginning."""
        if self.is_valid():
            _words[self.word] = 0
        return not self.is_used()

    def park(self) -> None:
        """See rate_limits.py."""
        if self.is_valid():
            _words[self.word + 1] = -self.number

    def is_parked(self) -> bool:
        return _words[self.word + 1] == -self.number


class Tickets:
    """The keeper's supply."""

    def __init__(self) -> None:
        self._numbers = itertools.count(1 + random.getrandbits(62))  # unlike those of the worker's earlier keepers
        self._new_words = itertools.count(0, 2)
        self._free_words: List[int] = []

    def issue(self) -> Ticket:
        ticket = Ticket(self._free_words.pop() if self._free_words else next(self._new_words), next(self._numbers))
        _words[ticket.word] = ticket.number
        return ticket

    def recycle(self, ticket: Ticket) -> None:
        ticket.cancel()
        self._free_words.append(ticket.word)

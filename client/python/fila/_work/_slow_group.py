"""Tells when a dequeue must not overtake the worker's acks. Pure. Times are in seconds.

A node gives a free slot to the group that holds the fewest tasks, and a task counts as held until its ack arrives. If
quick tasks end together, a dequeue that overtakes their acks gives their slots to another group. That matters only if
this group is slow and keeps them, and waiting costs a round trip. So a dequeue waits only while there is a slow group.

The averages of _group_speeds.py don't do for this: a group's only task can make it slow there, and it stays so when
it has no more tasks. It lingers after its last task, because the worst moment is when all have just ended.

client/typescript/src/slow_group.ts has the same rule, and tests/support/policy/slow_group_spans.txt has examples.
"""

from __future__ import annotations

import math
from typing import Dict, Optional

from fila._work._group_speeds import SLOW_SECONDS

LINGER_SECONDS = 1.0


class SlowGroup:
    """The group of two slow tasks in a row, while its tasks run and for LINGER_SECONDS after. No group counts as ""."""

    def __init__(self, slots: int) -> None:
        self._has_slots_to_share = slots > 1
        self._running: Dict[str, int] = {}
        self._last: Optional[str] = None  # the group of the last slow task
        self._group: Optional[str] = None
        self._until = -math.inf  # unless one of its tasks runs

    def began(self, group: str, now: float) -> None:
        self._forget_if_gone(now)
        self._running[group] = self._running.get(group, 0) + 1

    def ended(self, group: str, seconds: float, now: float) -> None:
        self._running[group] -= 1
        if not self._running[group]:
            del self._running[group]
        if seconds >= SLOW_SECONDS and self._has_slots_to_share:
            if group == self._last:
                self._group = group
            self._last = group
        if group == self._group:
            self._until = now + LINGER_SECONDS

    def at(self, now: float) -> Optional[str]:
        self._forget_if_gone(now)
        return self._group

    def _forget_if_gone(self, now: float) -> None:
        if self._group is None or now < self._until or self._group in self._running:
            return
        if self._last == self._group:
            self._last = None
        self._group = None

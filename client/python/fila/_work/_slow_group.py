"""Tells when a dequeue must not overtake the worker's acks. Pure. Times are in seconds.

A node gives a free slot to the group that holds the fewest tasks, and a task counts as held until its ack arrives. If
quick tasks end together, a dequeue that overtakes their acks gives their slots to another group. That matters only if
this group is slow and keeps them, and waiting costs a round trip. So a dequeue waits only while there is a slow group.

The averages of _group_speeds.py don't do for this: a group's only task can make it slow there, and it stays so when
it has no more tasks. Nor can it depend on a slow task that runs, because the worst moment is when all have just ended.

client/typescript/src/slow_group.ts has the same rule, and tests/support/policy/slow_group_spans.txt has examples.
"""

from __future__ import annotations

import math
from typing import Optional

from fila._work._group_speeds import SLOW_SECONDS


class SlowGroup:
    """The group of two slow tasks in a row, for twice as long as the second took. No group counts as ""."""

    def __init__(self) -> None:
        self._last: Optional[str] = None  # the group of the last slow task
        self._group = ""
        self._until = -math.inf

    def ended(self, group: str, seconds: float, now: float) -> None:
        if seconds < SLOW_SECONDS:
            return
        if group == self._last:
            self._group, self._until = group, now + 2 * seconds
        self._last = group

    def at(self, now: float) -> Optional[str]:
        return self._group if now < self._until else None

"""Keeps an automatic prefetch from giving every slot to a group with slow tasks. Pure. Times are in seconds.

A node shares tasks between groups as it delivers them, so half of a buffer can be from a slow group. Each of those then
keeps its slot while the quick ones pass through, and soon they have all slots. An average over all handlers sees that
too late, because only the quick ones end. So the worker knows the speed of each group, and has these rules:

- A group that isn't known to be quick gets only a quarter of the slots from the buffer. Its next task waits until a
  handler shows that it is quick. If none does within SLOW_SECONDS, the group is slow, and the buffer goes back.
- Slow groups get that quarter together, or four of them would have every slot. While they run more, the worker doesn't
  prefetch, so the node chooses for each free slot. A single long task doesn't stop the prefetch.
- If a slow group's task has to wait in the buffer, they compete for more. Then the worker doesn't prefetch while it
  runs any slow task. Only a new try shows when that is over, and it can cost a buffer, so each pause is twice as long.

client/typescript/src/group_speeds.ts has the same rules, and tests/support/policy/group_speeds.txt has examples.
"""

from __future__ import annotations

from typing import Dict, Optional

SLOW_SECONDS = 0.1
SAMPLE_SECONDS_MOST = 1.0  # so one outlier doesn't make a quick group slow
GROUPS_MOST = 1000  # then it forgets them all
FIRST_PAUSE_STARTS, PAUSE_STARTS_MOST = 1000, 32_000  # a pause lasts for so many starts of any group


class GroupSpeeds:
    """Tasks without a group count as the group ""."""

    def __init__(self, slots: int) -> None:
        self._trial_slots = max(slots // 4, 1)
        self._seconds: Dict[str, float] = {}  # moving averages
        self._running: Dict[str, int] = {}
        self._pause_left, self._next_pause = 0, FIRST_PAUSE_STARTS

    def allows_prefetch(self) -> bool:
        return self._slow_running() <= (0 if self._pause_left else self._trial_slots)

    def allows_start(self, group: str) -> bool:
        """Of a prefetched task."""
        if self._is_slow(group):
            return self._slow_running() < self._trial_slots
        return group in self._seconds or self._running.get(group, 0) < self._trial_slots

    def began(self, group: str) -> None:
        self._running[group] = self._running.get(group, 0) + 1
        self._pause_left = max(self._pause_left - 1, 0)

    def ended(self, group: str, seconds: Optional[float]) -> None:
        """Without `seconds`, the handler was never called."""
        self._running[group] -= 1
        if not self._running[group]:
            del self._running[group]
        if seconds is not None:
            sample = min(seconds, SAMPLE_SECONDS_MOST)
            so_far = self._seconds.get(group, sample)
            self._note(group, so_far + (sample - so_far) / 16)

    def held_back(self, group: str) -> None:
        """A prefetched task of this group may not start yet."""
        if self._is_slow(group) and not self._pause_left:
            self._pause_left, self._next_pause = self._next_pause, min(2 * self._next_pause, PAUSE_STARTS_MOST)

    def kept_waiting(self, group: str) -> None:
        """The buffer has gone back while it waited for a handler of this group."""
        self._note(group, self._seconds.get(group, 2 * SLOW_SECONDS))
        self.held_back(group)

    def _is_slow(self, group: str) -> bool:
        return self._seconds.get(group, 0.0) >= SLOW_SECONDS

    def _slow_running(self) -> int:
        return sum(count for group, count in self._running.items() if self._is_slow(group))

    def _note(self, group: str, seconds: float) -> None:
        if len(self._seconds) >= GROUPS_MOST and group not in self._seconds:
            self._seconds.clear()
        self._seconds[group] = seconds

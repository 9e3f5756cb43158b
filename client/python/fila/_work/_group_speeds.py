"""Keeps an automatic prefetch from giving every slot to a group with slow tasks. Pure. Times are in seconds.

A node shares tasks between groups as it delivers them, so half of a buffer can be from a slow group. Each of those then
keeps its slot while the quick ones pass through, and soon they have all slots. An average over all handlers sees that
too late, because only the quick ones end. So the worker knows the speed of each group, and has these rules:

- A group that isn't known to be quick gets only a quarter of the slots from the buffer. Its next task waits until a
  handler shows that it is quick. If none does within SLOW_SECONDS, the group is slow, and the buffer goes back.
- Slow groups get half of the slots together. If one of their tasks has to wait beyond that, they have a backlog. Then
  the worker doesn't prefetch while it runs a slow task, so the node chooses for each free slot.
- Only a new try shows for sure that the backlog has gone, and it can cost a buffer, so each pause is twice as long. A
  node prefers the group that holds the fewest tasks, so a task for a group that has more than the slow ones is a sign
  of it, and shortens the pause. It is no proof, because groups have weights, and tasks in other workers.

client/typescript/src/group_speeds.ts has the same rules, and tests/support/policy/group_*.txt have examples.
"""

from __future__ import annotations

from typing import Dict, Optional

SLOW_SECONDS = 0.1
SAMPLE_SECONDS_MOST = 1.0  # so one outlier doesn't make a quick group slow
GROUPS_MOST = 1000  # then it forgets them all
FIRST_PAUSE_STARTS, PAUSE_STARTS_MOST = 1000, 32_000  # a pause lasts for so many starts of any group
SIGN_STARTS = 32  # what a start counts for if it is a sign that the backlog has gone


class GroupSpeeds:
    """Tasks without a group count as the group ""."""

    def __init__(self, slots: int) -> None:
        self._trial_slots, self._slow_slots = max(slots // 4, 1), max(slots // 2, 1)
        self._seconds: Dict[str, float] = {}  # moving averages
        self._running: Dict[str, int] = {}
        self._pause_left, self._next_pause = 0, FIRST_PAUSE_STARTS
        self._paused_for = self._last_begun = ""

    def allows_prefetch(self) -> bool:
        return not self._pause_left or not self._slow_running()

    def with_backlog(self) -> Optional[str]:
        """The group that has caused the pause, while it runs. It is known before any of its tasks has ended."""
        return self._paused_for if self._pause_left and self._paused_for in self._running else None

    def trickles(self, group: str) -> bool:
        """Whether it is slow, has no backlog, and runs among quick tasks. Then it doesn't set the buffer's pace."""
        among_quick = self._last_begun in self._seconds and not self._is_slow(self._last_begun)
        return among_quick and self._is_slow(group) and not self._pause_left

    def allows_start(self, group: str) -> bool:
        """Of a prefetched task."""
        if self._is_slow(group):
            return self._slow_running() < self._slow_slots
        return group in self._seconds or self._running.get(group, 0) < self._trial_slots

    def began(self, group: str) -> None:
        running = self._running.get(group, 0)
        if self._pause_left:
            self._pause_left = max(self._pause_left - (SIGN_STARTS if running > self._slow_running() else 1), 0)
        elif self._next_pause > FIRST_PAUSE_STARTS:  # or bursts that are hours apart would add up
            self._next_pause -= 1
        self._running[group], self._last_begun = running + 1, group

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
        if not self._pause_left and self._is_slow(group) and not self.allows_start(group):
            self._pause_left, self._next_pause = self._next_pause, min(2 * self._next_pause, PAUSE_STARTS_MOST)
            self._paused_for = group

    def kept_waiting(self, group: str) -> None:
        """The buffer has gone back while it waited for a handler of this group. All that run have outlasted it."""
        for each in self._running:
            self._note(each, self._seconds.get(each, 2 * SLOW_SECONDS))
        self.held_back(group)

    def _is_slow(self, group: str) -> bool:
        return self._seconds.get(group, 0.0) >= SLOW_SECONDS

    def _slow_running(self) -> int:
        return sum(count for group, count in self._running.items() if self._is_slow(group))

    def _note(self, group: str, seconds: float) -> None:
        if len(self._seconds) >= GROUPS_MOST and group not in self._seconds:
            self._seconds.clear()
        self._seconds[group] = seconds

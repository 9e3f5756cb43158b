"""The tasks of one call that wait for room in a full queue or group, while its other tasks go on."""

from __future__ import annotations

import heapq
from typing import Dict, Iterable, List, Set, Tuple

from fila._base import _clock
from fila.errors import Error
from fila.v1 import queue_pb2

Item = Tuple[int, queue_pb2.NewTask]  # with its position
Name = Tuple[str, str]  # a queue, and a group or key in it
Scope = Tuple[str, str, str]  # a queue; "all" or "group"; the name of that group


def scope_of(queue: str, task: queue_pb2.NewTask, refusal: Error) -> Scope:
    """The tasks that a refusal is about."""
    return (queue, "group", task.group) if is_group_full(refusal) else (queue, "all", "")


def is_group_full(refusal: Error) -> bool:
    return refusal.reason == "QUEUE_FULL" and "group" in refusal.metadata


class HeldTasks:
    """No task passes a held one of its group or replace key."""

    def __init__(self, timeout: float) -> None:
        self.bytes = 0
        self._timeout = timeout
        self._gives_up = True
        self._groups: Dict[Name, List[Item]] = {}  # heaps, none empty
        self._keys: Dict[Name, List[int]] = {}  # the same, of positions
        self._full_queues: Set[str] = set()
        self._deadlines: Dict[Scope, float] = {}  # of those that have taken nothing since they refused a task

    def __bool__(self) -> bool:
        return bool(self._groups)

    def groups(self) -> Set[Name]:
        return set(self._groups)

    def hold(self, scope: Scope, item: Item, pause: float) -> bool:
        """Keeps a refused task, unless its scope has taken nothing for the timeout."""
        if _clock.now() + pause >= self._deadlines.setdefault(scope, _clock.now() + self._timeout) and self._gives_up:
            return False
        if scope[1] == "all":
            self._full_queues.add(scope[0])
        self._add(scope[0], item)
        return True

    def holds_up(self, queue: str, item: Item) -> bool:
        """Keeps a task that is not sent yet, if it must wait behind a held one."""
        task = item[1]
        if queue in self._full_queues or (queue, task.group) in self._groups or (queue, task.replace_key) in self._keys:
            self._add(queue, item)
            return True
        return False

    def note_added(self, queue: str, task: queue_pb2.NewTask) -> None:
        if self._deadlines:
            self._deadlines.pop((queue, "all", ""), None)
            self._deadlines.pop((queue, "group", task.group), None)

    def take(self) -> List[Item]:
        items = [item for held in self._groups.values() for item in held]
        self._groups, self._keys, self._full_queues, self.bytes = {}, {}, set(), 0
        return sorted(items, key=lambda item: item[0])

    def take_first(self, groups: Iterable[Name], most: int) -> List[Item]:
        """Up to `most` tasks of each group, as far as none waits for another group's task with its key."""
        items = []
        for group in groups:
            held = self._groups.pop(group, [])
            for _ in range(min(most, len(held))):
                position, task = held[0]
                key = (group[0], task.replace_key)
                if task.replace_key:
                    if self._keys[key][0] != position:
                        break
                    heapq.heappop(self._keys[key])
                    if not self._keys[key]:
                        del self._keys[key]
                items.append(heapq.heappop(held))
                self.bytes -= task.ByteSize()
            if held:
                self._groups[group] = held
        return sorted(items, key=lambda item: item[0])

    def for_retry(self) -> HeldTasks:
        """Holds those tasks from take_first that are refused again, however long they have waited, until put_back."""
        retry = HeldTasks(self._timeout)
        retry._deadlines, retry._gives_up = self._deadlines, False
        return retry

    def put_back(self, retry: HeldTasks) -> None:
        for (queue, _), held in retry._groups.items():
            for item in held:
                self._add(queue, item)

    def _add(self, queue: str, item: Item) -> None:
        position, task = item
        self.bytes += task.ByteSize()
        heapq.heappush(self._groups.setdefault((queue, task.group), []), item)
        if task.replace_key:
            heapq.heappush(self._keys.setdefault((queue, task.replace_key), []), position)

"""The tasks of one call that wait for room in a full queue or group, while its other tasks go on."""

from __future__ import annotations

from typing import Dict, List, Set, Tuple

from fila._base import _clock
from fila.errors import Error
from fila.v1 import queue_pb2

Item = Tuple[int, queue_pb2.NewTask]  # with its position
Scope = Tuple[str, str, str]  # a queue; "all", "group" or "key"; the name of that group or key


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
        self._items: List[Item] = []
        self._scopes: Set[Scope] = set()
        self._deadlines: Dict[Scope, float] = {}  # of those that have taken nothing since they refused a task

    def __bool__(self) -> bool:
        return bool(self._items)

    def hold(self, scope: Scope, item: Item, pause: float) -> bool:
        """Keeps a refused task, unless its scope has taken nothing for the timeout."""
        if _clock.now() + pause >= self._deadlines.setdefault(scope, _clock.now() + self._timeout):
            return False
        self._scopes.add(scope)
        self._add(scope[0], item)
        return True

    def holds_up(self, queue: str, item: Item) -> bool:
        """Keeps a task that is not sent yet, if it must wait behind a held one."""
        task = item[1]
        if not self._items or self._scopes.isdisjoint(
                [(queue, "all", ""), (queue, "group", task.group), (queue, "key", task.replace_key)]):
            return False
        self._add(queue, item)
        return True

    def note_added(self, queue: str, task: queue_pb2.NewTask) -> None:
        if self._deadlines:
            self._deadlines.pop((queue, "all", ""), None)
            self._deadlines.pop((queue, "group", task.group), None)

    def take(self) -> List[Item]:
        items, self._items, self._scopes, self.bytes = self._items, [], set(), 0
        return sorted(items, key=lambda item: item[0])

    def _add(self, queue: str, item: Item) -> None:
        task = item[1]
        self._items.append(item)
        self.bytes += task.ByteSize()
        self._scopes.add((queue, "group", task.group))
        if task.replace_key:
            self._scopes.add((queue, "key", task.replace_key))

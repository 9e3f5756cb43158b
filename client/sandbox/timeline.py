"""Remembers what people did to the cluster, and when, so a page that is opened later can show it too."""

import collections
from typing import Any, Callable

PRESSES_MAX = 60
CUTS_MAX = 200


class Timeline:
    """Only one thread at a time may change it, but any can read it."""

    def __init__(self, now_ms: Callable[[], float]) -> None:
        self._now_ms = now_ms
        self._presses: collections.deque[dict[str, Any]] = collections.deque(maxlen=PRESSES_MAX)
        self._cuts: collections.deque[dict[str, Any]] = collections.deque(maxlen=CUTS_MAX)

    def note_press(self, button: str, nodes: list[int]) -> None:
        self._presses.append({"time_ms": self._now_ms(), "button": button, "nodes": nodes})

    def note_cuts(self, links: list[tuple[int, int]]) -> None:
        """From now on, exactly these links are cut."""
        if links != (self._cuts[-1]["links"] if self._cuts else []):
            self._cuts.append({"time_ms": self._now_ms(), "links": links})

    def state(self) -> dict[str, Any]:
        """Both lists have the oldest first."""
        return {"presses": list(self._presses), "cuts": list(self._cuts)}

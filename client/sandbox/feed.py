"""Collects the events of all nodes from their start, so the page misses none, even if it is opened later."""

import collections
import contextlib
import datetime
import heapq
import itertools
import json
import threading
import time
from typing import Any

from nodes import NO_ANSWER, Node

EVENTS_PER_KIND_MAX = 4_000  # so heartbeats displace no election
RETRY_SECONDS = 0.01  # a node that has just started soon has something to tell
OFFSETS_MAX = 100

Event = dict[str, Any]


class Feed:
    """Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._kinds: dict[str, collections.deque[tuple[int, Event]]] = collections.defaultdict(
            lambda: collections.deque(maxlen=EVENTS_PER_KIND_MAX))
        self._count = 0
        self._offsets: collections.deque[float] = collections.deque(maxlen=OFFSETS_MAX)  # cluster time minus ours
        self._now = 0.0

    def now_ms(self) -> float:
        """Cluster time, which can drift from this machine's clock, as the fastest recent event told it. Never falls."""
        with self._lock:
            self._now = max(self._now, time.time() + max(self._offsets, default=0))
            return self._now * 1000

    def follow(self, node: Node) -> None:
        """Never returns."""
        followed = None
        while True:
            process = node.process
            if node.state == "up":
                # A new process is asked for its past, too.
                path = f"/v1/cluster/events?recent={0 if process is followed else 1000}"
                with contextlib.suppress(*NO_ANSWER), node.open(path, seconds=None) as answer:
                    for line in answer:
                        if line.startswith(b"data:") and line.endswith(b"\n"):
                            followed = process
                            self._add(json.loads(line[5:]).get("events", []))
            time.sleep(RETRY_SECONDS)

    def _add(self, events: list[Event]) -> None:
        received_ms = self.now_ms()
        with self._lock:
            for event in events:
                if stamp := event.get("cluster_time"):
                    self._offsets.append(datetime.datetime.fromisoformat(stamp).timestamp() - time.time())
                else:
                    event["received_ms"] = received_ms
                self._count += 1
                kind = "heartbeat" if "=heartbeat" in event["detail"] else event["name"]
                self._kinds[kind].append((self._count, event))

    def after(self, count: int) -> tuple[int, list[Event]]:
        """How many events there were so far, and those after the first `count` that are still kept."""
        with self._lock:
            kinds = [list(itertools.takewhile(lambda one: one[0] > count, reversed(kind)))[::-1]
                     for kind in self._kinds.values()]
            return self._count, [event for _, event in heapq.merge(*kinds)]

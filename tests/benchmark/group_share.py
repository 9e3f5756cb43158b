#!/usr/bin/python3
"""Measures how long one group's quick tasks take beside another group's backlog of slow ones, with each client.

The worker has 8 slots, and otherwise its defaults. Slow tasks sleep for 2 s, and quick ones for 10 ms. The target is
4 s for 300 quick tasks, and the exit code is 1 if a row misses it. The orders:

  slow-first    the quick tasks come just after the slow ones have taken every slot
  together      both are there when the worker starts
  quick-first   the slow tasks come while the worker runs quick ones, so it may be prefetching
  steady        as together, but for ten times as many quick tasks; the time is for 300 of them
"""

import argparse
import base64
import itertools
import pathlib
import re
import sys
import tempfile
import time
from collections.abc import Callable

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../behaviour"]

import clients  # noqa: E402
from harness import PROGRAMS, wait_until  # noqa: E402
from queues import Queue  # noqa: E402
from stage import Node, Stage  # noqa: E402
from workloads.nodes import DefaultCluster  # noqa: E402

SLOTS, QUICK_TASKS, SLOW_TASKS, TARGET_SECONDS = 8, 300, 1000, 4.0
BATCH_TASKS = 1000
PAYLOADS = {"slow": "sleep 2", "quick": "sleep 0.01"}
CLIENTS = "python", "asyncio", "typescript", "go", "cpp", "fila"
ORDERS = "slow-first", "together", "quick-first", "steady"
_numbers = itertools.count()


class Trial:
    """Two new groups and one worker. It leaves none of their tasks in the queue."""

    def __init__(self, queue: Queue) -> None:
        self._queue, self._number = queue, next(_numbers)
        self._task_ids: list[str] = []
        self._log: Callable[[], str] = str

    def run(self, order: str, client: clients.Library, prefetch: str) -> tuple[float, str]:
        """Returns the seconds for QUICK_TASKS, and the rest of the row."""
        count = 10 * QUICK_TASKS if order == "steady" else QUICK_TASKS
        if order != "quick-first":
            self._add("slow", SLOW_TASKS)
        if order != "slow-first":
            self._add("quick", 4 * count if order == "quick-first" else count)
        worker = client.worker(self._queue.node.address, self._queue.name, concurrency=SLOTS, prefetch=prefetch)
        self._log = worker.process.log
        head_start = {"slow-first": SLOTS, "quick-first": QUICK_TASKS}.get(order, 1)
        wait_until("the worker is at work", lambda: len(self._starts()) >= head_start)
        if order == "slow-first":
            skipped = len(self._starts())
            self._add("quick", count)
        elif order == "quick-first":
            self._add("slow", SLOW_TASKS)
            wait_until("a slow task starts", lambda: "slow" in self._starts())
            skipped = self._starts().index("slow")
        else:
            skipped = 0
        seconds, pause = self._watch(skipped, count)
        slow = self._starts()[skipped:].count("slow")
        worker.process.kill()
        for batch in batches(self._task_ids):
            self._queue.call("/tasks:cancel", {"selection": {"task_ids": batch}})
        return seconds * QUICK_TASKS / count, f"{slow} | {pause:.2f} s"

    def _add(self, kind: str, count: int) -> None:
        group, payload = f"{kind}-{self._number}", base64.b64encode(PAYLOADS[kind].encode()).decode()
        task_ids = [f"{group}-{number}" for number in range(count)]
        self._task_ids += task_ids
        for batch in batches(task_ids):
            tasks = [{"task_id": each, "group": group, "payload": payload} for each in batch]
            self._queue.call("/tasks:batch", {"tasks": tasks})

    def _starts(self) -> list[str]:
        return re.findall(r"begins (slow|quick)-", self._log())

    def _watch(self, skipped: int, count: int) -> tuple[float, float]:
        """The time until so many quick tasks have run, and the longest time in which none started."""
        began = last = time.monotonic()
        seen, pause = 0, 0.0
        while seen < count:
            started, now = self._starts()[skipped:].count("quick"), time.monotonic()
            pause = max(pause, now - last)
            assert pause < 60, "quick tasks no longer start"
            if started > seen:
                seen, last = started, now
            time.sleep(0.02)  # the last sleep outlasts the last task
        return time.monotonic() - began, pause


def batches(names: list[str]) -> list[list[str]]:
    return [names[first:first + BATCH_TASKS] for first in range(0, len(names), BATCH_TASKS)]


def add_other_groups(queue: Queue, count: int) -> None:
    """Each has had a task. Half of them still have it, and are snoozed, which is a pause that can be set in batches."""
    for number, groups in enumerate(batches([f"other-{number}" for number in range(count)])):
        queue.call("/tasks:batch", {"tasks": [{"group": group} for group in groups]})
        while leases := queue.lease_all():
            if number % 2:
                queue.call("/tasks:ack", {"leases": leases})
            else:
                queue.call("/tasks:nack", {"leases": leases, "snooze": True, "whole_group": True, "delay": "86400s"})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", choices=CLIENTS, nargs="+", default=CLIENTS, help="default: all")
    parser.add_argument("--orders", choices=ORDERS, nargs="+", default=ORDERS, help="default: all")
    parser.add_argument("--other-groups", type=int, default=0, help="further groups in the queue, idle or snoozed")
    parser.add_argument("--prefetch", default="", help="instead of each client's default")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=3, help="default: %(default)s")
    options = parser.parse_args()
    longest = 0.0
    with (tempfile.TemporaryDirectory(prefix="fila-group-share-") as folder,
          DefaultCluster(range(1, options.nodes + 1)) as cluster,
          Stage(PROGRAMS, pathlib.Path(folder) / "workers") as stage):
        queue = Queue(Node(cluster, options.nodes), "shared")
        add_other_groups(queue, options.other_groups)
        print(f"| client | order | {QUICK_TASKS} quick tasks | slow starts meanwhile | longest pause |")
        print("|---|---|---|---|---|")
        for name in options.clients:
            client = clients.ALL[name](PROGRAMS, stage.folder)(stage)
            for order in options.orders:
                seconds, rest = Trial(queue).run(order, client, options.prefetch)
                longest = max(longest, seconds)
                verdict = ", missed" if seconds > TARGET_SECONDS else ""
                print(f"| {name} | {order} | {seconds:.2f} s{verdict} | {rest} |", flush=True)
    sys.exit(longest > TARGET_SECONDS)


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Checks that a real node's PollerGate gets hold of gRPC's threads."""

import contextlib
import pathlib
import re
import sys

sys.path.append(f"{sys.path[0]}/..")

from harness import named, run
from harness.cluster import Cluster


def kicks_of_pollers(pid):
    """A poller reads an eventfd whenever another thread has work for it."""
    kicks = []
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # gRPC's other threads come and go
            if (thread / "comm").read_text() == "nexting_thread\n":
                kicks.append(int(re.search(r"syscr: (\d+)", (thread / "io").read_text())[1]))
    return kicks


def one_thread_serves_a_lone_caller():
    with Cluster((1,)) as node:
        for _ in range(300):
            node.client.enqueue("mail", "hello")
        kicks = kicks_of_pollers(node.processes[1].pid)
    assert len(kicks) > 1 and max(kicks) > 0.8 * sum(kicks), kicks


if __name__ == "__main__":
    sys.exit(run(named("Pollers", (one_thread_serves_a_lone_caller,))))

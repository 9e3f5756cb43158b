#!/usr/bin/python3
"""Checks that a real node's PollerGate gets hold of gRPC's threads."""

import contextlib
import pathlib
import re
import sys

sys.path.append(f"{sys.path[0]}/..")

from harness import Skipped, named, run
from harness.cluster import Cluster


def kicks_of_pollers(pid):
    """A poller reads an eventfd whenever another thread has work for it."""
    kicks = []
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # gRPC's other threads come and go
            if (thread / "comm").read_text() == "nexting_thread\n":
                kicks.append(int(re.search(r"syscr: (\d+)", (thread / "io").read_text())[1]))
    return kicks


def grpc_has_pollers(pid):
    """Newer versions of gRPC run callbacks on a pool of their own."""
    return "libgrpc++.so.1.51" in pathlib.Path(f"/proc/{pid}/maps").read_text()


def one_thread_serves_a_lone_caller():
    with Cluster((1,)) as node:
        if not grpc_has_pollers(node.processes[1].pid):
            raise Skipped("the gate is for gRPC 1.51")
        for _ in range(300):
            node.client.enqueue("mail", "hello")
        kicks = kicks_of_pollers(node.processes[1].pid)
    assert len(kicks) > 1 and max(kicks) > 0.8 * sum(kicks), kicks


if __name__ == "__main__":
    sys.exit(run(named("Pollers", (one_thread_serves_a_lone_caller,))))

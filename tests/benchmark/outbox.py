#!/usr/bin/python3
"""Measures how fast one relay moves a backlog, and its memory. Then compares the way to a handler with River's.

Needs a build, PostgreSQL and Go. Each measurement gets three new nodes and a PostgreSQL, all with default settings.
"""

import argparse
import subprocess
import sys
import time

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../features/outbox"]

from harness import TOP, wait_until
from harness.postgres import Postgres
from ratios import with_spread
from relays import Outbox
from workloads.nodes import DefaultCluster

# The SQL for a row's queue and options.
BACKLOGS = {
    "one queue": ("'q'", "NULL"),
    "with a priority and a header": (
        "'q'", "jsonb_build_object('priority', 3, 'headers', jsonb_build_object('n', i::text))"),
    "10,000 queues": ("'q' || i % 10000", "NULL"),
    "sets of three": (
        "CASE WHEN i % 5 IN (0, 4) THEN 'done' ELSE 'q' END",
        "jsonb_build_object(CASE i % 5 WHEN 0 THEN 'open_set' WHEN 4 THEN 'close_set' ELSE 'set' END, 's' || i / 5)"),
}


def move(rows: int, queue: str, options: str) -> tuple[float, float]:
    """Returns the rows per second from the relay's start until the table is empty, and its peak memory in MiB."""
    with Postgres(fsync="on", shared_buffers="128MB") as postgres, DefaultCluster() as cluster, \
            Outbox(postgres, cluster) as outbox:
        outbox.fill(rows, queue, "rpad(i::text, 256, md5(i::text))", options)
        watcher = outbox.transaction()
        watcher.connection.autocommit = True

        def is_empty() -> bool:
            watcher.execute("SELECT id FROM fila_outbox ORDER BY id DESC LIMIT 1")
            return not watcher.fetchall()

        began = time.monotonic()
        relay = outbox.relay()
        wait_until("the table is empty", is_empty, 600)
        took = time.monotonic() - began
        stored = sum(queue["ready"] for queue in cluster.json("queue", "list"))
        assert stored == (rows * 3 // 5 if "open_set" in options else rows), f"{stored} tasks are stored"
        return rows / took, relay.peak_mib()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--rows", type=int, default=100_000)
    given = parser.parse_args()
    print(f"| backlog of {given.rows:,} rows | speed | the relay's memory, MiB |\n|---|---|---|")
    for name, backlog in BACKLOGS.items():
        rates, peaks = zip(*(move(given.rows, *backlog) for _ in range(given.rounds)))
        print(f"| {name} | {with_spread(list(rates), '/s')} | {max(peaks):.0f} |", flush=True)
    return subprocess.call([TOP / "tests/benchmark/compare/run", "--no-build", "--systems=outbox,river",
                            f"--rounds={given.rounds}", f"--loads=light-100,backlog-{max(1, given.rows // 2000)}"])


if __name__ == "__main__":
    sys.exit(main())

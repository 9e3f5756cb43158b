#!/usr/bin/python3
"""Measures what a page of a history costs, and a node's memory, with few and with many kept tasks.

It starts its own node, and prints a table in Markdown. docs/operate/performance.md has the method.
"""

import argparse
import pathlib
import re
import statistics
import sys
import time

sys.path.append(f"{sys.path[0]}/..")

from workloads.nodes import DefaultCluster
from workloads.processes import go_program, output_of

BATCH = 100_000  # tasks that wait at a time
GROUPS = 1000
READS = 30
DONE = "queues/bulk/tasks?filter.states=TASK_STATE_ACKED&with_preview=true"


def fill(cluster: DefaultCluster, tasks: int) -> None:
    for _ in range(tasks // BATCH):
        for options in (("--groups", GROUPS, "--random-ids"), ("--drain",)):
            output_of(go_program("compare/bulk"), "--server", cluster.address(1), "--tasks", BATCH, *options)


def milliseconds(cluster: DefaultCluster, paths: list[str]) -> float:
    def timed(path: str) -> float:
        began = time.monotonic()
        cluster.call(path)
        return (time.monotonic() - began) * 1000

    return statistics.median(map(timed, paths))


def measure(cluster: DefaultCluster, tasks: int) -> dict[str, float]:
    """Each read is of another part of the history, so that no cache has it."""
    spread = [cluster.call(f"{DONE}&page_size=1&page_token={tasks * (part + 1) // READS}")["tasks"][0]["task"]
              for part in range(READS)]
    status = pathlib.Path(f"/proc/{cluster.processes[1].pid}/status").read_text()
    return {
        "the newest 100, ms": milliseconds(cluster, [DONE] * READS),
        "100 of a group, ms": milliseconds(cluster, [f"{DONE}&filter.group={task['group']}" for task in spread]),
        "100 before a time, ms": milliseconds(cluster, [f"{DONE}&filter.ended_before={task['end_time']}"
                                                        for task in spread]),
        "one by its id, ms": milliseconds(cluster, [f"queues/bulk/tasks/{task['task_id']}" for task in spread]),
        "peak memory, MiB": int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) / 1024,
    }


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sizes", nargs="*", type=int, default=[300_000, 3_000_000], metavar="TASKS",
                        help=f"rising multiples of {BATCH:,} (default: %(default)s)")
    sizes = parser.parse_args().sizes
    columns = []
    with DefaultCluster((1,)) as cluster:
        # A short dedup window leaves only the history to grow.
        cluster.fila("queue", "create", "bulk", "--keep-done", "1d", "--keep-done-bytes", "100GiB",
                     "--dedup-window", "1s")
        for before, size in zip([0, *sizes], sizes):
            fill(cluster, size - before)
            columns.append(measure(cluster, size))
    print("| kept tasks |", " | ".join(f"{size:,}" for size in sizes), "| ratio |")
    print("|---" * (len(sizes) + 2) + "|")
    for name in columns[0]:
        figures = [column[name] for column in columns]
        print(f"| {name} |", " | ".join(f"{figure:.3g}" for figure in figures), f"| {figures[-1] / figures[0]:.2f} |")


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Compares the libraries with River on one PostgreSQL, and with LPUSH on one Redis. Needs a build and Go.

Fila and its peer take turns within each round, and each measurement gets new servers. Ratios are taken within a round.

A measurement is `load SYSTEM AT_ONCE MILLISECONDS HANDLER_MS BACKLOG`. It drains the backlog or, without one, adds
tasks of 256 bytes. Then it prints the number of tasks, and the seconds that they took. Only Go's can drain.
"""

import argparse
import fnmatch
import os
import pathlib
import sys
from typing import NamedTuple

sys.path.extend([f"{sys.path[0]}/..", f"{sys.path[0]}/../.."])

import peers
from harness import TOP, output_of
from ratios import positive, with_spread
from workloads.nodes import DefaultCluster
from workloads.processes import go_program

HERE = pathlib.Path(__file__).resolve().parent
BACKLOG = 30_000


class Row(NamedTuple):
    style: str
    role: str
    at_once: int
    peer: str
    handler_ms: int = 0

    def __str__(self) -> str:
        return f"{self.style}-{self.role}-{self.at_once}" + (f"-{self.handler_ms}ms" if self.handler_ms else "")


ROWS = [
    *(Row("go", "add", callers, "river") for callers in (1, 2, 4, 16, 256)),
    *(Row("asyncio", "add", callers, "redis") for callers in (1, 2, 4, 16, 256)),
    *(Row("threads", "add", callers, "redis") for callers in (1, 2, 4, 16)),
    *(Row("go", "work", slots, "river", handler_ms) for slots, handler_ms in ((1, 0), (16, 0), (16, 10))),
]


def tasks_per_second(row: Row, system: str, seconds: float, environment: dict[str, str]) -> float:
    def load() -> list[str]:
        return output_of(*program, system, row.at_once, round(seconds * 1000), row.handler_ms,
                         BACKLOG if row.role == "work" else 0,
                         env=environment | {"PYTHONPATH": str(TOP / "client/python")}).split()

    program = [go_program("applications")] if row.style == "go" else [sys.executable, HERE / "load.py", row.style]
    if row.role == "add":  # new servers are slower until they have their memory; a worker's backlog has given it
        load()
    tasks, took = map(float, load())
    return tasks / took


def on_fila(row: Row, seconds: float) -> float:
    with DefaultCluster() as cluster:
        if row.role == "work":
            cluster.client.enqueue_many("tasks", ["x" * 256] * BACKLOG)
        return tasks_per_second(row, "fila", seconds, cluster.environment)


def on_peer(row: Row, seconds: float) -> float:
    with getattr(peers, row.peer)() as environment:
        return tasks_per_second(row, row.peer, seconds, os.environ | environment)


def line_of(row: Row, rounds: int, seconds: float) -> str:
    ours: list[float] = []
    theirs: list[float] = []
    for number in range(rounds):
        for measure, rates in ((on_fila, ours), (on_peer, theirs))[::-1 if number % 2 else 1]:
            rates.append(measure(row, seconds))
    ratios = [one / other for one, other in zip(ours, theirs)]
    return f"| {row} | {with_spread(ours, '/s')} | {row.peer} | {with_spread(ratios)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="rows:\n  " + "\n  ".join(map(str, ROWS)))
    parser.add_argument("rows", nargs="*", default=["*"], help="patterns, such as 'go-*' (default: all)")
    parser.add_argument("--rounds", type=positive, default=3, help="default: %(default)s")
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement (default: %(default)s)")
    options = parser.parse_args()
    rows = [row for row in ROWS if any(fnmatch.fnmatch(str(row), pattern) for pattern in options.rows)]
    if not rows:
        parser.error("there is nothing to measure; --help lists the rows")
    output_of("bash", "-c", "source scripts/packages.sh && fila_install postgresql redis-server python3-redis",
              cwd=TOP, seconds=900)
    print("| row | Fila | peer | ratio |\n|---|---|---|---|")
    for row in rows:
        print(line_of(row, options.rounds, options.seconds), flush=True)


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Measures what applications get from the libraries with their default settings. Needs a build and Go.

Each row compares this tree with an earlier release, and with River on one PostgreSQL or LPUSH on one Redis. They take
turns within each round, and each measurement gets new servers. Ratios are taken within a round.

A measurement is `load SYSTEM AT_ONCE MILLISECONDS HANDLER_MS BACKLOG`. It drains the backlog or, without one, adds
tasks of 256 bytes. Then it prints the number of tasks, and the seconds that they took.
"""

import argparse
import fnmatch
import functools
import os
import pathlib
import shutil
import statistics
import sys
import tempfile
from typing import NamedTuple

sys.path.extend([f"{sys.path[0]}/..", f"{sys.path[0]}/../.."])

import peers
from harness import PROGRAMS, TOP, output_of
from workloads.nodes import DefaultCluster

import fila

HERE = pathlib.Path(__file__).resolve().parent
BACKLOG = 30_000


class Row(NamedTuple):
    style: str
    role: str
    at_once: int
    peer: str = ""
    handler_ms: int = 0
    groups: int = 0
    rate: int = 0  # of each group

    def __str__(self):
        return (f"{self.style}-{self.role}-{self.at_once}" + (f"-{self.handler_ms}ms" if self.handler_ms else "")
                + (f"-{self.groups}-rated" if self.groups else ""))


ROWS = [
    *(Row("go", "add", callers, "river") for callers in (1, 2, 4, 16, 256)),
    *(Row("asyncio", "add", callers, "redis") for callers in (1, 2, 4, 16, 256)),
    *(Row("threads", "add", callers, "redis") for callers in (1, 2, 4, 16)),
    *(Row("typescript", "add", callers) for callers in (1, 16, 256)),
    *(Row(style, "work", slots, "river" if style == "go" else "", handler_ms)
      for style in ("go", "asyncio", "threads", "typescript") for slots, handler_ms in ((1, 0), (16, 0), (16, 10))),
    *(Row(style, "work", 1, groups=groups, rate=rate)
      for style in ("asyncio", "threads") for groups, rate in ((100, 1000), (4000, 2))),
]


class Version:
    """The nodes and libraries of one tree."""

    def __init__(self, tree, programs):
        self.tree, self.programs, self._folder = tree, programs, tempfile.TemporaryDirectory()

    @functools.cache
    def command(self, style):
        folder = shutil.copytree(HERE, pathlib.Path(self._folder.name, style))
        if style == "go":
            output_of("go", "mod", "edit", f"-replace=fila.example/fila={self.tree}/client/go", cwd=folder)
            output_of("go", "build", "-o", "load", cwd=folder, seconds=900)
            return [folder / "load"]
        if style == "typescript":
            output_of(self.tree / "client/typescript/build.sh", folder, seconds=900)
            return ["node", folder / "load.mjs"]
        return [sys.executable, folder / "load.py", style]

    def load(self, row, system, seconds, environment):
        numbers = row.at_once, round(seconds * 1000), row.handler_ms, BACKLOG if row.role == "work" else 0
        environment = environment | {"PYTHONPATH": str(self.tree / "client/python")}
        return map(float, output_of(*self.command(row.style), system, *map(str, numbers), env=environment).split())

    def warm_up(self, row, system, seconds, environment):
        """New servers are slower until they have their memory. For a worker, adding the backlog does this."""
        if row.role == "add":
            self.load(row, system, seconds, environment)

    def measure(self, row, seconds, time_limit=None):
        """Tasks per second, and replicated calls per 1,000 tasks."""
        def calls():
            return sum(cluster.metric(node, "fila_batch_calls_sum") or 0 for node in cluster.ids)

        with DefaultCluster(programs=self.programs) as cluster:
            cluster.client.configure_queue("tasks", rate_per_group=row.rate or None, time_limit=time_limit)
            if row.role == "work":
                groups = (number % row.groups if row.groups else "" for number in range(BACKLOG))
                cluster.client.enqueue_many("tasks", (fila.NewTask("x" * 256, group=group) for group in groups))
            environment = cluster.environment | {"FILA_HTTP_SERVERS": ",".join(map(cluster.url, cluster.ids))}
            self.warm_up(row, "fila", seconds, environment)
            before = calls()
            tasks, took = self.load(row, "fila", seconds, environment)
            return tasks / took, 1000 * (calls() - before) / tasks

    def measure_peer(self, row, seconds):
        with getattr(peers, row.peer)() as environment:
            self.warm_up(row, row.peer, seconds, os.environ | environment)
            tasks, took = self.load(row, row.peer, seconds, os.environ | environment)
        return tasks / took, None


def line_of(row, measures, options):
    def cell(name):
        if name not in rounds:
            return ""
        ratios = [own[0] / other[0] for own, other in zip(rounds["own"], rounds[name])]
        return f"{statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f})"

    rounds = {name: [] for name in measures}
    for number in range(options.rounds):
        for name in sorted(measures, reverse=number % 2 == 1):
            rounds[name].append(measures[name](row, options.seconds))
    speed, calls = map(statistics.median, zip(*rounds["own"]))
    return f"| {row} | {speed:,.0f} | {calls:,.0f} | {cell('release')} | {cell('peer')} | {cell('unlimited')} |"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     epilog="rows:\n  " + "\n  ".join(map(str, ROWS)))
    parser.add_argument("rows", nargs="*", default=["*"], help="patterns, such as 'go-*' (default: all)")
    parser.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement (default: %(default)s)")
    parser.add_argument("--release", default="last", help="to compare with, or 'none' (default: %(default)s)")
    parser.add_argument("--no-peers", action="store_true", help="leave out River and Redis")
    parser.add_argument("--time-limit", type=float, metavar="SECONDS",
                        help="give the queue this limit, and also compare with a queue that has none")
    options = parser.parse_args()
    rows = [row for row in ROWS if any(fnmatch.fnmatch(str(row), pattern) for pattern in options.rows)]
    if not rows or options.rounds < 1:
        parser.error("there is nothing to measure; --help lists the rows")
    if not options.no_peers:
        output_of("bash", "-c", "source scripts/packages.sh && fila_install postgresql redis-server python3-redis",
                  cwd=TOP, seconds=900)
    own = Version(TOP, PROGRAMS)
    measures = {"own": functools.partial(own.measure, time_limit=options.time_limit)}
    if options.time_limit:
        measures["unlimited"] = own.measure
    if options.release != "none":
        built = output_of(TOP / "tests/releases/build-release.sh", options.release, seconds=3600)
        programs = pathlib.Path(built.strip())
        release = Version(programs.parents[2], programs)
        measures["release"] = functools.partial(release.measure, time_limit=options.time_limit)
    print("| row | tasks per second | calls per 1,000 tasks | against the release | the peer | no time limit |")
    print("|---" * 6 + "|")
    for row in rows:
        peer = {"peer": own.measure_peer} if row.peer and not options.no_peers else {}
        print(line_of(row, measures | peer, options), flush=True)


if __name__ == "__main__":
    main()

"""The measurements. Each gets new nodes, so that none pays for the compactions of another."""

import contextlib
import dataclasses
import functools
import json
import math
import pathlib
import re
import shutil
from typing import Any, ContextManager, Iterator, NamedTuple

from .processes import FLOOR, Cluster, cluster_in, go_program, new_cluster, new_distant_cluster, new_floor, output_of

TASKS_OF_GROUP = 12
STORED_PAYLOAD_BYTES = 16  # the cost of a large store is in its keys


@dataclasses.dataclass(frozen=True)
class Setup:
    data: pathlib.Path
    port: int
    seconds: float  # of each measurement that runs for a time
    backlog: int  # tasks to add and then drain
    stored: int  # tasks in the large store
    listed: int  # tasks that a filter has to scan

    def compared(self, payload_bytes: int) -> pathlib.Path:
        """Where compare/run leaves its figures."""
        return self.data / f"compared-{payload_bytes}.json"


class Load(NamedTuple):
    """A measurement of compare/run."""

    payload_bytes: int
    tasks: int
    kind: str = "enqueue"

    def __str__(self) -> str:
        return f"{self.kind}-{self.tasks}"


class Speed(NamedTuple):
    per_second: float
    median_ms: float
    p99_ms: float


class Backlog(NamedTuple):
    """Tasks per second."""

    add: float
    drain: float


def speed_in(figures: dict[str, Any]) -> Speed:
    return Speed(figures["throughput_per_s"], figures["p50_ms"], figures["p99_ms"])


@functools.cache
def floor_of(setup: Setup, _round: int, round_trip_ms: int, *load: int) -> Speed:
    """Measured once in each round, for all builds."""
    with new_floor(setup.data, setup.port, round_trip_ms) as leader:
        return speed_in(json.loads(output_of(FLOOR, "load", leader, setup.seconds, *load)))


def bulk(cluster: Cluster, tasks: int, *options: object) -> float:
    return float(output_of(go_program("compare/bulk"), "--server", cluster.leader, "--tasks", tasks, *options))


@dataclasses.dataclass(frozen=True)
class Round:
    """One round of one build. It measures each figure once, when the first row asks for it."""

    setup: Setup
    programs: pathlib.Path
    number: int

    def cluster(self, nodes: int = 3) -> ContextManager[Cluster]:
        return new_cluster(self.setup.data, self.programs, self.setup.port, nodes)

    def bench_on(self, nodes: ContextManager[Cluster], mode: str, in_progress: int, *options: object) -> Speed:
        milliseconds = round(self.setup.seconds * 1000)
        with nodes as cluster:
            return speed_in(json.loads(cluster.fila(
                "bench", "--json", "--mode", mode, "--concurrency", in_progress, "--duration", f"{milliseconds}ms",
                "--warm-up", f"{milliseconds // 4}ms", *options)))

    @functools.cache
    def bench(self, mode: str, in_progress: int, *options: object) -> Speed:
        return self.bench_on(self.cluster(), mode, in_progress, *options)

    def cycle_with_history(self, *settings: str) -> Speed:
        @contextlib.contextmanager
        def nodes() -> Iterator[Cluster]:
            with self.cluster() as cluster:
                cluster.fila("queue", "create", "kept", "--keep-done", "1d", *settings)
                yield cluster

        return self.bench_on(nodes(), "cycle", 1000, "--queue", "kept")

    def distant(self, round_trip_ms: int, leader: int, in_progress: int, payload_bytes: int, *options: object) -> Speed:
        nodes = new_distant_cluster(self.setup.data, self.programs, self.setup.port, round_trip_ms, leader)
        return self.bench_on(nodes, "library", in_progress, "--payload-bytes", payload_bytes, *options)

    def floor(self, in_progress: int, tasks_per_message: int = 1, payload_bytes: int = 256,
              round_trip_ms: int = 0) -> Speed:
        return floor_of(self.setup, self.number, round_trip_ms, tasks_per_message, in_progress, payload_bytes)

    @functools.cache
    def backlog(self, kind: str, *filling: str, times: float = 1) -> Backlog:
        tasks = math.ceil(times * self.setup.backlog)
        groups = ("--groups", tasks // TASKS_OF_GROUP)
        options = {"plain": (), "priorities": ("--priorities", 10), "set": ("--set", "all")}.get(kind, groups)
        settings = {"ordered": ("--ordered-groups", "yes"), "rates": ("--rate-per-group", 20, "--burst-per-group", 1)}
        with self.cluster() as cluster:
            cluster.fila("queue", "create", "bulk", *settings.get(kind, ()))
            if kind == "set":
                cluster.fila("set", "open", "all", "--queue", "after")
            return Backlog(bulk(cluster, tasks, *options, *filling), bulk(cluster, tasks, "--drain"))

    @contextlib.contextmanager
    def filled_node(self, tasks: int, *options: str) -> Iterator[Cluster]:
        """One node with so many waiting tasks. Filling takes minutes, so its data stays for later rounds and runs."""
        name = re.sub(r"\W+", "-", f"store {tasks} {' '.join(options)} {self.programs}")
        folder = self.setup.data / name
        if not (folder / "filled").exists():
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
        with cluster_in(folder, self.programs, self.setup.port, nodes=1) as cluster:
            if not (folder / "filled").exists():
                cluster.fila("queue", "create", "stored", "--max-tasks", 0, "--max-bytes", 0)
                bulk(cluster, tasks, "--queue", "stored", "--payload-bytes", STORED_PAYLOAD_BYTES, *options)
                (folder / "filled").touch()
            yield cluster

    def random_ids(self) -> tuple[float, float]:
        """Enqueues per second into the large store, and into an empty one."""
        def measure(node: ContextManager[Cluster]) -> float:
            with node as cluster:
                bulk(cluster, self.setup.backlog, "--random-ids")  # warms the caches
                return bulk(cluster, 2 * self.setup.backlog, "--random-ids")

        return measure(self.filled_node(self.setup.stored, "--random-ids")), measure(self.cluster(nodes=1))

    def tasks_filtered_per_second(self) -> float:
        with self.filled_node(self.setup.listed) as cluster:
            return self.setup.listed / cluster.seconds_of("task", "list", "--queue", "stored", "--header", "no=such")

    def compared_at(self, system: str, load: Load) -> dict[str, Any]:
        """`system` is a line of compare/run's table."""
        return next(line for line in json.loads(self.setup.compared(load.payload_bytes).read_text())
                    if (line["system"], line["round"], line["load"]) == (system, self.number, str(load))
                    and line["programs"] in ("", str(self.programs)))

"""The measurements. Each gets new nodes, so that none pays for the compactions of another."""

import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import re
import shutil
import tempfile
import time
from typing import Any, ContextManager, Iterator, NamedTuple

from .processes import FLOOR, TOP, Cluster, cluster_in, new_cluster, new_floor, output_of

BULK = TOP / "build/compare/bulk"
TASKS_OF_GROUP = 12
STORED_PAYLOAD_BYTES = 16  # the cost of a large store is in its keys
LARGE_BYTES_IN_PROGRESS = 16 << 20


@dataclasses.dataclass(frozen=True)
class Setup:
    data: pathlib.Path
    port: int
    seconds: float  # of each measurement that runs for a time
    backlog: int  # tasks to add and then drain
    stored: int  # tasks in the large store
    listed: int  # tasks that a filter has to scan


class Speed(NamedTuple):
    per_second: float
    median_ms: float


class Backlog(NamedTuple):
    """Tasks per second."""

    add: float
    drain: float


def speed_in(figures: dict[str, Any]) -> Speed:
    return Speed(figures["throughput_per_s"], figures["p50_ms"])


@functools.cache
def build_bulk() -> None:
    output_of("go", "build", "-C", TOP / "tests/benchmark/compare", "-o", BULK, "./bulk")


def bulk(cluster: Cluster, tasks: int, *options: object) -> float:
    build_bulk()
    return float(output_of(BULK, "--server", cluster.leader, "--tasks", tasks, *options))


@dataclasses.dataclass(frozen=True)
class Round:
    """One round of one build. It measures each figure once, when the first row asks for it."""

    setup: Setup
    programs: pathlib.Path
    number: int
    compared: pathlib.Path  # the JSON of compare/run, if a row needs it

    def cluster(self, nodes: int = 3) -> ContextManager[Cluster]:
        return new_cluster(self.setup.data, self.programs, self.setup.port, nodes)

    @functools.cache
    def bench(self, mode: str, in_progress: int, *options: object) -> Speed:
        milliseconds = round(self.setup.seconds * 1000)
        with self.cluster() as cluster:
            return speed_in(json.loads(cluster.fila(
                "bench", "--json", "--mode", mode, "--concurrency", in_progress, "--duration", f"{milliseconds}ms",
                "--warm-up", f"{milliseconds // 4}ms", *options)))

    @functools.cache
    def floor(self, in_progress: int, tasks_per_message: int = 1) -> Speed:
        with new_floor(self.setup.data, self.setup.port) as leader:
            return speed_in(json.loads(
                output_of(FLOOR, "load", leader, self.setup.seconds, tasks_per_message, in_progress)))

    @functools.cache
    def backlog(self, kind: str) -> Backlog:
        tasks = self.setup.backlog
        groups = ("--groups", tasks // TASKS_OF_GROUP)
        options = {"plain": (), "ordered": groups, "groups": groups, "priorities": ("--priorities", 10)}[kind]
        with self.cluster() as cluster:
            cluster.fila("queue", "create", "bulk", "--ordered-groups", "yes" if kind == "ordered" else "no")
            return Backlog(bulk(cluster, tasks, *options), bulk(cluster, tasks, "--drain"))

    @functools.cache
    def command_line(self) -> Backlog:
        tasks = self.setup.backlog
        with self.cluster() as cluster:
            return Backlog(tasks / cluster.seconds_of("enqueue", "--count", tasks, "x" * 256),
                           tasks / cluster.seconds_of("work", "--count", tasks, "--parallel", 8))

    def python_worker(self) -> tuple[float, float]:
        """Tasks per second with the defaults, and with prefetch=500."""
        with self.cluster() as cluster:
            text = output_of(TOP / "tests/benchmark/python_worker.py", "--rounds", 1, "--tasks",
                             self.setup.backlog // 6, env={**os.environ, "FILA_SERVERS": cluster.leader})
        default, fixed = re.findall(r"(\d+) tasks/s", text)
        return float(default), float(fixed)

    def large_megabytes_per_second(self, payload_bytes: int) -> float:
        speed = self.bench("cycle", LARGE_BYTES_IN_PROGRESS // payload_bytes, "--payload-bytes", payload_bytes)
        return speed.per_second * payload_bytes / 1e6

    @functools.cache
    def disk_megabytes_per_second(self) -> float:
        block, blocks = os.urandom(1_000_000), 256
        with tempfile.TemporaryFile(dir=self.setup.data, buffering=0) as file:
            began = time.monotonic()
            for _ in range(blocks):
                file.write(block)
            os.fdatasync(file.fileno())
            return blocks / (time.monotonic() - began)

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

    def against_others(self, in_progress: int) -> tuple[Speed, Speed]:
        """Fila through plain gRPC, and the best figures of the other systems that sync."""
        lines = [line for line in json.loads(self.compared.read_text()) if line["promise"].startswith("synced")
                 and (line["round"], line["in_progress"], line["cycle"]) == (self.number, in_progress, False)]
        ours = next(line for line in lines if line["programs"] == str(self.programs) and "plain" in line["title"])
        others = [speed_in(line) for line in lines if not line["programs"]]
        return speed_in(ours), Speed(max(one.per_second for one in others), min(one.median_ms for one in others))

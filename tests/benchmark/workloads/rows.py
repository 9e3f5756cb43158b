"""The workloads, each with its reference and its target."""

import dataclasses
from typing import Callable, Optional

from .figures import Round

Pair = tuple[float, Optional[float]]  # a figure and its reference


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    workload: str
    target: str
    measure: Callable[[Round], Pair]
    unit: str = "/s"
    compared_at: int = 0  # tasks in progress, if the figures come from compare/run


def drain(kind: str) -> Callable[[Round], Pair]:
    return lambda r: (r.backlog(kind).drain, r.backlog("plain").drain)


def large(payload_bytes: int) -> Callable[[Round], Pair]:
    # Three nodes write each payload to one disk.
    return lambda r: (r.large_megabytes_per_second(payload_bytes), r.disk_megabytes_per_second() / 3)


def streams(in_progress: int) -> Callable[[Round], Pair]:
    return lambda r: (r.against_others(in_progress)[0].per_second, r.against_others(in_progress)[1].per_second)


ROWS = [
    Row("plain-add", "adding plain tasks", "", lambda r: (r.backlog("plain").add, None)),
    Row("plain-drain", "draining them", "", lambda r: (r.backlog("plain").drain, None)),
    Row("plain-cycle", "full cycle, 1,000 in progress", "", lambda r: (r.bench("cycle", 1000).per_second, None)),
    Row("ordered-drain", "draining ordered groups / plain tasks", "0.7", drain("ordered")),
    Row("groups-drain", "draining unordered groups / plain tasks", "0.7", drain("groups")),
    Row("priorities-drain", "draining ten priorities / plain tasks", "0.8", drain("priorities")),
    Row("ordered-add", "adding to ordered groups / plain tasks", "0.8",
        lambda r: (r.backlog("ordered").add, r.backlog("plain").add)),
    Row("random-ids", "random ids, large / empty store", "0.8", Round.random_ids),
    Row("large-64k", "64 KiB, full cycle / a third of the disk", "0.6", large(64 << 10), " MB/s"),
    Row("large-1m", "1 MB, full cycle / a third of the disk", "0.6", large(1_000_000), " MB/s"),
    Row("python", "Python worker, defaults / `prefetch=500`", "0.6", Round.python_worker),
    Row("list", "tasks that a filter scans", "", lambda r: (r.tasks_filtered_per_second(), None)),
    Row("work", "`fila work` / `fila enqueue`", "0.5", lambda r: (r.command_line().drain, r.command_line().add)),
    Row("queues", "1,000 queues / one", "0.5",
        lambda r: (r.bench("library", 1000, "--queues", 1000).per_second, r.bench("library", 1000).per_second)),
    Row("single", "one at a time, median / floor", "≤ 1.3",
        lambda r: (r.bench("stream", 1).median_ms, r.floor(1).median_ms), " ms"),
    Row("unary", "64 unary calls / floor", "0.5", lambda r: (r.bench("unary", 64).per_second, r.floor(64).per_second)),
    Row("library-1000", "library, 1,000 in progress / floor", "0.7",
        lambda r: (r.bench("library", 1000).per_second, r.floor(1000, 10).per_second)),
    Row("library-4000", "library, 4,000 / floor", "0.7",
        lambda r: (r.bench("library", 4000).per_second, r.floor(4000, 10).per_second)),
    Row("batches", "batches of 100 / floor", "0.5",
        lambda r: (r.bench("batch", 10_000).per_second, r.floor(10_000, 100).per_second)),
    Row("others-1", "one at a time, median / best other", "≤ 1",
        lambda r: (r.against_others(1)[0].median_ms, r.against_others(1)[1].median_ms), " ms", compared_at=1),
    Row("others-16", "plain gRPC, 16 in progress / best other", "1.5", streams(16), compared_at=16),
    Row("others-64", "plain gRPC, 64 / best other", "1.5", streams(64), compared_at=64),
]

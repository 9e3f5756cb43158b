"""The workloads, each with its reference and its target."""

import dataclasses
from typing import Callable, NamedTuple, Optional

from .figures import Load, Round, Speed, speed_in

KIB = 1 << 10
NATS = ("nats-defaults", "NATS without syncs")
AT_RANDOM = "--random-groups"
RABBITMQ = ("rabbitmq", "RabbitMQ")
LIGHT = ("fila-go", Load(4 * KIB, 100, "light"))


class Found(NamedTuple):
    figure: float
    reference: Optional[float] = None
    speed: Optional[Speed] = None  # for the latencies, where single tasks are timed


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    workload: str
    reference: str
    target: Optional[float]  # for the ratio: the most for a time, otherwise the least
    measure: Callable[[Round], Found]
    unit: str = "/s"
    compared: Optional[tuple[str, Load]] = None  # the systems and the load for compare/run


def rate(ours: Speed, theirs: Optional[Speed] = None, scale: float = 1) -> Found:
    return Found(ours.per_second * scale, theirs.per_second * scale if theirs else None, ours)


def median(ours: Speed, theirs: Speed) -> Found:
    return Found(ours.median_ms, theirs.median_ms, ours)


def p99(ours: Speed, theirs: Speed) -> Found:
    return Found(ours.p99_ms, theirs.p99_ms, ours)


def drain(kind: str, what: str, target: Optional[float] = None, at_random: bool = False) -> Row:
    name, filling = (f"random-{kind}", [AT_RANDOM]) if at_random else (kind, [])
    return Row(f"{name}-drain", f"draining {what}", "plain tasks", target,
               lambda r: Found(r.backlog(kind, *filling).drain, r.backlog("plain").drain))


def tenfold(step: str, what: str) -> Row:
    return Row(f"tenfold-{step}", f"{what} random groups, ten times the backlog", "the usual backlog", None,
               lambda r: Found(getattr(r.backlog("groups", AT_RANDOM, times=10), step),
                               getattr(r.backlog("groups", AT_RANDOM), step)))


def large(name: str, size: str, payload_bytes: int) -> Row:
    tasks = (16 << 20) // payload_bytes
    return Row(name, f"{size}, full cycle, 16 MiB in progress", "the floor's enqueues", None,
               lambda r: rate(r.bench("cycle", tasks, "--payload-bytes", payload_bytes),
                              r.floor(tasks, 1, payload_bytes), payload_bytes / 1e6), " MB/s")


def other(name: str, workload: str, system: tuple[str, str], target: Optional[float], load: Load,
          figure: Callable[[Speed, Speed], Found] = rate) -> Row:
    return Row(f"others-{name}", workload, system[1], target,
               lambda r: figure(*(speed_in(r.compared_at(line, load)) for line in ("fila-grpc", system[0]))),
               "/s" if figure is rate else " ms", (f"fila-grpc,{system[0]}", load))


def alone(name: str, workload: str, compared: tuple[str, Load], figure: str, unit: str) -> Row:
    """One of compare/run's figures for Fila, without a reference. It is for comparing builds."""
    def measure(r: Round) -> Found:
        figures = r.compared_at(*compared)
        return Found(figures[figure], None, speed_in(figures))

    return Row(name, workload, "", None, measure, unit, compared)


def links(ms: int) -> list[Row]:
    """A node opens the connections to higher ids. So node 3 sends entries to gRPC's clients, node 1 to its servers."""
    def latency(tasks: int) -> Row:
        return Row(f"links-{ms}-{tasks}", f"{ms} ms apart, {tasks:,} in progress, median", "the round trip", None,
                   lambda r: median(r.distant(ms, 3, tasks, 256), Speed(0, ms, ms)), " ms")

    def volume(leader: int) -> Row:
        return Row(f"links-{ms}-node{leader}", f"{ms} ms apart, 256 of 64 KiB in progress, node {leader} leads",
                   "the floor", None, lambda r: rate(r.distant(ms, leader, 256, 64 * KIB),
                                                     r.floor(256, 1, 64 * KIB, ms), 64 * KIB / 1e6), " MB/s")

    steady = Row(f"links-{ms}-steady", f"{ms} ms apart, 2,000 tasks a second, median", "the round trip", None,
                 lambda r: median(r.distant(ms, 3, 1000, 256, "--rate", 2000), Speed(0, ms, ms)), " ms")
    return [latency(1), latency(64), steady, volume(3), volume(1)]


ROWS = [
    Row("plain-add", "adding plain tasks", "", None, lambda r: Found(r.backlog("plain").add)),
    Row("plain-drain", "draining them", "", None, lambda r: Found(r.backlog("plain").drain)),
    Row("plain-cycle", "full cycle, 1,000 in progress", "", None, lambda r: rate(r.bench("cycle", 1000))),
    alone("plain-stream", "one stream, 1,000 in progress", ("fila-grpc", Load(256, 1000)), "throughput_per_s", "/s"),
    Row("plain-library", "the same with the library", "", None, lambda r: rate(r.bench("library", 1000))),
    alone("light-handler", "100 tasks of 4 KiB a second, time to the handler", LIGHT, "p50_ms", " ms"),
    alone("light-processor", "the nodes' processor time for each", LIGHT, "processor_us", " µs"),
    alone("light-wake-ups", "the nodes' wake-ups for each", LIGHT, "wake_ups", " wake-ups"),
    alone("light-entries", "log entries for each", LIGHT, "entries", " entries"),
    Row("fresh-drain", "draining random groups, 4 KiB, a tenth of the backlog", "", None,
        lambda r: Found(r.backlog("groups", AT_RANDOM, f"--payload-bytes={4 * KIB}", times=0.1).drain)),
    Row("history", "full cycle with a history", "without", 0.7,
        lambda r: rate(r.cycle_with_history(), r.bench("cycle", 1000))),
    Row("history-full", "the same at its limit of 32 MiB", "without", 0.7,
        lambda r: rate(r.cycle_with_history("--keep-done-bytes", "32MiB"), r.bench("cycle", 1000))),
    drain("ordered", "ordered groups", 0.6),
    drain("groups", "unordered groups", 0.6),
    drain("rates", "groups with a rate", 0.5),
    drain("priorities", "ten priorities", 0.8),
    drain("set", "the members of one set"),
    Row("set-add", "adding them", "plain tasks", None, lambda r: Found(r.backlog("set").add, r.backlog("plain").add)),
    drain("groups", "unordered groups, filled at random", at_random=True),
    drain("rates", "groups with a rate, filled at random", at_random=True),
    Row("random-groups-add", "adding to random groups", "plain tasks", None,
        lambda r: Found(r.backlog("groups", AT_RANDOM).add, r.backlog("plain").add)),
    tenfold("add", "adding to"),
    tenfold("drain", "draining"),
    Row("ordered-add", "adding to ordered groups", "plain tasks", 0.8,
        lambda r: Found(r.backlog("ordered").add, r.backlog("plain").add)),
    Row("random-ids", "one node, adding random ids to a large store", "an empty store", 0.8,
        lambda r: Found(*r.random_ids())),
    large("large-64k", "64 KiB", 64 * KIB),
    large("large-1m", "1 MB", 1_000_000),
    Row("list", "one node, tasks that a filter scans", "", None, lambda r: Found(r.tasks_filtered_per_second())),
    Row("queues", "adding to 1,000 queues", "one queue", 0.6,
        lambda r: rate(r.bench("library", 1000, "--queues", 1000), r.bench("library", 1000))),
    Row("single", "one at a time, median", "the floor", 1.3, lambda r: median(r.bench("stream", 1), r.floor(1)), " ms"),
    Row("unary", "64 unary calls in progress", "the floor", 0.5, lambda r: rate(r.bench("unary", 64), r.floor(64))),
    Row("library-1000", "library, 1,000 in progress", "the floor", 0.7,
        lambda r: rate(r.bench("library", 1000), r.floor(1000, 10))),
    Row("library-4000", "library, 4,000 in progress", "the floor", 0.7,
        lambda r: rate(r.bench("library", 4000), r.floor(4000, 10))),
    Row("batches", "batches of 100, 10,000 in progress", "the floor", 0.5,
        lambda r: rate(r.bench("batch", 10_000), r.floor(10_000, 100))),
    other("1", "256 bytes, one at a time, median", RABBITMQ, 1, Load(256, 1), median),
    other("16", "256 bytes, 16 in progress", NATS, None, Load(256, 16)),
    other("64", "256 bytes, 64 in progress", NATS, 1.2, Load(256, 64)),
    other("64-p99", "256 bytes, 64 in progress, p99", NATS, 1, Load(256, 64), p99),
    other("256", "256 bytes, 256 in progress", NATS, 1.2, Load(256, 256)),
    other("large", "64 KiB, 64 in progress", NATS, 1.2, Load(64 * KIB, 64)),
    other("large-cycle", "64 KiB, 64 in progress, full cycle", NATS, 1.2, Load(64 * KIB, 64, "cycle")),
    other("large-p99", "64 KiB, one at a time, p99", RABBITMQ, 1, Load(64 * KIB, 1), p99),
    *links(2),
    *links(20),
]

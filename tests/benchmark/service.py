#!/usr/bin/python3
"""Runs a whole service on three nodes, and shows whether throughput, latency, memory or disk drift.

100,000 customers send tasks at a steady pace. The largest sends about 30,000 times as much as the smallest, and large
ones send in bursts. Each customer has a rate, and one task that waits for tomorrow. Of the other tasks, a tenth have a
delay of up to 20 s, and a twentieth fail once. Exits with 1 if the last quarter of the run is worse than the second.
"""

import argparse
import collections
import concurrent.futures
import itertools
import multiprocessing
import os
import pathlib
import random
import re
import statistics
import sys
import tempfile
import time
from typing import Iterator, NamedTuple

sys.path.append(f"{sys.path[0]}/..")

import harness
from workloads.nodes import DefaultCluster
from workloads.lines import draw

import fila
from fila.v1 import queue_pb2

QUEUE = "service"
CUSTOMERS = 100_000
SKEW = 0.9  # the n-th customer has 1 / n ** SKEW of the first one's tasks
RATE = 20  # per second; a customer that needs more gets twice what it needs
BURSTS_PER_SECOND = 0.5  # of a large customer
CALLS_PER_SECOND = 50
WINDOW_SECONDS = 10
PADDING = 256

Samples = dict[int, list[float]]  # by window


class Series(NamedTuple):
    title: str
    values: list[float]  # one for each window
    least: float  # for the last quarter, against the second
    most: float


def shares() -> list[float]:
    weights = [n ** -SKEW for n in range(1, CUSTOMERS + 1)]
    total = sum(weights)
    return [weight / total for weight in weights]


def window_of(began: float) -> int:
    return int((time.time() - began) / WINDOW_SECONDS)


def task_of(customer: int, timed: bool) -> fila.NewTask:
    """Its payload begins with what the worker does: fail once, note how long it has waited, or nothing."""
    luck = random.random()
    kind = b"fail" if luck < 0.05 else b"time" if timed and luck >= 0.15 else b"none"
    return fila.NewTask(kind + repr(time.time()).encode() + b" " + os.urandom(PADDING), group=customer,
                        delay=random.uniform(1, 20) if 0.05 <= luck < 0.15 else 0)


def calls(per_second: int) -> Iterator[list[fila.NewTask]]:
    """The tasks of each call. Only those that come alone are timed, because a burst waits for its rate."""
    bursts = [max(1, round(share * per_second / BURSTS_PER_SECOND)) for share in shares()]
    weights = list(itertools.accumulate(share * per_second / burst for share, burst in zip(shares(), bursts)))
    owed = 0.0
    while True:
        owed += per_second / CALLS_PER_SECOND
        tasks: list[fila.NewTask] = []
        while len(tasks) < owed:
            customer = random.choices(range(CUSTOMERS), cum_weights=weights)[0]
            tasks += [task_of(customer, bursts[customer] == 1) for _ in range(bursts[customer])]
        owed -= len(tasks)
        yield tasks


def produce(servers: str, began: float, seconds: int, per_second: int) -> Samples:
    """Returns how long the calls took, from their planned starts."""
    random.seed(1)
    took: Samples = collections.defaultdict(list)
    batches = calls(per_second)
    next(batches)

    def add(tasks: list[fila.NewTask], planned: float) -> None:
        client.enqueue_many(QUEUE, tasks)
        took[window_of(began)].append(time.time() - planned)

    with fila.Client(servers) as client, concurrent.futures.ThreadPoolExecutor(8) as pool:
        started: collections.deque[concurrent.futures.Future[None]] = collections.deque()
        for number in range(seconds * CALLS_PER_SECOND):
            planned = began + number / CALLS_PER_SECOND
            time.sleep(max(0.0, planned - time.time()))
            started.append(pool.submit(add, next(batches), planned))
            # If finished calls piled up, Python's garbage collector would stop this process for ever longer.
            while started and started[0].done():
                started.popleft().result()
        for call in started:
            call.result()
    return took


def work(servers: str, began: float, seconds: int) -> tuple[collections.Counter[int], Samples]:
    """Returns how many tasks it has finished, and how long the timed ones had waited."""
    done: collections.Counter[int] = collections.Counter()
    waited: Samples = collections.defaultdict(list)
    with fila.Client(servers) as client:
        while time.time() < began + seconds:
            tasks = client.call(queue_pb2.DequeueRequest(queue=QUEUE, max_tasks=500, wait={"seconds": 1})).tasks
            ack, nack = queue_pb2.AckRequest(queue=QUEUE), queue_pb2.NackRequest(queue=QUEUE, reason="failed")
            for task in tasks:
                if task.payload.startswith(b"time"):
                    waited[window_of(began)].append(time.time() - float(task.payload[4:].partition(b" ")[0]))
                fails = task.payload.startswith(b"fail") and task.attempt == 1
                (nack if fails else ack).leases.add(task_id=task.task_id, lease_token=task.lease_token)
            for request in ack, nack:
                if request.leases:
                    client.call(request)
            done[window_of(began)] += len(ack.leases)
    return done, waited


def prepare(cluster: DefaultCluster, per_second: int) -> None:
    """With the default dedup window, the ids of finished tasks would pile up for the first ten minutes."""
    cluster.fila("queue", "create", QUEUE, "--rate-per-group", str(RATE), "--retry-delay", "2s", "--dedup-window", "1m")
    for customer, share in enumerate(shares()):
        if 2 * share * per_second > RATE:
            cluster.fila("group", "update", QUEUE, str(customer), "--rate", str(round(2 * share * per_second)))
    with fila.Client(cluster.servers) as client:
        client.enqueue_many(QUEUE, (fila.NewTask(os.urandom(PADDING), group=n, delay=86_400) for n in range(CUSTOMERS)))


def memory_mib(pid: int) -> float:
    return int(re.findall(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def processor_seconds(pids: list[int]) -> float:
    fields = (pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split() for pid in pids)
    return sum(int(each[11]) + int(each[12]) for each in fields) / os.sysconf("SC_CLK_TCK")


def disk_mib(folder: pathlib.Path) -> float:
    """Files come and go meanwhile."""
    return int(harness.output_of("du", "-sk", folder, check=False).split()[0]) / 1024


def p99_ms(samples: list[float]) -> float:
    return 1000 * sorted(samples)[len(samples) * 99 // 100] if samples else 1000.0 * WINDOW_SECONDS


def measure(cluster: DefaultCluster, seconds: int, per_second: int) -> list[Series]:
    windows = range(seconds // WINDOW_SECONDS)
    nodes = [process.pid for process in cluster.processes.values()]
    memory, disk, used = [], [], [processor_seconds(nodes)]
    with concurrent.futures.ProcessPoolExecutor(3, multiprocessing.get_context("spawn")) as pool:
        began = time.time() + 3
        producer = pool.submit(produce, cluster.servers, began, seconds, per_second)
        workers = [pool.submit(work, cluster.servers, began, seconds) for _ in range(2)]
        for window in windows:
            time.sleep(max(0.0, began + (window + 1) * WINDOW_SECONDS - time.time()))
            memory.append(max(map(memory_mib, nodes)))
            used.append(processor_seconds(nodes))
            disk.append(max(disk_mib(cluster.folder / str(node)) for node in cluster.ids))
        took = producer.result()
        done, waited = zip(*(worker.result() for worker in workers))
    finished = [sum(each[w] for each in done) / WINDOW_SECONDS for w in windows]
    waits = [p99_ms(waited[0][w] + waited[1][w]) for w in windows]
    load = [100 * (after - before) / WINDOW_SECONDS for before, after in itertools.pairwise(used)]
    return [Series("finished tasks per second", finished, 0.95, 2),
            Series("enqueue, p99 in ms", [p99_ms(took[w]) for w in windows], 0, 1.5),
            Series("a small customer's wait, p99 in ms", waits, 0, 1.5),
            Series("all nodes' load, in % of a core", load, 0, 1.15),
            Series("a node's memory in MiB", memory, 0, 1.15),
            Series("a node's disk in MiB", disk, 0, 1.35)]  # the journal comes and goes in files of 64 MiB


def report(all_series: list[Series]) -> bool:
    """Prints the medians of two quarters. Returns whether nothing drifts."""
    print("| | second quarter | last quarter | ratio | highest |\n|---|---|---|---|---|")
    steady = True
    for series in all_series:
        quarter = len(series.values) // 4
        second = statistics.median(series.values[quarter:2 * quarter])
        last = statistics.median(series.values[-quarter:])
        holds = series.least <= last / second <= series.most
        print(f"| {series.title} | {second:,.0f} | {last:,.0f} | {last / second:.2f}{'' if holds else ', **drifts**'} "
              f"| {max(series.values):,.0f} |")
        steady = steady and holds
    return steady


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=600, help="at least 40 (default: %(default)s)")
    parser.add_argument("--per-second", type=int, default=3000, help="new tasks (default: %(default)s)")
    parser.add_argument("--programs", type=pathlib.Path, default=harness.PROGRAMS, help="the folder of filad and fila")
    parser.add_argument("--chart", type=pathlib.Path, default=harness.TOP / "build/service.svg")
    options = parser.parse_args()
    if options.seconds < 4 * WINDOW_SECONDS or options.per_second < CALLS_PER_SECOND:
        parser.error(f"--seconds is at least {4 * WINDOW_SECONDS}, and --per-second at least {CALLS_PER_SECOND}")
    with tempfile.TemporaryDirectory(dir=harness.TOP / "build") as folder:  # on a disk, where a sync costs something
        with DefaultCluster(programs=options.programs, folder=pathlib.Path(folder)) as cluster:
            prepare(cluster, options.per_second)
            all_series = measure(cluster, options.seconds, options.per_second)
    options.chart.write_text(draw({series.title: series.values for series in all_series}, WINDOW_SECONDS))
    print(f"Chart: {options.chart}")
    return 0 if report(all_series) else 1


if __name__ == "__main__":
    sys.exit(main())

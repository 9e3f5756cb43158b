#!/usr/bin/python3
"""Measures how long a busy producer waits when the leader is stopped, killed or frozen. Needs a build.

Each measurement gets three new nodes with default settings. It fails if the producer sees an error, or if the queue
does not end up with exactly the tasks that were confirmed.
"""

import argparse
import concurrent.futures
import pathlib
import signal
import sys
import tempfile

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, wait_until
from workloads.nodes import DefaultCluster
from ratios import with_spread

FAULTS = {"is stopped": signal.SIGTERM, "is killed": signal.SIGKILL, "hangs": signal.SIGSTOP}
SECONDS = 4  # of load; the fault comes after the first


def longest_gap_ms(cluster, fault, per_second):
    def stored():
        return cluster.client.get_queue("bench").ready

    cluster.fila("queue", "create", "bench")
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        bench = pool.submit(cluster.json, "bench", f"--rate={per_second}", f"--messages={SECONDS * per_second}",
                            "--concurrency=1000", "--warm-up=0s")
        wait_until("the load runs", lambda: stored() >= per_second)
        cluster.kill(3, fault)
        figures, = bench.result()
    cluster.kill(3)
    assert stored() == SECONDS * per_second, f"{stored()} tasks are stored after {figures}"
    return figures["longest_gap_ms"]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5, help="default: %(default)s")
    parser.add_argument("--per-second", type=int, default=20_000, help="new tasks (default: %(default)s)")
    options = parser.parse_args()
    if min(options.rounds, options.per_second) < 1:
        parser.error("--rounds and --per-second are at least 1")
    print("| the leader | longest time without a confirmation |\n|---|---|")
    for name, fault in FAULTS.items():
        gaps = []
        for _ in range(options.rounds):
            with (tempfile.TemporaryDirectory(dir=TOP / "build") as folder,  # on a disk, where a sync costs something
                  DefaultCluster(folder=pathlib.Path(folder)) as cluster):
                gaps.append(longest_gap_ms(cluster, fault, options.per_second))
        print(f"| {name} | {with_spread(gaps, ' ms')} |", flush=True)


if __name__ == "__main__":
    main()

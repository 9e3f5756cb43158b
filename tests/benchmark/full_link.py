#!/usr/bin/python3
"""Measures what a producer gets of a slow link, and how long a small task for another queue waits meanwhile.

Each measurement gets three new nodes with default settings. The leader sends each task twice, so a link allows half of
its bandwidth. Needs a build, root and iproute2.
"""

import argparse
import concurrent.futures
import os
import sys
import time

sys.path.append(f"{sys.path[0]}/..")

from harness import Skipped
from harness.network import WiredCluster, enter_own_network
from ratios import with_spread
from workloads.nodes import DefaultCluster

SIZES = {"1 KB": 1000, "100 KB": 100_000, "1 MB": 1_000_000}
SECONDS = 10  # that the link needs


class Cluster(DefaultCluster, WiredCluster):
    """Default nodes, each behind a link of its own."""


def measure(mbit, size):
    """Returns the share of the link, the longest wait in seconds, and the number of elections."""
    allowed = mbit * 1_000_000 / 8 / 2
    count = max(1, round(SECONDS * allowed / size))
    with Cluster() as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
        payload = cluster.folder / "payload"
        payload.write_bytes(os.urandom(size))
        cluster.throttle(mbit)
        elections, waits = cluster.elections(), []
        bulk = pool.submit(seconds_for, cluster.fila, "enqueue", "--queue=bulk", "--file", payload, "--count", count)
        while not concurrent.futures.wait([bulk], 0.1).done:
            waits.append(seconds_for(cluster.client.enqueue, "mail", "hello"))
        return count * size / bulk.result() / allowed, max(waits), cluster.elections() - elections


def seconds_for(function, *arguments):
    began = time.monotonic()
    function(*arguments)
    return time.monotonic() - began


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    parser.add_argument("--mbit", type=int, default=100, help="of each link (default: %(default)s)")
    options = parser.parse_args()
    if min(options.rounds, options.mbit) < 1:
        parser.error("--rounds and --mbit are at least 1")
    print("| tasks of | share of what the link allows | longest wait of a small task | elections |\n|---|---|---|---|")
    for name, size in SIZES.items():
        shares, waits, elections = zip(*(measure(options.mbit, size) for _ in range(options.rounds)))
        print(f"| {name} | {with_spread(shares)} | {with_spread(waits, ' s')} | {sum(elections)} |", flush=True)


if __name__ == "__main__":
    enter_own_network()
    try:
        main()
    except Skipped as reason:
        sys.exit(str(reason))

#!/usr/bin/python3
"""Compares `fila work --post` to `fila work --exec curl`, with the same options, on three nodes that it starts.

Both drain a full queue into one Go endpoint, and store its answers. Only --post signs, and has its signatures checked.
"""

import argparse
import statistics
import sys
import time

sys.path.append(f"{sys.path[0]}/..")

from harness import FILA, output_of  # noqa: E402
from workloads.nodes import DefaultCluster  # noqa: E402
from features.post.endpoints import build_receiver, new_secret, program  # noqa: E402

CURL_SHARE = 30  # curl gets this many times fewer tasks, to keep the run short


def tasks_per_second(cluster: DefaultCluster, tasks: int, *flags: str) -> float:
    """Includes the start of the worker, which fails unless every task is acknowledged."""
    cluster.fila("enqueue", text=("x" * 256 + "\n") * tasks)
    began = time.monotonic()
    output_of(FILA, "work", "--count", tasks, *flags, env=cluster.environment)
    seconds = time.monotonic() - began
    assert not cluster.task_ids("default"), "tasks are left"
    return tasks / seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tasks", type=int, default=15_000, help="for --post, per round (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="default: %(default)s")
    options = parser.parse_args()
    secret = new_secret()
    with (DefaultCluster(environment={"FILA_WEBHOOK_SECRET": secret}) as cluster,
          program(secret, build_receiver(cluster.folder)) as url):
        curl = f"exec curl -fsS --noproxy '*' --data-binary @- {url}unsigned"
        for flags, share in (("--parallel 1", 10), ("--parallel 1 --prefetch 200", 2), ("--parallel 32", 1),
                             ("--parallel 32 --prefetch 200", 1)):
            ratios = []
            for _ in range(options.rounds):
                posts, curls = max(1, options.tasks // share), max(1, options.tasks // CURL_SHARE)
                ours = tasks_per_second(cluster, posts, *flags.split(), "--post", url)
                theirs = tasks_per_second(cluster, curls, *flags.split(), "--exec", curl)
                print(f"  --post: {ours:.0f} tasks/s, curl: {theirs:.0f} tasks/s", flush=True)
                ratios.append(ours / theirs)
            print(f"{flags}: {statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f}) times as fast")


if __name__ == "__main__":
    main()

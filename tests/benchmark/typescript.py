#!/usr/bin/python3
"""Watches the memory of a TypeScript process that adds tasks to three new nodes, and works them off. Needs a build."""

import argparse
import shutil
import sys

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, output_of
from workloads.nodes import DefaultCluster


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--memory-tasks", type=int, default=1_000_000, help="default: %(default)s")
    tasks = str(parser.parse_args().memory_tasks)
    with DefaultCluster() as cluster:
        output_of(TOP / "client/typescript/build.sh", cluster.folder)
        program = shutil.copy(TOP / "tests/benchmark/typescript.mjs", cluster.folder)
        environment = cluster.environment | {"FILA_HTTP_SERVERS": ",".join(map(cluster.url, cluster.ids))}
        print("MiB after each tenth:", *output_of("node", program, tasks, env=environment, seconds=1800).split())


if __name__ == "__main__":
    main()

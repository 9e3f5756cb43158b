"""The cluster of tests/benchmark/memory.py."""

import pathlib
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))

from harness import PROGRAMS, cluster, free_ports, wait_until  # noqa: F401


class Cluster(cluster.Cluster):
    def __init__(self):
        super().__init__(programs=PROGRAMS)

    def start(self, node, json_port=0):
        super().start(node, "--json_port", json_port)

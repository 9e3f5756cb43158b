"""Three nodes of a build, and what they use."""

import contextlib
import json
import os
import pathlib
import re
import shutil
import ssl
import time
from typing import Any

from harness import http, need, wait_until
from harness.cluster import caller
from harness.tls import Authority
from workloads.nodes import DefaultCluster

import fila

from . import usage
from .builds import Build

LEADER = 3
METRICS_AGE_SECONDS = 0.52  # a node repeats its metrics for half a second
QUIET_CORES, QUIET_SECONDS, QUIET_LOOKS_MAX = 0.1, 0.06, 200
IDLE_SECONDS = 0.4
ZEROS_BYTES = 200_000  # in a new node, only one thread writes more


class Nodes(DefaultCluster):
    """The rows of one section share them, and whatever they leave in `shared`."""

    client: fila.Client

    def __init__(self, build: Build) -> None:
        super().__init__(programs=build.programs)
        self.build = build
        self.environment["FILA_HTTP_SERVERS"] = ",".join(map(self.url, self.ids))
        self.shared: dict[str, Any] = {}
        self.cleanup = contextlib.ExitStack()
        self.idle_cores = 0.0
        self._fillers: dict[int, pathlib.Path] = {}
        self._seconds_of_killed = 0.0
        self._scraped_at = 0.0

    def __enter__(self) -> "Nodes":
        super().__enter__()
        try:
            self._find_fillers()
            self.wait_quiet()
            self.idle_cores = self._cores_during(IDLE_SECONDS)
        except BaseException:
            self.close()
            raise
        return self

    def close(self) -> None:
        self.cleanup.close()
        super().close()

    def start_all(self) -> "Nodes":
        """If node 2 took over first, node 3 would wait for a minute. So it starts first, or gets a transfer."""
        def leads() -> bool:
            if self.leader() != LEADER:
                self.run("cluster", "transfer", f"--to={LEADER}")
            return self.leader() == LEADER

        for node in reversed(self.ids):
            if not self.runs(node):
                self.start(node)
        self.wait_ready()
        wait_until(f"node {LEADER} leads", leads)
        self.client.close()  # it may know a cluster that is gone
        self.client = fila.Client(self.servers, timeout=60, tls_ca=self.environment.get("FILA_CLIENT_TLS_CA", ""),
                                  token_file=self.environment.get("FILA_CLIENT_TOKEN_FILE", ""))
        return self

    def leader(self) -> int:
        return int(json.loads(self.get(LEADER, "/v1/cluster") or "{}").get("leader_id", 0))

    def crash(self, node: int) -> None:
        """Kills the node. What it has used still counts."""
        self._seconds_of_killed += self._seconds_of(self.processes[node].pid)
        self.kill(node)

    def wipe(self, *ids: int) -> None:
        for node in ids:
            self.crash(node)
            shutil.rmtree(self.folder / str(node))

    def seconds(self) -> float:
        """The processor time of all nodes."""
        return self._seconds_of_killed + sum(map(self._seconds_of, self._pids()))

    def bytes_written(self) -> dict[int, int]:
        return {pid: usage.bytes_written(usage.folder_of(pid))
                - (usage.bytes_written(self._fillers[pid]) if pid in self._fillers else 0) for pid in self._pids()}

    def log_counts(self) -> tuple[float, float]:
        """The leader's log entries, and the calls in them."""
        time.sleep(max(0, self._scraped_at + METRICS_AGE_SECONDS - time.monotonic()))
        text = self.get(LEADER, "/metrics")
        self._scraped_at = time.monotonic()
        found = dict(re.findall(r"(?m)^fila_batch_calls_(count|sum) (\S+)", text))
        return float(found["count"]), float(found["sum"])

    def wait_quiet(self) -> None:
        """Waits for the work that a load leaves behind, such as compactions."""
        for _ in range(QUIET_LOOKS_MAX):
            if self._cores_during(QUIET_SECONDS) < QUIET_CORES:
                return

    def _cores_during(self, seconds: float) -> float:
        before, began = self.seconds(), time.monotonic()
        time.sleep(seconds)
        return (self.seconds() - before) / (time.monotonic() - began)

    def _pids(self) -> list[int]:
        return [self.processes[node].pid for node in self.ids if self.runs(node)]

    def _seconds_of(self, pid: int) -> float:
        return usage.seconds_of(pid) - (usage.seconds_of_thread(self._fillers[pid]) if pid in self._fillers else 0)

    def _find_fillers(self) -> None:
        """A node fills its next journal file with zeros, far ahead of its load. That thread does not count."""
        def filler_of(pid: int) -> pathlib.Path | None:
            busiest = max((thread for thread in usage.threads_of(pid) if thread.name != str(pid)),
                          key=usage.bytes_written)
            return busiest if usage.bytes_written(busiest) > ZEROS_BYTES else None

        self.client.enqueue("warm-up", "")
        for pid in self._pids():
            self._fillers[pid] = wait_until("a node writes zeros", lambda: filler_of(pid))


class SecureNodes(Nodes):
    """With TLS for clients and between the nodes, and a token."""

    def __init__(self, build: Build) -> None:
        need("openssl")
        super().__init__(build)
        authority, token = Authority(self.folder / "authority"), os.urandom(32).hex()
        self._certificates = {node: authority.issue() for node in self.ids}
        self._context = ssl.create_default_context(cadata=authority.pem())
        self.environment["FILA_CLIENT_TLS_CA"] = str(authority.folder / "ca.pem")
        self.guard(token, caller("sweep", token, enqueue=["*"], dequeue=["*"], admin=["*"]))

    def url(self, node: int = 1) -> str:
        return str(super().url(node)).replace("http:", "https:")

    def get(self, node: int, path: str) -> str:
        with contextlib.suppress(OSError):
            return str(http(self.url(node) + path, token=self.token, context=self._context)[1])
        return ""

    def _base_flags(self, node: int) -> list[object]:
        certificate, key = self._certificates[node]
        return [*super()._base_flags(node), "--tls_cert", certificate, "--tls_key", key, "--peer_tls_cert", certificate,
                "--peer_tls_key", key, "--peer_tls_ca", self.environment["FILA_CLIENT_TLS_CA"]]

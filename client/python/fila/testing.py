"""Real nodes for your tests, on free ports of this machine. It needs the program filad.

    @pytest.fixture
    def cluster():
        with fila.testing.Cluster() as cluster:
            yield cluster

With unittest, write `self.cluster = fila.testing.Cluster()` and `self.addCleanup(self.cluster.close)`.
"""

from __future__ import annotations

import atexit
import contextlib
import os
import random
import shutil
import socket
import subprocess
import tempfile
import time
from typing import Any, Callable, Dict, List, Optional, Sequence, Union

from fila import _clock, _hooked, _waiting
from fila._worker import Worker, worker_of
from fila.client import Client
from fila.errors import NotFound, Unavailable
from fila.hooks import Hook
from fila.v1 import admin_pb2, cluster_pb2

PATIENCE_SECONDS = 120.0
STARTS_MOST = 5  # another program can take a port between our check and the node's start
PORTS = range(20000, 32000)  # below those that the kernel gives to outgoing connections


class Cluster:
    """Starts the nodes, numbered from 1, and returns when one leads. close() ends them and deletes their data; so does
    the end of a `with` block or of the program. The attribute `client` is a fila.Client for them.

    filad: the program; by default $FILAD, that of the release archive that this package is in, or `filad` in $PATH
    flags: for every node, such as ["--max_attempts", "3"]
    """

    def __init__(self, nodes: int = 1, *, filad: Union[str, "os.PathLike[str]", None] = None,
                 flags: Sequence[str] = ()) -> None:
        if nodes not in (1, 3, 5):
            raise ValueError(f"nodes must be 1, 3 or 5, not {nodes!r}")
        if isinstance(flags, str):
            raise TypeError("flags must be a list of words, not a str")
        self._command = [_find(filad), *flags]
        self._nodes = range(1, nodes + 1)
        self._owner = os.getpid()
        self._processes: Dict[int, "subprocess.Popen[bytes]"] = {}
        self._begin()

    @property
    def servers(self) -> str:
        """The addresses of all nodes, for fila.Client or FILA_SERVERS."""
        return ",".join(map(self._address, self._nodes))

    def url(self, node: int = 1) -> str:
        """The URL of the node's web page and HTTP API."""
        return f"http://127.0.0.1:{self._http_ports[node]}"

    def leader(self) -> int:
        """Waits until a node leads, and returns its number."""
        until = _clock.now() + PATIENCE_SECONDS
        while _clock.now() < until:
            leaders = [node for node in self._processes if self._leads(node)]
            if len(leaders) == 1:
                return leaders[0]
            time.sleep(0.02)
        raise TimeoutError(f"no node leads after {PATIENCE_SECONDS:g} s; these run: {sorted(self._processes)}")

    def run_tasks(self, *workers: Callable[..., object], delayed: bool = False, hooks: Sequence[Hook] = ()) -> int:
        """Runs the ready tasks of these workers in the calling thread, one at a time, and also those that they add.
        Returns how many have run. A handler's exception ends the call and reaches the test; so do Retry, Later and
        Reject. That task then waits for a day, unless it is a dead letter. A task that exceeds its time limit
        runs to its end, and the call then raises TimeoutError. A queue's rate holds, so it can leave tasks behind.

        delayed: first make the delayed tasks ready, and those that wait for another attempt
        hooks: as for fila.Client, around these workers
        """
        found = [*(_hooked.worker(_hooked.checked(hooks), worker_of(each)) for each in workers), *self._own_workers()]
        if not found:
            raise TypeError("run_tasks() takes functions that are decorated with @fila.worker(QUEUE)")
        for worker in found if delayed else ():
            _waiting.end_delays(self.client, worker.queue)
        return _waiting.run_ready(self.client, found)

    def clear(self) -> None:
        """Deletes all schedules and sets, and all queues with their tasks and settings. For tests that share nodes."""
        for schedule in self.client.list_schedules():
            self.client.delete_schedule(schedule.name)
        for each in self.client.list_sets():
            self.client.delete_set(each.name)
        while queues := self.client.call(admin_pb2.ListQueuesRequest()).queues:
            for queue in queues:
                with contextlib.suppress(NotFound):  # a temporary one has deleted itself
                    self.client.call(admin_pb2.DeleteQueueRequest(queue=queue.queue, force=True))

    def kill(self, node: int) -> None:
        """Ends a node with SIGKILL. It keeps its data."""
        if node not in self._processes:
            raise ValueError(f"node {node!r} does not run")
        process = self._processes.pop(node)
        process.kill()
        process.wait()

    def restart(self, node: int) -> None:
        """Starts a node that was killed."""
        if node not in self._nodes or node in self._processes:
            raise ValueError(f"node {node!r} was not killed")
        # As variables, so that flags can override them. Those of the caller are meant for another cluster.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("FILA_")}
        environment.update(FILA_JSON_PORT="0", FILA_MIN_FREE_DISK="0B")
        self._start(node, [*self._command, *self._place(node)], environment)

    def close(self) -> None:
        """Ends the nodes and deletes their data. Can be repeated."""
        if os.getpid() != self._owner:  # a forked child is ending
            return
        atexit.unregister(self.close)
        self.client.close()
        for node in list(self._processes):
            self.kill(node)
        shutil.rmtree(self._folder, ignore_errors=True)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _own_workers(self) -> List[Worker]:
        return []

    def _begin(self) -> None:
        for starts_left in reversed(range(STARTS_MOST)):
            ports = _free_ports(2 * len(self._nodes))
            self._prepare(ports, ports[::-1])
            try:
                for node in self._nodes:
                    self.restart(node)
                self.leader()
                return
            except BaseException as error:
                self.close()
                if not (starts_left and "in use" in str(error)):
                    raise

    def _prepare(self, ports: Sequence[int], http_ports: Sequence[int], folder: Optional[str] = None) -> None:
        self._ports = dict(zip(self._nodes, ports))
        self._http_ports = dict(zip(self._nodes, http_ports))
        self.client = _plain_client(self.servers, PATIENCE_SECONDS)
        self._folder = folder or tempfile.mkdtemp(prefix="fila-testing-")
        atexit.register(self.close)

    def _place(self, node: int) -> List[str]:
        """The flags that make a node a member of this cluster."""
        peers = ",".join(f"{self._address(other)}:{other}" for other in self._nodes if other != node)
        return ["--id", str(node), "--port", str(self._ports[node]), "--peers", peers,
                "--http_port", str(self._http_ports[node]), "--data_dir", os.path.join(self._folder, str(node))]

    def _start(self, node: int, command: List[str], environment: Dict[str, str]) -> "subprocess.Popen[bytes]":
        with open(self._log(node), "ab") as log:
            self._processes[node] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                     env=environment)
        return self._processes[node]

    def _address(self, node: int) -> str:
        return f"127.0.0.1:{self._ports[node]}"

    def _log(self, node: int) -> str:
        return os.path.join(self._folder, f"{node}.log")

    def _leads(self, node: int) -> bool:
        """Waits until the node answers, so that a node that can't start is noticed."""
        until = _clock.now() + PATIENCE_SECONDS
        while self._processes[node].poll() is None:
            if _clock.now() > until:
                raise TimeoutError(f"node {node} does not answer after {PATIENCE_SECONDS:g} s")
            with contextlib.suppress(Unavailable), _plain_client(self._address(node), 0.9) as client:
                status = client.call(cluster_pb2.GetClusterStatusRequest())
                return bool(status.node_id == status.leader_id == node)
        with open(self._log(node), errors="replace") as log:
            last_words = "".join(log.readlines()[-5:]).strip()
        raise RuntimeError(f"node {node} has ended with code {self._processes[node].returncode}: {last_words}")


class DjangoCluster(Cluster):
    """A Cluster that Django's tasks go to until it is closed, through each backend in TASKS that is Fila's. Its
    run_tasks() also runs those, with the backend's HOOKS, so it needs no arguments."""

    _override: Any = None

    def close(self) -> None:
        """Afterwards, tasks go where the settings say."""
        override, self._override = self._override, None
        if override:
            from fila.django import _testing
            _testing.restore(override)
        super().close()

    def _begin(self) -> None:
        from fila.django import _testing  # late, because other tests need no Django
        _testing.check_settings()
        super()._begin()
        self._override = _testing.redirect(self.servers)

    def _own_workers(self) -> List[Worker]:
        from fila.django import _testing
        return _testing.workers()


def _plain_client(servers: str, timeout: float) -> Client:
    """Ignores the certificates and the token that the environment names."""
    return Client(servers, timeout=timeout, tls_ca="", tls_cert="", tls_key="", token_file="")


def _filad_of_archive() -> Optional[str]:
    """The release archive has this file as python/fila/testing.py."""
    top = os.path.realpath(os.path.join(__file__, "../../.."))
    is_archive = os.path.isfile(os.path.join(top, "run-local.sh"))
    return shutil.which(os.path.join(top, "bin/filad")) if is_archive else None


def _find(filad: Union[str, "os.PathLike[str]", None]) -> str:
    wanted = os.fspath(filad or os.environ.get("FILAD") or _filad_of_archive() or "filad")
    found = shutil.which(wanted)
    if found is None:
        raise FileNotFoundError(f"fila.testing can't find the program {wanted}. Install Fila's server, or set FILAD to "
                                "the path of filad: bin/filad in the release archive, or build/release/bin/filad, "
                                "which ./run-local.sh builds in a clone")
    return os.path.abspath(found)


def _free_ports(count: int) -> List[int]:
    ports: List[int] = []
    for port in random.SystemRandom().sample(PORTS, 1000):  # tests often seed the usual generator
        with contextlib.suppress(OSError), socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
            ports.append(port)
        if len(ports) == count:
            return ports
    raise OSError(f"127.0.0.1 has no free ports from {PORTS[0]} to {PORTS[-1]}")

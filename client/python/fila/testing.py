"""Real nodes for your tests, on free ports of this machine. It needs the program filad, or Docker.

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
import sys
import tempfile
import time
from dataclasses import dataclass, field
from datetime import timezone
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple, Union

from fila._base import _clock
from fila._calls import _enqueue_hooks
from fila._fixtures import _node_process, _waiting_tasks
from fila._work import _handler_hooks
from fila._worker import Worker, worker_of
from fila.client import Client
from fila.errors import NotFound, Unavailable
from fila.hooks import Hook
from fila.tasks import NewTask, _Body
from fila.v1 import admin_pb2, cluster_pb2

PATIENCE_SECONDS = _node_process.PATIENCE_SECONDS
STARTS_MOST = 5  # another program can take a port between our check and the node's start
PORTS = range(20000, 32000)  # below those that the kernel gives to outgoing connections
IDS_IN_DOCKER = range(1000, 1_000_000)  # a random one shows that the node at Docker's port is ours


@dataclass(frozen=True)
class EnqueuedTask(NewTask, _Body):
    """A task in a queue. `text` and `json()` decode its payload. While it is delayed, it has both `at` and `delay`,
    which counts from its enqueue. It has no max_delay and no trace context."""

    payload: bytes = field()  # as enqueued


class Cluster:
    """Starts the nodes, numbered from 1, and returns when one leads. close() ends them and deletes their data; so does
    the end of a `with` block or of the program, even by SIGKILL. The attribute `client` is a fila.Client for them.
    Without a filad, it runs one node in Docker.

    filad: the program; by default $FILAD, that of the release archive that this package is in, or `filad` in $PATH
    flags: for every node, such as ["--max_attempts", "3"]
    image: use Docker with this image, even if there is a filad; by default $FILA_IMAGE, or `fila`. It is never pulled
    """

    def __init__(self, nodes: int = 1, *, filad: Union[str, "os.PathLike[str]", None] = None,
                 flags: Sequence[str] = (), image: Optional[str] = None) -> None:
        if nodes not in (1, 3, 5):
            raise ValueError(f"nodes must be 1, 3 or 5, not {nodes!r}")
        if isinstance(flags, str):
            raise TypeError("flags must be a list of words, not a str")
        program, self._image = _choose(filad, image)
        if nodes > 1:
            self._need_filad(f"a cluster of {nodes} nodes")
        self._command = [program, *flags]
        self._nodes = range(1, nodes + 1)
        self._owner = os.getpid()
        self._processes: Dict[int, _node_process.Process] = {}
        self._id_in_docker = 0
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

    def enqueued(self, queue: str) -> List[EnqueuedTask]:
        """The queue's ready, delayed and running tasks, in the order in which they were added. It changes nothing."""
        self._check_running()
        _waiting_tasks.send_held()
        return [_enqueued_task(listed) for listed in _waiting_tasks.unfinished(self.client, queue)]

    def run_tasks(self, *workers: Callable[..., object], delayed: bool = False, hooks: Sequence[Hook] = ()) -> int:
        """Runs the ready tasks of these workers in the calling thread, one at a time, and also those that they add.
        Returns how many have run. A handler's exception ends the call and reaches the test; so do Retry, Later and
        Reject. That task then waits for a day, unless it is a dead letter. A task that exceeds its time limit
        runs to its end, and the call then raises TimeoutError. A queue's rate holds, so it can leave tasks behind.

        delayed: first make the delayed tasks ready, and those that wait for another attempt
        hooks: as for fila.Client, around these workers
        """
        found = [*(_handler_hooks.worker(_enqueue_hooks.checked(hooks), worker_of(each)) for each in workers),
                 *self._own_workers()]
        if not found:
            raise TypeError("run_tasks() takes functions that are decorated with @fila.worker(QUEUE)")
        self._check_running()
        for worker in found if delayed else ():
            _waiting_tasks.end_delays(self.client, worker.queue)
        return _waiting_tasks.run_ready(self.client, found)

    def clear(self) -> None:
        """Deletes all schedules and sets, and all queues with their tasks and settings. For tests that share nodes."""
        self._check_running()
        _waiting_tasks.send_held()
        for schedule in self.client.list_schedules():
            self.client.delete_schedule(schedule.name)
        for each in self.client.list_sets():
            self.client.delete_set(each.name)
        while queues := self.client.call(admin_pb2.ListQueuesRequest()).queues:
            for queue in queues:
                with contextlib.suppress(NotFound):  # a temporary one has deleted itself
                    self.client.call(admin_pb2.DeleteQueueRequest(queue=queue.queue, force=True))

    def kill(self, node: int) -> None:
        """Ends a node with SIGKILL. It keeps its data. Not with Docker."""
        self._need_filad("kill()")
        if node not in self._processes:
            raise ValueError(f"node {node!r} does not run")
        self._processes.pop(node).end()

    def restart(self, node: int) -> None:
        """Starts a node that was killed. Not with Docker."""
        self._need_filad("restart()")
        if node not in self._nodes or node in self._processes:
            raise ValueError(f"node {node!r} was not killed")
        self._processes[node] = _node_process.start_here([*self._command, *self._place(node)], self._folder)

    def close(self) -> None:
        """Ends the nodes and deletes their data. Can be repeated."""
        if os.getpid() != self._owner:  # a forked child is ending
            return
        atexit.unregister(self.close)
        self._closed = True
        self.client.close()
        self._end_nodes()
        shutil.rmtree(self._folder, ignore_errors=True)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _own_workers(self) -> List[Worker]:
        return []

    def _begin(self) -> None:
        for starts_left in reversed(range(STARTS_MOST)):
            ports = self._start_in_docker() if self._image else _free_ports(2 * len(self._nodes))
            self._prepare(ports, ports[::-1])
            try:
                for node in () if self._image else self._nodes:
                    self.restart(node)
                self.leader()
                return
            except BaseException as error:
                self.close()
                if not (starts_left and "in use" in str(error)):
                    raise

    def _start_in_docker(self) -> List[int]:
        self._id_in_docker = random.SystemRandom().choice(IDS_IN_DOCKER)
        command = [*self._command, "--id", str(self._id_in_docker)]
        self._processes[1], ports = _node_process.start_in_docker(command, self._image)
        return ports

    def _end_nodes(self) -> None:
        while self._processes:
            self._processes.popitem()[1].end()

    def _need_filad(self, what: str) -> None:
        if self._image:
            raise FileNotFoundError(f"{what} needs the program filad on this machine; set FILAD to its path. "
                                    "In Docker, fila.testing runs one node, which can't be restarted")

    def _check_running(self) -> None:
        """Only spares a long wait. It is the cluster's id that keeps the client from a port's next owner."""
        codes = [process.poll() for process in list(self._processes.values())]
        may_answer = None in codes if codes else not self._closed  # another thread may restart a killed node
        if os.getpid() == self._owner and not may_answer:
            raise RuntimeError("no node of this test cluster runs")

    def _prepare(self, ports: Sequence[int], http_ports: Sequence[int], folder: Optional[str] = None) -> None:
        self._ports = dict(zip(self._nodes, ports))
        self._http_ports = dict(zip(self._nodes, http_ports))
        self.client = _plain_client(self.servers, PATIENCE_SECONDS)
        self._folder = folder or ("" if self._image else tempfile.mkdtemp(prefix="fila-testing-"))
        self._closed = False
        atexit.register(self.close)

    def _place(self, node: int) -> List[str]:
        """The flags that make a node a member of this cluster."""
        peers = ",".join(f"{self._address(other)}:{other}" for other in self._nodes if other != node)
        return ["--id", str(node), "--port", str(self._ports[node]), "--peers", peers,
                "--http_port", str(self._http_ports[node]), "--data_dir", os.path.join(self._folder, str(node))]

    def _address(self, node: int) -> str:
        return f"127.0.0.1:{self._ports[node]}"

    def _leads(self, node: int) -> bool:
        """Waits until the node answers, so that a node that can't start is noticed. Ties the client to its cluster."""
        process, until = self._processes[node], _clock.now() + PATIENCE_SECONDS
        while process.poll() is None:
            if _clock.now() > until:
                hint = "; Docker must run on this machine" if self._image else ""
                raise TimeoutError(f"node {node} does not answer after {PATIENCE_SECONDS:g} s{hint}")
            if not process.has_its_ports():
                time.sleep(0.01)
                continue
            with contextlib.suppress(Unavailable), _plain_client(self._address(node), 0.9) as client:
                status, route = client.call(cluster_pb2.GetClusterStatusRequest()), self.client._calls._route
                leads = status.node_id == status.leader_id == (self._id_in_docker or node) and process.poll() is None
                if leads and not route.only_cluster:
                    route.only_cluster = status.cluster_id
                return bool(leads)
        raise RuntimeError(f"node {node} has ended with code {process.returncode}: {process.last_words()}")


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


def _enqueued_task(listed: admin_pb2.ListedTask) -> EnqueuedTask:
    task = listed.task
    added, due, expiry = (time.ToDatetime().replace(tzinfo=timezone.utc)
                          for time in (task.enqueue_time, task.due_time, task.expire_time))
    is_delayed = task.state == admin_pb2.TASK_STATE_DELAYED
    return EnqueuedTask(
        listed.payload, task.task_id, dict(listed.headers), priority=task.priority, group=task.group, set=task.set,
        delay=(due - added).total_seconds() if is_delayed else 0.0, at=due if is_delayed else None,
        ttl=(expiry - added).total_seconds() if task.HasField("expire_time") else None,
        time_limit=task.time_limit.ToTimedelta().total_seconds() or None, replace_key=task.replace_key)


def _plain_client(servers: str, timeout: float) -> Client:
    """Ignores the certificates and the token that the environment names."""
    return Client(servers, timeout=timeout, tls_ca="", tls_cert="", tls_key="", token_file="")


def _filad_of_archive() -> Optional[str]:
    """The release archive has this file as python/fila/testing.py."""
    top = os.path.realpath(os.path.join(__file__, "../../.."))
    is_archive = sys.platform == "linux" and os.path.isfile(os.path.join(top, "run-local.sh"))
    return shutil.which(os.path.join(top, "bin/filad")) if is_archive else None


def _choose(filad: Union[str, "os.PathLike[str]", None], image: Optional[str]) -> Tuple[str, str]:
    """The program, and the image that has it; no image if it is on this machine."""
    if filad and image:
        raise ValueError("give filad or image, not both")
    if image:
        return "filad", image
    named = os.fspath(filad or os.environ.get("FILAD") or _filad_of_archive() or "")
    if found := shutil.which(named or "filad"):
        return os.path.abspath(found), ""
    if not named and shutil.which("docker"):
        return "filad", os.environ.get("FILA_IMAGE") or "fila"
    raise FileNotFoundError(f"fila.testing can't find the program {named or 'filad, nor docker. Install Docker'}. "
                            "On Linux, you can install Fila's server, or set FILAD to the path of filad: bin/filad in "
                            "the release archive, or build/release/bin/filad, which ./run-local.sh builds in a clone")


def _free_ports(count: int) -> List[int]:
    ports: List[int] = []
    for port in random.SystemRandom().sample(PORTS, 1000):  # tests often seed the usual generator
        with contextlib.suppress(OSError), socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
            ports.append(port)
        if len(ports) == count:
            return ports
    raise OSError(f"127.0.0.1 has no free ports from {PORTS[0]} to {PORTS[-1]}")

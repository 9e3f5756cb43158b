"""The sandbox's producer and workers. They reach each node directly, whatever happens to the links between nodes."""

import contextlib
import subprocess
import threading
import time
import uuid

from children import Children
from nodes import NO_ANSWER, Cluster, Node
from proxy import in_background
from tally import QUEUE, TASKS, Tally

UNCONFIRMED_MAX = 100
WAITING_MAX = 900
STEADY_SECONDS = 1
RETRY_SECONDS = 0.05
LEADER_SECONDS = 1  # then the producer looks for the leader again
CHOSEN_NODE_SECONDS = 35  # a node keeps a call for 30 s while there is no leader
WORKERS_MAX = 8
LEASE = "5s"
WORKS = 'echo "began $FILA_TASK_ID"; sleep 0.2; echo "finished $FILA_TASK_ID"'
HANGS = 'echo "began $FILA_TASK_ID"; while kill -0 $PPID; do sleep 0.1; done'


class TooMany(Exception):
    """Says of what."""


class Producer:
    """Sends each task until it has a receipt. The task's id makes that safe. Thread-safe."""

    def __init__(self, cluster: Cluster, tally: Tally) -> None:
        self._cluster, self._tally = cluster, tally
        self.steady = False

    def send(self, count: int, through: Node | None = None) -> list[str]:
        """Returns the tasks' ids at once. They go to the leader, unless `through` is given and not down."""
        counts = self._tally.counts()
        if counts["unconfirmed"] + count > UNCONFIRMED_MAX:
            raise TooMany("unconfirmed")
        if counts["waiting"] + counts["unconfirmed"] + count > WAITING_MAX:
            raise TooMany("waiting")
        tasks = [self._tally.new_task() for _ in range(count)]
        for task in tasks:
            in_background(self._insist, task, through)
        return tasks

    def send_steadily(self) -> None:
        """Sends tasks while `steady` is true. Never returns."""
        while True:
            time.sleep(STEADY_SECONDS)
            if self.steady:
                with contextlib.suppress(TooMany):
                    self.send(1)

    def _insist(self, task: str, through: Node | None) -> None:
        request = {"task_id": task, "request_id": uuid.uuid4().hex, "payload_text": task}
        while True:
            node = through if through and through.state != "down" else self._cluster.leader
            seconds = CHOSEN_NODE_SECONDS if node is through else LEADER_SECONDS
            with contextlib.suppress(*NO_ANSWER):
                if node and "receipt" in node.call(TASKS, request, seconds):
                    return self._tally.confirm(task)
            time.sleep(RETRY_SECONDS)


class Workers:
    """Processes of `fila work`, whose commands tell the tally what they do. Thread-safe."""

    def __init__(self, children: Children, fila: str, cluster: Cluster, tally: Tally) -> None:
        self._children, self._fila, self._tally = children, fila, tally
        self._servers = ",".join(node.address for node in cluster.nodes.values())
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[bytes]] = set()
        self._started = 0

    @property
    def count(self) -> int:
        return len(self._running)

    def start(self, command: str) -> None:
        """A worker whose command HANGS is killed as soon as it has a task."""
        with self._lock, (self._children.folder / "workers.log").open("ab") as log:
            if len(self._running) >= WORKERS_MAX:
                raise TooMany("workers")
            self._started += 1
            worker = self._children.start(
                self._fila, "--server", self._servers, "work", "--queue", QUEUE, "--id", f"worker-{self._started}",
                "--count", 0, "--lease", LEASE, "--grace", "1s", "--exec", command, stdout=subprocess.PIPE, stderr=log)
            self._running.add(worker)
        in_background(self._listen, worker, command)

    def stop(self) -> None:
        """Each finishes its task first."""
        with self._lock:
            for worker in self._running:
                worker.terminate()

    def kill(self) -> None:
        with self._lock:
            for worker in self._running:
                worker.kill()

    def _listen(self, worker: "subprocess.Popen[bytes]", command: str) -> None:
        with worker:
            for line in worker.stdout or ():
                did, _, task = line.decode(errors="replace").strip().partition(" ")
                if did == "finished":
                    self._tally.finish(task)
                elif did == "began":
                    self._tally.begin(task)
                    if command == HANGS:
                        worker.kill()
                        break
        with self._lock:
            self._running.remove(worker)

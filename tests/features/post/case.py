"""The node and the base class of the tests of `fila work --post`. Import setUpModule along with it."""

import base64
import subprocess
import unittest
from typing import Any

from endpoints import Endpoint, Step
from harness import FILA, PATIENCE_SECONDS
from harness.cluster import Cluster

cluster = Cluster((1,))


def setUpModule() -> None:
    unittest.enterModuleContext(cluster)


class Case(unittest.TestCase):
    """Each test has its own queue and folder."""

    def setUp(self) -> None:
        self.queue = self._testMethodName
        self.folder = cluster.folder / self.queue
        self.folder.mkdir()

    def file(self, name: str, text: str, encoding: str = "utf-8") -> str:
        (self.folder / name).write_bytes(text.encode(encoding))
        return str(self.folder / name)

    def serve(self, *steps: Step, **options: Any) -> Endpoint:
        return self.enterContext(Endpoint(*steps, **options))

    def add(self, payload: bytes = b"x", **fields: Any) -> str:
        task = {"payload": base64.b64encode(payload).decode(), **fields}
        return cluster.call(f"queues/{self.queue}/tasks", task)["receipt"]["task_id"]

    def task(self, task_id: str) -> dict[str, Any]:
        return cluster.call(f"queues/{self.queue}/tasks/{task_id}")["task"]

    def result(self, task_id: str) -> bytes:
        end = cluster.call(f"queues/{self.queue}/tasks:wait", {"task_id": task_id, "wait": "60s"})
        self.assertEqual(end["end"], "TASK_END_DONE")
        return base64.b64decode(end["result"])

    def fill(self, count: int, attempts: int, payload: str = "x") -> None:
        """Adds tasks to a queue that allows this many attempts."""
        cluster.fila("queue", "create", self.queue, "--max-attempts", attempts)
        cluster.fila("enqueue", "--queue", self.queue, "--count", count, payload)

    def counts(self) -> tuple[int, int]:
        """The tasks that can still be delivered, and the dead letters."""
        stats = cluster.call(f"queues/{self.queue}")
        return sum(int(stats[state]) for state in ("ready", "leased", "delayed")), int(stats["dead"])

    def start(self, url: str, *flags: str, count: int = 1, **environment: str) -> subprocess.Popen:
        with open(self.folder / "output", "w") as output:
            worker = self.enterContext(subprocess.Popen(
                [FILA, "work", "--queue", self.queue, "--count", str(count), "--post", url, *flags],
                env=cluster.environment | environment, stdout=output, stderr=output))
        self.addCleanup(worker.kill)
        return worker

    def output(self) -> str:
        return (self.folder / "output").read_text()

    def ends(self, worker: subprocess.Popen, code: int) -> str:
        self.assertEqual(worker.wait(PATIENCE_SECONDS), code, self.output())
        return self.output()

    def work(self, url: str, *flags: str, code: int = 0, **options: Any) -> str:
        return self.ends(self.start(url, "--wait", "60s", *flags, **options), code)

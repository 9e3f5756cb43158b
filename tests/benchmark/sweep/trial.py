"""One measurement of one row: its processes, its queues and its stopwatch."""

import concurrent.futures
import contextlib
import dataclasses
import json
import os
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from fila.v1 import admin_pb2

from . import usage
from .job import PAYLOAD_BYTES, Job, Op, in_batches
from .nodes import LEADER, Nodes

Process = subprocess.Popen[str]


class Sizes(NamedTuple):
    scale: float = 1  # for the number of tasks
    payload_bytes: int = PAYLOAD_BYTES  # for the rows that name no size


class Figures(NamedTuple):
    """Costs are per task. run.py explains them."""

    per_second: float
    client_us: float
    nodes_us: float
    entries: float
    calls: float
    kb: float
    median_ms: float | None = None


def _kill_with_children(process: Process) -> None:
    if process.returncode is None:  # otherwise its id may be another's by now
        os.killpg(process.pid, signal.SIGKILL)


class Trial(contextlib.ExitStack):
    """Only what happens within timed() counts. The end of its `with` kills its processes."""

    figures: Figures

    def __init__(self, nodes: Nodes, sizes: Sizes) -> None:
        super().__init__()
        self.nodes, self._sizes = nodes, sizes
        self.queue = f"sweep-{os.urandom(3).hex()}"
        self.next_queue = f"{self.queue}-next"
        self.environment = nodes.environment | nodes.build.environment | {"SWEEP_QUEUE": self.queue}
        self.clients: list[int] = []  # the running processes whose time counts as the client's
        self.count = 0  # timed() divides by it, so a row can correct it meanwhile
        self._seconds_of_commands = 0.0
        self._waits_ms: list[float] = []
        self._errors = self.enter_context((nodes.folder / "clients.txt").open("w"))

    def scaled(self, count: int) -> int:
        return max(1, int(count * self._sizes.scale))

    def sized(self, size: int) -> int:
        return self._sizes.payload_bytes if size == PAYLOAD_BYTES else size

    def last_words(self) -> str:
        return str((self.nodes.folder / "clients.txt").read_text(errors="replace")[-1500:])

    def spawn(self, *command: object, **streams: Any) -> Process:
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": self._errors} | streams
        process = self.enter_context(subprocess.Popen(list(map(str, command)), env=self.environment, text=True,
                                                      cwd=self.nodes.folder, start_new_session=True, **streams))
        self.callback(_kill_with_children, process)
        return process

    def run(self, *command: object, **streams: Any) -> None:
        process = self.spawn(*command, **streams)
        _, status, used = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self._seconds_of_commands += used.ru_utime + used.ru_stime
        assert process.returncode == 0, f"{command[0]} ended with {process.returncode}"

    def fila(self, *arguments: object, **streams: Any) -> None:
        self.run(self.nodes.programs / "fila", *arguments, **streams)

    def connect(self, job: Job) -> Process:
        """Starts a driver, and returns when it is ready."""
        addresses = {"http": self.nodes.url(LEADER), "legacy": f"127.0.0.1:{self.nodes.json_port(LEADER)}"}
        job = dataclasses.replace(job, queue=job.queue or self.queue, size=self.sized(job.size),
                                  address=job.address or addresses.get(job.via, self.nodes.address(LEADER)),
                                  ca=self.environment.get("FILA_CLIENT_TLS_CA", ""), token=self.nodes.token or "")
        driver = self.spawn(*self.nodes.build.driver(job.via), json.dumps(dataclasses.asdict(job)),
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert driver.stdout and driver.stdout.readline() == "ready\n", "the driver did not start"
        return driver

    def finish(self, driver: Process) -> None:
        """Lets a driver do its job."""
        print(file=driver.stdin, flush=True)
        assert driver.stdout and (line := driver.stdout.readline()), "the driver has failed"
        self._waits_ms = json.loads(line)

    def prepare(self, op: Op, n: int, size: int = PAYLOAD_BYTES, **fields: Any) -> None:
        """Adds or drains tasks in the quickest way."""
        self.finish(self.connect(Job("grpc", op, n, **in_batches(self.sized(size)), **fields)))

    def drive(self, job: Job) -> None:
        """Times a driver."""
        driver = self.connect(job)
        self.clients.append(driver.pid)
        with self.timed(job.n):
            self.finish(driver)

    @contextlib.contextmanager
    def timed(self, count: int, *, has_log: bool = True, gets_quiet: bool = True) -> Iterator[None]:
        """Restarted nodes have no counts of the log, and nodes under a steady load never get quiet."""
        nodes = self.nodes
        wait_quiet = nodes.wait_quiet if gets_quiet else lambda: None
        log_counts = nodes.log_counts if has_log else lambda: (0.0, 0.0)
        wait_quiet()
        self.count, self._waits_ms, log_before = count, [], log_counts()
        client_before, written_before, nodes_before = self._client_seconds(), nodes.bytes_written(), nodes.seconds()
        began = time.monotonic()
        yield
        took, client = time.monotonic() - began, self._client_seconds() - client_before
        wait_quiet()
        busy = max(0, nodes.seconds() - nodes_before - nodes.idle_cores * (time.monotonic() - began))
        written = sum(now - written_before.get(pid, 0) for pid, now in nodes.bytes_written().items())
        entries, calls = (now - before for now, before in zip(log_counts(), log_before))
        count = self.count
        self.figures = Figures(count / took, client * 1e6 / count, busy * 1e6 / count, entries / count, calls / count,
                               written / 1000 / count, statistics.median(self._waits_ms) if self._waits_ms else None)

    def watch(self, condition: Callable[[], object], every_seconds: float = 0.05) -> None:
        """For use within timed(), where the growing pauses of wait_until would blur the time."""
        while not condition():
            time.sleep(every_seconds)

    def unfinished(self, queue: str) -> int:
        found = self.nodes.client.get_queue(queue)
        return int(found.ready + found.leased)

    def delete_queues(self) -> None:
        """Legacy clients can only use the queue `default`."""
        request, names = admin_pb2.ListQueuesRequest(page_size=1000), []
        while True:
            page = self.nodes.client.call(request)
            names += [each.queue for each in page.queues if each.queue.startswith((self.queue, "default"))]
            request.page_token = page.next_page_token
            if not request.page_token:
                break
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(self.nodes.client.call, (admin_pb2.DeleteQueueRequest(queue=name, force=True)
                                                   for name in names)))

    def _client_seconds(self) -> float:
        return self._seconds_of_commands + sum(map(usage.seconds_of_family, self.clients))

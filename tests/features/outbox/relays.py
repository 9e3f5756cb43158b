"""An outbox for a test: a database of its own in a shared PostgreSQL, and the relays that work on it."""

import base64
import contextlib
import datetime
import functools
import itertools
import json
import pathlib
import re
import signal
import subprocess
import unittest
from typing import Any

import psycopg2

from harness import FILA, PATIENCE_SECONDS, output_of, wait_until
from harness.cluster import Cluster
from harness.postgres import Postgres, without_libpq_settings

POSTGRES, NODE = Postgres(), Cluster(ids=(1,))
_numbers = itertools.count()


class Relay:
    def __init__(self, cluster: Cluster, arguments: list[str], environment: dict[str, str]) -> None:
        self._log = cluster.folder / f"relay-{next(_numbers)}.txt"
        with self._log.open("w") as log:
            self.process = subprocess.Popen([FILA, "outbox", "run", *arguments], stdout=log, stderr=log,
                                            env=without_libpq_settings(cluster.environment) | environment)

    def log(self) -> str:
        return self._log.read_text()

    def wait_for(self, words: str) -> None:
        wait_until(f"the relay says {words}", lambda: words in self.log())

    def peak_mib(self) -> float:
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> int:
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(PATIENCE_SECONDS)


class Outbox(contextlib.ExitStack):
    """The end of its `with` kills its relays. With `shared`, it uses the server's own database, as PgBouncer does."""

    def __init__(self, postgres: Postgres, cluster: Cluster, *, shared: bool = False, encoding: str = "UTF8") -> None:
        super().__init__()
        self.cluster, self.name = cluster, "postgres" if shared else f"shop{next(_numbers)}"
        self.url = postgres.url.removesuffix("postgres") + self.name
        if not shared:
            postgres.psql(f"CREATE DATABASE {self.name} TEMPLATE template0 ENCODING '{encoding}'")
        self.sql(output_of(FILA, "outbox", "schema"))

    def transaction(self) -> Any:
        """A cursor whose statements wait for cursor.connection.commit()."""
        return self.enter_context(contextlib.closing(psycopg2.connect(self.url))).cursor()

    def sql(self, statement: str, *values: object) -> list[tuple[Any, ...]]:
        with contextlib.closing(psycopg2.connect(self.url)) as connection:
            connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute(statement, values or None)
            return list(cursor.fetchall()) if cursor.description else []

    def add(self, queue: str, payload: str | None = "", options: object = None) -> None:
        self.sql("INSERT INTO fila_outbox (queue, payload, options) VALUES (%s, %s, %s)", queue, payload,
                 None if options is None else json.dumps(options))

    def fill(self, count: int, queue: str, payload: str = "i", options: str = "NULL") -> None:
        """The arguments are SQL, in which i counts from 0."""
        self.sql(f"INSERT INTO fila_outbox (queue, payload, options) SELECT {queue}, {payload}, ({options})::jsonb "
                 f"FROM generate_series(0, {count - 1}) AS i")

    def relay(self, *flags: str, url: str | None = None, **environment: str) -> Relay:
        """With an empty `url`, it gets no --database."""
        relay = Relay(self.cluster, [*flags, *(["--database", url or self.url] if url != "" else [])], environment)
        self.callback(relay.kill)
        return relay

    def waiting(self) -> int:
        return int(self.sql("SELECT count(*) FROM fila_outbox WHERE error IS NULL")[0][0])

    def drain(self, left: int = 0) -> None:
        wait_until(f"{left} rows wait", lambda: self.waiting() == left)

    def errors(self) -> list[str]:
        return [error for error, in self.sql("SELECT error FROM fila_outbox WHERE error IS NOT NULL ORDER BY id")]

    def status(self, *flags: str) -> Any:
        return self.cluster.json("outbox", "status", "--database", self.url, *flags)[0]

    def waits_for(self, queue: str) -> str:
        return next((one["waits_for"] or "" for one in self.status()["queues"] if one["queue"] == queue), "")

    def take(self, queue: str, count: int) -> list[str]:
        """The payloads of the queue's next tasks, in the order of their delivery."""
        taken: list[str] = []
        while len(taken) < count:
            request = {"max_tasks": min(count - len(taken), 1000), "wait": "1s"}
            tasks = wait_until(f"{queue} delivers more than {len(taken)} tasks",
                               functools.partial(self._dequeue, queue, request))
            self.cluster.call(f"queues/{queue}/tasks:ack",
                              {"leases": [{name: task[name] for name in ("task_id", "lease_token")} for task in tasks]})
            taken += [base64.b64decode(task["payload"]).decode() for task in tasks]
        return taken

    def _dequeue(self, queue: str, request: object) -> Any:
        return self.cluster.call(f"queues/{queue}/tasks:dequeue", request)["tasks"]

    def added(self, queue: str) -> int:
        return int(self.cluster.call(f"queues/{queue}")["added"])


def start_servers() -> None:
    """For setUpModule."""
    unittest.enterModuleContext(POSTGRES)
    unittest.enterModuleContext(NODE)
    # Even a command that misreads its --database must not reach the system's cluster.
    NODE.environment = without_libpq_settings(NODE.environment) | {"PGHOST": "127.0.0.1", "PGPORT": str(POSTGRES.port)}


def numbers(count: int) -> list[str]:
    return [str(number) for number in range(count)]


class Case(unittest.TestCase):
    def setUp(self) -> None:
        self.outbox = self.enterContext(Outbox(POSTGRES, NODE))
        self.queue = self.outbox.name

    def task(self, task_id: str) -> Any:
        return NODE.call(f"queues/{self.queue}/tasks/{task_id}")

    def seconds_until(self, field: str, task_id: str) -> float:
        task = self.task(task_id)["task"]
        return (datetime.datetime.fromisoformat(task[field]) -
                datetime.datetime.fromisoformat(task["enqueue_time"])).total_seconds()

"""Real Celery workers and producers for the Celery tests."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile

from celery import Celery
from harness import PATIENCE_SECONDS, wait_until

import fila.celery  # noqa: F401
from fila._celery.broker import queue_name
from fila.v1 import admin_pb2

HERE = pathlib.Path(__file__).resolve().parent


class Shop:
    """One copy of an application, with a default queue of its own. close() leaves nothing behind."""

    module = "celery_app"

    def __init__(self, url, client, **settings):
        self._folder = tempfile.TemporaryDirectory(prefix="fila-celery-")
        self.folder = pathlib.Path(self._folder.name)
        self.queue = f"Shop@{self.folder.name}"
        self.client = client
        self.settings = {"broker_url": url, "task_default_queue": self.queue, **settings}
        self.app = Celery(set_as_current=False)
        self.app.conf.update(self.settings)
        self._started = []
        (self.folder / "notes").touch()

    def send(self, task, *arguments, **options):
        return self.app.send_task(task, arguments, **options)

    def environment(self):
        """For a program that imports the application."""
        return {**os.environ, "PYTHONPATH": f"{HERE.parent}:{HERE}", "TEST_FOLDER": str(self.folder),
                "TEST_SETTINGS": json.dumps(self.settings)}

    def celery(self, *arguments):
        """Starts the command `celery`."""
        with (self.folder / "log").open("a") as log:
            self._started.append(subprocess.Popen([sys.executable, "-m", "celery", "-A", self.module, *arguments],
                                                  env=self.environment(), cwd=self.folder, stdout=log, stderr=log))
        return self._started[-1]

    def worker(self, *arguments, queues=(), mingle=False):
        """To mingle takes a second."""
        names = ",".join([self.queue, *queues])
        arguments += () if mingle else ("--without-mingle",)
        return self.celery("worker", "--loglevel=INFO", "--concurrency=2", f"--queues={names}", *arguments)

    def log(self):
        return (self.folder / "log").read_text(errors="replace")

    def notes(self, key=None):
        """What the tasks have noted so far, in order."""
        notes = map(json.loads, (self.folder / "notes").read_text().split("\n")[:-1])
        return [note for note in notes if key in (None, note["key"])]

    def wait_for(self, key, count=1):
        self.until(f"{key} has run {count} times", lambda: len(self.notes(key)) >= count)
        return self.notes(key)

    def until(self, what, condition):
        """As wait_until, but a failure shows the log."""
        try:
            return wait_until(what, condition)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log()[-8000:]}") from None

    def let_end(self, key):
        (self.folder / key).touch()

    def stats(self, queue=None):
        return self.client.call(admin_pb2.GetQueueStatsRequest(queue=queue_name(queue or self.queue)))

    def wait_until_empty(self, queue=None):
        """After this, no task of the queue is delivered again."""
        def is_empty():
            stats = self.stats(queue)
            return stats.ready + stats.leased + stats.delayed == 0
        self.until("the queue is empty", is_empty)

    def processes(self, containing=b""):
        """All that the commands have started, even in other process groups."""
        found = []
        for process in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (f"TEST_FOLDER={self.folder}\0".encode() in (process / "environ").read_bytes()
                        and containing in (process / "cmdline").read_bytes()):
                    found.append(int(process.name))
        return found

    def kill(self, containing=b""):
        for process in self.processes(containing):
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)

    def close(self):
        wait_until("all processes have ended", lambda: self.kill() or not self.processes())
        for process in self._started:
            process.wait(PATIENCE_SECONDS)
        self._folder.cleanup()

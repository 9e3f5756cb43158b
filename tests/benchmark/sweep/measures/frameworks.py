"""Rows for Celery and Django, with their own workers."""

import functools
import sys
from typing import Literal

from harness import TOP, Skipped, output_of, wait_until

from fila.v1 import admin_pb2

from ..job import Job
from ..trial import Trial
from . import Row, need_module

Framework = Literal["celery", "django"]

WORKERS = {"celery": ("-A", "sweep.drivers.with_celery", "worker", "--concurrency", "2", "--without-mingle"),
           "django": ("fila_worker", "--concurrency", "16")}


@functools.cache
def _django_folder() -> str:
    try:
        return str(output_of(TOP / "scripts/fetch-packages.sh", "django").strip())
    except AssertionError as error:
        raise Skipped(f"scripts/fetch-packages.sh can't get Django: {error}") from None


def _set_up(trial: Trial, framework: Framework) -> None:
    if framework == "celery":
        need_module("celery", "python3-celery")
        trial.environment["C_FORCE_ROOT"] = "1"
    else:
        trial.environment["PYTHONPATH"] += f":{_django_folder()}"
        trial.environment["DJANGO_SETTINGS_MODULE"] = "sweep.drivers.django_settings"


def _start_worker(trial: Trial, framework: Framework) -> None:
    trial.clients.append(trial.spawn(sys.executable, "-m", framework, *WORKERS[framework]).pid)


def add(name: str, framework: Framework, n: int) -> Row:
    def measure(trial: Trial) -> None:
        _set_up(trial, framework)
        trial.drive(Job(framework, "add", trial.scaled(n)))

    return Row(name, "add", measure)


def work(name: str, framework: Framework, n: int) -> Row:
    """The worker starts on a paused queue, so that its start does not count."""
    def measure(trial: Trial) -> None:
        call, count = trial.nodes.client.call, trial.scaled(n)
        queue = trial.queue if framework == "celery" else f"{trial.queue}-default"
        _set_up(trial, framework)
        trial.finish(trial.connect(Job(framework, "add", count, callers=16)))
        call(admin_pb2.PauseQueueRequest(queue=queue))
        _start_worker(trial, framework)
        wait_until("the worker asks for tasks", lambda: call(admin_pb2.GetQueueStatsRequest(queue=queue)).workers)
        with trial.timed(count):
            call(admin_pb2.ResumeQueueRequest(queue=queue))
            trial.watch(lambda: trial.unfinished(queue) == 0)

    return Row(name, "work", measure)


def celery_call(name: str, n: int) -> Row:
    def measure(trial: Trial) -> None:
        _set_up(trial, "celery")
        trial.environment["SWEEP_BACKEND"] = "rpc://"
        _start_worker(trial, "celery")
        trial.drive(Job("celery", "call", trial.scaled(n)))

    return Row(name, "cycle", measure)

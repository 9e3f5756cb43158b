"""Rows in which a driver calls the nodes."""

import dataclasses
from typing import Any

from harness import wait_until

import fila

from ..job import Job, Op, Via
from ..trial import Trial
from . import Like, Row

NO_RETRY_SOON = {"retry_delay": 3600, "retry_delay_max": 3600}
LIKE: dict[Op, Like] = {"add": "add", "many": "add", "work": "work", "collect": "work", "members": "work"}
CHECK_SECONDS = 10


def drive(name: str, via: Via, op: Op, n: int, settings: dict[str, Any] | None = None, **fields: Any) -> Row:
    """`settings` are the queue's, and `fields` the Job's."""
    planned = Job(via, op, n, **fields)

    def measure(trial: Trial) -> None:
        count = n if op == "wake-up" else trial.scaled(n)  # fewer long handlers would take as long
        if op == "cycle":  # it takes as many tasks from each queue
            count += -count % planned.queues
        job = dataclasses.replace(planned, n=count, queue="default" if via == "legacy" else trial.queue)
        if wanted := (NO_RETRY_SOON if job.verdict in ("fail", "mixed") else {}) | (settings or {}):
            trial.nodes.client.configure_queue(job.queue, **wanted)
        if job.task == "set" and op != "wake-up":
            open_set(trial)
        _fill(trial, job)
        trial.drive(job)
        wait_until("the queues have what the job should leave", lambda: _is_done(trial, job), CHECK_SECONDS)

    return Row(name, LIKE.get(op, "cycle"), measure)


def open_set(trial: Trial) -> None:
    """Opens the set that the task "set" joins."""
    trial.nodes.client.open_set(trial.queue, trial.next_queue)
    trial.callback(trial.nodes.client.delete_set, trial.queue)


def _fill(trial: Trial, job: Job) -> None:
    if job.op in ("work", "members"):
        trial.prepare("add", job.n, job.size, queue=job.queue, task=job.task, groups=job.groups)
    if job.op == "collect":
        trial.nodes.client.enqueue_many(job.queue, [fila.NewTask("", id=str(number)) for number in range(job.n)])
    if job.op in ("collect", "members"):
        trial.prepare("work", job.n, result=100)


def _is_done(trial: Trial, job: Job) -> bool:
    """A driver that leaves out work would look fast. Of many queues, it checks the first."""
    queue = job.queue_names()[0]
    if job.op in ("add", "many"):
        return job.task == "replace" or trial.unfinished(queue) == len(range(0, job.n, job.queues))
    return trial.unfinished(queue) == 0 and (job.verdict != "next" or trial.unfinished(job.next_queue) >= job.n)

"""A Celery application, and its producer."""

import os

import celery

import fila.celery  # noqa: F401  # registers the transport

from ..job import Job, letters
from . import report, share, wait_for_start

app = celery.Celery("shop", broker=f"fila://{os.environ['FILA_SERVERS']}", backend=os.environ.get("SWEEP_BACKEND"))
app.conf.update(task_default_queue=os.environ["SWEEP_QUEUE"], task_acks_late=True)


@app.task(name="echo")
def echo(text: str) -> int:
    return 1


def main(job: Job) -> None:
    payload = letters(job.size)
    if job.op == "call":
        echo.delay("").get()  # waits for the worker
    else:
        echo.apply_async([""], queue=job.next_queue)  # connects
    wait_for_start()
    share(job, lambda _: echo.delay(payload).get() if job.op == "call" else echo.delay(payload))
    report([])

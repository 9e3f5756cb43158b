"""The shop on Celery, with one prefork pool for all queues."""

import os
import sys
import time

import celery
import fila.celery  # noqa: F401
from shop_common import begin, fails, serve

COMMAND, COUNT, *QUEUES = sys.argv[1:]
app = celery.Celery("shop", broker=f"fila://{os.environ['FILA_SERVERS']}")
app.conf.update(task_acks_late=True, worker_proc_alive_timeout=120)  # a busy machine starts processes slowly


def handle(task, job):
    attempt = task.request.retries + 1
    time.sleep(begin(task.request.id, attempt, job))
    if job["reject"]:
        raise celery.exceptions.Reject("the card is invalid")
    if fails(job, attempt):
        raise task.retry(countdown=0.05 * 2 ** attempt)
    for each in job["next"]:
        add(each)


any_job = app.task(handle, name="any_job", bind=True, max_retries=19, lazy=False)
newsletter = app.task(handle, name="newsletter", bind=True, rate_limit="10/s", lazy=False)


def add(job):
    task = newsletter if job["queue"].endswith("news") else any_job
    hurry = {"timeout": job["timeout"], "retry": False} if job["timeout"] else {}
    task.apply_async([job], queue=job["queue"], task_id=job["id"], priority=job["priority"], **hurry)


if COMMAND == "work":
    app.worker_main(["--quiet", "worker", "--concurrency", COUNT, "--queues", ",".join(QUEUES)])
else:
    serve(int(COUNT), add)

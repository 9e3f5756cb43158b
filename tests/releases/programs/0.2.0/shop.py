"""A Celery application written against the broker of release aae15b6. Frozen: never edit it."""

import os
import subprocess
import sys

from celery import Celery

import fila.celery
from fila.v1 import admin_pb2, queue_pb2

app = Celery("shop", broker=f"fila://{os.environ['FILA_SERVERS']}?lease=60")
app.conf.update(task_default_queue="Mail", broker_transport_options={"timeout": 60}, worker_proc_alive_timeout=60)


@app.task(name="double", bind=True)
def double(self, number):
    if self.request.retries == 0:
        raise self.retry(countdown=0.1)
    return 2 * number


@app.task(name="report")
def report(number):
    with fila.Client(timeout=60) as client:
        client.enqueue("celery-results", number)


def main(client):
    (double.s(21) | report.s()).delay()
    report.apply_async([0], countdown=3600, priority=7)
    # A worker of a later version must find the tasks under this name.
    listed = client.call(admin_pb2.ListTasksRequest(queue="mail--07ed6ccf6bf6393d")).tasks
    assert [(one.task.state, one.task.priority) for one in listed] == [
        (admin_pb2.TASK_STATE_READY, 0), (admin_pb2.TASK_STATE_DELAYED, 7)], listed

    command = [sys.executable, "-B", "-m", "celery", "--quiet", "-A", "shop", "worker", "--concurrency=1"]
    with subprocess.Popen(command) as worker:
        try:
            tasks = client.call(queue_pb2.DequeueRequest(queue="celery-results", wait={"seconds": 60})).tasks
        finally:
            worker.terminate()
    assert [task.payload for task in tasks] == [b"42"] and worker.returncode == 0, (tasks, worker.returncode)
    assert app.control.purge() == 1


if __name__ == "__main__":
    with fila.Client(timeout=120) as connected:
        main(connected)

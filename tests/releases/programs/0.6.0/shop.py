"""A Celery application that uses the broker as the release's manual shows."""

import os
import subprocess
import sys

from celery import Celery
from celery.exceptions import TaskRevokedError

import fila.celery
from fila.v1 import admin_pb2

app = Celery("shop", broker=f"fila://{os.environ['FILA_SERVERS']}?lease=60", backend="rpc://")
app.conf.update(broker_transport_options={"timeout": 60, "global_keyprefix": "staging-", "count_requeues": True},
                task_acks_late=True)


@app.task(name="add")
def add(a, b):
    return a + b


def main():
    """No worker runs during the revoke, so only the cluster can remember it."""
    wanted, unwanted = add.delay(2, 3), add.apply_async([1, 1], countdown=3600)
    stats = fila.Client().call(admin_pb2.GetQueueStatsRequest(queue="staging-celery"))
    assert (stats.ready, stats.delayed) == (1, 1), stats
    unwanted.revoke()
    command = [sys.executable, "-B", "-m", "celery", "--quiet", "-A", "shop", "worker", "--pool=threads",
               "--hostname=ana@shop"]
    with subprocess.Popen(command) as worker:
        try:
            assert wanted.get(timeout=120) == 5
            assert isinstance(unwanted.get(timeout=60, propagate=False), TaskRevokedError)
            assert app.control.ping(["ana@shop"], timeout=60) == [{"ana@shop": {"ok": "pong"}}]
        finally:
            worker.terminate()
    assert worker.returncode == 0, worker.returncode


if __name__ == "__main__":
    main()

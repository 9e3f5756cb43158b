"""A Celery application written against the broker of release 0eaba79. Frozen: never edit it."""

import os
import subprocess
import sys

from celery import Celery

import fila.celery
from fila.v1 import admin_pb2

app = Celery("shop", broker=f"fila://{os.environ['FILA_SERVERS']}", backend="rpc://")
app.conf.update(broker_transport_options={"timeout": 60, "global_keyprefix": "staging-"}, worker_proc_alive_timeout=60)


@app.task(name="double")
def double(number):
    return 2 * number


def first_event():
    """The receiver asks the workers for a heartbeat."""
    events = []
    with app.connection() as connection:
        app.events.Receiver(connection, handlers={"*": events.append}).capture(limit=1, timeout=60)
    return events[0]


def main(client):
    result = double.delay(21)
    # A worker of a later version must find the task under this name.
    assert client.call(admin_pb2.GetQueueStatsRequest(queue="staging-celery")).ready == 1

    command = [sys.executable, "-B", "-m", "celery", "--quiet", "-A", "shop", "worker", "--concurrency=1", "-E",
               "--hostname=ana@shop"]
    with subprocess.Popen(command) as worker:
        try:
            assert result.get(timeout=120) == 42
            assert app.control.ping(["ana@shop"], timeout=60) == [{"ana@shop": {"ok": "pong"}}]
            app.control.revoke("unwanted", destination=["ana@shop"], reply=True, timeout=60)
            assert app.control.inspect(["ana@shop"], timeout=60).revoked() == {"ana@shop": ["unwanted"]}
            assert first_event()["hostname"] == "ana@shop"
        finally:
            worker.terminate()
    assert worker.returncode == 0, worker.returncode


if __name__ == "__main__":
    with fila.Client(timeout=120) as connected:
        main(connected)

"""A Celery application written against the broker of release 40540e68. Frozen: never edit it."""

import os
import subprocess
import sys

from celery import Celery
from celery.exceptions import TaskRevokedError

import fila.celery  # noqa: F401

app = Celery("shop", broker=f"fila://{os.environ['FILA_SERVERS']}", backend="rpc://")
app.conf.update(broker_transport_options={"timeout": 60}, worker_proc_alive_timeout=60)


@app.task(name="double")
def double(number):
    return 2 * number


def main():
    """No worker runs during the revokes, so only the cluster can remember them."""
    unwanted, wanted = [double.delay(1), double.apply_async([2], countdown=3600)], double.delay(21)
    for result in unwanted:
        result.revoke()
    command = [sys.executable, "-B", "-m", "celery", "--quiet", "-A", "shop", "worker", "--concurrency=1"]
    with subprocess.Popen(command) as worker:
        try:
            assert wanted.get(timeout=120) == 42
            for result in unwanted:
                assert isinstance(result.get(timeout=60, propagate=False), TaskRevokedError)
        finally:
            worker.terminate()
    assert worker.returncode == 0, worker.returncode


if __name__ == "__main__":
    main()

"""A program written against what release 2a00ce77 added to the Python package. Frozen: never edit it."""

import fila

seen = []


@fila.worker("py", lease=None)
def flaky(task: fila.Task):
    seen.append(task.last_attempt)
    if not task.last_attempt:
        raise fila.Retry()
    client.stop()


with fila.Client(timeout=60) as client:
    assert client.enqueue("py", "late", delay=7200, ttl=3600).warning == "EXPIRES_BEFORE_DUE"
    receipt = client.enqueue("py", "now")
    assert receipt.warning == ""
    client.run(flaky)
    assert seen == [False, True] and client.status(receipt).state == "done", seen

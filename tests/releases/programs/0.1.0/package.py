"""A program written against the Python package of release 1c5c0f4. Frozen: never edit it."""

import asyncio
import threading
from datetime import timedelta

import fila
import fila.aio
from fila.v1 import admin_pb2


@fila.worker("py", concurrency=2, prefetch=1, lease=60)
def double(task: fila.Task):
    if task.headers.get("bad"):
        raise fila.Reject("no number")
    if task.attempt == 1:
        raise fila.Retry("busy", delay=0)
    assert not task.lease_lost and task.queue == "py"
    return fila.Done({"n": 2 * task.json()["n"]}, then=[("py-next", fila.NewTask(task.text, id=task.id))])


def error_of(kind, function, *arguments, **options):
    try:
        function(*arguments, **options)
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


async def repeat():
    async with fila.aio.Client() as other:
        return await other.enqueue("py", {"n": 21}, id="good")


with fila.Client(timeout=60) as client:
    good = client.enqueue("py", {"n": 21}, id="good", ttl=timedelta(hours=1), priority=3, group="ana")
    bad, later = client.enqueue_many("py", [fila.NewTask(b"x", headers={"bad": "yes"}), fila.NewTask("y", delay=3600)])
    assert good == fila.Receipt("py", "good", duplicate=False) and asyncio.run(repeat()).duplicate
    thread = threading.Thread(target=client.run, args=(double,), daemon=True)
    thread.start()
    assert client.wait(good, timeout=60).json() == {"n": 42}
    assert "no number" in str(error_of(fila.TaskFailed, client.wait, bad))
    client.stop()
    thread.join()
    error_of(fila.NotDone, client.wait, later, timeout=0)
    conflict = error_of(fila.Conflict, client.enqueue, "py", "other", id="good")
    assert (conflict.code, conflict.reason, conflict.maybe_done) == ("ALREADY_EXISTS", "TASK_ID_CONFLICT", False)
    error_of(fila.Invalid, client.enqueue, "Not A Name", "x")
    error_of(fila.NotFound, client.wait, fila.Receipt("py", "none"))
    assert client.call(admin_pb2.ListTasksRequest(queue="py-next")).tasks[0].task.task_id == "good"

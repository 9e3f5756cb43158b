"""A program written against what release aae15b6 added to the Python package. Frozen: never edit it."""

import asyncio
import threading
import time

import fila
import fila.aio
import fila.testing
from fila.v1 import admin_pb2

timed_out = threading.Event()


def wait_until(condition):
    until = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.05)


@fila.worker("py", concurrency=4)
def resize(task: fila.Task):
    if task.id == "slow":
        wait_until(lambda: task.lease_lost)
        if task.timed_out and task.time_limit == 1:
            timed_out.set()
        raise fila.Reject("too slow")
    if task.id == "first":
        task.progress(3, 10, "resizing")
        request = admin_pb2.GetTaskRequest(queue="py", task_id=task.id)
        wait_until(lambda: client.call(request).task.progress.note == "resizing")
        return fila.Done(then=[("py", fila.NewTask("more", set=task.set))])
    return bytes(100_000)


@fila.worker("py-end")
def pack(task: fila.Task):
    return [task.text, task.finished_set.name, task.finished_set.done, task.finished_set.failed]


async def empty_set():
    async with fila.aio.Client() as other:
        await other.open_set("py-empty", "py-nothing")
        await other.close_set("py-empty")
        return await other.wait_set("py-empty")


with fila.Client(timeout=60) as client:
    client.call(admin_pb2.CreateQueueRequest(queue="py", settings={"max_attempts": 1}))
    assert client.open_set("py", "py-end", "zip", abandon_after=3600).state == "open"
    client.enqueue("py", "x", id="slow", time_limit=1, set="py")
    _, large = client.enqueue_many("py", [fila.NewTask("x", id="first"), "x"], set="py")
    assert client.close_set("py").pending == 3 and client.get_set("py") in client.list_sets()
    thread = threading.Thread(target=client.run, args=(resize, pack), kwargs={"grace": 60}, daemon=True)
    thread.start()
    finished: fila.TaskSet = client.wait_set("py", timeout=120)
    assert client.wait(finished.follow_up, timeout=60).json() == ["zip", "py", 3, 1] and timed_out.wait(60)
    assert client.wait(large).problem and client.enqueue("py", "x", id="slow").first_state == "dead"
    client.stop()
    thread.join()
    client.delete_set("py")
    try:
        client.enqueue("py", "x", set="py")
        raise AssertionError("a deleted set took a member")
    except fila.SetNotOpen as error:
        assert isinstance(error, fila.Refused) and not isinstance(error, fila.UpgradeNeeded)
assert asyncio.run(empty_set()).state == "finished"

with fila.testing.Cluster(flags=["--max_attempts", "3"]) as cluster:
    cluster.client.enqueue("own", "x", id="kept")
    cluster.kill(cluster.leader())
    cluster.restart(1)
    assert cluster.client.enqueue("own", "x", id="kept").first_state == "ready"
    assert cluster.url().startswith("http://") and ":" in cluster.servers

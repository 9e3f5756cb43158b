"""A program that uses the Python package as the release's manual shows."""

import asyncio
import contextlib
from datetime import timedelta

import fila
import fila.aio
import fila.testing
from fila.v1 import admin_pb2


class Origin(fila.Hook):
    @contextlib.contextmanager
    def around_enqueue(self, call: fila.Enqueue):
        yield lambda task: task.headers.update(origin="shop")


def raised(kind, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except kind as error:
        return error
    raise AssertionError(f"{kind.__name__} was not raised")


@fila.worker("py", concurrency=2)
def export(task: fila.Task) -> object:
    if task.json()["pages"] == 0:
        raise fila.Reject("it is empty")
    if task.checkpoint is None:
        task.save_checkpoint(7)
        raise fila.Later(0, "hand it back")
    if task.attempt == 1:
        raise fila.Retry("once more", delay=0.01)
    task.progress(3, 10, "exporting")
    return fila.Done([task.checkpoint, task.attempt, task.headers["origin"], task.stopping, task.lease_lost],
                     then=[("py-next", "exported")])


@fila.worker("py-next")
def finish(task: fila.Task) -> object:
    if task.finished_set is not None:
        client.stop()
        return task.finished_set.name
    return task.payload


@fila.worker("py-aio", concurrency=10)
async def measure(task: fila.Task) -> object:
    return len(task.payload)


async def use_asyncio():
    async with fila.aio.Client() as other:
        worker = asyncio.create_task(other.run(measure, signals=False))
        assert (await other.wait(await other.enqueue("py-aio", bytes(1000)))).json() == 1000
        other.stop()
        await worker


client = fila.Client(hooks=[Origin()], timeout=60)
client.configure_queue("py", max_attempts=5, rate_per_group=5, dedup_window=86_400, keep_done=timedelta(days=7))
client.open_set("py", "py-next", "all sent")
good, bad = client.enqueue_many("py", [fila.NewTask({"pages": n}, id=f"py/{n}", priority=3) for n in (10, 0)], set="py")
client.close_set("py")
assert good.task_id == "py/10" and client.enqueue("py", {"pages": 10}, id="py/10").duplicate
raised(fila.Conflict, client.enqueue, "py", "other", id="py/10")
raised(fila.Invalid, client.enqueue, "Not A Name", "x")
raised(fila.NotDone, client.wait, good, timeout=0.5)
partly = raised(fila.BatchFailed, client.enqueue_many, "py", [fila.NewTask(1, id="py/0"), fila.NewTask(1, delay=3600)])
assert partly.receipts[1].task_id and isinstance(partly.errors[0], fila.Conflict), partly
client.run(export, finish, grace=20, stuck=120)

assert client.wait(fila.Receipt("py", "py/10")).json() == [7, 2, "shop", False, False]
raised(fila.TaskFailed, client.wait, bad)
assert client.wait_set("py").done == 1
assert isinstance(raised(fila.SetNotOpen, client.enqueue, "py", "late", set="py"), fila.Refused)
draft, final = (client.enqueue("py-index", text, replace_key="page", delay=300, max_delay=600) for text in "ab")
assert [client.status(receipt).state for receipt in (draft, final)] == ["cancelled", "delayed"] and client.cancel(final)
client.enqueue_across([("py-invoices", 17), ("py-parcels", 17)], atomic=True)
assert client.call(admin_pb2.GetQueueStatsRequest(queue="py-parcels")).ready == 1
assert client.set_schedule("py", "py-index", "yearly", cron="0 6 2 7 *", time_zone="Europe/Lisbon").day == 2
asyncio.run(use_asyncio())

raised(fila.Reject, export, fila.Task("py", "1", b'{"pages":0}'))
with fila.testing.Cluster() as cluster:
    receipt = cluster.client.enqueue("py-next", {"to": "ana"}, delay=3600)
    [reminder] = cluster.enqueued("py-next")
    assert (reminder.json(), reminder.delay) == ({"to": "ana"}, 3600.0), reminder
    assert [cluster.run_tasks(finish), cluster.run_tasks(finish, delayed=True)] == [0, 1]
    assert "ana" in cluster.client.wait(receipt).text
    cluster.clear()

"""A program written against what release 40540e68 added to the Python package. Frozen: never edit it."""

import asyncio
from datetime import timedelta

import fila
import fila.aio
import fila.testing


@fila.worker("py")
def describe(task: fila.Task):
    return [task.priority, task.enqueued_at.isoformat()]


async def cancel(receipt):
    async with fila.aio.Client(timeout=60) as other:
        return await other.cancel(receipt), (await other.status(receipt)).state


with fila.Client(timeout=60) as client:
    settings = client.configure_queue("py", max_attempts=5, rate=fila.Rate(100, 10), keep_done=timedelta(days=1))
    assert isinstance(settings, fila.QueueSettings) and (settings.rate.burst, settings.keep_done) == (10, 86400)
    now, later = client.enqueue_across([("py", "now"), ("py-later", fila.NewTask("later", delay=3600))], atomic=True)
    queue = client.get_queue("py")
    assert isinstance(queue, fila.Queue) and (queue.ready, queue.settings.max_attempts) == (1, 5), queue
    status = client.status(later)
    assert isinstance(status, fila.TaskStatus) and status.state == "delayed" and status.due_at > status.enqueued_at
    assert asyncio.run(cancel(later)) == (True, "cancelled")
    assert client.cancel(now) and client.status(now).ended_at

    assert client.set_schedule("py", "py", "tick", cron="0 6 2 7 *", time_zone="Europe/Lisbon", overlap="skip").day == 2
    client.pause_schedule("py")
    schedule, = (one for one in client.list_schedules() if one.name == "py")
    assert isinstance(schedule, fila.Schedule) and schedule.paused and schedule.task.payload == b"tick", schedule
    client.resume_schedule("py")
    assert client.status("py", client.run_schedule("py")).state == "ready"
    client.delete_schedule("py")
    assert "py" not in [one.name for one in client.list_schedules()]

with fila.testing.Cluster() as cluster:
    receipt = cluster.client.enqueue("py", "x", priority=4)
    assert cluster.run_tasks(describe) == 1
    status = cluster.client.status(receipt)
    assert status.result.json() == [4, status.enqueued_at.isoformat()], status
    assert not cluster.client.cancel(receipt)

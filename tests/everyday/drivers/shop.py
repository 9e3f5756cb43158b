"""The shop on the Python package. The first argument is "blocking" or "asyncio"."""

import asyncio
import functools
import sys
import time

import fila
import fila.aio
from shop_common import begin, fails, serve

STYLE, COMMAND, COUNT, *QUEUES = sys.argv[1:]
Client = fila.aio.Client if STYLE == "asyncio" else fila.Client
client = Client()


@functools.cache
def client_with(timeout):
    return Client(timeout=timeout) if timeout else client


def add(job):
    return client_with(job["timeout"]).enqueue(job["queue"], job, id=job["id"], priority=job["priority"])


def outcome(task):
    job = task.json()
    if job["reject"]:
        raise fila.Reject("the card is invalid")
    if fails(job, task.attempt):
        raise ConnectionError("a service is down")
    return fila.Done(then=[(each["queue"], fila.NewTask(each, id=each["id"], group=each["group"], set=job["next_set"]))
                           for each in job["next"]])


def handle_on_thread(task):
    time.sleep(begin(task.id, task.attempt, task.json()))
    return outcome(task)


async def handle_in_loop(task):
    await asyncio.sleep(begin(task.id, task.attempt, task.json()))
    return outcome(task)


def work(handler):
    return client.run(*(fila.worker(queue, concurrency=int(COUNT))(functools.partial(handler)) for queue in QUEUES))


async def main():
    loop = asyncio.get_running_loop()
    async with client:
        if COMMAND == "work":
            await work(handle_in_loop)
        else:
            await asyncio.to_thread(serve, int(COUNT),
                                    lambda job: asyncio.run_coroutine_threadsafe(add(job), loop).result())


if STYLE == "asyncio":
    asyncio.run(main())
elif COMMAND == "work":
    work(handle_on_thread)
else:
    serve(int(COUNT), add)

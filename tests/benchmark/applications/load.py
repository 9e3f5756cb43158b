"""One measurement in Python. run.py explains the arguments and the output; the style comes before them."""

import asyncio
import concurrent.futures
import os
import sys
import time

import fila
import fila.aio

PAYLOAD = "x" * 256


def add_with_threads(system, callers, seconds):
    def count_until(end):
        return sum(bool(add("tasks", PAYLOAD)) for _ in iter(lambda: time.monotonic() < end, False))

    if system == "redis":
        import redis
    add = redis.from_url(os.environ["REDIS_URL"]).lpush if system == "redis" else fila.Client().enqueue
    add("tasks", PAYLOAD)
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(callers) as pool:
        return sum(pool.map(count_until, [began + seconds] * callers)), time.monotonic() - began


async def add_with_coroutines(system, callers, seconds):
    async def count_until(end):
        return sum([bool(await add("tasks", PAYLOAD)) for _ in iter(lambda: time.monotonic() < end, False)])

    if system == "redis":
        import redis.asyncio
    async with redis.asyncio.from_url(os.environ["REDIS_URL"]) if system == "redis" else fila.aio.Client() as client:
        add = client.lpush if system == "redis" else client.enqueue
        await asyncio.gather(*(add("tasks", PAYLOAD) for _ in range(callers if system == "redis" else 1)))  # connects
        began = time.monotonic()
        counts = await asyncio.gather(*(count_until(began + seconds) for _ in range(callers)))
        return sum(counts), time.monotonic() - began


def measure(style, system, at_once, milliseconds, *_):
    if style == "threads":
        return add_with_threads(system, at_once, milliseconds / 1000)
    return asyncio.run(add_with_coroutines(system, at_once, milliseconds / 1000))


if __name__ == "__main__":
    print(*measure(*sys.argv[1:3], *map(int, sys.argv[3:])))

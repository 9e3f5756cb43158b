"""Python's client for asyncio."""

import asyncio
import itertools
import time
from collections.abc import Awaitable, Callable

import fila
import fila.aio

from ..job import Job, letters
from . import SET_SIZE, long_seconds, report, wait_for_start
from .verdicts import ending


class Driver:
    """It has a method for each op."""

    def __init__(self, job: Job) -> None:
        self.job, self.client, self.payload = job, fila.aio.Client(), letters(job.size)
        self.waits_ms: list[float] = []
        self._end = ending(job, self.payload, self.client.stop)

    async def add(self) -> None:
        queues = self.job.queue_names()
        await self._share(lambda number: self.client.enqueue(queues[number % len(queues)], self.payload))

    async def work(self) -> None:
        self._serve(self._handle)
        await self._worker

    async def call(self) -> None:
        async def each(_: int) -> None:
            began = time.monotonic()
            await self.client.wait(await self.client.enqueue(self.job.queue, self.payload))
            self._note(began)

        self._serve(self._handle)
        await self._share(each)

    async def wake_up(self) -> None:
        ends: dict[int, float] = {}

        async def handle(task: fila.Task) -> None:
            await asyncio.sleep(long_seconds(self.job, int(task.payload)))
            ends[int(task.payload)] = time.monotonic()

        async def each(number: int) -> None:
            if self.job.task == "set":
                await self._run_set(number, [str(number)])
            else:
                await self.client.wait(await self.client.enqueue(self.job.queue, str(number)))
            self._note(ends[number])

        self._serve(handle)
        await self._share(each)

    async def fan_in(self) -> None:
        self._serve(self._handle)
        await self._share(lambda number: self._run_set(number, [self.payload] * SET_SIZE))

    async def _handle(self, task: fila.Task) -> object:
        if self.job.handler_ms:
            await asyncio.sleep(self.job.handler_ms / 1000)
        if self.job.verdict == "checkpoint":
            await task.save_checkpoint(17)
        return self._end(task)

    def _serve(self, handler: Callable[[fila.Task], Awaitable[object]]) -> None:
        worker = fila.worker(self.job.queue, concurrency=self.job.slots, prefetch=self.job.prefetch)(handler)
        self._worker = asyncio.create_task(self.client.run(worker))

    async def _share(self, each: Callable[[int], Awaitable[object]]) -> None:
        numbers = itertools.count()

        async def call() -> None:
            while (number := next(numbers)) < self.job.n:
                await each(number)

        await asyncio.gather(*(call() for _ in range(self.job.callers)))

    async def _run_set(self, number: int, payloads: list[str]) -> None:
        name = f"{self.job.queue}-{number}"
        await self.client.open_set(name, self.job.next_queue)
        await self.client.enqueue_many(self.job.queue, payloads, set=name)
        await self.client.close_set(name)
        await self.client.wait_set(name)

    def _note(self, since: float) -> None:
        self.waits_ms.append((time.monotonic() - since) * 1000)


def main(job: Job) -> None:
    async def run() -> None:
        driver = Driver(job)
        await driver.client.enqueue(job.next_queue, "")  # connects
        wait_for_start()
        await getattr(driver, job.op.replace("-", "_"))()
        report(driver.waits_ms)

    asyncio.run(run())

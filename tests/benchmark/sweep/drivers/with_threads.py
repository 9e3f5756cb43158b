"""Python's blocking client."""

import os
import random
import threading
import time
from collections.abc import Callable
from typing import Any

import fila

from ..job import Job, letters
from . import SET_SIZE, long_seconds, report, share, wait_for_start
from .verdicts import ending

LIGHT_PER_SECOND = 100
WORKER_START_SECONDS = 0.3


class Driver:
    """Each op prepares what should not be timed, and returns the rest."""

    def __init__(self, job: Job) -> None:
        self.job, self.client, self.payload = job, fila.Client(), letters(job.size)
        self.waits_ms: list[float] = []

    def add(self) -> Callable[[], object]:
        queues = self.job.queue_names()
        return self._shared(lambda number: self.client.enqueue(queues[number % len(queues)], self.payload))

    def many(self) -> Callable[[], object]:
        return lambda: self.client.enqueue_many(self.job.queue, [self.payload] * self.job.n)

    def work(self) -> Callable[[], object]:
        worker = self._worker(self._handler())
        return lambda: self.client.run(worker)

    def call(self) -> Callable[[], object]:
        def each(_: int) -> None:
            began = time.monotonic()
            self.client.wait(self.client.enqueue(self.job.queue, self.payload))
            self._note(began)

        self._serve(self._handler())
        return self._shared(each)

    def wake_up(self) -> Callable[[], object]:
        ends: dict[int, float] = {}

        def handle(task: fila.Task) -> None:
            time.sleep(long_seconds(self.job, int(task.payload)))
            ends[int(task.payload)] = time.monotonic()

        def each(number: int) -> None:
            if self.job.task == "set":
                self._run_set(number, [str(number)])
            else:
                self.client.wait(self.client.enqueue(self.job.queue, str(number)))
            self._note(ends[number])

        self._serve(handle)
        return self._shared(each)

    def fan_in(self) -> Callable[[], object]:
        self._serve(self._handler())
        return self._shared(lambda number: self._run_set(number, [self.payload] * SET_SIZE))

    def collect(self) -> Callable[[], object]:
        return self._shared(lambda number: self.client.wait(fila.Receipt(self.job.queue, str(number))))

    def members(self) -> Callable[[], object]:
        def read() -> None:
            assert sum(1 for member in self.client.set_members(self.job.queue) if member.result) == self.job.n

        return read

    def light(self) -> Callable[[], object]:
        started, pauses = threading.Semaphore(0), random.Random(1)  # the same for every build
        add = self._through_outbox() if self.job.style == "outbox" else self.client.enqueue

        async def handle(task: fila.Task) -> None:
            self._note(float(task.payload))
            started.release()

        def produce() -> None:
            for _ in range(self.job.n):
                time.sleep(pauses.expovariate(LIGHT_PER_SECOND))
                add(self.job.queue, repr(time.monotonic()))
            for _ in range(self.job.n):
                started.acquire()

        self._serve(handle)
        time.sleep(WORKER_START_SECONDS)
        return produce

    def _through_outbox(self) -> Callable[[str, str], object]:
        import fila.outbox
        import psycopg2

        database = psycopg2.connect(self.job.database)

        def add(queue: str, payload: str) -> None:
            with database:
                fila.outbox.enqueue(database, queue, payload)

        return add

    def _handler(self) -> Callable[[fila.Task], object]:
        job, end = self.job, ending(self.job, self.payload, self.client.stop)

        def handle(task: fila.Task) -> object:
            if job.handler_ms:
                time.sleep(job.handler_ms / 1000)
            if job.verdict == "checkpoint":
                task.save_checkpoint(17)
            return end(task)

        return handle

    def _worker(self, handler: Callable[[fila.Task], object]) -> Any:
        return fila.worker(self.job.queue, concurrency=self.job.slots, prefetch=self.job.prefetch)(handler)

    def _serve(self, handler: Callable[[fila.Task], object]) -> None:
        threading.Thread(target=self.client.run, args=(self._worker(handler),), daemon=True).start()

    def _shared(self, each: Callable[[int], object]) -> Callable[[], object]:
        return lambda: share(self.job, each)

    def _run_set(self, number: int, payloads: list[str]) -> None:
        name = f"{self.job.queue}-{number}"
        self.client.open_set(name, self.job.next_queue)
        self.client.enqueue_many(self.job.queue, payloads, set=name)
        self.client.close_set(name)
        self.client.wait_set(name)

    def _note(self, since: float) -> None:
        self.waits_ms.append((time.monotonic() - since) * 1000)


def main(job: Job) -> None:
    driver = Driver(job)
    driver.client.enqueue(job.next_queue, "")  # connects
    if job.style == "forked":  # as under `gunicorn --preload`, or in a process pool
        if os.fork():
            os._exit(os.waitstatus_to_exitcode(os.wait()[1]))
        driver.client.enqueue(job.next_queue, "")
    timed = getattr(driver, job.op.replace("-", "_"))()
    wait_for_start()
    timed()
    report(driver.waits_ms)

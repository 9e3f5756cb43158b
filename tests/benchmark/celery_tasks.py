"""The Celery application of celery_compare.py. As a program, it takes `publish PRODUCERS TASKS` or `monitor`."""

import collections
import multiprocessing
import os
import pathlib
import signal
import socket
import sys
import threading
import time
from typing import Any

from celery import Celery

import fila.celery  # noqa: F401

QUIET_SECONDS = 0.5

app = Celery("compare", broker=os.environ["COMPARE_BROKER"])
app.conf.update(task_default_queue=os.environ["COMPARE_QUEUE"], task_default_queue_type="quorum",
                broker_transport_options={"confirm_publish": True}, task_acks_late=True)
processes = multiprocessing.get_context("fork")
handled: Any = processes.Value("q", 0)  # shared with the pool's children
first_at: Any = processes.Value("d", 0.0)


def report(name: str, value: float) -> None:
    pathlib.Path(os.environ["COMPARE_RESULTS"], name).write_text(f"{value}\n")


@app.task(name="count")
def count(total: int, padding: str) -> None:
    """The last task writes the rate since the first one, so the worker's start is not measured."""
    with handled.get_lock():
        handled.value += 1
        if handled.value == 1:
            first_at.value = time.monotonic()
        elif handled.value == total:
            report("drained", (total - 1) / (time.monotonic() - first_at.value))


def produce(barrier: Any, tasks: int, total: int) -> None:
    count.delay(total, 100 * "x")  # connects, and declares the queue
    barrier.wait()
    for _ in range(tasks - 1):
        count.delay(total, 100 * "x")
    barrier.wait()


def publish(producers: int, total: int) -> None:
    barrier = processes.Barrier(producers + 1, timeout=600)
    for _ in range(producers):
        processes.Process(target=produce, args=(barrier, total // producers, total)).start()
    barrier.wait()
    began = time.monotonic()
    barrier.wait()
    report("published", (total - producers) / (time.monotonic() - began))


def monitor() -> None:
    """Counts the events of tasks. After SIGTERM, it goes on until no more arrive."""
    kinds: collections.Counter[str] = collections.Counter()
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    receiver = app.events.Receiver(app.connection(), handlers={"*": lambda event: kinds.update([event["type"]])})
    with receiver.consumer_context(wakeup=False) as (connection, _, _):
        report("listening", 1)
        while True:
            is_last = stopping.is_set()
            try:
                connection.drain_events(timeout=QUIET_SECONDS)
            except socket.timeout:
                if is_last:
                    break
    report("events", sum(number for kind, number in kinds.items() if kind.startswith("task-")))


if __name__ == "__main__":
    if sys.argv[1] == "monitor":
        monitor()
    else:
        publish(*map(int, sys.argv[2:]))

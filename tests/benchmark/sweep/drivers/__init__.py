"""The clients that the sweep times: wire/ without a library, library/ for Go, library.mjs, and these modules.

A driver's last argument is a Job in JSON. It connects, prints "ready", and waits for a line. Then it does the job, and
prints a JSON list of the waits that it has timed, in milliseconds. It stays until its input ends, so that its processor
time can be read.
"""

import itertools
import json
import os
import sys
import threading
from collections.abc import Callable
from typing import NoReturn

from ..job import Job

SET_SIZE = 10


def wait_for_start() -> None:
    print("ready", flush=True)
    input()


def report(waits_ms: list[float]) -> NoReturn:
    print(json.dumps(waits_ms), flush=True)
    sys.stdin.read()
    os._exit(0)


def share(job: Job, each: Callable[[int], object]) -> None:
    """Lets the job's callers do its n things. The main thread is one of them."""
    numbers = itertools.count()

    def call() -> None:
        while (number := next(numbers)) < job.n:
            each(number)

    others = [threading.Thread(target=call) for _ in range(job.callers - 1)]
    for thread in others:
        thread.start()
    call()
    for thread in others:
        thread.join()


def long_seconds(job: Job, number: int) -> float:
    """From a half to one and a half times the job's handler time, so that each of these handlers ends alone."""
    return job.handler_ms / 1000 * (0.5 + number / job.n)

"""What a driver is asked to do. drivers/job/job.go has the same fields."""

import dataclasses
import random
import string
import typing
from typing import Any, Literal

PAYLOAD_BYTES = 100

Via = Literal["grpc", "http", "legacy", "go", "py", "aio", "ts", "celery", "django"]
Op = Literal[
    "add",
    "many",  # add all with one call of the library
    "work",  # drain a backlog
    "cycle",  # add, then work
    "call",  # add a task and wait for its result, with the worker in the same process
    "wake-up",  # the same with long handlers, timed from their end
    "sets",  # fill sets of ten, then work
    "fan-in",  # fill a set of ten and wait for it
    "collect",  # wait for tasks that are done
    "members",  # list a set's members with their results
    "light",  # add 100 tasks a second, timed until their handlers start
    "serve",  # be the endpoint of `fila work --post`
]
Task = Literal["plain", "json", "ids", "headers", "priority", "ttl", "delay", "set", "key", "replace", "groups",
               "own-group"]
Verdict = Literal["done", "next", "fail", "reject", "checkpoint", "progress", "mixed"]
Style = Literal["usual", "stream", "consume", "settle", "no-keep-alive", "forked", "outbox"]


@dataclasses.dataclass(frozen=True)
class Job:
    via: Via
    op: Op
    n: int
    task: Task = "plain"
    verdict: Verdict = "done"
    style: Style = "usual"
    callers: int = 1
    batch: int = 1  # tasks per call
    queues: int = 1
    groups: int = 0  # which take turns; by default, the task "groups" picks random ones of 12 tasks
    size: int = PAYLOAD_BYTES
    result: int = 0  # bytes
    slots: int = 16
    prefetch: int | None = None
    handler_ms: int = 0

    # The trial fills these in. The libraries find the nodes through the environment.
    queue: str = ""
    address: str = ""
    ca: str = ""
    token: str = ""
    database: str = ""

    def __post_init__(self) -> None:
        """A misspelt word would measure plain tasks."""
        for word, kind in zip((self.via, self.op, self.task, self.verdict, self.style),
                              (Via, Op, Task, Verdict, Style)):
            if word not in typing.get_args(kind):
                raise ValueError(f"{word!r} is not one of {typing.get_args(kind)}")

    @property
    def next_queue(self) -> str:
        return f"{self.queue}-next"

    def queue_names(self) -> list[str]:
        return [f"{self.queue}-{number}" for number in range(self.queues)] if self.queues > 1 else [self.queue]


def letters(count: int) -> str:
    return "".join(random.choices(string.ascii_lowercase, k=count))


def in_batches(size: int = PAYLOAD_BYTES) -> dict[str, Any]:
    """The fields for the cheapest way to move tasks of this size."""
    return {"size": size, "callers": 4, "batch": max(2, min(500, 1_000_000 // size))}

"""When a worker's handlers have started, and what must be true of that."""

import dataclasses
import re
import time
from collections.abc import Callable, Container

from mix import Rate, Task

RESERVE_SECONDS = 0.05  # for which a worker can keep a task that a rate limits


@dataclasses.dataclass(frozen=True)
class Start:
    """It was between two looks at the log. So a slow test widens these times, but never makes them wrong."""

    task_id: str
    earliest: float
    latest: float


class Starts:
    """Of a worker with one place, so their order is certain. Make it before the worker starts."""

    def __init__(self) -> None:
        self.all: list[Start] = []
        self.task_ids: set[str] = set()
        self._looked = time.monotonic()

    def look(self, read_log: Callable[[], str]) -> None:
        before = time.monotonic()
        # `fila` repeats a command's stderr after a colon, as the reason for its failure.
        new = re.findall(r"(?<!: )begins (\S+) \d+\n", read_log())[len(self.all):]
        after = time.monotonic()
        self.all += [Start(task_id, self._looked, after) for task_id in new]
        self.task_ids.update(new)
        self._looked = before

    def of(self, task_ids: Container[str]) -> list[Start]:
        return [start for start in self.all if start.task_id in task_ids]


def check_rate(what: str, rate: Rate, starts: list[Start]) -> None:
    """A rate limits deliveries. So a period can have as many more starts as were on their way when it began.

    A busy machine can hold up a task for any time, but not any number of them. One is in the worker's place. A reserve
    has one answer, and what was delivered for RESERVE_SECONDS after that, and one more answer can be in transit. An
    answer has at most a burst.
    """
    on_their_way = 1 + 3 * int(rate.most_at_once) + rate.per_second * RESERVE_SECONDS
    for position, first in enumerate(starts):
        for count, last in enumerate(starts[position:], 1):
            seconds = last.latest - first.earliest
            most = rate.per_second * seconds + rate.most_at_once + on_their_way
            assert count <= most, f"{what} has {rate}, but {count} handlers started within {seconds:.2f} s"


def check_series(series: list[Task], starts: Starts) -> None:
    ages = {task.id: age for age, task in enumerate(series)}
    order = [ages[start.task_id] for start in starts.of(ages)]
    for earlier, later in zip(order, order[1:]):
        assert earlier <= later, f"{series[later].id} started after {series[earlier].id}, which is newer"

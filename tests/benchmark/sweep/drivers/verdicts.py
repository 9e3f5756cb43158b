"""How the handlers of both Python clients end."""

import itertools
from collections.abc import Callable

import fila

from ..job import Job, letters


def ending(job: Job, payload: str, stop: Callable[[], None]) -> Callable[[fila.Task], object]:
    """It calls `stop` with the last task of a backlog."""
    result, handled = letters(job.result) or None, itertools.count(1)

    def end(task: fila.Task) -> object:
        if job.op == "work" and next(handled) == job.n:
            stop()
        if job.verdict == "fail":
            raise LookupError("no such user")
        if job.verdict == "progress":
            task.progress(1, 2, "half")
        return fila.Done(None, then=[(job.next_queue, payload)]) if job.verdict == "next" else result

    return end

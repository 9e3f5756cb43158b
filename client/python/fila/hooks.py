"""Code that runs around every enqueue and every handler: Client(hooks=[...]). fila.otel is an example."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass
from typing import Callable, ContextManager, Optional

from fila.tasks import Task
from fila.v1 import queue_pb2

Edit = Callable[[queue_pb2.NewTask], None]


@dataclass(frozen=True)
class Enqueue:
    """One call that adds tasks."""

    queue: str  # the queue that gets the tasks
    follow_up: bool = False  # of a handler or a set: the cluster adds it later, after the hook has ended


class Hook:
    """Override either function, usually with @contextlib.contextmanager. A client's first hook is the outermost.

    A hook sees the exception of what it surrounds, but can't suppress it. On an event loop, it must not block.
    """

    def around_enqueue(self, call: Enqueue) -> ContextManager[Optional[Edit]]:
        """Runs in the caller, once for each enqueue, enqueue_many and open_set, for each queue of an
        enqueue_across, and for each follow-up of a handler.

        It can yield a function, which gets each encoded task and can change it. An exception before the yield, or from
        that function, makes the call fail. A later one is only logged, because the tasks may have been added.
        """
        return contextlib.nullcontext()

    def around_handler(self, task: Task) -> ContextManager[object]:
        """Runs in the handler's thread or coroutine. If it raises, the attempt fails and the task is tried again.

        A snooze passes through it as fila.Later, which is no failure. A hook can raise that too.
        """
        return contextlib.nullcontext()

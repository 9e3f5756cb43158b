"""While a cluster is being upgraded, it refuses trace contexts. Tasks matter more, so they are sent again without."""

from __future__ import annotations

import logging
from typing import Any, List

from fila.errors import Error
from fila.v1 import queue_pb2

log = logging.getLogger("fila")


class TraceFallback:
    """One for each client. Every call tries its contexts first, so tracing resumes when the upgrade is over."""

    def __init__(self) -> None:
        self._warned = False

    def drops(self, message: Any, error: Error) -> bool:
        """If the contexts in this request or task caused the error, removes them and returns True."""
        if error.metadata.get("feature") != "traces":
            return False
        traced = [task for task in _tasks_in(message) if task.traceparent]
        for task in traced:
            task.traceparent = task.tracestate = ""
        if traced and not self._warned:
            self._warned = True
            log.warning("tasks are added without their trace contexts until all nodes are upgraded")
        return bool(traced)


def _tasks_in(message: Any) -> List[queue_pb2.NewTask]:
    if isinstance(message, queue_pb2.NewTask):
        return [message]
    if isinstance(message, queue_pb2.CompleteAndEnqueueRequest):
        return [each.task for each in message.follow_ups]
    return [message.task] if hasattr(message, "task") else list(getattr(message, "tasks", ()))

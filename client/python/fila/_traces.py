"""While a cluster is being upgraded, it refuses trace contexts. Tasks matter more, so they are sent again without."""

from __future__ import annotations

import logging
from typing import Any, List

from fila.errors import Error
from fila.v1 import queue_pb2

_INVALID = ("TRACEPARENT_INVALID", "TRACESTATE_INVALID")  # these must not fail a task that is done

log = logging.getLogger("fila")


class TraceFallback:
    """One for each client. Every call tries its contexts first, so tracing resumes when the upgrade is over."""

    def __init__(self) -> None:
        self._warned = False

    def drops(self, message: Any, error: Error) -> bool:
        """If the contexts in this request or task caused the error, removes them and returns True."""
        if isinstance(message, queue_pb2.CompleteAndEnqueueRequest) and error.reason in _INVALID:
            log.warning("the next tasks of %s are added without their trace contexts: %s", message.lease.task_id, error)
            return _drop(message)
        if error.metadata.get("feature") != "traces":
            return False
        traced = _drop(message)
        if traced and not self._warned:
            self._warned = True
            log.warning("tasks are added without their trace contexts until all nodes are upgraded")
        return traced


def _drop(message: Any) -> bool:
    traced = [task for task in _tasks_in(message) if task.traceparent or task.tracestate]
    for task in traced:
        task.traceparent = task.tracestate = ""
    return bool(traced)


def _tasks_in(message: Any) -> List[queue_pb2.NewTask]:
    if isinstance(message, queue_pb2.NewTask):
        return [message]
    if isinstance(message, queue_pb2.CompleteAndEnqueueRequest):
        return [each.task for each in message.follow_ups]
    return [message.task] if hasattr(message, "task") else list(getattr(message, "tasks", ()))

"""An invalid trace context of a next task must not fail a task that is done."""

from __future__ import annotations

import logging

from fila.errors import Error
from fila.v1 import queue_pb2

_INVALID = ("TRACEPARENT_INVALID", "TRACESTATE_INVALID")

log = logging.getLogger("fila")


def drop_invalid_traces(request: object, error: Error) -> bool:
    """If the contexts of this request's next tasks caused the error, removes them and returns True."""
    if not isinstance(request, queue_pb2.CompleteAndEnqueueRequest) or error.reason not in _INVALID:
        return False
    log.warning("the next tasks of %s are added without their trace contexts: %s", request.lease.task_id, error)
    traced = [each.task for each in request.follow_ups if each.task.traceparent or each.task.tracestate]
    for task in traced:
        task.traceparent = task.tracestate = ""
    return bool(traced)

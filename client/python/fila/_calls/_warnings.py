"""Logs the warnings in the nodes' answers. The logger is global, so each reason is logged once per process."""

from __future__ import annotations

import logging
from typing import Any, Dict, Iterable

from fila.v1 import queue_pb2, schedule_pb2, set_pb2

log = logging.getLogger("fila")

_first: Dict[str, object] = {}  # by reason


def log_warnings(request: Any, response: Any, own_ids: bool) -> None:
    """`own_ids`: this package repeats the ids on purpose, so a duplicate is no mistake of its user."""
    receipts: Iterable[queue_pb2.Receipt] = ()
    kind = type(response)
    if kind is queue_pb2.EnqueueResponse or kind is schedule_pb2.RunScheduleResponse:
        receipts = [response.receipt]
    elif kind is queue_pb2.EnqueueBatchResponse:
        receipts = (result.receipt for result in response.results)
    elif kind is queue_pb2.CompleteAndEnqueueResponse:
        receipts = response.receipts
    elif kind is queue_pb2.SettleResponse:
        receipts = (receipt for result in response.results for receipt in result.complete.receipts)
    elif kind is set_pb2.OpenSetResponse or kind is set_pb2.CloseSetResponse:
        _log_once(f"set {request.name}", response.warning)
    elif kind is schedule_pb2.CreateScheduleResponse:
        _log_once(f"schedule {request.schedule.name}", response.warning)
    for receipt in receipts:
        if receipt.HasField("warning") and not (own_ids and receipt.duplicate):
            _log_once(f"task {receipt.task_id}", receipt.warning)


def _log_once(subject: str, warning: queue_pb2.TaskWarning) -> None:
    mark = object()  # setdefault is atomic; a lock could stay held after a fork
    if warning.reason and _first.setdefault(warning.reason, mark) is mark:
        log.warning("%s: %s (%s, logged only once)", subject, warning.message, warning.reason)

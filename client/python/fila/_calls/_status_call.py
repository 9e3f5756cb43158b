"""The logic of Client.status and Client.cancel, in the manner of _calls.py."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any, Callable, Optional, Tuple, Union

from fila._base import _arguments
from fila._base._steps import Steps
from fila.status import Progress, TaskStatus
from fila.tasks import Label, Receipt, Result
from fila.v1 import admin_pb2

_STATES = {number: name.rpartition("_")[2].lower() for name, number in admin_pb2.TaskState.items()}
_STATES[admin_pb2.TASK_STATE_ACKED] = "done"  # as in Receipt.first_state


def get_status(call: Callable[[Any], Steps[Any]], queue: Union[str, Receipt],
               task_id: Optional[Label]) -> Steps[TaskStatus]:
    queue, task_id = _named("status", queue, task_id)
    return _status_of((yield from call(admin_pb2.GetTaskStatusRequest(queue=queue, task_id=task_id))))


def cancel(call: Callable[[Any], Steps[Any]], queue: Union[str, Receipt], task_id: Optional[Label]) -> Steps[bool]:
    queue, task_id = _named("cancel", queue, task_id)
    selection = admin_pb2.TaskSelection(task_ids=[task_id])
    while not (yield from call(admin_pb2.CancelTasksRequest(queue=queue, selection=selection))).cancelled:
        # It has ended, perhaps by a try whose answer was lost. Or it was added just now.
        state = (yield from call(admin_pb2.GetTaskRequest(queue=queue, task_id=task_id))).task.state
        if state in (admin_pb2.TASK_STATE_ACKED, admin_pb2.TASK_STATE_CANCELLED):
            return bool(state == admin_pb2.TASK_STATE_CANCELLED)
    return True


def _named(function: str, queue: Union[str, Receipt], task_id: Optional[Label]) -> Tuple[str, str]:
    if isinstance(queue, Receipt):
        if task_id is not None:
            raise TypeError("task_id can't be used together with a receipt")
        return _named(function, queue.queue, queue.task_id)
    if task_id is None:
        raise TypeError(f"task_id is missing: write {function}(queue, task_id) or {function}(receipt)")
    return _arguments.queue_name(queue), _arguments.label("task_id", task_id)


def _status_of(response: admin_pb2.GetTaskStatusResponse) -> TaskStatus:
    state, report = _STATES.get(response.state, ""), response.progress
    return TaskStatus(
        state=state, attempt=response.attempt, enqueued_at=time_in(response, "enqueue_time"),
        due_at=time_in(response, "due_time"), ended_at=time_in(response, "end_time"),
        progress=Progress(report.done, report.total, report.note) if response.HasField("progress") else None,
        result=Result(response.result, response.result_problem) if state == "done" else None,
        reason=response.reason, replaced_by=response.replaced_by)


def time_in(message: Any, field: str) -> Optional[datetime]:
    return getattr(message, field).ToDatetime().replace(tzinfo=timezone.utc) if message.HasField(field) else None

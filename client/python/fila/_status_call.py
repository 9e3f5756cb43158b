"""The logic of Client.status, in the manner of _calls.py."""

from __future__ import annotations

from datetime import datetime, timezone
from typing import Any, Callable, Optional, Union

from fila import _arguments
from fila._steps import Steps
from fila.errors import Error, UpgradeNeeded
from fila.status import Progress, TaskStatus
from fila.tasks import Label, Receipt, Result
from fila.v1 import admin_pb2

_STATES = {number: name.rpartition("_")[2].lower() for name, number in admin_pb2.TaskState.items()}
_STATES[admin_pb2.TASK_STATE_ACKED] = "done"  # as in Receipt.first_state


def get_status(call: Callable[[Any], Steps[Any]], queue: Union[str, Receipt],
               task_id: Optional[Label]) -> Steps[TaskStatus]:
    if isinstance(queue, Receipt):
        if task_id is not None:
            raise TypeError("task_id can't be used together with a receipt")
        return (yield from get_status(call, queue.queue, queue.task_id))
    if task_id is None:
        raise TypeError("task_id is missing: write status(queue, task_id) or status(receipt)")
    request = admin_pb2.GetTaskStatusRequest(queue=_arguments.queue_name(queue),
                                             task_id=_arguments.label("task_id", task_id))
    try:
        return _status_of((yield from call(request)))
    except Error as error:
        if error.code != "UNIMPLEMENTED":
            raise
        raise UpgradeNeeded("the node is too old to report a task's status; upgrade all nodes to 0.4.0",
                            code="FAILED_PRECONDITION", reason="UPGRADE_NEEDED") from None


def _status_of(response: admin_pb2.GetTaskStatusResponse) -> TaskStatus:
    state, report = _STATES.get(response.state, ""), response.progress
    return TaskStatus(
        state=state, attempt=response.attempt, enqueued_at=_time_in(response, "enqueue_time"),
        due_at=_time_in(response, "due_time"), ended_at=_time_in(response, "end_time"),
        progress=Progress(report.done, report.total, report.note) if response.HasField("progress") else None,
        result=Result(response.result, response.result_problem) if state == "done" else None,
        reason=response.reason, replaced_by=response.replaced_by)


def _time_in(message: Any, field: str) -> Optional[datetime]:
    return getattr(message, field).ToDatetime().replace(tzinfo=timezone.utc) if message.HasField(field) else None

"""Makes Django's TaskResult of what the cluster knows about a task."""

from __future__ import annotations

import builtins
import contextlib
import dataclasses
import re
from datetime import datetime
from typing import Any, List, NamedTuple, Optional

from django.conf import settings
from django.utils import timezone

from fila._calls._status_call import time_in
from fila.django._api import base
from fila.django._records import Record
from fila.v1 import admin_pb2

UNKNOWN_WORKER = "unknown"
SINCE = " since "  # in the progress of a running task, between its path and its start
_FAILED = "fila.errors.TaskFailed"  # stands for an end without an exception
_EXCEPTION_LINE = re.compile(r"^([^\W\d][\w.<>]*)(?:: (.{1,40})|$)", re.MULTILINE)
_STATUSES = {admin_pb2.TASK_STATE_LEASED: "RUNNING", admin_pb2.TASK_STATE_ACKED: "SUCCESSFUL",
             admin_pb2.TASK_STATE_DEAD: "FAILED", admin_pb2.TASK_STATE_CANCELLED: "FAILED"}


class _Lost(NamedTuple):
    """Stands for a return value, because refresh() copies only Django's own fields."""

    why: str


class TaskResult(base.TaskResult):  # type: ignore[misc, name-defined]
    @property
    def return_value(self) -> Any:
        value = super().return_value
        if isinstance(value, _Lost):
            raise ValueError(f"the task is done, but has no return value: {value.why}")
        return value


def new_result(task: Any, result_id: str, record: Record, **facts: Any) -> Any:
    """Without facts, that of a task that waits for its first attempt."""
    result = TaskResult(task=task, id=result_id, status=base.TaskResultStatus.READY, enqueued_at=None, started_at=None,
                        finished_at=None, last_attempted_at=None, args=record.get("args", []),
                        kwargs=record.get("kwargs", {}), backend=task.backend, errors=[], worker_ids=[])
    return update(result, **facts)


def status_named(name: str) -> Any:
    """django-tasks before 0.12 has another word for success."""
    is_old = name == "SUCCESSFUL" and not hasattr(base.TaskResultStatus, name)
    return base.TaskResultStatus("SUCCEEDED" if is_old else name)


def update(result: Any, **facts: Any) -> Any:
    for name, value in facts.items():
        object.__setattr__(result, name, value)
    return result


def as_enqueued(task: Any, alias: str, record: Record) -> Any:
    """The declared task, with what using() had changed. Raises Django's TaskException, TypeError or ValueError."""
    changes = {name: record[name] for name in ("queue_name", "priority") if name in record}
    return dataclasses.replace(task, backend=alias, run_after=moment(record.get("run_after")), **changes)


def moment(value: Any) -> Optional[datetime]:
    """Of a datetime or its ISO text, in the form that the project's USE_TZ asks for."""
    if not value:
        return None
    found: datetime = value if isinstance(value, datetime) else datetime.fromisoformat(value)
    is_local = settings.USE_TZ or timezone.is_naive(found)
    return found if is_local else timezone.make_naive(found)


def as_task_response(status: admin_pb2.GetTaskStatusResponse) -> admin_pb2.GetTaskResponse:
    """For a caller who may not see more."""
    found = admin_pb2.GetTaskResponse(result=status.result, result_problem=status.result_problem)
    found.task.state, found.task.attempt = status.state, status.attempt
    for name in "enqueue_time", "end_time", "progress":
        if status.HasField(name):
            getattr(found.task, name).CopyFrom(getattr(status, name))
    if status.state == admin_pb2.TASK_STATE_CANCELLED:
        found.task.end_reason = status.reason
    elif status.reason:
        found.attempts.add(reason=status.reason)
    return found


def result_of(task: Any, found: admin_pb2.GetTaskResponse, result_id: str, record: Record) -> Any:
    status = _STATUSES.get(found.task.state, "READY")
    starts = [time_in(attempt, "lease_time") for attempt in found.attempts if attempt.attempt]
    workers = [attempt.worker_id or UNKNOWN_WORKER for attempt in found.attempts if attempt.attempt]
    ends = [time_in(attempt, "end_time") for attempt in found.attempts[-1:]]
    errors = list(map(_error_of, found.attempts))
    if status in ("RUNNING", "SUCCESSFUL"):
        starts.append(record.get("started_at") or _start_of(found.task))
        workers.append(found.task.worker_id or record.get("worker") or UNKNOWN_WORKER)
    if found.task.state == admin_pb2.TASK_STATE_CANCELLED:
        why = found.task.end_reason or (found.task.replaced_by and f"replaced by {found.task.replaced_by}")
        errors.append(base.TaskError(exception_class_path=_FAILED, traceback=why or "cancelled"))
    finished_at = record.get("finished_at") or time_in(found.task, "end_time") or next(iter(ends), None)
    return new_result(
        task, result_id, record, status=status_named(status), errors=errors,
        enqueued_at=moment(time_in(found.task, "enqueue_time")),
        started_at=moment(starts[0]) if starts else None, last_attempted_at=moment(starts[-1]) if starts else None,
        finished_at=moment(finished_at) if status in ("SUCCESSFUL", "FAILED") else None,
        worker_ids=with_earlier(workers, found.task.attempt), _return_value=_value_in(record, found))


def with_earlier(workers: List[str], attempts: int) -> List[str]:
    """Django counts attempts by their workers."""
    return [UNKNOWN_WORKER] * (attempts - len(workers)) + workers


def _start_of(task: admin_pb2.Task) -> Optional[datetime]:
    """A worker reports it within a second."""
    with contextlib.suppress(ValueError):
        return datetime.fromisoformat(task.progress.note.rpartition(SINCE)[2])
    return timezone.now() if task.state == admin_pb2.TASK_STATE_LEASED else None


def _value_in(record: Record, found: admin_pb2.GetTaskResponse) -> Any:
    if found.task.state != admin_pb2.TASK_STATE_ACKED:
        return None
    return value_of(record, found.result_problem)


def value_of(record: Record, problem: str = "") -> Any:
    problem = record.get("problem") or problem or ("" if "value" in record else "it has left no result")
    return _Lost(problem) if problem else record["value"]


def _error_of(attempt: admin_pb2.Attempt) -> Any:
    """The reason starts with the exception's name or, for Retry and Reject, with its text. Only the stack trace has
    its module, and it can have other exceptions too."""
    name = re.split("[:;]", attempt.reason)[0]
    name = next((path for path, text in reversed(_EXCEPTION_LINE.findall(attempt.stack_trace))
                 if path.rpartition(".")[2] == name or (text and attempt.reason.startswith(text))),
                name if name.isidentifier() else "")
    kind = getattr(builtins, name, None)
    if isinstance(kind, type) and issubclass(kind, BaseException):
        name = f"builtins.{name}"
    return base.TaskError(exception_class_path=name if "." in name else _FAILED,
                          traceback=attempt.stack_trace or attempt.reason)

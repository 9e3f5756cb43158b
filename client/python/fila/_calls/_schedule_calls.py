"""The logic of the calls for schedules, in the manner of _calls.py."""

from __future__ import annotations

from datetime import datetime
from typing import Any, Callable, List, Optional

from fila._base import _arguments
from fila._base._steps import Steps
from fila._calls._status_call import time_in
from fila.errors import NotFound
from fila.schedules import Schedule
from fila.tasks import NewTask, Seconds, duration_option, new_task
from fila.v1 import schedule_pb2

PAGE_SCHEDULES = 1000

_MISSED = {name.rpartition("_")[2].lower(): number for name, number in schedule_pb2.MissedTicks.items() if number}
_OVERLAP = {name.rpartition("_")[2].lower(): number for name, number in schedule_pb2.Overlap.items() if number}
_OUTCOMES = {number: name.rpartition("_")[2].lower() for name, number in schedule_pb2.RunOutcome.items() if number}


class ScheduleCalls:
    """Threads can share it."""

    def __init__(self, call: Callable[[Any], Steps[Any]]) -> None:
        self._call = call

    def set(self, name: str, queue: str, payload: object, cron: str, every: Optional[Seconds], time_zone: object,
            missed: str, overlap: str) -> Steps[Optional[datetime]]:
        if bool(cron) == (every is not None):
            raise TypeError("a schedule needs either cron or every")
        schedule = schedule_pb2.Schedule(
            name=_arguments.text("name", name), queue=_arguments.queue_name(queue), task=new_task(payload).message(),
            time_zone=_arguments.text("time_zone", getattr(time_zone, "key", time_zone)),  # also a ZoneInfo
            missed=_chosen("missed", missed, _MISSED), overlap=_chosen("overlap", overlap, _OVERLAP))
        if every is None:
            schedule.cron = _arguments.text("cron", cron)
        else:
            schedule.every.CopyFrom(duration_option("every", every))
        response = yield from self._call(schedule_pb2.CreateScheduleRequest(schedule=schedule, replace=True))
        return time_in(response, "next_time")

    def list(self) -> Steps[List[Schedule]]:
        request = schedule_pb2.ListSchedulesRequest(page_size=PAGE_SCHEDULES)
        schedules: List[Schedule] = []
        while True:
            response = yield from self._call(request)
            schedules.extend(map(_schedule_of, response.schedules))
            if not response.next_page_token:
                return schedules
            request.page_token = response.next_page_token

    def pause(self, name: str) -> Steps[None]:
        yield from self._call(schedule_pb2.PauseScheduleRequest(name=_arguments.text("name", name)))

    def resume(self, name: str) -> Steps[None]:
        yield from self._call(schedule_pb2.ResumeScheduleRequest(name=_arguments.text("name", name)))

    def run(self, name: str) -> Steps[str]:
        response = yield from self._call(schedule_pb2.RunScheduleRequest(name=_arguments.text("name", name)))
        return str(response.receipt.task_id)

    def delete(self, name: str) -> Steps[None]:
        try:
            yield from self._call(schedule_pb2.DeleteScheduleRequest(name=_arguments.text("name", name)))
        except NotFound as error:
            if not error.maybe_done:  # otherwise a try whose answer was lost has deleted it
                raise


def _chosen(name: str, word: str, choices: Any) -> Any:
    if word not in choices:
        raise _arguments.invalid(name, f"must be one of {', '.join(choices)}")
    return choices[word]


def _seconds_in(message: Any, field: str) -> Optional[float]:
    return getattr(message, field).ToMicroseconds() / 1e6 or None


def _schedule_of(listed: schedule_pb2.ListedSchedule) -> Schedule:
    schedule, task = listed.schedule, listed.schedule.task
    return Schedule(
        schedule.name, schedule.queue,
        NewTask(task.payload, headers=dict(task.headers), delay=_seconds_in(task, "delay") or 0.0,
                priority=task.priority, ttl=_seconds_in(task, "ttl"), group=task.group,
                time_limit=_seconds_in(task, "time_limit"), replace_key=task.replace_key,
                max_delay=_seconds_in(task, "max_delay")),
        schedule.cron, _seconds_in(schedule, "every"), schedule.time_zone,
        next((word for word in _MISSED if _MISSED[word] == schedule.missed), "latest"),
        next((word for word in _OVERLAP if _OVERLAP[word] == schedule.overlap), "allow"),
        listed.paused, time_in(listed, "next_time"), time_in(listed, "last_time"), listed.tasks, listed.problem,
        _OUTCOMES.get(listed.last_run.outcome, ""), listed.last_run.reason, listed.last_run.task_id)

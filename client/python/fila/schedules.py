"""Schedules: tasks that the cluster adds by itself, at regular times."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Optional

from fila.tasks import NewTask


@dataclass(frozen=True)
class Schedule:
    """A schedule and what it has done, at the time of the call. Times are in UTC."""

    name: str  # as given to Client.set_schedule
    queue: str  # the queue that gets its tasks
    task: NewTask  # what each tick adds; the payload is bytes
    cron: str = ""  # when it ticks, unless it has `every`
    every: Optional[float] = None  # seconds between two ticks, unless it has `cron`
    time_zone: str = ""  # of `cron`
    missed: str = "latest"  # which late ticks add a task: "skip", "latest" or "all"
    overlap: str = "allow"  # with "skip", a tick adds nothing while the previous task has not ended
    paused: bool = False  # it does not tick
    next_at: Optional[datetime] = None  # its next tick, unless it is paused
    last_at: Optional[datetime] = None  # the newest tick that added a task
    tasks: int = 0  # how many tasks its ticks have added
    problem: str = ""  # why its next tick is late, if it is
    # The task of `last_at` is "waiting", "running", "retrying", "done", "dead" or "cancelled". Empty if unknown.
    last_outcome: str = ""
    last_reason: str = ""  # why that task failed or was cancelled
    last_task_id: str = ""  # its id

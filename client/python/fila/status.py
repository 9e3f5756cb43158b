"""What a producer can know about its task."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import Optional

from fila.tasks import Result


@dataclass(frozen=True)
class Progress:
    """A handler's report, from Task.progress."""

    done: int  # steps done
    total: int = 0  # the number of steps; 0 if unknown
    note: str = ""  # for people


@dataclass(frozen=True)
class TaskStatus:
    """How far a task is, at the time of the call. Times are in UTC."""

    state: str  # "ready", "leased", "delayed", "done", "dead" or "cancelled"
    attempt: int = 0  # the number of its current or last attempt; 0 before the first
    enqueued_at: Optional[datetime] = None  # when it was added
    due_at: Optional[datetime] = None  # when it becomes ready, if it is delayed
    ended_at: Optional[datetime] = None  # when it ended, if it is a dead letter or in the queue's history
    progress: Optional[Progress] = None  # its handler's last report, if it is leased
    result: Optional[Result] = None  # what Client.wait returns, if it is done
    reason: str = ""  # why it was cancelled or, if it has not finished, why its last attempt failed
    replaced_by: str = ""  # the id of the newer task with the same replace_key, if that has cancelled it

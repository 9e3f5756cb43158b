"""Sets of tasks: when a set is closed and its last member has ended, the cluster adds one follow-up task."""

from __future__ import annotations

from dataclasses import dataclass

from fila.tasks import Receipt


@dataclass(frozen=True)
class TaskSet:
    """A set with its counts, at the time of the call."""

    name: str  # as given to Client.open_set
    state: str  # "open", "closed" or "finished"
    pending: int  # members that have not ended
    done: int  # members that succeeded
    failed: int  # dead, cancelled, purged or expired
    follow_up: Receipt  # once the set has finished, Client.wait returns the result of this task
    parent: str = ""  # the set of which the follow-up task is a member
    count_redriven: bool = False  # as given to Client.open_set

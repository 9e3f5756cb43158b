"""Sets of tasks: when a set is closed and its last member has ended, the cluster adds one follow-up task."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Optional, Tuple, Union

from fila._base import _clock
from fila._base._arguments import OnlyForOutbox
from fila.errors import NotDone, TaskFailed
from fila.tasks import FinishedSet, Receipt, Result

_THIS_PROCESS = object()  # an unpickled copy is another object


@dataclass(frozen=True)
class TaskSet:
    """A set with its counts, at the time of the call."""

    name: str  # as given to Client.open_set
    state: str  # "open", "closed", "finished", or "failed" while failed members keep it from finishing
    pending: int  # members that have not ended
    done: int  # members that succeeded
    failed: int  # dead, cancelled, purged or expired
    follow_up: Receipt  # once the set has finished, Client.wait returns the result of this task
    parent: str = ""  # the set of which the follow-up task is a member
    count_redriven: bool = False  # true unless the set was opened before version 0.7.0
    require_success: bool = False  # as given to Client.open_set, or inherited from its parent


@dataclass(frozen=True)
class SetMember:
    """A task of a set, from Client.set_members."""

    queue: str  # the queue that has the task
    task_id: str  # its id
    state: str  # "pending", "done", "dead" or "cancelled"
    inner_set: str = ""  # if it is the follow-up task of a set inside this one: that set's name
    _result: Result = field(default=Result(b""), repr=False)

    @property
    def result(self) -> Result:
        """What its handler returned. Like Client.wait, it raises TaskFailed or NotDone if the member is not done."""
        if self.state == "pending":
            raise NotDone(f"task {self.task_id} has not ended")
        if self.state != "done":
            raise TaskFailed(f"task {self.task_id} has no result: it is {self.state}", reason=self.state.upper())
        return self._result


class OutboxSet(OnlyForOutbox):
    """A set whose rows go through an outbox. Only fila.outbox.open_set makes one. Pass it to the functions of
    fila.outbox, and after the commit to Client.wait_set. Once it has arrived, get_set and set_members take it too."""

    name: str  # the set's name
    _queue: str
    _schema: str
    _opened: Tuple[object, float]  # which process wrote its row, and a time before it did
    _closes: bool = False  # a row that closes it was written with this object

    def __init__(self, *_: object) -> None:
        """Raises TypeError."""
        raise TypeError("get an OutboxSet from fila.outbox.open_set; opening a set again has no effect")

    @classmethod
    def _of(cls, name: str, queue: str, schema: str) -> OutboxSet:
        opened = cls.__new__(cls)
        opened.name, opened._queue, opened._schema = name, queue, schema
        opened._opened = _THIS_PROCESS, _clock.now()
        return opened

    @property
    def _written(self) -> Optional[float]:
        """By _clock.now(), so only the process that wrote the row knows it."""
        process, when = self._opened
        return when if process is _THIS_PROCESS else None

    def __repr__(self) -> str:
        return f"<OutboxSet {self.name}>"


# A name, or an object that finds its set even if a newer one has taken the name.
AnySet = Union[str, TaskSet, FinishedSet]

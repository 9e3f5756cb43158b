"""The logic of the calls for sets, in the manner of _calls.py."""

from __future__ import annotations

from typing import Any, Callable, List, Optional, Sequence

from fila._base import _arguments
from fila._base._steps import Pause, Steps
from fila._calls import _enqueue_hooks
from fila._calls._wait_limit import WaitLimit
from fila.errors import NotDone, NotFound
from fila.hooks import Edit, Enqueue, Hook
from fila.sets import TaskSet
from fila.tasks import Receipt, Seconds, duration_option, new_task
from fila.v1 import set_pb2

PAGE_SETS = 1000
POLL_FIRST, POLL_MOST = 0.02, 1.0  # seconds

_STATES = {number: name.rpartition("_")[2].lower() for name, number in set_pb2.SetState.items()}


def _set_of(message: set_pb2.TaskSet) -> TaskSet:
    return TaskSet(message.name, _STATES.get(message.state, ""), message.pending, message.done, message.failed,
                   Receipt(message.queue, message.task_id), message.parent, message.count_redriven)


class SetCalls:
    """Threads can share it."""

    def __init__(self, call: Callable[..., Steps[Any]], hooks: Sequence[Hook], timeout: float) -> None:
        self._timeout = timeout
        self._hooks = hooks
        self._call = call

    def open(self, name: str, queue: str, payload: object, abandon_after: Optional[Seconds], parent: str,
             count_redriven: bool) -> Steps[TaskSet]:
        request = set_pb2.OpenSetRequest(name=_arguments.label("name", name), queue=_arguments.queue_name(queue),
                                         task=new_task(payload).message(), count_redriven=bool(count_redriven))
        parent = _arguments.label("parent", parent) or request.task.set
        if request.task.set not in ("", parent):
            raise _arguments.invalid("parent", "differs from the set of the follow-up task")
        request.task.set = parent
        _arguments.check_ranges(request.task)
        if abandon_after is not None:
            request.abandon_after.CopyFrom(duration_option("abandon_after", abandon_after))

        def send(edit: Edit) -> Steps[Any]:
            edit(request.task)
            return self._call(request)

        response = yield from _enqueue_hooks.enqueue(self._hooks, Enqueue(request.queue, follow_up=True), send)
        return _set_of(response.set)

    def close(self, name: str) -> Steps[TaskSet]:
        response = yield from self._call(set_pb2.CloseSetRequest(name=_arguments.label("name", name)))
        return _set_of(response.set)

    def get(self, name: str, timeout: Optional[float] = None) -> Steps[TaskSet]:
        response = yield from self._call(set_pb2.GetSetRequest(name=_arguments.label("name", name)), timeout=timeout)
        return _set_of(response.set)

    def list(self) -> Steps[List[TaskSet]]:
        request = set_pb2.ListSetsRequest(page_size=PAGE_SETS)
        sets: List[TaskSet] = []
        while True:
            response = yield from self._call(request)
            sets.extend(map(_set_of, response.sets))
            if not response.next_page_token:
                return sets
            request.page_token = response.next_page_token

    def delete(self, name: str) -> Steps[None]:
        try:
            yield from self._call(set_pb2.DeleteSetRequest(name=_arguments.label("name", name)))
        except NotFound as error:
            if not error.maybe_done:  # otherwise a try whose answer was lost has deleted it
                raise

    def wait(self, name: str, timeout: Optional[Seconds]) -> Steps[TaskSet]:
        limit, pause = WaitLimit(timeout, self._timeout), POLL_FIRST
        while True:
            found: TaskSet = yield from limit.call(lambda seconds, _: self.get(name, seconds))
            if found.state == "finished":
                return found
            if not limit.left:
                raise NotDone(f"set {name} has not finished within {limit.seconds:g} s: it is {found.state}, with "
                              f"{found.pending} pending")
            yield Pause(min(pause, limit.left))
            pause = min(pause * 1.5, POLL_MOST)

"""The logic of the calls for sets, in the manner of _calls.py."""

from __future__ import annotations

from typing import Any, Callable, Dict, List, Optional, Sequence, Union

from fila._base import _arguments, _outbox_memory
from fila._base._steps import Steps
from fila._calls import _enqueue_hooks
from fila._calls._wait_limit import ROW_SECONDS, WaitLimit, Waits
from fila.errors import Conflict, NotDone, NotFound, SetFailed
from fila.hooks import Edit, Enqueue, Hook
from fila.sets import AnySet, OutboxSet, SetMember, TaskSet
from fila.tasks import FinishedSet, Receipt, Result, Seconds, duration_option, new_task
from fila.v1 import set_pb2

PAGE_SETS = PAGE_MEMBERS = 1000
NAME_KEPT_SECONDS = 600  # by a set that has finished

_STATES = {number: name.rpartition("_")[2].lower() for name, number in set_pb2.SetState.items()}
_MEMBER_STATES = {number: name.rpartition("_")[2].lower() for name, number in set_pb2.SetMemberState.items() if number}
_FILTERS: Dict[str, List[str]] = {
    "": [], **{name: [name] for name in _MEMBER_STATES.values()}, "failed": ["dead", "cancelled"]}


def _set_of(message: set_pb2.TaskSet) -> TaskSet:
    return TaskSet(message.name, _STATES.get(message.state, ""), message.pending, message.done, message.failed,
                   Receipt(message.queue, message.task_id), message.parent, message.count_redriven,
                   message.require_success)


def _name_of(which: AnySet) -> str:
    """The id of a follow-up task finds its set even if a newer one has the name. A rerun of it has another id."""
    if isinstance(which, TaskSet):
        return which.follow_up.task_id
    if isinstance(which, FinishedSet):
        return which.task_id if which.task_id.startswith("set:") else which.name
    return _arguments.label("name", which)


def _name_to_read(which: Union[AnySet, OutboxSet]) -> str:
    return which.name if isinstance(which, OutboxSet) else _name_of(which)


def members_request(which: Union[AnySet, OutboxSet], state: str) -> set_pb2.ListSetMembersRequest:
    if which is None:  # the finished_set of a task that follows no set
        raise _arguments.wrong_type("name", "a set or its name", which)
    if _arguments.text("state", state) not in _FILTERS:
        raise _arguments.invalid("state", f"must be one of {', '.join(filter(None, _FILTERS))}", "MEMBER_STATE_INVALID")
    return set_pb2.ListSetMembersRequest(name=_name_to_read(which), with_results=True, page_size=PAGE_MEMBERS,
                                         states=[f"SET_MEMBER_STATE_{each.upper()}" for each in _FILTERS[state]])


def _refuse_earlier_set(wanted: OutboxSet, response: set_pb2.GetSetResponse) -> None:
    """Until the relay has sent the row that opens a set, its name finds the last set that had it."""
    is_own = response.set.from_outbox and not _outbox_memory.is_newer(wanted._written, response.since_open)
    if is_own or response.set.state != set_pb2.SET_STATE_FINISHED:
        return
    why = f"an earlier set named {wanted.name} has finished"
    if response.set.from_outbox and response.since_open.seconds + ROW_SECONDS < NAME_KEPT_SECONDS:
        raise Conflict(f"{why}, and keeps that name for 10 minutes, so the relay refuses these rows. Give each batch "
                       "its own name", reason="SET_FINISHED")
    raise NotFound(why, reason="SET_NOT_FOUND")


def _has_arrived(wanted: OutboxSet, response: set_pb2.GetSetResponse) -> bool:
    """The relay sends a close only after all members, so it says more than the open."""
    return not _outbox_memory.is_newer(wanted._written, response.since_close if wanted._closes else response.since_open)


class SetCalls:
    """Threads can share it."""

    def __init__(self, call: Callable[..., Steps[Any]], waits: Waits, hooks: Sequence[Hook], timeout: float) -> None:
        self._waits = waits
        self._timeout = timeout
        self._hooks = hooks
        self._call = call

    def open(self, name: str, queue: str, payload: object, abandon_after: Optional[Seconds], parent: str,
             require_success: bool, count_redriven: bool) -> Steps[TaskSet]:
        request = set_pb2.OpenSetRequest(name=_arguments.label("name", name), queue=_arguments.queue_name(queue),
                                         task=new_task(payload).message(), require_success=bool(require_success),
                                         count_redriven=bool(count_redriven))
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

    def close(self, name: AnySet, accept_failures: bool, force: bool) -> Steps[TaskSet]:
        request = set_pb2.CloseSetRequest(name=_name_of(name), accept_failures=bool(accept_failures), force=bool(force))
        plain_name = name.name if isinstance(name, TaskSet) else request.name
        # The node can't know of these rows if the set was also opened directly.
        if not force and not accept_failures and _outbox_memory.sets.queues_of(plain_name):
            raise _arguments.invalid("name", "this set was opened through an outbox, and a direct close could overtake "
                                     "its rows; use fila.outbox.close_set, or force=True", "SET_FROM_OUTBOX")
        response = yield from self._call(request)
        return _set_of(response.set)

    def get(self, name: Union[AnySet, OutboxSet]) -> Steps[TaskSet]:
        response = yield from self._call(set_pb2.GetSetRequest(name=_name_to_read(name)))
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

    def delete(self, name: AnySet) -> Steps[None]:
        try:
            yield from self._call(set_pb2.DeleteSetRequest(name=_name_of(name)))
        except NotFound as error:
            if not error.maybe_done:  # otherwise a try whose answer was lost has deleted it
                raise

    def wait(self, which: Union[AnySet, OutboxSet], timeout: Optional[Seconds]) -> Steps[TaskSet]:
        name = _name_to_read(which)
        may_be_a_row = isinstance(which, OutboxSet) or bool(_outbox_memory.sets.queues_of(name))
        request = set_pb2.GetSetRequest(name=name)
        limit = WaitLimit(timeout, self._timeout)
        while True:
            try:
                # Only a look can tell a set that has yet to come from one that is deleted during the wait.
                response = yield from (self._waits.look if may_be_a_row else self._waits.ask)(request, limit)
                if isinstance(which, OutboxSet):
                    _refuse_earlier_set(which, response)
            except NotFound as missing:
                if not may_be_a_row:
                    raise
                yield from limit.await_row(f"set {name}", missing)
                continue
            has_waited, may_be_a_row = not may_be_a_row, False
            found = _set_of(response.set)
            if found.state == "finished":
                return found
            if found.state == "failed":
                if isinstance(which, OutboxSet) and limit.expects_row and not _has_arrived(which, response):
                    yield from limit.pause_for_row(f"set {name}")  # its rows may run the failed members again
                    continue
                raise SetFailed(f"set {found.name} requires success, but {found.failed} of its members failed; redrive "
                                "them, or close it with accept_failures=True")
            if not limit.left:
                raise NotDone(f"set {found.name} has not finished within {limit.seconds:g} s: it is {found.state}, "
                              f"with {found.pending} pending")
            if has_waited:
                yield from limit.pause()

    def next_members(self, request: set_pb2.ListSetMembersRequest) -> Steps[List[SetMember]]:
        """One page, which can be empty. It moves the request on; after the last page, that has no token."""
        response = yield from self._call(request)
        request.page_token = response.next_page_token
        return [SetMember(each.queue, each.task_id, _MEMBER_STATES.get(each.state, ""), each.inner_set,
                          Result(each.result, each.result_problem)) for each in response.members]

    def cancel_members(self, name: AnySet) -> Steps[int]:
        return self._sum_of_pages(set_pb2.CancelSetMembersRequest(name=_name_of(name)), "cancelled")

    def redrive_members(self, name: AnySet) -> Steps[int]:
        return self._sum_of_pages(set_pb2.RedriveSetMembersRequest(name=_name_of(name)), "redriven")

    def _sum_of_pages(self, request: Any, count: str) -> Steps[int]:
        total = 0
        while True:
            response = yield from self._call(request)
            total += getattr(response, count)
            if not response.next_page_token:
                return total
            request.page_token = response.next_page_token

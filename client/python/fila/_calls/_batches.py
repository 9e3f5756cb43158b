"""The logic of enqueue_many: cuts tasks into batches that suit the network, and keeps account of each task."""

from __future__ import annotations

import builtins
import re
from collections.abc import Iterable, Mapping, Sized
from typing import Any, Callable, Dict, Iterator, List, Optional, Set, Tuple, Union

from fila._base import _arguments, _clock
from fila._base._ids import FIRST_REQUEST, new_id
from fila._base._steps import Pause, Steps
from fila._calls._held_tasks import HeldTasks, Item, is_group_full, scope_of
from fila.errors import BatchFailed, Error, Invalid, batch_stopped, failure_of
from fila.hooks import Edit
from fila.tasks import Receipt, new_task, receipt_of
from fila.v1 import queue_pb2

BATCH_TASKS = 1000
BYTES_LEAST, BYTES_FIRST, BYTES_MOST = 32 << 10, 128 << 10, 3 << 20
BATCH_SECONDS = 4.0  # at most, for sending one
PAUSE_SECONDS = 0.01
HELD_BYTES_MOST = 64 << 20  # beyond this, an iterator is not read further until full groups have taken their tasks


class BatchSize:
    """Follows the speed of the uplink, so that a batch takes only a part of the timeout."""

    def __init__(self, timeout: float) -> None:
        self.bytes = BYTES_FIRST
        self._seconds = min(BATCH_SECONDS, timeout / 4)

    def sent(self, size: int, seconds: float) -> None:
        fitting = min(int(size * self._seconds / max(seconds, 0.001)), 8 * size, BYTES_MOST)
        self.bytes = max(fitting, BYTES_LEAST if seconds > self._seconds else self.bytes)


class Batches:
    """One call of enqueue_many. Once a full group has refused a task, its tasks wait while the others go on."""

    def __init__(self, call: Callable[[Any], Steps[Any]], queue: str, size: BatchSize, timeout: float,
                 set: str) -> None:
        self._call = call
        self._set = _arguments.label("set", set)  # for tasks that name none
        self.queue = _arguments.queue_name(queue)
        self._size = size
        self._timeout = timeout
        self._receipts: List[Optional[Receipt]] = []  # one for each task that has been read
        self._errors: Dict[int, Error] = {}
        self._new_ids: Set[str] = builtins.set()
        self._request_id = new_id()
        self._held = HeldTasks(timeout)
        self._held_pause = PAUSE_SECONDS
        self._retry_at = 0.0  # of the held tasks, while an iterator has more
        self._began = False  # to send
        self._all_read = False

    def add(self, tasks: Any, edit: Edit) -> Steps[List[Receipt]]:
        """A collection is encoded before anything is sent; an iterator is read batch by batch."""
        is_iterable = isinstance(tasks, Iterable) or hasattr(tasks, "__getitem__")
        if isinstance(tasks, (str, bytes, bytearray, memoryview, Mapping)) or not is_iterable:
            raise _arguments.wrong_type("tasks", "a list or an iterator of payloads", tasks)
        items = self._read(tasks, edit)
        try:
            for batch in self._cut(iter(list(items)) if isinstance(tasks, Sized) else items):
                self._began = True
                held_before = bool(self._held)
                yield from self._send(batch)
                if not held_before:
                    self._retry_at = _clock.now() + self._held_pause
                if self._held and not self._all_read and _clock.now() >= self._retry_at:
                    yield from self._retry_held()
                if self._held.bytes > HELD_BYTES_MOST and not self._all_read:
                    yield from self._send_held()
            yield from self._send_held()
        except Exception as error:
            if self._began:
                raise self._account_for(error) from error.__cause__
            raise
        if self._errors:
            raise BatchFailed(dict(sorted(self._errors.items())), self._receipts)
        return [receipt for receipt in self._receipts if receipt]

    def _queue_at(self, position: int) -> str:
        return self.queue

    def _refusal_at(self, position: int, error: Error) -> Error:
        return _renumbered(position, error)

    def _send_held(self) -> Steps[None]:
        while self._held:
            yield Pause(self._held_pause)
            for batch in self._cut(iter(self._held.take())):
                yield from self._send(batch)

    def _retry_held(self) -> Steps[None]:
        """Sends each group 1, 2, 4... of its tasks until it refuses some, so one that is still full costs one task."""
        began, held = _clock.now(), self._held
        groups, most = held.groups(), 1
        while items := held.take_first(groups, most):
            self._held = held.for_retry()
            for batch in self._cut(iter(items)):
                yield from self._send(batch)
            held.put_back(self._held)
            groups = (groups - self._held.groups()) & held.groups()
            self._held, most = held, min(2 * most, BATCH_TASKS)
        # However many groups are full, the iterator gets half of the time.
        self._retry_at = _clock.now() + max(self._held_pause, _clock.now() - began)

    def _waits_for_others(self, refusal: Error) -> bool:
        """Whether a task that is refused for the moment is held, instead of being sent again at once."""
        return is_group_full(refusal)

    def _read(self, tasks: Any, edit: Edit) -> Iterator[Item]:
        for position, task in enumerate(tasks):
            self._receipts.append(None)
            message = self._encode(position, task)
            try:
                if isinstance(message, Invalid):
                    raise message
                _arguments.check_ranges(message)
            except Invalid as error:
                self._errors[position] = _at(position, error)
                continue
            if not message.task_id:
                message.task_id = new_id()
                self._new_ids.add(message.task_id)
            if self._set and not message.set:
                message.set = self._set
            edit(message)
            message.request_id = FIRST_REQUEST if message.task_id in self._new_ids else self._request_id
            yield position, message
        self._all_read = True

    def _encode(self, position: int, task: object) -> Union[queue_pb2.NewTask, Invalid]:
        """Once tasks have been sent, one that can't be encoded fails alone."""
        try:
            return new_task(task).message()
        except (TypeError, Invalid) as error:
            if not self._began:
                raise _at(position, error) from None
            return Invalid(str(error), code="INVALID_ARGUMENT")

    def _cut(self, items: Iterator[Item]) -> Iterator[List[Item]]:
        """No batch has a key twice. If a node refused only the older task, its repeat would replace the newer one."""
        batch: List[Item] = []
        keys: Set[Tuple[str, str]] = set()
        size = 0
        for item in items:
            task_size, key = item[1].ByteSize(), (self._queue_at(item[0]), item[1].replace_key)
            if batch and (len(batch) == BATCH_TASKS or size + task_size > self._size.bytes or key in keys):
                yield batch
                batch, keys, size = [], set(), 0
            if item[1].replace_key:
                keys.add(key)
            batch.append(item)
            size += task_size
        if batch:
            yield batch

    def _send(self, batch: List[Item]) -> Steps[None]:
        if self._held:
            batch = [item for item in batch if not self._held.holds_up(self._queue_at(item[0]), item)]
        yield from self._send_free(batch)

    def _request(self, batch: List[Item]) -> queue_pb2.EnqueueBatchRequest:
        return queue_pb2.EnqueueBatchRequest(queue=self.queue, tasks=[task for _, task in batch])

    def _send_free(self, batch: List[Item]) -> Steps[None]:
        """Sends again the tasks that are refused for the moment."""
        deadline, pause = _clock.now() + self._timeout, PAUSE_SECONDS
        while batch:
            try:
                batch, pause = yield from self._try(batch, pause, deadline)
            except Error as error:
                return (yield from self._refused(batch, error))
            if batch:
                yield Pause(pause)

    def _try(self, batch: List[Item], pause: float, deadline: float) -> Steps[Tuple[List[Item], float]]:
        """Returns the tasks to send again, and the pause before that."""
        request = self._request(batch)
        began = _clock.now()
        response = yield from self._call(request)
        self._size.sent(request.ByteSize(), _clock.now() - began)
        again: List[Item] = []
        for (position, task), result in zip(batch, response.results):
            queue = self._queue_at(position)
            if result.HasField("receipt"):
                self._receipts[position] = receipt_of(queue, result.receipt, self._new_ids)
                self._held.note_added(queue, task)
                continue
            failure = failure_of(result.error)
            pause = max(pause, failure.error.retry_after or 0.0)
            if failure.retry and self._waits_for_others(failure.error):
                self._held_pause = max(self._held_pause, pause)
                if self._held.hold(scope_of(queue, task, failure.error), (position, task), pause):
                    continue
            elif failure.retry and _clock.now() + pause < deadline:
                again.append((position, task))
                continue
            self._errors[position] = self._refusal_at(position, failure.error)
        return again, pause

    def _refused(self, batch: List[Item], error: Error) -> Steps[None]:
        if error.reason == "REQUEST_TOO_LARGE" and len(batch) > 1:  # the nodes have a lower limit than usual
            yield from self._send(batch[:len(batch) // 2])
            yield from self._send(batch[len(batch) // 2:])
            return
        self._errors.update((position, error) for position, _ in batch)
        if error.reason != "REQUEST_TOO_LARGE":
            raise error

    def _account_for(self, error: Exception) -> Exception:
        """The error that has ended the work, with what was added before it."""
        added = sum(1 for receipt in self._receipts if receipt)
        if isinstance(error, Error) and added and self._all_read:
            unsent = type(error)(f"not sent, after an earlier batch had failed: {error}", code=error.code,
                                 reason=error.reason, metadata=error.metadata, retry_after=error.retry_after)
            errors = {position: self._errors.get(position, unsent)
                      for position, receipt in enumerate(self._receipts) if not receipt}
            return batch_stopped(errors, self._receipts, error)
        note = f"{added} tasks were added before this error; its `receipts` says which"
        if added and isinstance(error, Error):
            error.args = (f"{error}; {note}",)
        elif added:
            vars(error).setdefault("__notes__", []).append(note)
        vars(error)["receipts"] = self._receipts
        return error


def _at(position: int, error: Any) -> Any:
    error.args = (f"tasks[{position}]: {error}",)
    return error


def _renumbered(position: int, error: Error) -> Error:
    """The node knows only the task's position in its batch."""
    error.args = (re.sub(r"^tasks\[\d+\]", f"tasks[{position}]", str(error)),)
    return error

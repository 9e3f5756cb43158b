"""The logic of enqueue_across: batches whose tasks name their own queues."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Callable, Dict, List, Sequence, Tuple, Union, cast

from fila._base import _arguments
from fila._base._steps import OWN_QUEUES, Steps
from fila._calls import _enqueue_hooks
from fila._calls._batches import BATCH_TASKS, Batches, BatchSize
from fila._calls._held_tasks import Item
from fila.errors import Error, Invalid
from fila.hooks import Edit, Enqueue, Hook
from fila.tasks import Receipt, receipt_of
from fila.v1 import queue_pb2


def _split(pairs: object, encode: Callable[[int, object], object]) -> Tuple[List[str], List[object]]:
    """The queues and the tasks. Each is encoded before the next is read, because a generator may reuse its objects."""
    if isinstance(pairs, (str, bytes, Mapping)) or not isinstance(pairs, Iterable):
        raise _arguments.wrong_type("tasks", "a list of pairs of a queue and a payload", pairs)
    queues, tasks = [], []
    for position, pair in enumerate(pairs):
        queue, task = _arguments.queue_and_payload("tasks", position, pair)
        queues.append(_arguments.text(f"the queue of tasks[{position}]", queue) or "default")
        tasks.append(encode(position, task))
    return queues, tasks


class Across(Batches):
    """One call of enqueue_across. Once a queue has refused a task for the moment, its tasks wait for all others."""

    def __init__(self, call: Callable[[Any], Steps[Any]], pairs: object, size: BatchSize, timeout: float,
                 set: str) -> None:
        super().__init__(call, "", size, timeout, set)
        self._queues, self._tasks = _split(pairs, super()._encode)

    def run(self, hooks: Sequence[Hook], atomic: bool) -> Steps[List[Receipt]]:
        """Each queue's tasks pass the hooks as one call of their own."""
        with _enqueue_hooks.around_each(hooks, [Enqueue(queue) for queue in dict.fromkeys(self._queues)]) as edits:
            def edit(task: queue_pb2.NewTask) -> None:
                edits[self._queues[len(self._receipts) - 1]](task)

            return (yield from (self._add_all(edit) if atomic else self.add(self._tasks, edit)))

    def _add_all(self, edit: Edit) -> Steps[List[Receipt]]:
        if len(self._tasks) > BATCH_TASKS:
            raise _arguments.invalid("tasks", f"an atomic call takes up to 1,000, not {len(self._tasks)}",
                                     "TASKS_TOO_MANY")
        batch = list(self._read(self._tasks, edit))
        if self._errors:
            raise self._errors[min(self._errors)]
        if not batch:
            return []
        request = self._request(batch)
        request.atomic = True
        response = yield from self._call(request)
        return [receipt_of(queue, result.receipt, self._new_ids)
                for queue, result in zip(self._queues, response.results)]

    def _queue_at(self, position: int) -> str:
        return self._queues[position]

    def _encode(self, position: int, task: object) -> Union[queue_pb2.NewTask, Invalid]:
        try:
            _arguments.queue_name(self._queues[position])
        except Invalid as error:
            return error
        return cast(queue_pb2.NewTask, task)  # _split has encoded it

    def _refusal_at(self, position: int, error: Error) -> Error:
        if not str(error).startswith("tasks["):
            error.args = (f"tasks[{position}], for the queue {self._queues[position]}: {error}",)
        return super()._refusal_at(position, error)

    def _request(self, batch: List[Item]) -> queue_pb2.EnqueueBatchRequest:
        queues = [self._queues[position] for position, _ in batch]
        request = queue_pb2.EnqueueBatchRequest(queue=queues[0], tasks=[task for _, task in batch])
        if queues.count(queues[0]) < len(queues):
            request.queue = OWN_QUEUES
            for task, queue in zip(request.tasks, queues):
                task.queue = queue
        return request

    def _waits_for_others(self, refusal: Error) -> bool:
        return True

    def _send_free(self, batch: List[Item]) -> Steps[None]:
        parts: Dict[str, List[Item]] = {}
        for item in batch:
            parts.setdefault(self._queues[item[0]], []).append(item)
        # Queue by queue, which costs a node the least.
        yield from super()._send_free([item for part in parts.values() for item in part])

    def _refused(self, batch: List[Item], error: Error) -> Steps[None]:
        if error.code == "PERMISSION_DENIED":  # for the only queue of this batch
            return self._errors.update((position, error) for position, _ in batch)
        return (yield from super()._refused(batch, error))

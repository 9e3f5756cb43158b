"""Runs a client's hooks around its enqueues. None of them can turn a failure into a success."""

from __future__ import annotations

import contextlib
import functools
import logging
from dataclasses import replace
from typing import Any, Callable, ContextManager, Dict, Iterator, Sequence, Tuple

from fila._base._steps import Steps, T
from fila.hooks import Edit, Enqueue, Hook
from fila.v1 import queue_pb2

log = logging.getLogger("fila")


def checked(hooks: Sequence[Hook]) -> Tuple[Hook, ...]:
    if not isinstance(hooks, (list, tuple)) or not all(isinstance(hook, Hook) for hook in hooks):
        raise TypeError("hooks must be a list of fila.Hook objects")
    return tuple(hooks)


def enqueue(hooks: Sequence[Hook], call: Enqueue, steps: Callable[[Edit], Steps[T]]) -> Steps[T]:
    """The steps, inside the hooks. They must pass each task to the function that they get."""
    if not hooks:
        return (yield from steps(lambda _: None))
    with around_one(hooks, call) as edit:
        return (yield from steps(edit))


@contextlib.contextmanager
def around_each(hooks: Sequence[Hook], calls: Sequence[Enqueue]) -> Iterator[Dict[str, Edit]]:
    """Runs the hooks for several queues at once. Each task must be passed to the function of its queue."""
    with contextlib.ExitStack() as stack:
        yield {call.queue: stack.enter_context(around_one(hooks, call)) for call in calls}


@contextlib.contextmanager
def around_one(hooks: Sequence[Hook], call: Enqueue) -> Iterator[Edit]:
    def leave(manager: ContextManager[object], *error: Any) -> bool:
        try:
            manager.__exit__(*error)
        except Exception:
            log.exception("a hook failed after an enqueue to queue %s", call.queue)
        return False

    def edit(task: queue_pb2.NewTask) -> None:
        for each in filter(None, edits):
            each(task)

    call, edits = replace(call, queue=call.queue or "default"), []
    with contextlib.ExitStack() as stack:
        for hook in hooks:
            manager = hook.around_enqueue(call)
            edits.append(manager.__enter__())
            stack.push(functools.partial(leave, manager))
        yield edit

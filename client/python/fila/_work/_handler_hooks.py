"""Runs a client's hooks around a handler. None of them can turn a failure into a success."""

from __future__ import annotations

import contextlib
import contextvars
import functools
import inspect
import types
from dataclasses import replace
from typing import Any, Callable, ContextManager, Coroutine, Generator, Sequence

from fila._calls._enqueue_hooks import around_one
from fila._work._handlers import is_async
from fila._work._settlement import Encoded, taken_over
from fila._worker import Worker
from fila.hooks import Enqueue, Hook
from fila.tasks import Reject, Task


def worker(hooks: Sequence[Hook], plain: Worker) -> Worker:
    """The worker with the hooks around its handler."""
    def leave(manager: ContextManager[object], *error: Any) -> bool:
        manager.__exit__(*error)
        return False

    def begin(stack: contextlib.ExitStack, task: Task) -> object:
        for hook in hooks:
            manager = hook.around_handler(task)
            manager.__enter__()
            stack.push(functools.partial(leave, manager))
        return plain.handler(task)

    async def finish(stack: contextlib.ExitStack, value: Any) -> object:
        with stack:
            while inspect.isawaitable(value):
                value = await value
            value = _with_follow_ups(hooks, value)
        return value

    async def on_loop(task: Task) -> object:
        with contextlib.ExitStack() as stack:
            value = begin(stack, task)
            entered = stack.pop_all()
        return await finish(entered, value)

    def on_thread(task: Task) -> object:
        """A decorator can hide an `async def`. Then the hooks end on the event loop, in the same context."""
        def call() -> object:
            with contextlib.ExitStack() as stack:
                value = begin(stack, task)
                if inspect.isawaitable(value):
                    return _within(context, finish(stack.pop_all(), value))
                value = _with_follow_ups(hooks, value)
            return value

        context = contextvars.copy_context()
        return context.run(call)

    return replace(plain, handler=on_loop if is_async(plain.handler) else on_thread) if hooks else plain


def _with_follow_ups(hooks: Sequence[Hook], value: object) -> object:
    """What a handler has returned, after the hooks have seen its follow-up tasks."""
    value = taken_over(value)
    if not isinstance(value, Encoded):
        return value
    if value.refusal:
        raise Reject(value.refusal)
    for request in value.following:
        with around_one(hooks, Enqueue(request.queue, follow_up=True)) as edit:
            edit(request.task)
    return value


async def _within(context: contextvars.Context, coroutine: Coroutine[Any, Any, object]) -> object:
    """Awaits the coroutine in that context. Only from Python 3.11 can an asyncio.Task be given one."""
    @types.coroutine
    def steps() -> Generator[Any, Any, object]:
        resume: Callable[[], object] = functools.partial(coroutine.send, None)
        while True:
            try:
                awaited = context.run(resume)
            except StopIteration as end:
                return end.value
            try:
                resume = functools.partial(coroutine.send, (yield awaited))
            except BaseException as error:
                resume = functools.partial(coroutine.throw, error)

    return await steps()

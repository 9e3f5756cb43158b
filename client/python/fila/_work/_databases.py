"""Cleans up Django's database connections around each handler, if the program uses Django.

With the app fila.django, a task is treated like a request. Without it, a connection is only closed after an error, so
that programs keep the connections that they had.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import importlib
import inspect
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any, Awaitable, Callable, cast

from fila._work._contexts import unshare_locals
from fila._work._handlers import is_async
from fila._work._settlement import taken_over
from fila._worker import Worker
from fila.tasks import Task

_caches = threading.local()  # by alias


def cleaned(plain: Worker, add_hooks: Callable[[Worker], Worker]) -> Worker:
    """On a thread, hooks can use the database too, so it is cleaned around them. Call it on the event loop."""
    if "django.db" not in sys.modules or not sys.modules["django.conf"].settings.configured:
        return add_hooks(plain)
    apps = importlib.import_module("django.apps").apps
    cleaner = _Cleaner(like_requests=apps.apps_ready and apps.is_installed("fila.django"))
    loop = asyncio.get_running_loop()
    if cleaner.like_requests and getattr(loop, "_default_executor", True) is None:
        loop.set_default_executor(_CleanThreads(cleaner))

    async def on_loop(task: Task) -> object:
        return await cleaner.around_async(lambda: plain.handler(task))

    def on_thread(task: Task) -> object:
        """A decorator can hide an `async def`."""
        value = taken_over(plain.handler(task))
        return cleaner.around_async(lambda: value) if inspect.isawaitable(value) else value

    hooked = add_hooks(replace(plain, handler=on_loop if is_async(plain.handler) else on_thread))

    async def unshared(task: Task) -> object:
        unshare_locals()
        return await cast(Awaitable[object], hooked.handler(task))

    if is_async(plain.handler):
        return replace(plain, handler=unshared)
    return replace(plain, handler=functools.partial(cleaner.around, _with_caches_of_thread, hooked.handler))


def _with_caches_of_thread(handler: Callable[[Task], object], task: Task) -> object:
    """Django keeps its caches in a context variable, so each task would otherwise connect to them again."""
    caches: Any = getattr(sys.modules.get("django.core.cache"), "caches", ())
    kept = vars(_caches)
    with contextlib.suppress(Exception):  # a cache that is never used may lack its driver
        for alias in caches:
            caches[alias] = kept[alias] if alias in kept else kept.setdefault(alias, caches[alias])
    value = handler(task)
    if inspect.isawaitable(value):  # it takes them to other threads
        kept.clear()
    return value


class _CleanThreads(ThreadPoolExecutor):
    """For asyncio.to_thread, and for sync_to_async(thread_sensitive=False)."""

    def __init__(self, cleaner: _Cleaner) -> None:
        super().__init__(thread_name_prefix="asyncio")
        self._cleaner = cleaner

    def submit(self, function: Any, /, *arguments: Any, **options: Any) -> Any:
        return super().submit(self._cleaner.around, functools.partial(function, *arguments, **options))


class _Cleaner:
    """Connections belong to a thread. For a coroutine, that is the one on which sync_to_async runs its queries."""

    def __init__(self, *, like_requests: bool) -> None:
        self.like_requests = like_requests
        self._db = sys.modules["django.db"]
        self._asgiref = importlib.import_module("asgiref.sync")
        self._locale = [importlib.import_module(f"django.utils.{name}") for name in ("translation", "timezone")]

    def around(self, function: Callable[..., object], *arguments: object) -> object:
        if self.like_requests:
            for setting in self._locale:  # they belong to the thread with asgiref before 3.8, and in run_in_executor
                setting.deactivate()
            self._db.reset_queries()
            self._db.close_old_connections()
        try:
            return function(*arguments)
        finally:
            self.after()

    def after(self) -> None:
        if self.like_requests:
            return self._db.close_old_connections()  # type: ignore[no-any-return]
        # An alias that is never used may lack its driver.
        only_used = {"initialized_only": True} if sys.modules["django"].VERSION >= (4, 1) else {}
        for connection in self._db.connections.all(**only_used):
            if connection.errors_occurred and not connection.in_atomic_block:
                connection.close()

    async def around_async(self, begin: Callable[[], Any]) -> object:
        if not self.like_requests:
            return await self._then(begin, self.after)
        async with self._asgiref.ThreadSensitiveContext():  # a thread that ends with the task
            return await self._then(begin, self._db.connections.close_all)

    async def _then(self, begin: Callable[[], Any], clean: Callable[[], None]) -> object:
        try:
            value = begin()
            while inspect.isawaitable(value):
                value = await value
            return taken_over(value)
        finally:
            await self._asgiref.sync_to_async(clean, thread_sensitive=True)()

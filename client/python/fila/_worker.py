"""Workers: a function and the queue whose tasks it handles. Client.run runs them.

A pickled Worker contains this module's name, so the module must keep that name.
"""

from __future__ import annotations

import inspect
import sys
import types
from dataclasses import dataclass, replace
from typing import Any, Callable, Optional

from fila._base import _arguments
from fila.tasks import Seconds, Task

USUAL_LEASE = 30.0

Handler = Callable[[Task], object]


class QueuesLease(float):
    """As Worker.lease: the queue decides. It is a number because programs read that field."""


@dataclass(frozen=True)
class Worker:
    """Made by @worker. Calling it calls the handler, so tests need no queue."""

    handler: Handler  # a function runs on a thread, an `async def` on the event loop
    queue: str  # the queue whose tasks it handles
    concurrency: int = 1  # how many tasks it handles at a time
    prefetch: int = 0  # how many more it holds in reserve
    lease: float = QueuesLease(USUAL_LEASE)  # seconds until others get its tasks if it dies; unless set, the queue decides
    automatic_reserve: bool = False  # it sizes the reserve by the speed of its handlers, instead of by `prefetch`

    def __post_init__(self) -> None:
        names = ("__module__", "__name__", "__qualname__", "__doc__")
        vars(self).update({name: getattr(self.handler, name) for name in names if hasattr(self.handler, name)})

    def __call__(self, *arguments: Any, **options: Any) -> object:
        return self.handler(*arguments, **options)

    def __get__(self, instance: object, _: object = None) -> Worker:
        """So that a method can be a handler."""
        if instance is None or not inspect.isfunction(self.handler):
            return self
        return replace(self, handler=types.MethodType(self.handler, instance))

    def __reduce_ex__(self, protocol: Any) -> Any:
        """By name, like the function whose name it has taken."""
        name = vars(self).get("__qualname__", "")
        return name if getattr(sys.modules.get(self.__module__), name, None) is self else super().__reduce_ex__(protocol)


def worker(queue: str, *, concurrency: int = 1, prefetch: Optional[int] = None,
           lease: Optional[Seconds] = None) -> Callable[[Callable[..., object]], Worker]:
    """Makes a function the handler of a queue's tasks.

    Its return value is the task's result: bytes, str, or anything JSON, up to 64 KiB. An exception means that the task is
    tried again, after the queue's backoff; Retry chooses another delay, Later snoozes it, and Reject gives up. Tasks can
    come twice.

    concurrency: how many tasks it handles at a time
    prefetch: how many more to hold in reserve, where other workers can't get them; by default, none unless tasks take
        less than 25 ms. It holds fewer if they would wait too long for their rate, key or time limit
    lease: if this worker dies, others get its tasks after so many seconds; by default, after the queue's lease
    """
    if callable(queue):
        raise TypeError('queue is missing: write @fila.worker("QUEUE")')
    queue = _arguments.queue_name(queue)
    seconds = Worker.lease if lease is None else _arguments.seconds("lease", lease)
    concurrency, reserve = _arguments.whole("concurrency", concurrency), _arguments.whole("prefetch", prefetch or 0)
    if concurrency < 1 or reserve < 0 or not 1 <= seconds <= 12 * 3600:
        raise ValueError("concurrency is at least 1, prefetch at least 0, and lease 1 s to 12 hours")

    def decorate(handler: Handler) -> Worker:
        if not callable(handler):
            raise _arguments.wrong_type("the handler", "a function", handler)
        if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
            raise TypeError("the handler must not yield: its code would never run")
        return Worker(handler, queue, concurrency, reserve, seconds, prefetch is None)
    return decorate


def worker_of(decorated: Any) -> Worker:
    """What run() is given. Other decorators can be above @worker, if they use functools.wraps."""
    inner = inspect.unwrap(decorated, stop=lambda each: isinstance(each, Worker))
    if not isinstance(inner, Worker):
        raise TypeError("run() takes functions that are decorated with @fila.worker(QUEUE)")
    found = inner if inner is decorated else replace(inner, handler=decorated)
    try:
        inspect.signature(found.handler, follow_wrapped=False).bind(None)
    except TypeError:
        raise TypeError(f"the handler of queue {found.queue} must take one argument, the task") from None
    except ValueError:
        pass  # some functions in C have no signature
    return found

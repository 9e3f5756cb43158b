"""What kind of threads this process has, and a queue that suits them."""

from __future__ import annotations

import _thread
import inspect
import queue
import sys
from typing import Any


def threads_are_real() -> bool:
    """False if gevent or eventlet has turned them into greenlets."""
    return inspect.isbuiltin(_thread.get_ident)


def new_queue() -> Any:
    """An unbounded queue between threads, with put() and get(). Use no class of the module `queue` directly.

    From version 25.4, gevent replaces them all with its own, even if it leaves the threads alone. A real thread that
    waits for one of those dies of LoopExit.
    """
    if not threads_are_real():
        return queue.Queue()
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original("queue", "SimpleQueue")() if monkey else queue.SimpleQueue()

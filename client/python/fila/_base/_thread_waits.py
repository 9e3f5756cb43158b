"""Waits for an outcome that another thread reports. If the wait is interrupted, the work is cancelled."""

from __future__ import annotations

import asyncio
import contextlib
import sys
from queue import Empty
from typing import Callable, List, Sequence, Tuple

from fila._base._steps import Cancel, T
from fila._base._threads import new_queue, threads_are_real

Start = Callable[[Callable[[T], None]], Cancel]
Alarm = Tuple[float, Callable[[], None]]  # what to do after so many seconds of a wait; it may come after its end


def may_be_in_greenlet() -> bool:
    """After gevent's patch_all(thread=False), where waiting for a lock would stop all greenlets."""
    monkey = sys.modules.get("gevent.monkey")
    return bool(monkey and threads_are_real() and monkey.is_module_patched("socket"))


def block_for_report(start: Start[T], alarms: Sequence[Alarm] = ()) -> T:
    """`start` can still add an alarm."""
    return _block_greenlet(start, alarms) if may_be_in_greenlet() else block_thread(start, alarms)


def block_thread(start: Start[T], alarms: Sequence[Alarm] = ()) -> T:
    outcomes = new_queue()
    cancel = start(outcomes.put)
    try:
        for seconds, ring in alarms:
            with contextlib.suppress(Empty):
                early: T = outcomes.get(timeout=seconds)
                return early
            ring()
        outcome: T = outcomes.get()
        return outcome
    except BaseException:
        cancel()
        raise


def _block_greenlet(start: Start[T], alarms: Sequence[Alarm]) -> T:
    outcomes: List[T] = []
    signal, ended = sys.modules["gevent"].get_hub().loop.async_(), sys.modules["gevent.hub"].Waiter()
    signal.start(ended.switch, None)

    def report(outcome: T) -> None:
        outcomes.append(outcome)
        signal.send()

    cancel = start(report)
    try:
        for alarm in alarms:
            sys.modules["gevent"].spawn_later(*alarm)
        ended.get()
        return outcomes[0]
    except BaseException:
        cancel()
        raise
    finally:
        signal.stop()


async def await_report(start: Start[T]) -> T:
    loop = asyncio.get_running_loop()
    ended: asyncio.Future[T] = loop.create_future()

    def resolve(outcome: T) -> None:
        if not ended.done():
            ended.set_result(outcome)

    def report(outcome: T) -> None:
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(resolve, outcome)

    cancel = start(report)
    try:
        return await ended
    except BaseException:
        cancel()
        raise

"""The calls of a wait for a task or a set, and its timeout. That also holds while no node answers."""

from __future__ import annotations

import math
import random
from typing import Any, Callable, Optional, Set

from fila._base import _arguments, _clock
from fila._base._steps import Pause, Steps
from fila.errors import NotDone, NotFound, Unavailable
from fila.tasks import Seconds, duration

WAIT_SECONDS = 20.0  # for one call that waits
WAITS_MOST = 4000  # at a node at the same time; it allows 8,192 calls from one address
POLL_SECONDS = 5.0  # between the calls of the other waits
ANSWER_SECONDS = 1.0  # beyond the timeout, for the last answer to arrive
CROWD_SECONDS = 0.002  # more for each other wait of this process, whose calls can be ahead
ROW_SECONDS = 60.0  # for a row of an outbox to reach the cluster
POLL_FIRST, POLL_MOST = 0.02, 1.0  # seconds

_calling: Set[WaitLimit] = set()


class NoAnswerInTime(NotDone, Unavailable):
    """Programs expect either one."""


class WaitLimit:
    def __init__(self, timeout: Optional[Seconds], call_timeout: float) -> None:
        self.seconds = math.inf if timeout is None else _arguments.seconds("timeout", timeout)
        self._began = _clock.now()
        self._until = self._began + self.seconds
        self._pause = POLL_FIRST
        self._asked_at = self._began
        self._call_timeout = call_timeout

    @property
    def left(self) -> float:
        return max(0.0, self._until - _clock.now())

    @property
    def expects_row(self) -> bool:
        """Whether a row of an outbox still has time to arrive."""
        return _clock.now() - self._began <= ROW_SECONDS

    def pause(self) -> Steps[None]:
        """Between two calls; longer each time. The time that the last one has waited at the node counts."""
        seconds = min(self._asked_at + self._pause - _clock.now(), self.left)
        self._pause = min(self._pause * 1.5, POLL_MOST)
        if seconds > 0:
            yield Pause(seconds)

    def pause_for_row(self, what: str) -> Steps[None]:
        if not self.left:
            raise NotDone(f"{what} has not come from the outbox within {self.seconds:g} s") from None
        yield from self.pause()

    def await_row(self, what: str, missing: NotFound) -> Steps[None]:
        """Pauses after the cluster did not know what this process has written to an outbox, or gives up."""
        why = "its transaction was not committed, or `fila outbox status` says why its row stays"
        if self.left and not self.expects_row:
            missing.args = (f"{what} has not come from the outbox within {ROW_SECONDS:g} s: {why}. {missing}",)
            raise missing
        yield from self.pause_for_row(what)

    def call(self, call: Callable[[float, float], Steps[Any]], wait_most: float = 0.0) -> Steps[Any]:
        """`call` gets its timeout, and how long the node can wait on top."""
        _calling.add(self)
        self._asked_at = _clock.now()
        try:
            while True:
                wait, spare = min(self.left, wait_most), _spare_seconds()
                left = self.left - wait
                try:
                    return (yield from call(min(left + spare, self._call_timeout), wait))
                except Unavailable as error:
                    if left + ANSWER_SECONDS >= self._call_timeout:
                        raise
                    if _spare_seconds() < 2 * spare:  # or else a crowd has come since, and may have held it up
                        raise NoAnswerInTime(f"no answer within {self.seconds:g} s: {error}", code=error.code,
                                             reason=error.reason, metadata=error.metadata) from None
        finally:
            _calling.discard(self)


class Waits:
    """Those of one client. Threads can share it."""

    def __init__(self, call: Callable[..., Steps[Any]]) -> None:
        self._call = call
        self._at_nodes: Set[WaitLimit] = set()

    def ask(self, request: Any, limit: WaitLimit) -> Steps[Any]:
        """Makes a WaitTask or a GetSet that waits at the node. The task or set may still be unfinished when this
        returns, so the caller has to check, and ask again."""
        def call(timeout: float, wait: float) -> Steps[Any]:
            request.wait.CopyFrom(duration(wait))
            return self._call(request, timeout=timeout)

        if len(self._at_nodes) >= WAITS_MOST:
            yield Pause(min(limit.left, POLL_SECONDS * random.uniform(0.5, 1.0)))
            return (yield from self.look(request, limit))
        self._at_nodes.add(limit)
        try:
            return (yield from limit.call(call, WAIT_SECONDS))
        finally:
            self._at_nodes.remove(limit)

    def look(self, request: Any, limit: WaitLimit) -> Steps[Any]:
        """The same, but the node answers at once."""
        request.ClearField("wait")
        return limit.call(lambda timeout, _: self._call(request, timeout=timeout))


def _spare_seconds() -> float:
    return ANSWER_SECONDS + CROWD_SECONDS * (len(_calling) - 1)

"""The timeout of a wait for a task or a set. It also holds while no node answers."""

from __future__ import annotations

import math
from typing import Any, Callable, Optional, Set

from fila._base import _arguments, _clock
from fila._base._steps import Steps
from fila.errors import NotDone, Unavailable
from fila.tasks import Seconds

ANSWER_SECONDS = 1.0  # beyond the timeout, for the last answer to arrive
CROWD_SECONDS = 0.002  # more for each other wait of this process, whose calls can be ahead

_calling: Set[WaitLimit] = set()


class NoAnswerInTime(NotDone, Unavailable):
    """Programs expect either one."""


class WaitLimit:
    def __init__(self, timeout: Optional[Seconds], call_timeout: float) -> None:
        self.seconds = math.inf if timeout is None else _arguments.seconds("timeout", timeout)
        self._until = _clock.now() + self.seconds
        self._call_timeout = call_timeout

    @property
    def left(self) -> float:
        return max(0.0, self._until - _clock.now())

    def call(self, call: Callable[[float, float], Steps[Any]], wait_most: float = 0.0) -> Steps[Any]:
        """`call` gets its timeout, and how long the node can wait on top."""
        _calling.add(self)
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


def _spare_seconds() -> float:
    return ANSWER_SECONDS + CROWD_SECONDS * (len(_calling) - 1)

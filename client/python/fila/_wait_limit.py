"""The timeout of a wait for a task or a set. It also holds while no node answers."""

from __future__ import annotations

import math
from typing import Any, Callable, Optional

from fila import _arguments, _clock
from fila._steps import Steps
from fila.errors import NotDone, Unavailable
from fila.tasks import Seconds

ANSWER_SECONDS = 1.0  # beyond the timeout, for the last answer to arrive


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

    def call(self, call: Callable[[float], Steps[Any]], wait: float = 0.0) -> Steps[Any]:
        """`call` gets its timeout, and can take `wait` on top."""
        timeout = self.left - wait + ANSWER_SECONDS
        try:
            return (yield from call(min(timeout, self._call_timeout)))
        except Unavailable as error:
            if timeout >= self._call_timeout:
                raise
            raise NoAnswerInTime(f"no answer within {self.seconds:g} s: {error}", code=error.code, reason=error.reason,
                                 metadata=error.metadata) from None

"""What a queue gets from one exchange that carries broadcasts."""

from __future__ import annotations

import itertools
import math
from typing import Any, Callable, List, Optional, Sequence, Set, Tuple

from fila import errors
from fila._base import _clock
from fila._base._frames import is_readable
from fila._celery import topic
from fila._celery.broadcast_jobs import LISTEN, MESSAGE, MISSED, PROBLEM, READY
from fila._celery.broadcast_lines import Line, no_job
from fila._celery.broadcast_parts import short_key
from fila._celery.broadcast_roles import Role, Target
from fila._celery.link import START_SECONDS, log

PREFIXES_MOST = 16
REPORT_SECONDS = 60.0  # at least, between two warnings about lost messages

_off: Set[Target] = set()  # the log says so; this outlasts Celery's reconnects


class Listener:
    """Listens from its creation on, through failovers and refusals. For one thread at a time."""

    def __init__(self, target: Target, keys: Sequence[str]) -> None:
        """`keys`: those of the queue's bindings."""
        self.target = target
        self._keys = keys
        self._is_ready = False
        self._interruption: Optional[errors.Error] = None  # since it was ready
        self._missed = 0
        self._reported_at = -math.inf
        self.open()

    def open(self) -> None:
        self.line = Line(LISTEN, self.target.broker.settings, self.target.channel, self._prefixes())
        self.has_answered = False  # the job

    def takes(self, key: str) -> bool:
        if self.target.role is Role.EVENTS:
            return any(topic.matches(pattern, key) for pattern in self._keys)
        return self.target.role is not Role.REPLIES or key in self._keys

    def wait_until_ready(self) -> None:
        """Raises errors.Error if the cluster refuses it, or does not take it within the timeout."""
        seconds, problem = self.target.broker.settings.timeout, no_job()
        until = _clock.now() + seconds
        while is_readable(self.line, until - _clock.now() + (0.0 if self.has_answered else START_SECONDS)):
            kind, *more = self._next()
            if kind == READY:
                return self._note_ready()
            problem = more[0] if kind == PROBLEM else no_job()
            if kind != PROBLEM or not problem.temporary:
                break
        raise problem

    def wait_for_first_try(self) -> None:
        """For a worker, which runs its tasks whatever happens here."""
        if is_readable(self.line, self.target.broker.settings.timeout):
            self.receive(lambda *_: False, lambda: None)

    def receive(self, on_message: Callable[[bytes, int], bool], on_end: Callable[[], None]) -> bool:
        """Handles one frame. Returns what `on_message` does, or False."""
        kind, *more = self._next()
        if kind == MESSAGE:
            return on_message(*more)
        if kind == MISSED:
            self.note_missed(*more)
        elif kind == PROBLEM:
            self._note_problem(*more)
        elif kind == READY:
            self._note_ready()
        else:
            on_end()
        return False

    def note_missed(self, count: int) -> None:
        self._missed += count
        if _clock.now() >= self._reported_at + REPORT_SECONDS:
            log.warning("%d messages of exchange %s were lost, because this process takes them too slowly",
                        self._missed, self.target.exchange)
            self._missed, self._reported_at = 0, _clock.now()

    def _next(self) -> Tuple[Any, ...]:
        message = self.line.receive()
        self.has_answered |= message is not None
        return message or (None,)

    def _note_ready(self) -> None:
        if self.target in _off:
            _off.discard(self.target)
            log.warning("%s is on now", self._subject())
        elif self._interruption:
            log.warning("messages of exchange %s may have been lost while this process reconnected: %s",
                        self.target.exchange, self._interruption)
        self._is_ready, self._interruption = True, None

    def _note_problem(self, error: errors.Error) -> None:
        if self._is_ready:
            self._is_ready, self._interruption = False, error
        if not error.temporary and self.target not in _off:
            _off.add(self.target)
            log.warning("%s is off, because %s. It comes on by itself once that is fixed",
                        self._subject(), self.target.explain(error, "listen").rstrip("."))

    def _subject(self) -> str:
        role = self.target.role
        return f"listening to exchange {self.target.exchange}" if role is Role.FANOUT else str(role.value)

    def _prefixes(self) -> List[str]:
        if self.target.role not in (Role.EVENTS, Role.REPLIES):
            return []
        starts = {".".join(itertools.takewhile(lambda word: word not in ("*", "#"), key.split(".")))
                  for key in self._keys}
        return [] if "" in starts or len(starts) > PREFIXES_MOST else [short_key(start) for start in starts]

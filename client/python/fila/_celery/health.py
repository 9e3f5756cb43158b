"""A worker and its keeper watch each other, so that the worker never stays alive without working.

    the keeper dies, or is silent for `stuck` seconds    the worker starts another one, by reconnecting
    no keeper can start                                  the worker exits
    the worker is full of tasks that have timed out      the keeper asks it to exit, and kills it if it does not

This adds two frames to those of link.py, both for the worker: (BEAT,) and (STUCK, why).
"""

from __future__ import annotations

import atexit
import os
from typing import Any, Tuple

from fila import _clock
from fila._celery.broker import Broker
from fila._celery.link import Link, frame, log

BEAT, STUCK = "beat", "stuck"
LOOK_SECONDS = 1.0  # between two looks at the keeper
START_SECONDS = 30.0  # that a keeper has to start, on top of `stuck`
FAILED_STARTS_MOST = 10  # in a row

is_worker = False  # this process is one of Celery's
_has_failed = False


def report_failure(why: str) -> None:
    """The worker is about to end, and its exit code will be 1."""
    global _has_failed
    _has_failed = True
    log.critical("this worker ends, because %s", why)


@atexit.register  # early, so that the application's hooks run first
def _exit_if_failed() -> None:
    """Celery exits with 0 after a cold shutdown, and 5.2 after any."""
    if _has_failed:
        os._exit(1)


class WatchedLink(Link):
    """Kills a keeper that hangs. Then receive() reports its end."""

    failed_starts = 0  # keepers in a row that have ended without a word

    def __init__(self, broker: Broker) -> None:
        self._seconds = broker.stuck
        self._heard = False
        self._silence = -START_SECONDS
        self._looked_at = _clock.now()
        super().__init__(broker)

    def send(self, *message: object) -> None:
        """A keeper that hangs stops reading, so this could block for ever."""
        with self._sending:
            try:
                self._socket.sendall(frame(*message))
            except OSError:
                self._kill()  # half a frame may have gone out

    def flush(self) -> None:
        if not self._heard and not self.inherited:  # it may hang as it starts
            self._socket.settimeout(self._seconds or None)
        super().flush()

    def look(self) -> None:
        """Call it every LOOK_SECONDS. Longer gaps don't count: the worker was not listening either."""
        before, self._looked_at = self._looked_at, _clock.now()
        self._silence += min(self._looked_at - before, 2 * LOOK_SECONDS)
        if 0 < self._seconds < self._silence:
            log.error("the process that keeps the leases of this worker hangs, so it is replaced")
            self._kill()

    def close(self) -> None:
        super().close()
        if not self.inherited:
            self._kill()
            self._process.wait()
            WatchedLink.failed_starts += not self._heard

    def _next_frame(self) -> Tuple[Any, ...]:
        try:
            message = super()._next_frame()
        except (EOFError, OSError):
            self._kill()
            raise
        if not self._heard:
            self._heard, WatchedLink.failed_starts = True, 0
            self._socket.settimeout(self._seconds or None)
        self._silence = 0.0
        return message

    def _kill(self) -> None:
        if not self.inherited:
            self._process.kill()

"""How a task ends on Fila. It keeps its lease while it runs, whether Celery acks it early or late.

An early ack only forbids a retry. The verdict comes at the end, from the task's own thread, so Celery's loop can sleep.
"""

from __future__ import annotations

import functools
from typing import Any

from celery import exceptions, states
from celery.utils.serialization import get_pickled_exception
from celery.worker import state
from celery.worker.request import Request

from fila._celery import link
from fila._reasons import raised_at
from fila._stack_traces import as_stack_trace

_LOST = exceptions.WorkerLostError, SystemExit, KeyboardInterrupt


class Outcomes(Request):  # type: ignore[misc]
    """Goes before the class of a request, which may be the application's own."""

    _verdict, _why = link.ACK, (link.REJECTED, "")
    _is_settled = False

    def maybe_expire(self) -> Any:
        """A copy of a returned task must not store REVOKED over another worker's result."""
        return not self.message.fila_lease.is_void() and super().maybe_expire()

    def on_success(self, *arguments: Any, **options: Any) -> None:
        super().on_success(*arguments, **options)  # which calls on_failure() for a task that has raised
        self._settle()

    def on_failure(self, info: Any, *arguments: Any, **options: Any) -> None:
        """A cold shutdown cancels a task with SIGTERM, which is no failure. The keeper settles it as it stops."""
        if self._already_cancelled:
            return
        error = info.exception.exc if type(info.exception).__name__ == "ExceptionWithTraceback" else info.exception
        self._blame(get_pickled_exception(error), info)
        # With acks_late, Celery then requeues a lost task. It records the failure only when that is final.
        self.task.reject_on_worker_lost = not self.message.fila_lease.last_attempt
        try:
            super().on_failure(info, *arguments, **options)
        finally:
            self._settle()

    def on_timeout(self, soft: bool, timeout: float) -> None:
        if not soft:
            self._blame(exceptions.TimeLimitExceeded(timeout), None)
        super().on_timeout(soft, timeout)
        if not soft:
            self._settle()

    def send_event(self, type: str, **fields: Any) -> None:
        """Celery 5.7 can find that a lost task has succeeded, or send a retry for it."""
        if type in ("task-succeeded", "task-retried"):
            self._verdict = link.ACK
        super().send_event(type, **fields)

    def _announce_revoked(self, *arguments: Any) -> None:
        super()._announce_revoked(*arguments)
        self._settle(link.ACK)

    def _on_ack(self, *_: Any) -> None:
        if self in state.active_requests:
            self.message.channel.forbid_retry(self.message.delivery_tag)
        elif not self.time_start:
            self._settle()

    def _on_reject(self, _logger: Any, _errors: Any, requeue: bool) -> None:
        if self._verdict == link.FAIL:
            self._settle(link.RETRY if requeue else link.FAIL)
        else:
            self._settle(link.REQUEUE if requeue else link.REJECT)

    def _blame(self, error: BaseException, info: Any) -> None:
        kind = info.type if info else type(error)  # an error that can't be pickled comes as another
        if isinstance(error, (exceptions.Ignore, exceptions.Retry)):
            return
        self._why = raised_at(self.name, error, info and info.tb), as_stack_trace(info.traceback if info else "")
        is_routine = not self.message.fila_broker.keep_failures or issubclass(kind, tuple(self.task.throws))
        if isinstance(error, exceptions.Reject):
            self._verdict = link.REJECT
        elif isinstance(error, _LOST) or not is_routine:
            self._verdict = link.FAIL

    def _settle(self, verdict: str = "") -> None:
        if not self._is_settled:
            self._is_settled, verdict = True, verdict or self._verdict
            self.message.channel.finish(self.message, verdict, *(("", "") if verdict == link.ACK else self._why))


def take_over(request: Any) -> None:
    """For a request that Celery has just made of a leased task."""
    request.__class__ = _with_outcomes(request.__class__)
    lease = request.message.fila_lease
    if lease.attempt == 1 or not (embedded := request._payload[2]):
        return
    steps = [step.get("options") or {} for step in embedded.get("chain") or ()]  # a failure counts for these too
    members = [options for options in (embedded, *steps) if options.get("chord")]
    if members and (lease.has_failed or _has_ended(request)):  # the chord has counted it, and would do so again
        for options in members:
            del options["chord"]
        request._body, request._content_type, request._content_encoding = request._payload, None, None


@functools.lru_cache(maxsize=4096)
def _with_outcomes(kind: type) -> type:
    return type(kind.__name__, (Outcomes, kind), {})


def _has_ended(request: Any) -> bool:
    """Its worker was lost between Celery's record and the verdict. A worker that lacks a task tells no chord."""
    meta = request.task.backend.get_task_meta(request.id, cache=False)
    return meta["status"] in (states.SUCCESS, states.FAILURE) and type(meta["result"]).__name__ != "NotRegistered"

"""How a task ends on Fila. It keeps its lease while it runs, whether Celery acks it early or late.

An early ack only forbids a retry. The verdict comes at the end, from the task's own thread, so Celery's loop can sleep.
"""

from __future__ import annotations

import contextlib
import os
import types
from typing import Any, Callable, Iterator

from celery import exceptions
from celery.utils.serialization import create_exception_cls, get_pickled_exception
from celery.worker import request, state, strategy

from fila._celery import link, tickets
from fila._work._reasons import raised_at
from fila._work._stack_traces import as_stack_trace

_EXPECTED = exceptions.Ignore, exceptions.Retry
_LOST = exceptions.WorkerLostError, SystemExit, KeyboardInterrupt


class Outcomes(request.Request):  # type: ignore[misc]
    """Goes before the class of a request, which may be the application's own."""

    _verdict, _why = link.ACK, (link.REJECTED, "")
    _is_fault = _is_settled = False
    _never_routine: Any = _LOST

    def __init__(self, message: Any, **options: Any) -> None:
        super().__init__(message, **options)
        del self._on_ack, self._on_reject  # they would hide the methods
        self._lease = lease = message.fila_lease
        if lease.ticket:
            lease.ticket.note(tickets.ACKS_LATE if self.task.acks_late else tickets.ACKS_EARLY)
        if lease.has_failed or lease.attempt > 1:
            self._count_once(self._payload[2] or {})

    def maybe_expire(self) -> Any:
        """A copy of a returned task must not store REVOKED over another worker's result."""
        return not self._lease.is_void() and super().maybe_expire()

    def on_success(self, *arguments: Any, **options: Any) -> None:
        super().on_success(*arguments, **options)  # which calls on_failure() for a task that has raised
        self._settle()

    def on_failure(self, info: Any, *arguments: Any, **options: Any) -> None:
        if self._already_cancelled and not options.get("return_ok"):  # killed by a cold shutdown: the keeper settles it
            return
        error = _error_in(info)
        # With acks_late, Celery then requeues a lost task. It records the failure only when that is final.
        self.task.reject_on_worker_lost = isinstance(error, _LOST) and not self._lease.last_attempt
        with self._failing(error, info):
            super().on_failure(info, *arguments, **options)

    def on_timeout(self, soft: bool, timeout: float) -> None:
        error = exceptions.TimeLimitExceeded(timeout)
        info = types.SimpleNamespace(type=type(error), tb=None, traceback="", internal=False)
        with contextlib.nullcontext() if soft else self._failing(error, info):
            super().on_timeout(soft, timeout)

    def send_event(self, type: str, **fields: Any) -> None:
        """Celery 5.7 can find that a lost task has succeeded, or send a retry for it."""
        if type in ("task-succeeded", "task-retried"):
            self._verdict = link.ACK
        super().send_event(type, **fields)

    def cancel(self, *arguments: Any, **options: Any) -> None:
        self._never_routine = *_LOST, NotImplementedError  # the solo pool raises that in the task that it can't kill
        super().cancel(*arguments, **options)

    def settle_as_lost(self) -> None:
        self._why = "its greenlet was killed while it ran", ""
        self._settle(link.ACK if self.id in state.revoked else link.RETRY if self.task.acks_late else link.REJECT)

    def _announce_revoked(self, *arguments: Any) -> None:
        try:
            super()._announce_revoked(*arguments)
        finally:
            self._settle(link.ACK)

    def _on_ack(self, *_: Any) -> None:
        if self in state.active_requests:
            self.message.channel.forbid_retry(self.message.delivery_tag, may_wait=self.worker_pid != os.getpid())
        elif not self.time_start:
            self._settle()

    def _on_reject(self, _logger: Any, _errors: Any, requeue: bool) -> None:
        if not self._is_fault:
            self._settle(link.REQUEUE if requeue else link.REJECT)
        elif requeue:  # Celery has yet to record the fault, so _failing() settles it
            self._verdict = link.RETRY

    @contextlib.contextmanager
    def _failing(self, error: BaseException, info: Any) -> Iterator[None]:
        """Around Celery's own handling, which raises if the result backend or an errback does."""
        try:
            self._verdict, self._is_fault = link.REJECT, not isinstance(error, (*_EXPECTED, exceptions.Reject))
            throws: Any = self.task.throws if isinstance(self.task.throws, type) else tuple(self.task.throws or ())
            is_listed = issubclass(info.type, throws) or isinstance(error, throws)  # pickling can change its class
            is_routine = self._is_fault and (is_listed or not self.message.fila_broker.keep_failures)
            if isinstance(error, _EXPECTED) or is_routine and not isinstance(error, self._never_routine):
                self._verdict = link.ACK
            else:
                self._why = raised_at(self.name, error, info.tb), as_stack_trace(info.traceback)
            yield
            if self._verdict == link.REJECT and self._is_fault and not info.internal:
                self._verdict = link.FAIL
        finally:
            self._settle()

    def _settle(self, verdict: str = "") -> None:
        if not self._is_settled:
            self._is_settled, verdict = True, verdict or self._verdict
            self.message.channel.finish(self.message, verdict, *(("", "") if verdict == link.ACK else self._why))

    def _count_once(self, embedded: Any) -> None:
        """Takes the task out of a chord that has counted it. A failure counts for the rest of its chain too."""
        steps = [step.get("options") or {} for step in embedded.get("chain") or ()]
        members = [options for options in (embedded, *steps) if options.get("chord")]
        if members and (self._lease.has_failed or self._has_ended()):
            for options in members:
                del options["chord"]
            self._body, self._content_type, self._content_encoding = self._payload, None, None

    def _has_ended(self) -> bool:
        """Its worker was lost between Celery's record and the verdict. A worker that lacks a task tells no chord."""
        with contextlib.suppress(Exception):  # of any backend
            meta = self.task.backend.get_task_meta(self.id, cache=False)
            return meta["status"] in ("SUCCESS", "FAILURE") and type(meta["result"]).__name__ != "NotRegistered"
        return False


def _error_in(info: Any) -> Any:
    """A pool reports an error such as gevent.Timeout, which is no Exception, as a lost process."""
    if type(error := get_pickled_exception(info.exception)).__name__ == "ExceptionWithTraceback":
        # If the error can't be pickled, Celery 5.2 keeps only its class.
        error = error.exc if hasattr(error, "exc") else create_exception_cls(info.type.__name__, __name__)()
    cause = error.__context__ if isinstance(error, exceptions.WorkerLostError) else None
    is_raised = cause and not isinstance(cause, (Exception, *_LOST)) and type(cause).__name__ != "GreenletExit"
    return cause if is_raised else get_pickled_exception(error)


def _request_maker(*arguments: Any, **options: Any) -> Callable[..., Any]:
    plain = request.create_request_cls(*arguments, **options)
    leased = type(plain.__name__, (Outcomes, plain), {})
    return lambda message, **more: (leased if hasattr(message, "fila_lease") else plain)(message, **more)


strategy.create_request_cls = _request_maker

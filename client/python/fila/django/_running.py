"""The handler that runs Django's tasks."""

from __future__ import annotations

import contextlib
import inspect
import json
import logging
import threading
import time
from contextvars import ContextVar, copy_context
from typing import Any, Callable, Optional

from asgiref.sync import sync_to_async
from django.db import connections
from django.utils import timezone

from fila._work._reasons import text_of
from fila._work._stack_traces import stack_trace_of
from fila._work._worker_info import worker_id
from fila.django import _declared, _records, _results
from fila.django._api import base, exceptions, normalize_json, signals, tasks
from fila.errors import Error, TaskFailed
from fila.tasks import Later, Reject, Retry, Task

LOOKS_MOST, LOOK_SECONDS = 20, 0.1  # while the cluster has not yet noticed a time limit

log = logging.getLogger("fila")
current: ContextVar[Optional[Task]] = ContextVar("fila_task", default=None)


def handle(alias: str, delivery: Task) -> object:
    """For a thread. It returns a coroutine for an `async def`, which the worker runs on its event loop."""
    attempt = _Attempt(alias, delivery)
    return attempt.run_async() if inspect.iscoroutinefunction(attempt.task.func) else attempt.run()


class _Attempt:
    """Only the cluster knows how an attempt has ended, so task_finished waits for its answer."""

    def __init__(self, alias: str, delivery: Task) -> None:
        record = _records.decode(delivery.payload)
        if record is None:
            raise Reject('it is not a Django task: its payload must be JSON with "task", "args" and "kwargs"')
        self.task = _task_in(record, alias)
        self._backend = tasks.task_backends[alias]
        self._context = copy_context()  # of the task and the receivers of its signals
        self._thread = threading.current_thread()
        self._encoded: Optional[bytes] = None  # the result, once the task has returned
        self._record, self._delivery = record, delivery
        self._worker = worker_id()
        now = timezone.now()
        self._result = _results.new_result(
            self.task, delivery.id, _records.decode(delivery.payload) or {},  # a copy, which the task may change
            status=base.TaskResultStatus.RUNNING, enqueued_at=_results.moment(delivery.enqueued_at), started_at=now,
            last_attempted_at=now, worker_ids=_results.with_earlier([self._worker], delivery.attempt))
        delivery.progress(0, note=f"{self.task.module_path[-200:]}{_results.SINCE}{now.isoformat()}")
        if self.task.takes_context and delivery.attempt > 1 and (found := self._look_up()):
            _results.update(self._result, errors=found.errors)
        delivery._epilogue_only_logs, delivery._epilogue = _only_django_listens(), self._end

    def run(self) -> object:
        try:
            return self._context.run(self._run)
        finally:
            for variable, value in self._context.items():  # for hooks, and for a coroutine that it has returned
                variable.set(value)

    def _run(self) -> object:
        signals.task_started.send(type(self._backend), task_result=self._result)
        outer = current.set(self._delivery)
        try:
            value = self._call()
        finally:
            current.reset(outer)
        # A decorator can hide an `async def`.
        return self._await(lambda: value) if inspect.isawaitable(value) else self._encode(value)

    async def run_async(self) -> bytes:
        """Receivers of the signals can use the ORM."""
        await sync_to_async(signals.task_started.send)(type(self._backend), task_result=self._result)
        return await self._await(self._call)

    async def _await(self, call: Callable[[], Any]) -> bytes:
        outer = current.set(self._delivery)
        try:
            return self._encode(await call())
        finally:
            current.reset(outer)
            self._context = copy_context()

    def _call(self) -> Any:
        context = [base.TaskContext(task_result=self._result)] if self.task.takes_context else []
        return self.task.func(*context, *self._result.args, **self._result.kwargs)

    def _encode(self, value: object) -> bytes:
        self._encoded = _records.encode_result({
            **self._record, "value": _normalized(value), "worker": self._worker,
            "started_at": self._result.started_at.isoformat(), "finished_at": timezone.now().isoformat()})
        return self._encoded

    def _end(self, error: Optional[BaseException]) -> None:
        """On another thread than the task's, no connection is needed again, and the context may still be in use."""
        is_own_thread = threading.current_thread() is self._thread
        try:
            (self._context if is_own_thread else self._context.copy()).run(self._announce, error)
        finally:
            for connection in connections.all(initialized_only=True):
                if not is_own_thread:
                    connection.close()
                elif not connection.in_atomic_block:  # as it is in a TestCase
                    connection.close_if_unusable_or_obsolete()

    def _announce(self, error: Optional[BaseException]) -> None:
        delivery = self._delivery
        if delivery._accepted and error is None and self._encoded and not delivery._warned:
            record = json.loads(self._encoded)
            return self._send("SUCCESSFUL", finished_at=_results.moment(record["finished_at"]),
                              _return_value=_results.value_of(record))
        if error is None or not delivery._accepted:
            error = TaskFailed("the attempt timed out" if delivery.timed_out else "the lease of the task has ended")
        is_final = delivery._dead if delivery._accepted else delivery.last_attempt
        found = self._look_up() if is_final or not delivery._accepted else None
        if found and not delivery._accepted:
            if found.is_finished and (found.status != "FAILED" or found.attempts > delivery.attempt):
                return  # the attempt that has ended the task announces that
            is_final = found.is_finished
        if not isinstance(error, Later):
            path = f"{type(error).__module__}.{type(error).__qualname__}"
            own = base.TaskError(exception_class_path=path, traceback=stack_trace_of(error) or text_of(error))
            errors = found.errors if found and found.is_finished else [*self._result.errors, own]
            _results.update(self._result, errors=[*errors[:-1], own] if delivery._accepted else errors)
        try:
            raise error  # Django's logging and error trackers read sys.exc_info()
        except BaseException:
            self._send("FAILED" if is_final else "READY",
                       finished_at=((found and found.finished_at) or timezone.now()) if is_final else None)

    def _send(self, status: str, **facts: Any) -> None:
        _results.update(self._result, status=_results.status_named(status), **facts)
        signals.task_finished.send_robust(type(self._backend), task_result=self._result)

    def _look_up(self) -> Any:
        """As get_result, also for a schedule's task. None if that fails, for example for lack of permission."""
        delivery = self._delivery
        with contextlib.suppress(Error):
            for _ in range(LOOKS_MOST):
                found = self._backend._look_up(delivery.queue, delivery.id)
                result = _results.result_of(self.task, found, delivery.id, self._record)
                if not (delivery.timed_out and result.status == "RUNNING" and result.attempts == delivery.attempt):
                    return result
                time.sleep(LOOK_SECONDS)
        return None


def _only_django_listens() -> bool:
    own = id(getattr(signals, "log_task_finished", None))
    return all(key[0] == own for key, *_ in signals.task_finished.receivers)


def _task_in(record: _records.Record, alias: str) -> Any:
    """During a deploy, producers can be newer than this worker. So it retries what a newer worker may know."""
    path = record["task"]
    task = _declared.find(path)
    problem = f"this worker knows no task {path}; if it exists, import its module in an app's tasks.py"
    try:
        if task is not None:
            return _results.as_enqueued(task, alias, record)
    except exceptions.TaskException as error:
        problem = f"this worker's settings don't allow {path}: {text_of(error)}"
    except (TypeError, ValueError) as error:
        raise Reject(f"{path} can't run with this payload: {text_of(error)}") from error
    log.warning("%s", problem)
    raise Retry(problem)


def _normalized(value: object) -> object:
    """Another attempt would repeat the work, and end in the same way."""
    try:
        return normalize_json(value)
    except (TypeError, ValueError, RecursionError) as error:
        raise Reject(f"the task has run, but its return value is not JSON: {text_of(error)}") from error

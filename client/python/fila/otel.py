"""Traces enqueues and attempts with OpenTelemetry, by its conventions for messaging. Needs opentelemetry-api.

    client = fila.Client(hooks=[fila.otel.Tracing()])
"""

from __future__ import annotations

import contextlib
import functools
import logging
from typing import Any, Dict, Iterator, List, Optional, Tuple

from opentelemetry import context, trace
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from fila._base import _clock
from fila._work._reasons import text_of
from fila.errors import Error
from fila.hooks import Edit, Enqueue, Hook
from fila.tasks import Later, Task
from fila.v1 import queue_pb2

_W3C = TraceContextTextMapPropagator()  # not the program's propagator: nodes take only this format


class Tracing(Hook):
    """Makes a span for each call that adds tasks, and one for each attempt.

    An attempt starts its own trace, with a link to the producer's span. With first_attempt_as_child, the first
    attempt of a task without a delay joins the producer's trace instead. Without a provider, it uses the global one.
    """

    def __init__(self, provider: Optional[trace.TracerProvider] = None, *,
                 first_attempt_as_child: bool = False) -> None:
        self._provider = provider
        self._first_attempt_as_child = first_attempt_as_child
        self._tracer = trace.get_tracer("fila", tracer_provider=provider)

    def __reduce__(self) -> Tuple[Any, ...]:
        """A tracer can't be pickled, so another process gets its own."""
        return functools.partial(Tracing, first_attempt_as_child=self._first_attempt_as_child), (self._provider,)

    @contextlib.contextmanager
    def around_enqueue(self, call: Enqueue) -> Iterator[Edit]:
        if call.follow_up:
            yield functools.partial(_stamp, _carrier())
            return
        count, task_id = 0, ""
        carrier: Dict[str, str] = {}

        def edit(task: queue_pb2.NewTask) -> None:
            nonlocal count, task_id
            count, task_id = count + 1, task.task_id
            _stamp(carrier, task)

        with _current(self._tracer.start_span(f"send {call.queue}", kind=trace.SpanKind.PRODUCER,
                                              attributes=_attributes("send", call.queue))) as span:
            carrier = _carrier()
            try:
                yield edit
            finally:
                if count == 1:
                    span.set_attribute("messaging.message.id", task_id)
                else:
                    span.set_attribute("messaging.batch.message_count", count)

    @contextlib.contextmanager
    def around_handler(self, task: Task) -> Iterator[None]:
        sent = _W3C.extract({"traceparent": task.traceparent, "tracestate": task.tracestate}, context.Context())
        producer = trace.get_current_span(sent).get_span_context()
        links: List[trace.Link] = [trace.Link(producer)] if producer.is_valid else []
        is_child = self._first_attempt_as_child and task.attempt == 1 and not task.deferred and not task.snoozes
        attributes = {**_attributes("process", task.queue), "messaging.message.id": task.id,
                      "messaging.message.body.size": len(task.payload), "messaging.fila.attempt": task.attempt}
        with _current(self._tracer.start_span(f"process {task.queue}", sent if is_child else context.Context(),
                                              trace.SpanKind.CONSUMER, attributes, links)) as span:
            try:
                yield
            finally:
                if task.timed_out:
                    _fail(span, "timed_out", "the attempt timed out")
                elif task.leased_until <= _clock.now():  # asking lease_lost would make the worker drop the result
                    _fail(span, "lease_lost", "the lease of the task was lost")


def _attributes(operation: str, queue: str) -> Dict[str, Any]:
    return {"messaging.system": "fila", "messaging.operation.name": operation, "messaging.operation.type": operation,
            "messaging.destination.name": queue}


@contextlib.contextmanager
def _current(span: trace.Span) -> Iterator[trace.Span]:
    """Makes it the current span, and ends it. Unlike OpenTelemetry's own function, it counts a cancel as a failure."""
    with trace.use_span(span, record_exception=False, set_status_on_exception=False):
        try:
            yield span
        except Later:
            span.set_attribute("messaging.fila.snoozed", True)
            raise
        except BaseException as error:
            with _only_logged():
                reason = error.reason if isinstance(error, Error) else ""
                _fail(span, reason or type(error).__qualname__, text_of(error))
                span.record_exception(error)
            raise
        finally:
            with _only_logged():
                span.end()


@contextlib.contextmanager
def _only_logged() -> Iterator[None]:
    """A span processor that fails must not change how the work has ended."""
    try:
        yield
    except Exception:
        logging.getLogger("fila").exception("a span could not be recorded")


def _fail(span: trace.Span, kind: str, text: str) -> None:
    span.set_attribute("error.type", kind)
    span.set_status(trace.Status(trace.StatusCode.ERROR, text))


def _carrier() -> Dict[str, str]:
    """The context of the current span; empty if there is none."""
    carrier: Dict[str, str] = {}
    _W3C.inject(carrier)
    return carrier


def _stamp(carrier: Dict[str, str], task: queue_pb2.NewTask) -> None:
    """A task keeps a context that its producer has chosen."""
    if carrier and not task.traceparent:
        task.traceparent, task.tracestate = carrier["traceparent"], carrier.get("tracestate", "")

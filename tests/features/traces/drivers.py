"""Programs that use each library with OpenTelemetry. Each carries out some steps, and returns the spans as they ended.

Each step runs in a new span "request", with the tracestate `state`. A conflict of task ids is no error.

    {"do": "send", "queue": …, "tasks": [{"id", "payload", "delay", "limit", "traceparent"}, …]}    one call
    {"do": "open", "set": …, "queue": …}
    {"do": "work", "queue": …, "attempts": …}

A handler runs in a span "step", and obeys its payload: "then QUEUE" adds a follow-up; "fail" and "crash" end the first
attempt; "hang" waits until the attempt is over.
"""

import asyncio
import contextlib
import dataclasses
import functools
import json
import logging
import logging.handlers
import os
import subprocess
import sys

from harness import PATIENCE_SECONDS, TOP, Skipped, need_go, output_of, wait_until

import fila.aio

FETCH_SECONDS = 600


@dataclasses.dataclass
class Span:
    name: str
    kind: str
    id: str  # TRACE-SPAN
    parent: str
    links: dict  # the tracestate by id
    attributes: dict
    status: str
    text: str

    @property
    def trace(self):
        return self.id[:32]


@functools.cache
def find_opentelemetry():
    try:
        folder = output_of(TOP / "scripts/fetch-packages.sh", "opentelemetry", seconds=FETCH_SECONDS)
        sys.path.insert(0, folder.strip())
    except AssertionError as error:
        raise Skipped(f"OpenTelemetry for Python can't be had: {error}") from None


class Go:
    """`log` is that of the last run."""

    def __init__(self, folder):
        module = TOP / "tests/features/traces/go"
        self._program, self.log = folder / "driver", ""
        output_of(need_go(module), "build", "-o", self._program, ".", seconds=FETCH_SECONDS, cwd=module)

    def run(self, servers, *steps, child=False):
        done = subprocess.run([self._program], input=json.dumps({"steps": steps, "child": child}), text=True,
                              capture_output=True, env={"FILA_SERVERS": servers}, timeout=PATIENCE_SECONDS, check=False)
        self.log = done.stderr
        assert done.returncode == 0, self.log
        return [Span(**json.loads(line)) for line in done.stdout.splitlines()]


class Python:
    """The blocking client, with a handler on a thread. `log` is that of the last run."""

    kind = fila.Client

    def __init__(self, _):
        find_opentelemetry()
        self.log = ""

    def run(self, servers, *steps, child=False):
        from opentelemetry import trace
        from opentelemetry.sdk.trace import TracerProvider, export
        from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

        from fila.otel import Tracing

        provider, exporter = TracerProvider(), InMemorySpanExporter()
        provider.add_span_processor(export.SimpleSpanProcessor(exporter))
        self.tracer = provider.get_tracer("test")
        client = self.kind(servers, hooks=[Tracing(provider, first_attempt_as_child=child)])
        records = logging.handlers.BufferingHandler(1000)
        logging.getLogger().addHandler(records)
        try:
            for number, step in enumerate(steps, 1):
                state = trace.TraceState.from_header([step.get("state", "")])
                remote = trace.SpanContext(int.from_bytes(os.urandom(16)), number, True, trace.TraceFlags(1), state)
                parent = trace.set_span_in_context(trace.NonRecordingSpan(remote))
                with self.tracer.start_as_current_span("request", parent), contextlib.suppress(fila.Conflict):
                    self.finish(self._begin(client, step))
        finally:
            logging.getLogger().removeHandler(records)
            self.finish(client.close())
        self.log = "\n".join(map(records.format, records.buffer))
        assert not [record for record in records.buffer if record.name.startswith("opentelemetry")], self.log
        return [_describe(span) for span in exporter.get_finished_spans()]

    def _begin(self, client, step):
        if step["do"] == "open":
            return client.open_set(step["set"], step["queue"])
        if step["do"] == "work":
            self._client, self._attempts_left = client, step["attempts"]
            return client.run(fila.worker(step["queue"], prefetch=0)(self.handle), stuck=None)
        tasks = [fila.NewTask(task.get("payload"), id=task.get("id", ""), delay=task.get("delay", 0),
                              time_limit=task.get("limit"), traceparent=task.get("traceparent", ""))
                 for task in step["tasks"]]
        if len(tasks) == 1:
            return client.enqueue(step["queue"], *tasks)
        return client.enqueue_many(step["queue"], iter(tasks))

    def finish(self, call):
        """Waits for a call of the client."""

    def handle(self, task):
        with self.tracer.start_as_current_span("step"):
            result = self.obey(task)
            wait_until("the attempt is over", lambda: task.text != "hang" or task.timed_out)
            return result

    def obey(self, task):
        self._attempts_left -= 1
        if self._attempts_left == 0:
            self._client.stop()
        order, _, queue = task.text.partition(" ")
        if order in ("fail", "crash") and task.attempt == 1:
            raise (OSError if order == "fail" else SystemExit)("out of paper")
        if order == "snooze" and not task.snoozes:
            raise fila.Later(0)
        return fila.Done(then=[(queue, None)]) if order == "then" else None


class Asyncio(Python):
    """The client for asyncio, with a handler on the event loop."""

    kind = fila.aio.Client

    def finish(self, call):
        asyncio.run(asyncio.wait_for(call, PATIENCE_SECONDS))

    async def handle(self, task):
        with self.tracer.start_as_current_span("step"):
            await asyncio.sleep(0)
            result = self.obey(task)
            if task.text == "hang":
                await asyncio.Event().wait()
            return result


class Disguised(Asyncio):
    """The handler begins on a thread, and goes on on the event loop, as under a plain decorator."""

    def handle(self, task):
        return super().handle(task)


def _describe(span):
    def id_of(context):
        return f"{context.trace_id:032x}-{context.span_id:016x}" if context else ""

    links = {id_of(link.context): link.context.trace_state.to_header() for link in span.links}
    return Span(span.name, span.kind.name.lower(), id_of(span.context), id_of(span.parent), links,
                dict(span.attributes), span.status.status_code.name.lower(), span.status.description or "")

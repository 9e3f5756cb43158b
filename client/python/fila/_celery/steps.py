"""Steps that a worker on Fila adds to those of Celery. They run each time it connects."""

from __future__ import annotations

import sys
from typing import Any

from celery import bootsteps, signals
from celery.apps import worker
from celery.concurrency import asynpool
from celery.concurrency.thread import TaskPool
from celery.exceptions import WorkerTerminate
from celery.worker.consumer import Connection, Control, Events, Tasks, mingle
from kombu.exceptions import OperationalError

from fila._celery import broker
from fila._celery.broadcast_channel import CONTROL_FAILED
from fila._celery.link import LOOK_SECONDS, WAKE, log


class Mingle(mingle.Mingle):  # type: ignore[misc]
    """Learns from the other workers which tasks are revoked. Celery's own step knows only RabbitMQ and Redis.

    It runs once the worker listens to commands, so that no revoke falls between the two.
    """

    label = "Mingle on Fila"
    requires = (Control,)
    compatible_transports = {"fila"}
    patience = {"timeout": 1.0}  # as in Celery's step

    def start(self, consumer: Any) -> None:
        try:
            self.sync(consumer)
        except OperationalError as error:
            log.info("mingle: skipped: %s", str(error).removeprefix(CONTROL_FAILED))

    def send_hello(self, consumer: Any) -> Any:
        """On a connection of its own, because waiting for replies handles all messages of a connection."""
        with consumer.connection_for_read() as connection:
            inspect = consumer.app.control.inspect(connection=connection, **self.patience)
            replies = inspect.hello(consumer.hostname, consumer.controller.state.revoked._data) or {}
        return {name: reply for name, reply in replies.items() if name != consumer.hostname}


class UnbufferedEvents(bootsteps.StartStopStep):  # type: ignore[misc]
    """Celery empties its buffer after sending it, which loses the events that a pool's threads have added meanwhile."""

    requires = (Events,)

    def start(self, consumer: Any) -> None:
        is_fila = consumer.connection.transport.driver_type == "fila"
        if is_fila and consumer.event_dispatcher and isinstance(consumer.pool, TaskPool):
            consumer.event_dispatcher.buffer_group = frozenset()


class HiddenToken(bootsteps.StartStopStep):  # type: ignore[misc]
    """Replaces the broker in `inspect stats`. Celery hides only a password that kombu has parsed out of the URL."""

    requires = (Connection,)

    def info(self, consumer: Any) -> Any:
        if not consumer.connection or consumer.connection.transport.driver_type != "fila":
            return None
        shown = consumer.connection.info()
        del shown["password"]
        shown["hostname"] = broker.describe(shown["hostname"] or "", "**")
        shown["alternates"] = [broker.describe(url, "**") for url in shown["alternates"]]
        shown["transport_options"] = {name: "**" if name == "token" else value
                                      for name, value in shown["transport_options"].items()}
        return {"broker": shown}


class WarmShutdown(bootsteps.StartStopStep):  # type: ignore[misc]
    """Lets a busy worker stop without hanging, and without running a task twice."""

    requires = (Tasks,)
    _count_threads = staticmethod(getattr(worker, "active_thread_count", int))

    def start(self, consumer: Any) -> None:
        if consumer.connection.transport.driver_type == "fila":
            self._consumer, self._channel = consumer, consumer.task_consumer.channel
            consumer.blueprint.on_close = self._close
            signals.worker_shutting_down.connect(self._on_signal)

    def _on_signal(self, how: str, **_: Any) -> None:
        """Unless it counts two threads, Celery 5.2 raises from its signal handler, even in the middle of a write.
        Otherwise it sets a flag for its loop, as later versions do. That loop may be asleep."""
        keeper = self._channel.link if how == "Warm" else None
        worker.active_thread_count = (lambda: 2) if keeper else self._count_threads
        if keeper and self._consumer.blueprint.state == bootsteps.RUN:
            keeper.send(WAKE, 1)

    def _close(self) -> None:
        """Celery forgets the jobs that its prefork pool has not accepted yet. But a process runs what is in its pipe,
        and nobody would ack that. And it would wait for ever for the rest of a half-written job."""
        pool: Any = getattr(self._consumer.pool, "_pool", None)
        waits = isinstance(pool, asynpool.AsynPool) and not isinstance(sys.exc_info()[1], WorkerTerminate)
        jobs = pool._cache if waits else {}
        sent = {key: jobs.pop(key) for key, job in list(jobs.items()) if job._write_to and not job._accepted}
        for job in sent.values():
            while job._writer() in pool._active_writers and job._write_to._is_alive():  # 5.2's _flush_writer hangs
                if asynpool._select(writers={job._write_to.inqW_fd}, timeout=LOOK_SECONDS)[1]:
                    next(job._writer(), None)
        self._consumer.on_close()
        jobs.update(sent)

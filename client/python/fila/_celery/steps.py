"""Steps that a worker on Fila adds to those of Celery. They run each time it connects."""

from __future__ import annotations

from typing import Any

from celery import bootsteps
from celery.concurrency.thread import TaskPool
from celery.worker.consumer import Connection, Control, Events, mingle
from kombu.exceptions import OperationalError

from fila._celery import broker
from fila._celery.broadcast_channel import CONTROL_FAILED
from fila._celery.link import log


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

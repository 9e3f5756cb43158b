"""kombu's channel. It publishes with the ordinary client, and consumes through a keeper process.

Exchanges and bindings come from kombu's virtual transport, which keeps them in the memory of one connection.
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Optional

import celery
from amqp.protocol import queue_declare_ok_t
from celery.exceptions import WorkerShutdown, WorkerTerminate
from kombu import exceptions
from kombu.transport import virtual

from fila import errors
from fila._celery import health, link
from fila._celery.health import WatchedLink
from fila._celery.link import log
from fila._celery.message import TASK_ID, Raw, from_payload, to_request
from fila._ids import new_id
from fila._watchdog import exit_soon
from fila.tasks import duration
from fila.v1 import admin_pb2, queue_pb2

workers: List[Any] = []  # Celery's consumers in this process


class _Consumer(NamedTuple):
    queue: str  # as Fila calls it
    no_ack: bool
    callback: Callable[[Any], object]


@contextlib.contextmanager
def _kombu_errors(what: str) -> Iterator[None]:
    """kombu retries a ConnectionError, as task_publish_retry_policy says. The caller gets an OperationalError."""
    try:
        yield
    except errors.Unavailable as error:
        raise exceptions.ConnectionError(f"Fila could not {what}: {error}") from error
    except errors.Error as error:
        raise exceptions.OperationalError(f"Fila refused to {what}: {error}") from error


class Channel(virtual.Channel):  # type: ignore[misc]
    """As all channels of kombu, it is for one thread at a time."""

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)
        self.link: Optional[WatchedLink] = None  # from the first consumer on
        self._by_tag: Dict[str, _Consumer] = {}
        self._prefetch = 0
        self._knows_routes = False

    def name(self, kombu_name: str) -> str:
        return str(self.connection.broker.name(kombu_name))

    def basic_publish(self, message: Raw, exchange: str, routing_key: str, **_: Any) -> None:
        properties = message["properties"]
        properties["delivery_info"] = {"exchange": exchange, "routing_key": routing_key}
        # Not Celery's id, which a task keeps when it retries. kombu repeats a publish with the same properties, so a
        # task whose confirmation was lost is not added twice.
        properties.setdefault(TASK_ID, new_id())
        for queue in self._route(message, exchange, routing_key):
            with _kombu_errors(f"add {message['headers'].get('task', 'a message')} to queue {queue}"):
                self.connection.fila.call(to_request(message, self.name(queue), self._get_message_priority(message)))

    def _route(self, message: Raw, exchange: str, routing_key: str) -> List[str]:
        """Only messages that are no tasks, such as events, may go nowhere."""
        if not exchange:
            return [routing_key]
        is_task = "task" in message["headers"] or "correlation_id" in message["properties"]
        if is_task and not self._knows_routes:  # Celery declares one queue per publish, for a retry the wrong one
            self._knows_routes = True
            for queue in celery.current_app.amqp.queues.values():
                queue(self).declare()
        kind = self.state.exchanges.get(exchange, {}).get("type", "direct")
        if kind not in ("direct", "topic"):
            raise exceptions.OperationalError(f"Fila has no {kind} exchanges such as {exchange}, so it supports "
                                              "neither broadcasts nor remote control (revoke, inspect)")
        queues = sorted(self._lookup(exchange, routing_key))
        if is_task and not queues:
            raise exceptions.OperationalError(f"no queue is bound to exchange {exchange} with key {routing_key!r}; "
                                              "list the queue in the task_queues of this producer")
        return queues

    def queue_declare(self, queue: Optional[str] = None, passive: bool = False, **_: Any) -> Any:
        """A queue begins with its first task. Only a passive declaration asks the cluster, to count ready tasks."""
        queue = queue or f"amq.gen-{new_id()}"
        return queue_declare_ok_t(queue, self._size(queue) if passive else 0, 0)

    def _size(self, queue: str) -> int:
        with _kombu_errors(f"count queue {queue}"), contextlib.suppress(errors.NotFound):
            return int(self.connection.fila.call(admin_pb2.GetQueueStatsRequest(queue=self.name(queue))).ready)
        return 0

    def _purge(self, queue: str) -> int:
        with _kombu_errors(f"purge queue {queue}"), contextlib.suppress(errors.NotFound):
            return int(self.connection.fila.call(admin_pb2.PurgeQueueRequest(queue=self.name(queue))).cancelled)
        return 0

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        self._prefetch = prefetch_count
        if self.link:
            self.link.send(link.PREFETCH, prefetch_count)

    def basic_consume(self, queue: str, no_ack: bool, callback: Callable[[Any], object], consumer_tag: str,
                      **_: Any) -> None:
        self._by_tag[consumer_tag] = _Consumer(self.name(queue), no_ack, callback)
        self._keeper().send(link.CONSUME, self.name(queue))

    def basic_cancel(self, consumer_tag: str) -> None:
        consumer = self._by_tag.pop(consumer_tag, None)
        if consumer and self.link and not self._consumer_of(consumer.queue):
            self.link.send(link.CANCEL, consumer.queue)

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Any:
        lease = duration(self.connection.broker.lease)
        request = queue_pb2.DequeueRequest(queue=self.name(queue), lease_duration=lease)
        while True:
            with _kombu_errors(f"take a message from queue {queue}"):
                tasks = self.connection.fila.call(request).tasks
            if not tasks:
                return None
            task = tasks[0]
            self._keeper().send(link.HOLD, task.queue, task.task_id, task.lease_token, task.attempt)
            tag = link.tag_of(task.queue, task.task_id, task.lease_token)
            message = self._message(task.queue, task.task_id, tag, task.attempt, task.payload, no_ack=no_ack)
            if message:
                return message

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        self._settle(delivery_tag, link.ACK)

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if requeue:
            self._settle(delivery_tag, link.REQUEUE, "Celery has requeued it")
        else:
            self._settle(delivery_tag, link.REJECT, "Celery has rejected it; see the worker's log")

    def basic_recover(self, requeue: bool = False) -> None:
        raise NotImplementedError("Fila's transport does not support recover; requeue each message")

    def receive(self) -> bool:
        """Handles only one frame, because the solo pool runs the task in here, and Celery acks and stops outside.

        Returns False if it was a mere sign of life.
        """
        assert self.link
        try:
            kind, *task = self.link.receive()
        except (EOFError, OSError):
            raise exceptions.ConnectionError("the process that keeps the leases of this worker has ended") from None
        if kind == link.TASK:
            self._deliver(*task)
        elif kind == health.STUCK:
            health.report_failure(*task)
            exit_soon()  # even a cold shutdown waits for threads
            raise WorkerTerminate(1)
        return bool(kind != health.BEAT)

    def close(self) -> None:
        if self.link and not self.link.inherited:
            for worker in workers:  # under gevent, Celery before 5.5 forgets the acks of its last tasks
                worker.perform_pending_operations()
            self.connection.unwatch(self.link)
            self.link.close()
        self.link = None
        super().close()

    def _keeper(self) -> WatchedLink:
        if not self.link or self.link.inherited:
            if health.is_worker and WatchedLink.failed_starts >= health.FAILED_STARTS_MOST:
                health.report_failure("the process that keeps its leases can't start")
                raise WorkerShutdown(1)
            self.link = WatchedLink(dataclasses.replace(self.connection.broker, of_worker=health.is_worker))
            self.link.send(link.PREFETCH, self._prefetch)
            self.connection.watch(self)
        return self.link

    def _consumer_of(self, queue: str) -> Optional[_Consumer]:
        return next((consumer for consumer in self._by_tag.values() if consumer.queue == queue), None)

    def _settle(self, tag: str, verdict: str, reason: str = "") -> None:
        if not self.link:
            raise exceptions.ConnectionError("the channel is closed, so the task is delivered again")
        self.link.send(link.SETTLE, tag, verdict, reason)

    def _deliver(self, queue: str, task_id: str, tag: str, attempt: int, payload: bytes) -> None:
        consumer = self._consumer_of(queue)
        if not consumer:
            return self._settle(tag, link.UNBEGUN)
        message = self._message(queue, task_id, tag, attempt, payload, no_ack=consumer.no_ack)
        try:
            if message:
                consumer.callback(message)
        except Exception as error:
            # Celery trusts the shape of a message. One without an id would end this worker, and then every other one.
            is_celery = any(worker.task_consumer and worker.task_consumer.channel is self for worker in workers)
            if not is_celery or isinstance(error, (MemoryError, *self.connection.connection_errors)):
                raise
            log.exception("task %s in queue %s is now a dead letter, because Celery failed to read it", task_id, queue)
            self._settle(tag, link.REJECT, f"Celery failed to read it: {type(error).__name__}")

    def _message(self, queue: str, task_id: str, tag: str, attempt: int, payload: bytes, *, no_ack: bool) -> Any:
        """None for a task that something else has put into the queue."""
        try:
            message = self.Message(from_payload(payload, tag, attempt), channel=self)
        except ValueError as error:
            log.error("task %s in queue %s is now a dead letter, because %s", task_id, queue, error)
            return self._settle(tag, link.REJECT, str(error))
        if no_ack:
            self._settle(tag, link.ACK)
        return message

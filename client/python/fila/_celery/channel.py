"""kombu's channel. It publishes with the ordinary client, and consumes through a keeper process."""

from __future__ import annotations

import contextlib
import dataclasses
import itertools
import math
import threading
from typing import Any, Callable, Collection, Dict, List, NamedTuple, Optional, Set, Tuple

from amqp.protocol import queue_declare_ok_t
from celery.exceptions import WorkerShutdown, WorkerTerminate
from kombu import exceptions
from kombu.transport import virtual

from fila import errors
from fila._base import _clock
from fila._base._frames import is_readable
from fila._base._ids import new_id
from fila._celery import broadcast_lines, calls, health, leftovers, link, notices, replies, revoke_keys, routes, tickets
from fila._celery.broker import queue_name
from fila._celery.leases import Lease, settlement
from fila._celery.link import Link, log
from fila._celery.message import TASK_ID, Raw, from_payload, to_request
from fila._celery.revoke_keys import Standing
from fila._celery.routes import Arguments, Binding
from fila._work._stack_traces import stack_trace_of
from fila._work._watchdog import exit_soon
from fila.tasks import duration
from fila.v1 import admin_pb2, queue_pb2

REQUEUED = "Celery has requeued it"
QUICK_SECONDS = 0.003  # see forbid_retry()


class Consumer(NamedTuple):
    no_ack: bool
    callback: Callable[[Any], object]
    queue: str = ""  # as Fila calls it


def lease_of(request: Any) -> Optional[Lease]:
    """None unless Celery's request comes from a queue of Fila."""
    return getattr(getattr(request, "message", None), "fila_lease", None)


def tags_up_to(last: str, tags: Collection[str]) -> List[str]:
    return [*itertools.takewhile(last.__ne__, tags), last] if last in tags else [last]


class Channel(virtual.Channel):  # type: ignore[misc]
    """As all channels of kombu, it is for one thread at a time."""

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)
        self.link: Optional[Link] = None  # from the first consumer on
        self.routes = routes.of(connection.client)
        self.worker: Any = None  # a slots.Slots, if the channel brings a worker's tasks
        self._tasks_read = 0
        self._is_reading = False  # a task may be neither on its way nor in a slot, so the credit is unknown
        self._credit = math.inf, 0  # as the keeper knows it; see link.py
        self._reporting = threading.RLock()
        self._by_tag: Dict[str, Consumer] = {}
        self._unsettled: Dict[str, Lease] = {}  # by tag, oldest first
        self._recalled: List[str] = []  # queues whose tasks the keeper has taken back, until it confirms that
        self._begun: List[str] = []  # tags for the keeper
        self._prefetch = 0
        self._transient: Set[str] = set()  # names of queues
        self._exclusive: Set[str] = set()

    def name(self, kombu_name: str) -> str:
        return str(self.connection.broker.name(kombu_name))

    def exchange_declare(self, exchange: Optional[str] = None, type: str = "direct", durable: bool = False,
                         auto_delete: bool = False, arguments: Arguments = None, nowait: bool = False,
                         passive: bool = False) -> None:
        """A passive one never fails, because another process may have declared the exchange."""
        if exchange and not passive:
            self.routes.declare_exchange(exchange, type, arguments)

    def exchange_delete(self, exchange: str, if_unused: bool = False, nowait: bool = False) -> None:
        self.routes.delete_exchange(exchange)

    def exchange_bind(self, destination: str, source: str = "", routing_key: str = "", nowait: bool = False,
                      arguments: Arguments = None) -> None:
        self.routes.bind(Binding.of(source, routing_key, arguments, destination, to_exchange=True))

    def exchange_unbind(self, destination: str, source: str = "", routing_key: str = "", nowait: bool = False,
                        arguments: Arguments = None) -> None:
        self.routes.unbind(Binding.of(source, routing_key, arguments, destination, to_exchange=True))

    def prepare_queue_arguments(self, arguments: Arguments, **options: Any) -> Arguments:
        return routes.with_options(arguments, options)

    def queue_declare(self, queue: Optional[str] = None, passive: bool = False, **options: Any) -> Any:
        """A queue begins with its first task. Only a passive declaration asks the cluster, to count ready tasks."""
        queue = queue or f"amq.gen-{new_id()}"
        if passive:
            return queue_declare_ok_t(queue, self._size(queue), 0)
        if options.get("exclusive"):
            self._exclusive.add(queue)
        if routes.is_transient(queue, options):  # mostly Celery's own, whose arguments no user chose
            self._transient.add(queue)
        else:
            self.routes.declare_queue(queue, options.get("arguments") or {})
        return queue_declare_ok_t(queue, 0, 0)

    def queue_bind(self, queue: str, exchange: Optional[str] = None, routing_key: str = "",
                   arguments: Arguments = None, **_: Any) -> None:
        bind = self.routes.bind_transient if queue in self._transient else self.routes.bind
        bind(Binding.of(exchange or "amq.direct", routing_key, arguments, queue))

    def queue_unbind(self, queue: str, exchange: Optional[str] = None, routing_key: str = "",
                     arguments: Arguments = None, **_: Any) -> None:
        self.routes.unbind(Binding.of(exchange or "amq.direct", routing_key, arguments, queue))

    def list_bindings(self) -> List[Tuple[str, str, str]]:
        return [(each.target, each.exchange, each.key) for each in self.routes.bindings()]

    def queue_delete(self, queue: str, if_unused: bool = False, if_empty: bool = False, **_: Any) -> None:
        """As with kombu's other virtual transports, a queue that is not empty stays without an error."""
        with self._errors(f"delete queue {queue}"), contextlib.suppress(errors.NotFound):
            try:
                self.connection.fila.call(admin_pb2.DeleteQueueRequest(queue=self.name(queue), force=not if_empty))
            except errors.Refused as error:
                if error.reason == "QUEUE_NOT_EMPTY":
                    return
                raise
        self._forget(queue)

    def after_reply_message_received(self, queue: str) -> None:
        """kombu would delete the queue, which needs the permission admin."""
        self._forget(queue)

    def _forget(self, queue: str) -> None:
        self._transient.discard(queue)
        self._exclusive.discard(queue)
        self.routes.delete_queue(queue)

    def _size(self, queue: str) -> int:
        with self._errors(f"count queue {queue}"), contextlib.suppress(errors.NotFound):
            return int(self.connection.fila.call(admin_pb2.GetQueueStatsRequest(queue=self.name(queue))).ready)
        return 0

    def _purge(self, queue: str) -> int:
        with self._errors(f"purge queue {queue}"), contextlib.suppress(errors.NotFound):
            return int(self.connection.fila.call(admin_pb2.PurgeQueueRequest(queue=self.name(queue))).cancelled)
        return 0

    def basic_publish(self, message: Raw, exchange: str, routing_key: str, **options: Any) -> None:
        properties = message["properties"]
        properties["delivery_info"] = {"exchange": exchange, "routing_key": routing_key}
        # Not Celery's id, which a task keeps when it retries. kombu repeats a publish with the same properties, so a
        # task whose confirmation was lost is not added twice.
        properties.setdefault(TASK_ID, new_id())
        seconds = min(filter(None, (options.get("timeout"), options.get("confirm_timeout"))), default=None)
        began = _clock.now()
        labels = revoke_keys.label(message, self.connection.broker)
        for queue in self._route(message, exchange, routing_key, mandatory=bool(options.get("mandatory"))):
            self.routes.warn_of_queue(queue)
            with self._errors(f"add {message['headers'].get('task', 'a message')} to queue {queue}"):
                # The message keeps Celery's number, which retries and the next tasks of a chain inherit.
                priority = self._get_message_priority(message, reverse=self.connection.broker.reverse_priorities)
                request = to_request(message, self.name(queue), priority)
                request.task.headers.update(labels)
                replies.enqueue(self.connection.fila, request, seconds and seconds - (_clock.now() - began))
            if self.connection.broker.prefix and "task" in message["headers"] and not seconds:
                leftovers.look_once(self.connection.fila, self.name(queue), queue_name(queue))

    def _route(self, message: Raw, exchange: str, routing_key: str, *, mandatory: bool) -> List[str]:
        """Only broadcasts, and messages that are no tasks, may reach no queue."""
        if not exchange:
            return [routing_key]
        self.routes.learn_applications()
        queues = sorted(self.routes.lookup(exchange, routing_key or "", message["headers"]))
        if queues or self.routes.kind(exchange) == "fanout":
            return queues
        if self.deadletter_queue:
            notices.warn_once(f"messages that match no queue of exchange {exchange} go to {self.deadletter_queue}")
            return [self.deadletter_queue]
        if mandatory or "task" in message["headers"] or "correlation_id" in message["properties"]:
            raise exceptions.OperationalError(f"no queue is bound to exchange {exchange} with key {routing_key!r}; "
                                              "list the queue in the task_queues of this producer")
        notices.warn_once(f"a message to exchange {exchange} was dropped, because no queue that this process has "
                          "declared matches it")
        return []

    def basic_qos(self, prefetch_size: int = 0, prefetch_count: int = 0, apply_global: bool = False) -> None:
        notices.warn_of_unused("argument", ["prefetch_size"] if prefetch_size else [])
        self._prefetch = prefetch_count
        if self.link:
            self.link.send(link.PREFETCH, prefetch_count)

    def basic_consume(self, queue: str, no_ack: bool, callback: Callable[[Any], object], consumer_tag: str,
                      **options: Any) -> None:
        self.routes.learn_applications()
        self.routes.warn_of_queue(queue)
        lasts = queue not in self._transient
        if lasts:
            self.routes.warn_of_bindings(queue)
        notices.warn_of_unused("consumer argument", options.get("arguments") or (), f"queue {queue}")
        self._by_tag[consumer_tag] = Consumer(no_ack, callback, self.name(queue))
        unprefixed = queue_name(queue) if lasts and self.connection.broker.prefix else ""
        keeper = self._keeper()
        self.report_slots()
        keeper.send(link.CONSUME, self.name(queue), unprefixed)

    def basic_cancel(self, consumer_tag: str) -> None:
        """The program's next call must find the messages that it has not read. A worker's loop must not wait."""
        if self._cancel(consumer_tag) and self.link and not self.worker:
            self.link.flush()

    def _cancel(self, consumer_tag: str) -> bool:
        """Whether it was the last consumer of its queue."""
        consumer = self._by_tag.pop(consumer_tag, None)
        if not consumer or not self.link or self._consumer_of(consumer.queue):
            return False
        self._recalled.append(consumer.queue)
        self.link.send(link.CANCEL, consumer.queue, set(self._unsettled))
        return True

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Any:
        request = queue_pb2.DequeueRequest(queue=self.name(queue),
                                           lease_duration=duration(self.connection.broker.lease))
        keeper = self._keeper()  # first, because its start can outlast a short lease
        while True:
            began = tickets.now()
            with self._errors(f"take a message from queue {queue}"):
                tasks = self.connection.fila.call(request).tasks
            if not tasks:
                return None
            lease = Lease.of(tasks[0], self.connection.broker, began)
            keeper.send(link.HOLD, lease)
            if message := self._message(lease, tasks[0].payload, no_ack=no_ack):
                return message

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        for tag in tags_up_to(delivery_tag, self._unsettled if multiple else ()):
            self._must_settle(tag, link.ACK)

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if not requeue:
            return self._must_settle(delivery_tag, link.REJECT, link.REJECTED)
        lease = self._unsettled.get(delivery_tag)
        self._must_settle(delivery_tag, link.REQUEUE, REQUEUED)
        if lease and not self.worker:
            # The program's next call must find the message. The keeper does the same, and insists if this fails.
            lease.decide(link.REQUEUE, REQUEUED)
            with self._errors(f"requeue a message in queue {lease.queue}"):
                self.connection.fila.call(settlement([lease]))

    def basic_recover(self, requeue: bool = False) -> None:
        if not requeue:
            raise NotImplementedError("Fila's transport supports only recover(requeue=True)")
        for tag in list(self._unsettled):
            self.basic_reject(tag, requeue=True)

    def receive(self) -> bool:
        """Handles only one frame, because the solo pool runs the task in here, and Celery acks and stops outside.

        Returns whether drain_events() should return: after a message, or to let a worker send its acks.
        """
        assert self.link
        try:
            kind, *task = self.link.receive()
        except (EOFError, OSError):
            raise exceptions.ConnectionError("the process that keeps the leases of this worker has ended") from None
        if kind == link.TASK:
            self._is_reading = True
            try:
                if self._deliver(*task):
                    return True
            finally:
                self._tasks_read += 1
                self._is_reading = False
        elif kind == link.CANCEL:
            self._recalled.remove(*task)
        elif kind == link.STUCK:
            health.report_failure(*task)
            exit_soon()  # even a cold shutdown waits for threads
            raise WorkerTerminate(1)
        return bool(kind != link.BEAT and self.worker)

    def close(self) -> None:
        if self.link and not self.link.inherited:
            for tag in list(self._by_tag):  # or the keeper would take the returned tasks again
                self._cancel(tag)
            self.connection.unwatch(self.link)
            self.link.close(self.worker.ack_seconds() if self.worker else 0.0)
        self.link = None
        self._unsettled.clear()
        for queue in list(self._exclusive):
            self._forget(queue)
        super().close()

    def holds(self, tag: str) -> bool:
        """Whether the message is neither settled nor back in its queue."""
        return tag in self._unsettled

    def standings(self) -> List[Standing]:
        """Of the tasks that have not begun, oldest first. Any thread can call it."""
        return [each.standing for each in list(self._unsettled.values()) if each.standing and not each.has_begun()]

    def give_back(self, tag: str, verdict: str = link.UNBEGUN, delay: float = 0.0) -> None:
        """For a task that has not begun. Any thread can call it."""
        if self.holds(tag):
            self._settle(tag, verdict, delay=delay)

    def forbid_retry(self, tag: str, *, may_wait: bool) -> None:
        """For a task that runs. If Celery's loop may wait, a quick task needs only its verdict."""
        if not (hub := may_wait and self.link and self.connection.hub):
            return self._report_begun([tag])
        if not self._begun:  # one timer for all, because the loop fires only ten timers before it sleeps
            hub.call_later(QUICK_SECONDS, self._report_begun, self._begun)
        self._begun.append(tag)

    def _report_begun(self, tags: List[str]) -> None:
        while tags and (keeper := self.link):
            if self.holds(tag := tags.pop()):
                keeper.send(link.ONCE, tag)

    def finish(self, message: Any, verdict: str, reason: str, stack_trace: str) -> None:
        """Any thread can call it. A task can outlast its keeper, and its ack then still counts."""
        lease, settings = message.fila_lease, message.fila_broker.settings
        if not self._settle(lease.tag, verdict, reason, stack_trace):
            lease.decide(verdict, reason, stack_trace)
            try:
                broadcast_lines.call(settings, settlement([lease]), settings.timeout)
            except errors.Error as error:
                log.error("task %s in queue %s has ended, but stays leased: %s", lease.task_id, lease.queue, error)

    def report_slots(self) -> None:
        """Sends nothing if the pool is full, and the keeper knows that. Any thread can call it."""
        with self._reporting:
            keeper, credit = self.link, self._count_credit()
            if keeper and credit != self._credit and (credit < self._credit or credit[0] > self._tasks_read):
                self._credit = credit
                keeper.send(link.SLOTS, *credit)

    def _count_credit(self) -> Tuple[float, int]:
        read = self._tasks_read
        if not self.worker or self._is_reading:
            return self._credit
        free, slots = self.worker.count()
        return read + free, slots

    def _errors(self, what: str) -> "contextlib.AbstractContextManager[None]":
        if not self.connection:
            raise calls.Unreachable(f"Fila could not {what}: the channel is closed")
        return calls.kombu_errors(what, self.connection.broker)

    def _keeper(self) -> Link:
        if not self.link or self.link.inherited:
            if health.is_worker and Link.failed_starts >= health.FAILED_STARTS_MOST:
                health.report_failure("the process that keeps its leases can't start")
                raise WorkerShutdown(1)
            self._unsettled, self._recalled = {}, []  # those of the process that forked this one
            self.link = Link(dataclasses.replace(self.connection.broker, of_worker=health.is_worker))
            self.link.send(link.PREFETCH, self._prefetch)
            self.connection.watch(self)
            if not health.is_worker:  # so that its start does not use up the timeout of drain_events()
                is_readable(self.link, link.START_SECONDS)
        return self.link

    def _consumer_of(self, queue: str) -> Optional[Consumer]:
        return next((consumer for consumer in self._by_tag.values() if consumer.queue == queue), None)

    def _settle(self, tag: str, verdict: str, reason: str = "", stack_trace: str = "", delay: float = 0.0) -> bool:
        """False if the keeper has ended."""
        self._unsettled.pop(tag, None)
        with self._reporting:
            keeper, self._credit = self.link, self._count_credit()
            return bool(keeper and keeper.send(link.SETTLE, tag, verdict, reason, stack_trace, delay, self._credit))

    def _must_settle(self, tag: str, verdict: str, reason: str = "") -> None:
        if not self._settle(tag, verdict, reason):
            raise exceptions.ConnectionError("the channel is closed, so the task is delivered again")

    def _deliver(self, fields: Tuple[Any, ...], ticket: Optional[Tuple[int, int]], payload: bytes) -> bool:
        """Whether a consumer has got it."""
        lease = Lease(*fields)
        lease.ticket = tickets.Ticket(*ticket) if ticket else None
        consumer = self._consumer_of(lease.queue)
        if not consumer or lease.queue in self._recalled:
            return False
        if not (message := self._message(lease, payload, no_ack=consumer.no_ack)):
            return False
        if lease.ticket:
            lease.ticket.note(tickets.READING)
        if error := self._hand_over(message, consumer):
            log.error("task %s in queue %s is now a dead letter, because Celery failed to read it", lease.task_id,
                      lease.queue, exc_info=error)
            reason = f"Celery failed to read it: {type(error).__name__}"
            self._settle(lease.tag, link.REJECT, reason, stack_trace_of(error))
        elif lease.ticket and lease.ticket.kind() == tickets.READING:  # no gate decides when it begins
            lease.ticket.use()
        return True

    def _hand_over(self, message: Any, consumer: Consumer) -> Optional[Exception]:
        """Celery trusts the shape of a message. One without an id would end this worker, and then every other one."""
        try:
            if self.worker:
                self.worker.note_revoke(message)
            consumer.callback(message)
        except Exception as error:
            is_innocent = isinstance(error, (MemoryError, *self.connection.connection_errors))
            if is_innocent or getattr(message, "fila_in_line", False) or not self.worker:
                raise
            return error
        return None

    def _message(self, lease: Lease, payload: bytes, *, no_ack: bool) -> Any:
        """None for a task that the keeper no longer holds, or that something else has put into the queue."""
        if lease.is_void():
            return self._must_settle(lease.tag, link.UNBEGUN)
        try:
            message = self.Message(from_payload(payload, lease.tag, lease.attempt), channel=self)
        except ValueError as error:
            log.error("task %s in queue %s is now a dead letter, because %s", lease.task_id, lease.queue, error)
            return self._must_settle(lease.tag, link.REJECT, str(error))
        if no_ack:
            self._settle(lease.tag, link.ACK)
        else:
            self._unsettled[lease.tag] = message.fila_lease = lease
            message.fila_broker = self.connection.broker
        return message

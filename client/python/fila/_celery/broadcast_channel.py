"""Adds broadcasts to kombu's channel: remote control, events, and the transient queues of fanout exchanges.

Each such exchange is a channel of Fila, with the routing key as the key. Its queues are only listeners, so the cluster
stores nothing for them.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
from typing import Any, Callable, Dict, List, Optional, Tuple

from kombu import exceptions

from fila import errors
from fila._base._frames import is_readable
from fila._base._ids import new_id
from fila._celery import broadcast_lines, calls, channel, notices, revokes
from fila._celery.broadcast_lines import Outbox, outboxes
from fila._celery.broadcast_listener import Listener
from fila._celery.broadcast_parts import MESSAGE_BYTES_MOST, Outgoing, short_key
from fila._celery.broadcast_roles import Role, Target, celery_role, learn_event_exchanges
from fila._celery.channel import Consumer
from fila._celery.link import log
from fila._celery.message import TASK_ID, Raw, from_payload, to_payload

TAG = "broadcast:"  # begins a delivery tag; no queue's name has a colon
CONTROL_FAILED = "remote control (inspect, control, revoke) has failed: "
UNSETTLED_MOST = 10_000  # the prefetch limit does not apply, because nothing holds the rest

_tags = itertools.count()


@dataclasses.dataclass
class _Queue:
    keys: Dict[Target, List[str]] = dataclasses.field(default_factory=dict)  # its bindings
    listeners: List[Listener] = dataclasses.field(default_factory=list)
    consumers: Dict[str, Consumer] = dataclasses.field(default_factory=dict)  # by tag


class Channel(channel.Channel):
    """Leaves everything else to its base class."""

    def __init__(self, connection: Any, **options: Any) -> None:
        super().__init__(connection, **options)
        self._queues: Dict[str, _Queue] = {}
        self._received: Dict[str, Tuple[Listener, bytes]] = {}  # by tag, until they are settled

    def exchange_declare(self, exchange: Optional[str] = None, type: str = "direct", *more: Any,
                         **options: Any) -> None:
        if type == "topic":
            learn_event_exchanges()
        super().exchange_declare(exchange, type, *more, **options)

    def basic_publish(self, message: Raw, exchange: str, routing_key: str, **options: Any) -> None:
        if not (target := self._target(exchange)) or target.role is Role.FANOUT:
            super().basic_publish(message, exchange, routing_key, **options)  # to durable queues
        if not target:
            return
        properties = message["properties"]
        properties["delivery_info"] = {"exchange": exchange, "routing_key": routing_key}
        outgoing = Outgoing(properties.setdefault(TASK_ID, new_id()), short_key(routing_key or ""), to_payload(message))
        is_awaited = target.role is Role.COMMANDS or (
            target.role is Role.FANOUT and not self._route(message, exchange, routing_key, mandatory=False))
        if len(outgoing.payload) > MESSAGE_BYTES_MOST:
            problem = f"a message to exchange {exchange} was not sent: it has over {MESSAGE_BYTES_MOST >> 20} MiB"
            if is_awaited:
                raise exceptions.OperationalError(problem)
            notices.warn_once(problem)
        elif target.role is Role.COMMANDS:
            _command(target, message, outgoing)
        elif is_awaited:
            _publish(target, outgoing, message["headers"].get("task"))
        else:
            _post(target, outgoing)

    def queue_bind(self, queue: str, exchange: Optional[str] = None, routing_key: str = "", arguments: Any = None,
                   **options: Any) -> None:
        if not (target := self._target(exchange)) or target.role is Role.FANOUT:
            super().queue_bind(queue, exchange, routing_key, arguments, **options)
        if not target or (target.role is Role.FANOUT and queue not in self._transient):
            return
        if target.role is Role.REPLIES and queue not in self._queues:  # a command that failed leaves its queue behind
            for name in [name for name, each in self._queues.items() if target in each.keys and not each.consumers]:
                self._forget(name)
        state = self._queues.setdefault(queue, _Queue())
        keys = state.keys.setdefault(target, [])
        if routing_key not in keys:
            keys.append(routing_key or "")
            self._stop(state)
        # Replies come before their queue has a consumer. Other queues are often declared by mere producers.
        if state.consumers or target.role is Role.REPLIES or queue in self._exclusive:
            self._listen(state)

    def queue_unbind(self, queue: str, exchange: Optional[str] = None, routing_key: str = "", arguments: Any = None,
                     **options: Any) -> None:
        super().queue_unbind(queue, exchange, routing_key, arguments, **options)
        state, target = self._queues.get(queue), self._target(exchange)
        if state and target and routing_key in state.keys.get(target, ()):
            state.keys[target].remove(routing_key)
            if self._stop(state):
                self._listen(state)

    def queue_delete(self, queue: str, *more: Any, **options: Any) -> None:
        if queue in self._queues:
            return self._forget(queue)
        super().queue_delete(queue, *more, **options)

    def _size(self, queue: str) -> int:
        return 0 if queue in self._queues else super()._size(queue)

    def _purge(self, queue: str) -> int:
        return 0 if queue in self._queues else super()._purge(queue)

    def basic_consume(self, queue: str, no_ack: bool, callback: Callable[[Any], object], consumer_tag: str,
                      **options: Any) -> None:
        if state := self._queues.get(queue):
            self._listen(state)
            state.consumers[consumer_tag] = Consumer(no_ack, callback)
            self.connection.watch(self)
        if not state or any(each.target == queue for each in self.routes.bindings()):
            super().basic_consume(queue, no_ack, callback, consumer_tag, **options)

    def basic_cancel(self, consumer_tag: str) -> None:
        for state in self._queues.values():
            if state.consumers.pop(consumer_tag, None) and not state.consumers:
                self._stop(state)
        super().basic_cancel(consumer_tag)

    def basic_get(self, queue: str, no_ack: bool = False, **options: Any) -> Any:
        if not (state := self._queues.get(queue)):
            return super().basic_get(queue, no_ack, **options)
        self._listen(state)
        found: List[Any] = []
        for listener in state.listeners:
            while not found and is_readable(listener.line, 0):
                self._receive_from(listener, Consumer(no_ack, found.append))
        return found[0] if found else None

    def basic_ack(self, delivery_tag: str, multiple: bool = False) -> None:
        if not delivery_tag.startswith(TAG):
            return super().basic_ack(delivery_tag, multiple)
        for tag in channel.tags_up_to(delivery_tag, self._received if multiple else ()):
            self._received.pop(tag, None)

    def basic_reject(self, delivery_tag: str, requeue: bool = False) -> None:
        if not delivery_tag.startswith(TAG):
            return super().basic_reject(delivery_tag, requeue)
        if (received := self._received.pop(delivery_tag, None)) and requeue:
            received[0].line.send(received[1], 2)

    def listening(self) -> Dict[Any, Callable[[], bool]]:
        """What to call when each of these is readable. It returns whether a consumer has got a message."""
        return {listener.line: functools.partial(self._receive_for, state, listener)
                for state in self._queues.values() if state.consumers
                for listener in state.listeners if listener.line.fileno() >= 0}

    def close(self) -> None:
        for queue in list(self._queues):
            self._forget(queue)
        if self.link and broadcast_lines.in_worker():  # the keeper is about to end
            broadcast_lines.flush()
        super().close()

    def _target(self, exchange: Optional[str]) -> Optional[Target]:
        if not exchange:
            return None
        role = celery_role(exchange) or (Role.FANOUT if self.routes.kind(exchange) == "fanout" else None)
        if role and not self.connection:
            raise calls.Unreachable(f"Fila could not use exchange {exchange}: the channel is closed")
        return Target(self.connection.broker, exchange, role) if role else None

    def _forget(self, queue: str) -> None:
        self._stop(self._queues.pop(queue, _Queue()))
        super()._forget(queue)

    def _listen(self, state: _Queue) -> None:
        """When it returns, the queue gets what is published, except in a worker that is refused or has no leader."""
        if any(listener.line.fileno() >= 0 for listener in state.listeners):
            return
        state.listeners = [Listener(target, keys) for target, keys in state.keys.items() if keys]
        for listener in state.listeners:
            if broadcast_lines.in_worker() and listener.target.role is not Role.REPLIES:
                listener.wait_for_first_try()
                continue
            try:
                listener.wait_until_ready()
            except errors.Error as error:
                self._stop(state)
                raise _kombu_error(listener.target, error, "listen") from error
        self.connection.watch(self)

    def _stop(self, state: _Queue) -> bool:
        """Whether it was listening."""
        listeners, state.listeners = state.listeners, []
        for listener in listeners:
            self.connection.unwatch(listener.line)
            if broadcast_lines.in_worker():
                listener.line.close()
            else:
                listener.line.finish()
        return bool(listeners)

    def _receive_for(self, state: _Queue, listener: Listener) -> bool:
        if listener not in state.listeners or not state.consumers:  # an earlier callback has cancelled it
            return False
        return self._receive_from(listener, next(iter(state.consumers.values())))

    def _receive_from(self, listener: Listener, consumer: Consumer) -> bool:
        return listener.receive(functools.partial(self._pass_on, listener, consumer),
                                functools.partial(self._reopen, listener))

    def _reopen(self, listener: Listener) -> None:
        """Its job has ended with a keeper."""
        if not listener.has_answered:
            raise exceptions.ConnectionError(str(broadcast_lines.no_job()))
        self.connection.unwatch(listener.line)
        listener.line.close()
        listener.open()
        self.connection.watch(self)

    def _pass_on(self, listener: Listener, consumer: Consumer, payload: bytes, attempt: int) -> bool:
        tag, exchange = f"{TAG}{next(_tags)}", listener.target.exchange
        try:
            message = self.Message(from_payload(payload, tag, attempt), channel=self)
        except ValueError as error:
            notices.warn_once(f"a broadcast on channel {listener.target.channel} was dropped, because {error}")
            return False
        if not listener.takes(str(message.delivery_info.get("routing_key") or "")):
            return False
        if not consumer.no_ack:
            if len(self._received) >= UNSETTLED_MOST:
                listener.note_missed(1)
                return False
            self._received[tag] = listener, payload
        if error_of_worker := self._hand_over(message, consumer):
            log.error("a task of exchange %s was dropped, because Celery failed to read it", exchange,
                      exc_info=error_of_worker)
            self._received.pop(tag, None)
        return True


def _command(target: Target, message: Raw, outgoing: Outgoing) -> None:
    def broadcast(is_stored: bool) -> None:
        if not _publish(target, outgoing, None) and not is_stored:
            notices.warn_once(f"a command has had no effect, because no worker listens to exchange {target.exchange}")

    try:
        revokes.send_command(target.broker, message, broadcast)
    except errors.Error as error:
        raise exceptions.OperationalError(f"{CONTROL_FAILED}{error}") from error


def _publish(target: Target, message: Outgoing, task: Optional[str]) -> int:
    """Returns the number of listeners."""
    try:
        listeners = broadcast_lines.publish(target.broker.settings, target.channel, message)
    except errors.Error as error:
        raise _kombu_error(target, error, "broadcast") from error
    if not listeners and task:
        log.warning("task %s will not run, because no worker listens to exchange %s", task, target.exchange)
    return listeners


def _post(target: Target, message: Outgoing) -> None:
    def warn(error: errors.Error) -> None:
        notices.warn_once(f"messages to exchange {target.exchange} are dropped, so {target.role.value} is off, "
                          f"because {target.explain(error, 'broadcast')}")

    outbox = outboxes.get(target) or outboxes.setdefault(target, Outbox(
        target.broker.settings, target.channel, warn, asks_first=target.role is not Role.REPLIES))
    outbox.put(message)


def _kombu_error(target: Target, error: errors.Error, permission: str) -> Any:
    """kombu would repeat a command for ever after a ConnectionError, so remote control never raises one."""
    why = target.explain(error, permission)
    if target.role in (Role.COMMANDS, Role.REPLIES):
        return exceptions.OperationalError(f"{CONTROL_FAILED}{why}")
    kind = calls.Unreachable if error.temporary else exceptions.OperationalError
    return kind(f"Fila could not {permission} to exchange {target.exchange}, because {why}")

"""Exchanges and bindings. The nodes have none, so each process routes its messages itself, by RabbitMQ's rules.

It knows what its connections have declared, and the task_queues of its Celery applications. Those are needed because
Celery declares only one queue per publish, and for a retry the wrong one.
"""

from __future__ import annotations

import contextlib
import weakref
from typing import Any, Dict, List, Mapping, NamedTuple, Optional, Set, Tuple

from celery import _state
from kombu import exceptions

from fila._celery import notices, topic
from fila._celery.broker import deployment_of

Arguments = Optional[Mapping[str, Any]]
KINDS = ("direct", "topic", "headers", "fanout")
PRIORITY_MAX = 9
_BUILT_IN = {"amq.match": "headers", **{f"amq.{kind}": kind for kind in KINDS}}
_ARGUMENT_OF = {"expires": "x-expires", "message_ttl": "x-message-ttl", "max_length": "x-max-length",
                "max_length_bytes": "x-max-length-bytes", "max_priority": "x-max-priority"}


class Binding(NamedTuple):
    exchange: str
    key: str
    arguments: Tuple[Tuple[str, Any], ...]
    target: str
    to_exchange: bool = False  # otherwise the target is a queue

    @staticmethod
    def of(exchange: str, key: Optional[str], arguments: Arguments, target: str, to_exchange: bool = False) -> Binding:
        return Binding(exchange, key or "", tuple(sorted((arguments or {}).items())), target, to_exchange)


class Routes:
    """Those of one cluster and prefix, under kombu's names.

    Threads share it without a lock, which a fork could leave locked: each change is one operation on a dict, and each
    loop is over a copy.
    """

    def __init__(self, deployment: object) -> None:
        self._deployment = deployment
        self._exchanges: Dict[str, Tuple[str, Mapping[str, Any]]] = {}  # kind and arguments
        self._bindings: Dict[str, Dict[str, Binding]] = {}  # by exchange, then by repr(): arguments can't be hashed
        self._broadcasts: Set[str] = set()  # fanout exchanges with queues that last only while they have a consumer
        self._unused: Dict[str, List[str]] = {}  # by queue, its arguments that have no effect
        self._learnt: "weakref.WeakKeyDictionary[Any, object]" = weakref.WeakKeyDictionary()  # by application

    def declare_exchange(self, name: str, kind: Optional[str], arguments: Arguments) -> None:
        self._exchanges[name] = kind or "direct", arguments or {}

    def declare_queue(self, name: str, arguments: Mapping[str, Any]) -> None:
        if unused := [key for key, value in arguments.items() if key != "x-max-priority" or int(value) > PRIORITY_MAX]:
            self._unused[name] = unused

    def bind(self, binding: Binding) -> None:
        self._bindings.setdefault(binding.exchange, {})[repr(binding)] = binding

    def bind_transient(self, binding: Binding) -> None:
        """For a transient queue. On a fanout exchange it gets broadcasts, and is no queue of the cluster."""
        if self._kind(binding.exchange) == "fanout":
            self._broadcasts.add(binding.exchange)
        else:
            self.bind(binding)

    def unbind(self, binding: Binding) -> None:
        self._bindings.get(binding.exchange, {}).pop(repr(binding), None)

    def delete_queue(self, name: str) -> None:
        self._unused.pop(name, None)
        for binding in self._bindings_to(name, to_exchange=False):
            self.unbind(binding)

    def delete_exchange(self, name: str) -> None:
        self._exchanges.pop(name, None)
        self._bindings.pop(name, None)
        for binding in self._bindings_to(name, to_exchange=True):
            self.unbind(binding)

    def kind(self, exchange: str) -> str:
        if exchange not in self._exchanges:
            self.learn_applications()
        return self._kind(exchange)

    def bindings(self) -> List[Binding]:
        return [binding for bindings in list(self._bindings.values()) for binding in list(bindings.values())]

    def lookup(self, exchange: str, key: str, headers: Mapping[str, Any]) -> Set[str]:
        """The queues that a message goes to."""
        queues: Set[str] = set()
        exchanges = [exchange]
        for name in exchanges:  # which grows, but takes each only once
            kind = self._use_exchange(name)
            found = [each for each in list(self._bindings.get(name, {}).values()) if _takes(each, kind, key, headers)]
            queues.update(each.target for each in found if not each.to_exchange)
            alternate = not found and self._exchanges.get(name, ("", {}))[1].get("alternate-exchange")
            further = {alternate} if alternate else {each.target for each in found if each.to_exchange}
            exchanges += further.difference(exchanges)
        return queues

    def warn_of_queue(self, queue: str) -> None:
        notices.warn_of_unused("argument", self._unused.get(queue, ()), f"queue {queue}")

    def warn_of_bindings(self, queue: str) -> None:
        """For its consumer."""
        for binding in self._bindings_to(queue, to_exchange=False):
            self._warn_of_exchange(binding.exchange)

    def learn_applications(self) -> None:
        """Celery's current application is set per thread, so this finds them by their brokers.

        If none has this broker, one was given a connection for a single task, and all count.
        """
        apps = [app for app in (each() for each in list(_state._get_active_apps().data)) if app and app.configured]
        for app in [app for app in apps if self._is_broker_of(app)] or apps:
            # The property would keep the application from seeing later changes to its settings.
            queues = list((vars(app.amqp).get("queues") or app.amqp.Queues(app.conf.task_queues)).values())
            if self._learnt.get(app) != queues:
                for queue in queues:
                    self._learn_queue(queue)
                self._learnt[app] = queues

    def _kind(self, exchange: str) -> str:
        return _BUILT_IN.get(exchange) or self._exchanges.get(exchange, ("direct",))[0]

    def _is_broker_of(self, app: Any) -> bool:
        given = app.conf.broker_write_url or ()
        for url in given.split(";") if isinstance(given, str) else given:
            with contextlib.suppress(ValueError):  # it is for another kind of broker
                if deployment_of(url, app.conf.broker_transport_options) == self._deployment:
                    return True
        return False

    def _learn_queue(self, queue: Any) -> None:
        transient = is_transient(queue.name, queue.as_dict())
        own = [(queue.exchange, queue.routing_key, queue.binding_arguments)]
        for exchange, key, arguments in own + [(each.exchange, each.routing_key, each.arguments)
                                               for each in queue.bindings]:
            if exchange is not None and exchange.name:
                self.declare_exchange(exchange.name, exchange.type, exchange.arguments)
                bind = self.bind_transient if transient else self.bind
                bind(Binding.of(exchange.name, key, arguments, queue.name))
                if exchange.type == "fanout" and transient:
                    return
        flags = {name: True for name in ("auto_delete", "exclusive") if getattr(queue, name)}
        options = {name: getattr(queue, name) for name in _ARGUMENT_OF}
        self.declare_queue(queue.name, {**with_options(queue.queue_arguments, options), **flags})

    def _bindings_to(self, target: str, *, to_exchange: bool) -> List[Binding]:
        return [each for each in self.bindings() if (each.target, each.to_exchange) == (target, to_exchange)]

    def _use_exchange(self, name: str) -> str:
        kind = self._kind(name)
        if kind not in KINDS:
            raise exceptions.OperationalError(f"Fila has no {kind} exchanges such as {name}, only {', '.join(KINDS)}")
        self._warn_of_exchange(name)
        return kind

    def _warn_of_exchange(self, name: str) -> None:
        kind, arguments = self._kind(name), self._exchanges.get(name, ("", {}))[1]
        notices.warn_of_unused("argument", set(arguments) - {"alternate-exchange"}, f"exchange {name}")
        if kind != "direct" and (self._bindings.get(name) or name not in self._broadcasts):
            notices.warn_once(f"on Fila, a producer sees only its own bindings of {kind} exchange {name}, so another "
                              "service's durable queue gets nothing unless each producer has it in task_queues")


_routes: Dict[object, Routes] = {}


def of(connection: Any) -> Routes:
    """For a kombu.Connection."""
    deployment = deployment_of(connection.hostname or "", connection.transport_options)
    return _routes.get(deployment) or _routes.setdefault(deployment, Routes(deployment))


def is_transient(queue: str, options: Mapping[str, Any]) -> bool:
    """Whether it ends with its consumer. Each process makes up its own name for a Broadcast, whatever its options."""
    return bool(options.get("auto_delete") or options.get("exclusive")) or queue.startswith("bcast.")


def with_options(arguments: Arguments, options: Mapping[str, Any]) -> Dict[str, Any]:
    """A queue's arguments, with those that kombu.Queue has options for."""
    return {**(arguments or {}),
            **{_ARGUMENT_OF.get(name, name): value for name, value in options.items() if value is not None}}


def _takes(binding: Binding, kind: str, key: str, headers: Mapping[str, Any]) -> bool:
    if kind == "direct":
        return binding.key == key
    if kind == "topic":
        return topic.matches(binding.key, key)
    return kind == "fanout" or _has_headers(dict(binding.arguments), headers)


def _has_headers(wanted: Dict[str, Any], headers: Mapping[str, Any]) -> bool:
    """x-match is all, any, all-with-x or any-with-x. A wanted header without a value only has to be present."""
    rule = wanted.pop("x-match", "all")
    found = [name in headers and value in (None, headers[name]) for name, value in wanted.items()
             if rule.endswith("-with-x") or not name.startswith("x-")]
    return any(found) if rule.startswith("any") else all(found)

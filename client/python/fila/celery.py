"""Makes Fila a broker for Celery. Importing this module registers the scheme with kombu.

    import fila.celery

    app = Celery("shop", broker="fila://a,b,c")
"""

from __future__ import annotations

import math
import os
import selectors
import socket
from typing import Any, Callable, Optional

try:
    from celery import concurrency, signals
    from kombu import exceptions
    from kombu.transport import TRANSPORT_ALIASES, virtual
except ModuleNotFoundError as missing:
    raise ModuleNotFoundError(f"fila.celery needs Celery 5.2 or later: {missing}", name=missing.name) from None

from fila._base import _clock
from fila._celery import broadcast_channel, broadcast_lines, broker, calls, health, routes, tickets
from fila._celery.broadcast_jobs import shared_client
from fila._celery.link import LOOK_SECONDS
from fila._net import _process, _roster

__all__ = ["Transport"]


class Transport(virtual.Transport):  # type: ignore[misc]
    """One connection of kombu. It outlasts failovers, because the client finds each new leader."""

    Channel = broadcast_channel.Channel
    driver_type = driver_name = "fila"
    can_parse_url = True  # kombu's parser knows only one host
    recoverable_connection_errors = (exceptions.ConnectionError,)  # without this, kombu retries a publish only once
    default_port = broker.PORT
    implements = virtual.Transport.implements.extend(asynchronous=True, exchange_type=frozenset(routes.KINDS))

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self.hub: Any = None
        self._watched: dict[Any, Any] = {}  # by the hub; for a keeper, with the timer that looks at it
        if client.cycle and not isinstance(client.cycle, map):
            # When kombu fails over to a URL after a semicolon, it parses that itself, unless it has no scheme.
            client.cycle = map(broker.without_scheme, client.cycle)

    def as_uri(self, uri: str, include_password: bool = False, mask: str = "**") -> str:
        return broker.SCHEME + broker.without_scheme(uri) if include_password else broker.describe(uri or "", mask)

    def establish_connection(self) -> Any:
        given = self.client
        self.broker = broker.Broker.of(given.hostname or "", given.transport_options, given.password, given.ssl)
        self.fila = shared_client(self.broker.settings)
        calls.connect(self.broker, self.fila, given)
        return super().establish_connection()

    def drain_events(self, connection: Any, timeout: Optional[float] = None) -> None:
        """The blocking loop, which gevent uses. It can return without a message, so that Celery sends its acks."""
        until = _clock.now() + (math.inf if timeout is None else timeout)
        while not self._receive(min(until - _clock.now(), LOOK_SECONDS)):
            if _clock.now() >= until:
                raise socket.timeout()

    def _receive(self, seconds: float) -> bool:
        """Whether drain_events() should return."""
        with selectors.DefaultSelector() as selector:
            for each in self.channels:
                for source, receive in _sources(each).items():
                    if source is each.link:
                        source.look()
                        each.report_slots()
                    selector.register(source, selectors.EVENT_READ, (source, receive))
            ready = [key.data for key, _ in selector.select(seconds)]
        return any([source.fileno() >= 0 and receive() for source, receive in ready])  # a callback may have closed one

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        self.hub = loop
        for each in self.channels:
            self.watch(each)

    def watch(self, consuming: broadcast_channel.Channel) -> None:
        for source, receive in _sources(consuming).items() if self.hub else ():
            self.unwatch(source)
            self.hub.add_reader(source, receive)
            self._watched[source] = (self.hub.call_repeatedly(LOOK_SECONDS, source.look)
                                     if consuming.link and source is consuming.link else None)

    def unwatch(self, source: Any) -> None:
        if source in self._watched and source.fileno() >= 0:  # in a forked child it is closed, and the parent's
            timer = self._watched.pop(source)
            if timer:
                timer.cancel()
            self.hub.remove(source)


def _sources(consuming: broadcast_channel.Channel) -> dict[Any, Callable[[], bool]]:
    """The sockets that bring its messages, and what reads from each."""
    link = consuming.link
    return {**consuming.listening(), **({link: consuming.receive} if link and not link.inherited else {})}


def _prepare_worker(sender: Any, **_: Any) -> None:
    """The process that forks the pool makes calls too: for --purge, and for the error handlers of lost tasks."""
    from fila._celery import gate, slots, steps  # late, because producers don't need the worker's modules
    health.is_worker, broadcast_lines.worker_process = True, os.getpid()
    sender.app.steps["consumer"].update((steps.Mingle, steps.UnbufferedEvents, steps.HiddenToken, steps.WarmShutdown,
                                         gate.Gate, slots.Slots))
    tickets.attach(tickets.file_of(os.getpid()))
    if issubclass(concurrency.get_implementation(sender.pool_cls), concurrency.get_implementation("prefork")):
        _process.expect_forks()
        _roster.expect_children()


signals.worker_init.connect(_prepare_worker)
signals.worker_process_shutdown.connect(broadcast_lines.flush)
TRANSPORT_ALIASES["fila"] = "fila.celery:Transport"

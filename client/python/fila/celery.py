"""Makes Fila a broker for Celery. Importing this module registers the scheme with kombu.

    import fila.celery

    app = Celery("shop", broker="fila://a,b,c")
"""

from __future__ import annotations

import functools
import math
import selectors
import socket
import time
from typing import Any, Optional

try:
    from celery import concurrency, signals
    from kombu import exceptions
    from kombu.transport import TRANSPORT_ALIASES, virtual
except ModuleNotFoundError as missing:
    raise ModuleNotFoundError(f"fila.celery needs Celery 5.2 or later: {missing}", name=missing.name) from None

from fila import _process
from fila._celery import broker, calls, channel, health, routes
from fila._celery.link import Link
from fila._settings import Settings
from fila.client import Client

__all__ = ["Transport"]


@functools.lru_cache(maxsize=16)
def _client(settings: Settings) -> Client:
    """kombu makes many connections, and they can share a client: threads and forks are safe with it."""
    client = Client.__new__(Client)
    client._begin(settings)
    return client


class Transport(virtual.Transport):  # type: ignore[misc]
    """One connection of kombu. It outlasts failovers, because the client finds each new leader."""

    Channel = channel.Channel
    driver_type = driver_name = "fila"
    can_parse_url = True  # kombu's parser knows only one host
    recoverable_connection_errors = (exceptions.ConnectionError,)  # without this, kombu retries a publish only once
    default_port = broker.PORT
    implements = virtual.Transport.implements.extend(asynchronous=True, exchange_type=frozenset(routes.KINDS))

    def __init__(self, client: Any, **options: Any) -> None:
        super().__init__(client, **options)
        self._hub: Any = None
        self._looks: dict[Link, Any] = {}  # the hub's timers
        if client.cycle and not isinstance(client.cycle, map):
            # When kombu fails over to a URL after a semicolon, it parses that itself, unless it has no scheme.
            client.cycle = map(broker.without_scheme, client.cycle)

    def as_uri(self, uri: str, include_password: bool = False, mask: str = "**") -> str:
        return broker.SCHEME + broker.without_scheme(uri) if include_password else broker.describe(uri or "", mask)

    def establish_connection(self) -> Any:
        given = self.client
        self.broker = broker.Broker.of(given.hostname or "", given.transport_options, given.password, given.ssl)
        self.fila = _client(self.broker.settings)
        calls.connect(self.broker, self.fila, given)
        return super().establish_connection()

    def drain_events(self, connection: Any, timeout: Optional[float] = None) -> None:
        """The blocking loop, which gevent uses. It can return without a message, so that Celery sends its acks."""
        until = time.monotonic() + (math.inf if timeout is None else timeout)
        while not self._receive(min(until - time.monotonic(), health.LOOK_SECONDS)):
            if time.monotonic() >= until:
                raise socket.timeout()

    def _receive(self, seconds: float) -> bool:
        """Whether a keeper had something to say."""
        with selectors.DefaultSelector() as selector:
            for link, each in self._consuming().items():
                link.look()
                selector.register(link, selectors.EVENT_READ, each)
            ready = selector.select(seconds)
        return any([key.data.link and key.data.receive() for key, _ in ready])  # a callback may have closed a link

    def register_with_event_loop(self, connection: Any, loop: Any) -> None:
        self._hub = loop
        for each in self._consuming().values():
            self.watch(each)

    def watch(self, consuming: channel.Channel) -> None:
        if self._hub and consuming.link:
            self.unwatch(consuming.link)
            self._hub.add_reader(consuming.link, consuming.receive)
            self._looks[consuming.link] = self._hub.call_repeatedly(health.LOOK_SECONDS, consuming.link.look)

    def unwatch(self, link: Link) -> None:
        if link in self._looks:
            self._looks.pop(link).cancel()
            self._hub.remove(link)

    def _consuming(self) -> dict[health.WatchedLink, channel.Channel]:
        return {each.link: each for each in self.channels if each.link and not each.link.inherited}


def _prepare_worker(sender: Any, **_: Any) -> None:
    """The process that forks the pool makes calls too: for --purge, and for the error handlers of lost tasks."""
    health.is_worker = True
    if issubclass(concurrency.get_implementation(sender.pool_cls), concurrency.get_implementation("prefork")):
        _process.expect_forks()


def _note_worker(sender: Any, **_: Any) -> None:
    channel.workers.append(sender)


signals.worker_init.connect(_prepare_worker)
signals.worker_ready.connect(_note_worker)
TRANSPORT_ALIASES["fila"] = "fila.celery:Transport"

"""Calls to the cluster with kombu's timeouts and errors."""

from __future__ import annotations

import contextlib
import traceback
from typing import Any, Iterator, Optional

from kombu import exceptions

from fila import errors
from fila._base import _clock
from fila._base._steps import Pause, Steps
from fila._celery import health, notices
from fila._celery.broker import Broker
from fila._net import _process
from fila.client import Client
from fila.v1 import cluster_pb2

CONNECT_SECONDS = 4.0  # if kombu sets no limit
LOOK_SECONDS = 0.1  # between two questions for the leader
_SIZE_LIMITS = ("max_payload_bytes", "bytes in all", "message larger than max")  # in errors of the nodes and of gRPC
_TOO_LARGE = ("Pass less data, or raise the nodes' --max_payload_bytes and --max_request_bytes. "
              "The results of a chord add up in one message.")

_has_failed = False  # the last call of this process


class Unreachable(exceptions.OperationalError, exceptions.ConnectionError):  # type: ignore[misc]
    """kombu retries a ConnectionError, and programs catch an OperationalError.

    Being both also keeps kombu from wrapping it when a producer first connects, which would end the retry policy.
    """


@contextlib.contextmanager
def kombu_errors(what: str, broker: Optional[Broker] = None) -> Iterator[None]:
    """`what` completes "Fila could not". With the broker, a missing permission also names its prefix."""
    global _has_failed
    try:
        yield
        _has_failed = False
    except errors.Unavailable as error:
        _has_failed = True
        raise Unreachable(f"Fila could not {what}: {error}") from error
    except errors.Error as error:
        text = broker.explain(error) if broker else str(error)
        if any(limit in text for limit in _SIZE_LIMITS):
            text = f"{text.rstrip('.')}. {_TOO_LARGE}"
        raise exceptions.OperationalError(f"Fila refused to {what}: {text}") from error


def call(client: Client, request: Any, seconds: Optional[float] = None) -> Any:
    """As client.call(), but `seconds` replaces the client's timeout. The transport repeats its ids on purpose."""
    return client._carry_out(client._calls.call(request, timeout=seconds, own_ids=True))


def connect(broker: Broker, client: Client, connection: Any) -> None:
    """For a kombu.Connection. Raises Unreachable unless a node leads within its connect_timeout.

    A worker only looks for an open port, because its keeper waits for the leader, and the question could need one more
    process. Once a call of its own has failed it asks too, so that kombu pauses as the retry policy says.
    """
    notices.check_connection(connection)
    until = _clock.now() + min(connection.connect_timeout or CONNECT_SECONDS, broker.settings.timeout)
    try:
        broker.probe(until - _clock.now())
        if _has_failed or not health.is_worker:
            with kombu_errors("open a connection"):
                client._carry_out(_await_leader(client, until))
    except (OSError, Unreachable) as error:
        # Remote control publishes without a limit on its retries, so there kombu must wrap the error and give up.
        is_command = any(frame.f_globals.get("__name__") == "kombu.pidbox" for frame, _ in traceback.walk_stack(None))
        raise (exceptions.ConnectionError if is_command else Unreachable)(str(error)) from None


def _await_leader(client: Client, until: float) -> Steps[None]:
    calls, request = client._calls, cluster_pb2.GetClusterStatusRequest()
    # A helper process may have to start first, which takes seconds on a busy machine and says nothing about the nodes.
    seconds = max(until - _clock.now(), LOOK_SECONDS) if _process.grpc_works() else None
    status = yield from calls.call(request, timeout=seconds)
    while not status.leader_id:
        calls._route.failed(calls._route.node)  # it may be cut off from a majority that has a leader
        if _clock.now() + 2 * LOOK_SECONDS >= until:
            raise errors.Unavailable(f"node {status.node_id} is set aside; see `fila status`" if status.set_aside
                                     else "the cluster has no leader; a majority of its nodes must be up")
        yield Pause(LOOK_SECONDS)
        with contextlib.suppress(errors.Unavailable):
            status = yield from calls.call(request, timeout=until - _clock.now())

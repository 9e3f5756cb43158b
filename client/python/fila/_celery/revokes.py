"""The caller's side of revoke(): the cluster stores it, before the workers get Celery's broadcast."""

from __future__ import annotations

import time
from typing import Any, Callable, List, Mapping

from kombu import exceptions, serialization
from kombu.utils.functional import maybe_list

from fila import errors
from fila._base import _clock
from fila._celery import broadcast_lines, notices
from fila._celery.broker import Broker
from fila._celery.message import Raw
from fila._celery.revoke_keys import FRESH_SECONDS, key_of, scope_of
from fila.v1 import queue_pb2

CALL_KEYS = 1000


def send_command(broker: Broker, message: Raw, broadcast: Callable[[bool], None]) -> None:
    """For any command of remote control. `broadcast` learns whether the cluster has stored it.

    Raises errors.Error if the cluster may not have stored a revoke that it permits.
    """
    arguments = _arguments_of_revoke(message)
    keys = list(dict.fromkeys(map(key_of, maybe_list(arguments.get("task_id")) or ())))
    if not keys:
        return broadcast(False)
    try:
        is_leased = _store(broker, keys)
    except errors.Error as error:
        if error.code != "PERMISSION_DENIED":
            raise
        notices.warn_once("revoke() only tells the workers that run now, and they forget it, because this caller lacks "
                          f'revoke = ["{error.metadata.get("scope")}"] in the nodes\' auth file')
        return broadcast(False)
    trusted_until = _clock.now() + FRESH_SECONDS * is_leased
    try:
        broadcast(True)
    except exceptions.OperationalError as error:
        if arguments.get("terminate"):
            raise
        if not isinstance(error.__cause__, errors.Denied):  # `revoke` is meant to be enough
            notices.warn_once(f"a revoke is stored, but {error}")
    time.sleep(max(0.0, trusted_until - _clock.now()))


def _arguments_of_revoke(message: Raw) -> Mapping[str, Any]:
    """Empty for other commands."""
    kind = message["content-type"]
    command = serialization.loads(message["body"], kind, message["content-encoding"], accept=[kind])
    is_revoke = isinstance(command, dict) and command.get("method") == "revoke"
    return is_revoke and command.get("arguments") or {}


def _store(broker: Broker, keys: List[str]) -> bool:
    """Whether a worker has one of the tasks."""
    is_leased = False
    for first in range(0, len(keys), CALL_KEYS):
        request, more = queue_pb2.RevokeRequest(scope=scope_of(broker), keys=keys[first:first + CALL_KEYS]), True
        while more:
            response = broadcast_lines.call(broker.settings, request, broker.settings.timeout)
            is_leased, more = is_leased or response.leased, response.more
    return is_leased

"""Warnings about settings that do nothing on Fila. They name a setting but never its value, which may be a secret."""

from __future__ import annotations

import hashlib
import mmap
from typing import Any, Dict, Iterable, Iterator

from fila._celery import broker
from fila._celery.link import log

WARNINGS_MOST = 1000  # names of queues and exchanges can be made up at run time
CELERY_HEARTBEAT_SECONDS = 120  # its default
_SLOTS, _DIGEST_BYTES = 4096, 8
# kombu reads these itself. From 5.4 on, it also copies a retry policy into the options.
_OF_KOMBU = ("max_retries", "interval_start", "interval_step", "interval_max", "connect_retries_timeout", "errback",
             "callback", "retry_errors", "on_revive", "deadletter_queue")
_INSTEAD = {
    "visibility_timeout": "leases are extended while a task runs, and the option lease sets their length",
    "confirm_publish": "every publish is confirmed",
    "priority_steps": "priorities are 0-9, and higher ones come first, unless you set reverse_priorities",
    "queue_order_strategy": "a worker's queues take turns",
    "socket_timeout": "use the option timeout",
    "broker_port": "put the ports into the URL",
    "broker_vhost": "keep deployments apart with the option global_keyprefix",
    "x-message-ttl": "use `fila queue update --ttl`",
    "x-max-length": "use `fila queue update --max-tasks`",
    "x-max-length-bytes": "use `fila queue update --max-bytes`",
    "x-max-priority": "priorities above 9 count as 9",
    "x-delivery-limit": "use `fila queue update --max-attempts`",
    "x-dead-letter-exchange": "`fila dlq list` shows a queue's dead letters",
    "x-queue-type": "every queue is replicated",
}

_said: Dict[str, object] = {}
_said_by_any = mmap.mmap(-1, _SLOTS * _DIGEST_BYTES)  # forks share it, so a pool's processes don't repeat a warning


def warn_once(text: str) -> None:
    """Once for a process, its threads and its forks. Two forks that get here at the same moment can both warn."""
    mine = object()
    if len(_said) >= WARNINGS_MOST or _said.setdefault(text, mine) is not mine:
        return
    digest = hashlib.blake2b(text.encode(errors="replace"), digest_size=_DIGEST_BYTES).digest()
    start = int.from_bytes(digest, "big") % _SLOTS * _DIGEST_BYTES
    if _said_by_any[start:start + _DIGEST_BYTES] != digest:
        _said_by_any[start:start + _DIGEST_BYTES] = digest
        log.warning("%s", text)


def warn_of_unused(kind: str, names: Iterable[object], owner: str = "") -> None:
    for name in map(str, names):
        warn_once(f"the {kind} {name}{owner and f' of {owner}'} has no effect on Fila"
                  + (f": {_INSTEAD[name]}" if name in _INSTEAD else ""))


def check_connection(connection: Any) -> None:
    """For a kombu.Connection."""
    known = (*broker.OPTIONS, *_OF_KOMBU)
    warn_of_unused("transport option", [name for name in list(connection.transport_options) if name not in known])
    warn_of_unused("setting", _unused_settings(connection))
    if isinstance(connection.ssl, dict):
        warn_of_unused("key", [name for name in connection.ssl if name not in broker.SSL_OPTIONS], "broker_use_ssl")


def _unused_settings(connection: Any) -> Iterator[str]:
    for name, value, default in (("broker_user", connection.userid, None),
                                 ("broker_port", connection.port, broker.PORT),
                                 ("broker_vhost", connection.virtual_host, "/"),
                                 ("broker_login_method", connection.login_method, None),
                                 ("broker_heartbeat", connection.heartbeat, CELERY_HEARTBEAT_SECONDS)):
        if value and value != default:
            yield name

"""Django's part of fila.testing.DjangoCluster."""

from __future__ import annotations

from typing import Dict, List

from django.core.exceptions import ImproperlyConfigured

from fila._fixtures import _waiting_tasks
from fila._work import _handler_hooks
from fila._worker import Worker
from fila.django import _outbox
from fila.django._api import tasks
from fila.django.backend import Backend, _shared, test_options

# Those of the settings or the environment are meant for another cluster.
_NO_FILES = {"TLS_CA": "", "TLS_CERT": "", "TLS_KEY": "", "TOKEN_FILE": ""}


def check_settings() -> None:
    if not _backends():
        raise ImproperlyConfigured('DjangoCluster needs a backend "fila.django.Backend" in the setting TASKS')


def redirect(servers: str) -> Dict[str, str]:
    """It also holds while a test overrides the setting TASKS. Returns what restore() needs."""
    test_options.append({**_NO_FILES, "SERVERS": servers})
    _waiting_tasks.senders.append(_outbox.send_held)
    return test_options[-1]


def restore(options: Dict[str, str]) -> None:
    test_options.remove(options)
    _waiting_tasks.senders.remove(_outbox.send_held)
    for key in [key for key in _shared if repr(options["SERVERS"]) in key]:
        _shared.pop(key).client.close()  # or it would go on looking for the nodes


def workers() -> List[Worker]:
    return [_handler_hooks.worker(backend.client._calls.hooks, worker) for backend in _backends()
            for worker in backend.workers()]


def _backends() -> List[Backend]:
    return [backend for backend in tasks.task_backends.all() if isinstance(backend, Backend)]

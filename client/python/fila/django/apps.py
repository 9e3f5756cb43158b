"""The app, which has the command fila_worker."""

import importlib
from typing import Any, Dict, List

from django.apps import AppConfig
from django.conf import settings
from django.core import checks

from fila.django._outbox import Outbox


class FilaConfig(AppConfig):  # type: ignore[misc]
    name = "fila.django"
    label = "fila"

    def ready(self) -> None:
        """Refuses a Django whose tasks the backend can't serve now, and not in the first request that has one."""
        if _our_backends():
            importlib.import_module("fila.django._api")
            checks.register(_check_outboxes)


def _our_backends() -> Dict[str, Any]:
    return {alias: each for alias, each in getattr(settings, "TASKS", {}).items()
            if each.get("BACKEND", "").startswith("fila.django.")}


def _check_outboxes(**_: Any) -> List[Any]:
    """It doesn't look for the table, because `migrate` must run before there is one."""
    return [checks.Error(problem, obj=f"TASKS[{alias!r}]", id="fila.E001") for alias, each in _our_backends().items()
            if (database := each.get("OPTIONS", {}).get("OUTBOX")) and (problem := Outbox(database).problem())]

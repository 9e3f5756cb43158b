"""The app, which has the command fila_worker."""

import importlib

from django.apps import AppConfig
from django.conf import settings


class FilaConfig(AppConfig):  # type: ignore[misc]
    name = "fila.django"
    label = "fila"

    def ready(self) -> None:
        """Refuses a Django whose tasks the backend can't serve now, and not in the first request that has one."""
        if any(each.get("BACKEND", "").startswith("fila.django.") for each in getattr(settings, "TASKS", {}).values()):
            importlib.import_module("fila.django._api")

"""Django's names for tasks, from django.tasks or from its backport."""

from __future__ import annotations

import importlib
import importlib.util
import logging
import re

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured


def _package() -> str:
    """A project that has moved to Django 6 may still use the backport, whose classes are others."""
    has_own = importlib.util.find_spec("django.tasks") is not None
    if has_own and "django_tasks" not in settings.INSTALLED_APPS:
        return "django.tasks"
    if importlib.util.find_spec("django_tasks") is None:
        raise ImproperlyConfigured("fila.django's tasks need Django 6, or the package django-tasks")
    version = getattr(importlib.import_module("django_tasks"), "__version__", "0")
    if [int(number) for number in re.findall(r"\d+", version)[:2]] < [0, 12]:
        logging.getLogger("fila").warning(
            "fila.django is made for django-tasks 0.12 or later, but %s is installed", version)
    return "django_tasks"


PACKAGE = _package()
tasks, base, signals, exceptions, backends = (
    importlib.import_module(PACKAGE + part) for part in ("", ".base", ".signals", ".exceptions", ".backends.base"))
normalize_json = importlib.import_module(
    "django.utils.json" if PACKAGE == "django.tasks" else "django_tasks.utils").normalize_json

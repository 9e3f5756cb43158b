"""Makes Fila a backend for django.tasks, or for its backport django-tasks. docs/clients/django.md is the guide.

    INSTALLED_APPS = [..., "fila.django"]
    TASKS = {"default": {"BACKEND": "fila.django.Backend"}}
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from fila.django.backend import Backend, current_task, with_options

__all__ = ["Backend", "current_task", "with_options"]


def __getattr__(name: str) -> Any:
    """Late, so that the app also works in a Django without tasks, for @fila.worker handlers."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from fila.django import backend
    return getattr(backend, name)

"""Keeps the context variables of one task from the next. Django's language and time zone are such variables."""

from __future__ import annotations

import contextvars


def own_context() -> contextvars.Context:
    """A copy of the current one."""
    context = contextvars.copy_context()
    context.run(unshare_locals)
    return context


def unshare_locals() -> None:
    """asgiref 3.8 changes the dict of a Local in place, so copies of a context would share its values."""
    for variable, value in contextvars.copy_context().items():
        if variable.name == "asgiref.local" and isinstance(value, dict):
            variable.set(dict(value))

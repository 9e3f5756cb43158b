"""The set of the task whose handler runs in this context. Only its name, so that no context keeps a task in memory."""

from __future__ import annotations

from contextvars import ContextVar

own_set: ContextVar[str] = ContextVar("fila_own_set", default="")

"""Celery and Django allow any name for a queue. This is what Fila calls it."""

from __future__ import annotations

import functools
import hashlib
import re

_PLAIN_NAME = re.compile(r"[a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?")
_ENCODED_NAME = re.compile(r".*--[0-9a-f]{16}")


@functools.lru_cache(maxsize=1024)
def queue_name(name: str) -> str:
    """The same name if Fila allows it; otherwise a readable part and a hash. No plain name looks like that."""
    if _PLAIN_NAME.fullmatch(name) and not _ENCODED_NAME.fullmatch(name):
        return name
    readable = re.sub(r"[^a-z0-9._-]+", "-", name.lower()).strip("._-")[:62] or "queue"
    return f"{readable}--{hashlib.sha256(name.encode(errors='surrogatepass')).hexdigest()[:16]}"

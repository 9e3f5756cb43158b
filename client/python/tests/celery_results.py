"""A result backend that needs no server, and replaces a state in one step, as Redis or a database does."""

import os
import uuid

from celery.backends.filesystem import FilesystemBackend


class Files(FilesystemBackend):
    """Celery's own writes in place. On any broker, a revoked retry can then leave a mix of RETRY and REVOKED."""

    def set(self, key, value):
        draft = uuid.uuid4().hex.encode()
        super().set(draft, value)
        os.replace(self._filename(draft), self._filename(key))

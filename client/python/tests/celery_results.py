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


class Counting(Files):
    """Counts the members of a chord as they end, as Redis and memcached do."""

    implements_incr = True

    def set(self, key, value):
        if os.path.exists(self._filename(b"outage")):
            raise ConnectionError("the backend is down")
        super().set(key, value)

    def incr(self, key):
        with open(self._filename(b"counts"), "ab", buffering=0) as file:
            file.write(b"+")
            return file.tell()

    def apply_chord(self, header_result_args, body, **options):
        self._apply_chord_incr(header_result_args, body, **options)

    @property
    def client(self):
        return self

"""A hook that uses the ORM."""

import contextlib

import fila
from shop.models import Note


class Counting(fila.Hook):
    @contextlib.contextmanager
    def around_handler(self, task):
        Note.objects.create(text="hook")
        yield
        Note.objects.count()

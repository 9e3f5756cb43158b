"""manage.py fila_worker"""

from __future__ import annotations

from typing import Any, List, Tuple

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.utils.module_loading import import_string

from fila._worker import Worker, worker_of
from fila.client import Client
from fila.errors import Error


class Command(BaseCommand):  # type: ignore[misc]
    help = "Runs the project's tasks from Fila, until SIGTERM or Ctrl-C."

    def add_arguments(self, parser: Any) -> None:
        parser.add_argument("--queue", action="append", default=[], metavar="NAME",
                            help="take tasks only from this queue; can be repeated (default: all in QUEUES)")
        parser.add_argument("--backend", default="default", metavar="ALIAS", help="which one in TASKS")
        parser.add_argument("--concurrency", type=int, default=4, metavar="N",
                            help="tasks at a time for each queue; each can have a database connection (default: 4)")
        parser.add_argument("--lease", type=float, metavar="SECONDS",
                            help="if this worker dies, others get its tasks after this time (default: the queue's)")
        parser.add_argument("--grace", type=float, metavar="SECONDS",
                            help="after a signal, return unfinished tasks after this time (default: wait for them)")
        parser.add_argument("--handler", action="append", default=[], metavar="PATH",
                            help="run this @fila.worker function, such as shop.workers.resize; can be repeated. "
                                 "Django's tasks then run only with --queue")

    def handle(self, *_: Any, **options: Any) -> None:
        if (options["grace"] or 0) < 0:
            raise CommandError("--grace can't be negative")
        handlers = list(map(_handler_at, options["handler"]))
        try:
            client, workers = _of_backend(options, is_needed=bool(options["queue"]) or not handlers)
            if options["verbosity"]:
                self.stdout.write(f"working on {', '.join(each.queue or 'default' for each in workers + handlers)}")
                self.stdout.flush()
            client.run(*workers, *handlers, grace=options["grace"])
        except (Error, ImproperlyConfigured, ValueError) as error:
            raise CommandError(str(error)) from error


def _handler_at(path: str) -> Worker:
    try:
        found = import_string(path)
    except ImportError as error:
        raise CommandError(f"--handler {path}: {error}") from error
    try:
        return worker_of(found)
    except TypeError:
        raise CommandError(f"--handler {path} is not a function with @fila.worker") from None


def _of_backend(options: Any, *, is_needed: bool) -> Tuple[Client, List[Worker]]:
    """Handlers alone need no backend, but use its client if there is one."""
    alias = options["backend"]
    if alias in getattr(settings, "TASKS", {}):
        from fila.django._api import tasks  # late, because an older Django has no tasks
        from fila.django.backend import Backend
        if isinstance(backend := tasks.task_backends[alias], Backend):
            workers = backend.workers(options["queue"], concurrency=options["concurrency"], lease=options["lease"])
            return backend.client, workers if is_needed else []
    if is_needed:
        raise CommandError(f'the setting TASKS needs {{"{alias}": {{"BACKEND": "fila.django.Backend"}}}}')
    return Client(), []

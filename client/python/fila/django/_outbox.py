"""The backend's option OUTBOX: tasks go through the table fila_outbox of one of Django's databases."""

from __future__ import annotations

import contextlib
import dataclasses
import weakref
from typing import Any, Iterator, List, Optional, Union

from django.core.exceptions import ImproperlyConfigured
from django.db import ProgrammingError, connections, transaction

from fila import outbox
from fila.client import Client
from fila.tasks import NewTask, timestamp
from fila.v1 import admin_pb2, queue_pb2

_UNDEFINED_TABLE = "42P01"
_FIND = ("SELECT coalesce(payload_bytes, convert_to(payload, 'UTF8'), ''), created_at, error FROM fila_outbox "
         "WHERE queue = %s AND task_id = %s ORDER BY error IS NOT NULL, id LIMIT 1")

_holding: weakref.WeakSet[Any] = weakref.WeakSet()  # the connections that OutboxOfTests has used


class Outbox:
    """Uses the calling thread's connection to the database with this alias."""

    def __init__(self, database: Union[str, bool]) -> None:
        self.database = "default" if database is True else database

    def problem(self) -> str:
        """What is wrong with the settings; empty if nothing. It makes no query."""
        if not isinstance(self.database, str) or self.database not in connections:
            return f"the option OUTBOX must be True or an alias in DATABASES, not {self.database!r}"
        if connections[self.database].vendor != "postgresql":
            return (f"the option OUTBOX needs PostgreSQL, but DATABASES[{self.database!r}] is "
                    f"{connections[self.database].display_name}")
        return ""

    def add(self, client: Client, queue: str, task: NewTask) -> None:
        with self._explained():
            outbox.enqueue(connections[self.database], queue, task, hooks=client._calls.hooks)

    def find(self, queue: str, task_id: str) -> Optional[admin_pb2.GetTaskResponse]:
        """A row as if it were a task: a waiting one is ready, and a refused one is cancelled because of its error."""
        with self._explained(), connections[self.database].cursor() as cursor:
            cursor.execute(_FIND, [queue, task_id])
            row = cursor.fetchone()
        if row is None:
            return None
        payload, created_at, error = row
        task = admin_pb2.Task(enqueue_time=timestamp(created_at))
        if error is not None:
            task.state, task.end_reason = admin_pb2.TASK_STATE_CANCELLED, error
            task.end_time.CopyFrom(task.enqueue_time)  # the row doesn't say when
        return admin_pb2.GetTaskResponse(task=task, payload=bytes(payload))

    @contextlib.contextmanager
    def _explained(self) -> Iterator[None]:
        if problem := self.problem():
            raise ImproperlyConfigured(problem)
        try:
            yield
        except ProgrammingError as error:
            if _UNDEFINED_TABLE not in (getattr(error.__cause__, name, "") for name in ("sqlstate", "pgcode")):
                raise
            raise ImproperlyConfigured(
                f"the option OUTBOX needs the table fila_outbox in DATABASES[{self.database!r}]; "
                "create it in a migration, with the output of `fila outbox schema`") from error


@dataclasses.dataclass
class _Held:
    """A callback for on_commit, which sends its task once."""

    client: Client
    request: queue_pb2.EnqueueRequest
    is_sent: bool = False

    def __call__(self) -> None:
        if not self.is_sent:
            self.is_sent = True
            self.client.call(self.request)


class OutboxOfTests(Outbox):
    """For DjangoCluster. A test has no relay, and often no table, so a task waits among the callbacks of on_commit,
    which Django drops at a rollback. A TestCase never commits, so send_held() sends them."""

    def add(self, client: Client, queue: str, task: NewTask) -> None:
        with self._explained(), outbox._request(queue, task, client._calls.hooks) as request:
            transaction.on_commit(_Held(client, request), self.database)
        _holding.add(connections[self.database])

    def find(self, queue: str, task_id: str) -> Optional[admin_pb2.GetTaskResponse]:
        return next((admin_pb2.GetTaskResponse(payload=held.request.task.payload) for held in _held()
                     if (held.request.queue, held.request.task.task_id) == (queue, task_id)), None)


def send_held() -> None:
    for held in _held():
        held()


def _held() -> List[_Held]:
    """Another thread's transaction will commit by itself, unless it is that of an async TestCase."""
    ours = [each for each in list(_holding) if each is connections[each.alias]
            or any(getattr(block, "_from_testcase", False) for block in each.atomic_blocks)]
    return [callback for each in ours for _, callback, *_ in each.run_on_commit
            if isinstance(callback, _Held) and not callback.is_sent]

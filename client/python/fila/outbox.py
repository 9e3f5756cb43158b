"""Enqueues in your own PostgreSQL transaction, by writing a row to the table fila_outbox. It needs no cluster:
`fila outbox run` adds the task once you have committed.

    with connection.transaction():
        connection.execute("INSERT INTO orders VALUES (17)")
        fila.outbox.enqueue(connection, "mail", {"order": 17}, priority=5)
"""

from __future__ import annotations

import contextlib
import inspect
import json
from typing import Any, Dict, Iterator, Sequence

from google.protobuf import json_format

from fila._base import _arguments
from fila._base._ids import new_id
from fila._calls import _enqueue_hooks
from fila._calls._calls import checked_message
from fila.hooks import Enqueue, Hook
from fila.tasks import NewTask
from fila.v1 import queue_pb2

# The options go as text, or a driver with a codec for jsonb would encode them again.
_INSERT = ("INSERT INTO fila_outbox (queue, task_id, payload, payload_bytes, options) "
           "VALUES ({}, {}, {}, {}, CAST(CAST({} AS text) AS jsonb))")


def enqueue(db: Any, queue: str, payload: object, *, hooks: Sequence[Hook] = (), **options: Any) -> str:
    """Writes the row, and returns the task's id. It never commits. `db` is a connection or cursor of psycopg 2 or 3 or
    of Django, or a Session or Connection of SQLAlchemy.

    The payload and the options are those of fila.NewTask, and the hooks those of fila.Client. A wrong argument raises
    TypeError or Invalid, and leaves the transaction as it was. If a node refuses the task later, for example for its
    size, the row stays with the error. Close a set only after its rows have left the table, or it finishes without
    them."""
    with _request(queue, NewTask(payload, **options), hooks) as request:
        outcome = _insert(db, _row_of(request))
        if inspect.isawaitable(outcome):
            if inspect.iscoroutine(outcome):
                outcome.close()
            raise TypeError(f"{type(db).__name__} is asynchronous, so use `await fila.outbox.enqueue_async(...)`")
    return request.task.task_id


async def enqueue_async(db: Any, queue: str, payload: object, *, hooks: Sequence[Hook] = (), **options: Any) -> str:
    """As enqueue, for an AsyncConnection or AsyncCursor of psycopg 3, a connection of asyncpg, or an AsyncSession or
    AsyncConnection of SQLAlchemy."""
    with _request(queue, NewTask(payload, **options), hooks) as request:
        outcome = _insert(db, _row_of(request))
        if inspect.isawaitable(outcome):
            await outcome
    return request.task.task_id


@contextlib.contextmanager
def _request(queue: str, task: NewTask, hooks: Sequence[Hook]) -> Iterator[queue_pb2.EnqueueRequest]:
    """Yields what Client.enqueue would send, inside the hooks."""
    request = queue_pb2.EnqueueRequest(queue=_arguments.queue_name(queue) or "default", task=checked_message(task))
    request.task.task_id = request.task.task_id or new_id()
    with _enqueue_hooks.around_each(_enqueue_hooks.checked(hooks), [Enqueue(request.queue)]) as edits:
        edits[request.queue](request.task)
        yield request


def _row_of(request: queue_pb2.EnqueueRequest) -> Dict[str, object]:
    """In the order of _INSERT. PostgreSQL's text and jsonb can't hold NUL."""
    task, text = request.task, None
    if b"\0" not in task.payload:
        with contextlib.suppress(UnicodeDecodeError):
            text = task.payload.decode()
    options = json_format.MessageToDict(task, preserving_proto_field_name=True)
    for column in "task_id", "payload":
        options.pop(column, None)
    for name, value in options.items():
        if r"\u0000" in json.dumps(value).replace("\\\\", ""):
            raise _arguments.invalid(name, "can't have a NUL character in an outbox")
    return {"queue": request.queue, "task_id": task.task_id, "payload": text,
            "payload_bytes": task.payload if text is None else None,
            "options": json.dumps(options, ensure_ascii=False) if options else None}


def _insert(db: Any, row: Dict[str, object]) -> object:
    """Returns an awaitable if the driver is asynchronous. Drivers are known by their methods, so that proxies work.
    Pools and engines lack these methods; they would write outside the caller's transaction."""
    if hasattr(db, "begin_nested"):
        import sqlalchemy
        return db.execute(sqlalchemy.text(_INSERT.format(*(f":{name}" for name in row))), row)
    if hasattr(db, "is_in_transaction"):  # asyncpg
        return db.execute(_INSERT.format(*(f"${number + 1}" for number in range(len(row)))), *row.values())
    if getattr(getattr(db, "connection", db), "async_", False):  # nothing here could wait for its answer
        raise TypeError("db can't be in psycopg2's asynchronous mode")
    statement = _INSERT.format(*["%s"] * len(row)), list(row.values())
    if hasattr(db, "execute") and (hasattr(db, "fetchone") or hasattr(db, "cursor")):
        return db.execute(*statement)
    if hasattr(db, "cursor"):
        with contextlib.closing(db.cursor()) as cursor:
            return cursor.execute(*statement)
    raise _arguments.wrong_type("db", "the connection, cursor or session that has your transaction", db)

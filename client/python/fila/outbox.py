"""Enqueues in your own PostgreSQL transaction, by writing a row to the table fila_outbox. It needs no cluster:
`fila outbox run` adds the task once you have committed.

    with connection.transaction():
        connection.execute("INSERT INTO orders VALUES (17)")
        fila.outbox.enqueue(connection, "mail", {"order": 17}, priority=5)
"""

from __future__ import annotations

import contextlib
import dataclasses
import inspect
import json
from typing import Any, Dict, Iterator, Optional, Sequence, Tuple

from google.protobuf import json_format

from fila._base import _arguments, _outbox_memory
from fila._base._ids import new_id
from fila._base._own_set import own_set
from fila._calls import _enqueue_hooks
from fila._calls._calls import checked_message
from fila._calls._outbox_insert import Row, insert
from fila.hooks import Enqueue, Hook
from fila.sets import OutboxSet
from fila.tasks import NewTask, Seconds, duration_option, new_task
from fila.v1 import queue_pb2

_BY_NAME = ("a row can only join a set that was opened through the outbox, or the set could finish before the row "
            "arrives. Pass what fila.outbox.open_set(db, ...) returns, and close it with fila.outbox.close_set")


def enqueue(db: Any, queue: str, payload: object, *, hooks: Sequence[Hook] = (), schema: str = "",
            **options: Any) -> str:
    """Writes the row, and returns the task's id. It never commits. `db` is a connection or cursor of psycopg 2 or 3 or
    of Django, or a Session or Connection of SQLAlchemy. Without `schema`, the table must be in its search_path.

    The payload and the options are those of fila.NewTask, and the hooks those of fila.Client. `set` takes what
    open_set has returned. A wrong argument raises TypeError or Invalid, and leaves the transaction as it was. If a node
    refuses the task later, for example for its size, the row stays with the error.

    After the commit, this process can pass the id to Client.wait, which gives the row a minute to arrive."""
    with _enqueuing(db, queue, payload, hooks, schema, options) as (outcome, task_id):
        _refuse_async(db, outcome, "enqueue")
    return task_id


def open_set(db: Any, name: str, queue: str, payload: object = None, *, abandon_after: Optional[Seconds] = None,
             parent: Optional[OutboxSet] = None, require_success: bool = False, hooks: Sequence[Hook] = (),
             schema: str = "") -> OutboxSet:
    """Writes a row that opens a set, with the options of Client.open_set. Opening it again with the same payload,
    headers and options has no effect, so each transaction that adds to it can begin with this call. Its members and its
    close go to the same schema.

        album = fila.outbox.open_set(connection, "album-7", "zips", {"album": 7})
        fila.outbox.enqueue(connection, "photos", "a.jpg", set=album)
        fila.outbox.close_set(connection, album)
    """
    with _opening(db, name, queue, payload, abandon_after, parent, require_success, hooks, schema) as (outcome, opened):
        _refuse_async(db, outcome, "open_set")
    return opened


def close_set(db: Any, set: OutboxSet) -> None:
    """Writes a row that closes the set, after the rows that this and earlier transactions have added to it."""
    _refuse_async(db, _close(db, set), "close_set")


async def enqueue_async(db: Any, queue: str, payload: object, *, hooks: Sequence[Hook] = (), schema: str = "",
                        **options: Any) -> str:
    """As enqueue, for an AsyncConnection or AsyncCursor of psycopg 3, a connection of asyncpg, or an AsyncSession or
    AsyncConnection of SQLAlchemy."""
    with _enqueuing(db, queue, payload, hooks, schema, options) as (outcome, task_id):
        await _finish(outcome)
    return task_id


async def open_set_async(db: Any, name: str, queue: str, payload: object = None, *,
                         abandon_after: Optional[Seconds] = None, parent: Optional[OutboxSet] = None,
                         require_success: bool = False, hooks: Sequence[Hook] = (), schema: str = "") -> OutboxSet:
    """As open_set, for the drivers of enqueue_async."""
    with _opening(db, name, queue, payload, abandon_after, parent, require_success, hooks, schema) as (outcome, opened):
        await _finish(outcome)
    return opened


async def close_set_async(db: Any, set: OutboxSet) -> None:
    """As close_set, for the drivers of enqueue_async."""
    await _finish(_close(db, set))


def _refuse_async(db: Any, outcome: object, function: str) -> None:
    if inspect.isawaitable(outcome):
        if inspect.iscoroutine(outcome):
            outcome.close()
        raise TypeError(f"{type(db).__name__} is asynchronous, so use `await fila.outbox.{function}_async(...)`")


async def _finish(outcome: object) -> None:
    if inspect.isawaitable(outcome):
        await outcome


@contextlib.contextmanager
def _enqueuing(db: Any, queue: str, payload: object, hooks: Sequence[Hook], schema: str,
               options: Dict[str, Any]) -> Iterator[Tuple[object, str]]:
    """Yields what the driver has returned, and the task's id, inside the hooks."""
    joined = options.pop("set", None)
    task = NewTask(payload, **options)
    if isinstance(payload, NewTask) and task == NewTask(payload):
        task = payload
    task, schema = _joining(task, "set", joined, schema)
    with _request(queue, task, hooks) as request:
        if task.id not in ("", None):
            _outbox_memory.chosen_ids.note(request.queue, request.task.task_id)
        yield insert(db, schema, _row_of(request)), request.task.task_id
    _outbox_memory.tasks.note(request.task.task_id, request.queue)


@contextlib.contextmanager
def _opening(db: Any, name: str, queue: str, payload: object, abandon_after: Optional[Seconds],
             parent: Optional[OutboxSet], require_success: bool, hooks: Sequence[Hook],
             schema: str) -> Iterator[Tuple[object, OutboxSet]]:
    """Yields what the driver has returned, and the set, inside the hooks."""
    name = _arguments.set_name(name)
    opening: Dict[str, object] = {"open_set": name}
    if abandon_after is not None and (idle := _arguments.seconds("abandon_after", abandon_after)):
        if not 1 <= idle <= _arguments.SECONDS_MAX:
            raise _arguments.invalid("abandon_after", "must be from 1 s to 366 days", "ABANDON_AFTER_OUT_OF_RANGE")
        opening["abandon_after"] = duration_option("abandon_after", abandon_after).ToJsonString()
    if require_success:
        opening["require_success"] = True
    task, schema = _joining(new_task(payload), "parent", parent, schema)
    if task.id not in ("", None) or task.at is not None:
        raise _arguments.invalid("payload", "a set's follow-up task can have neither `id` nor `at`")
    with _request(queue, task, hooks, follow_up=True) as request:
        opened = OutboxSet._of(name, request.queue, schema)  # first: with autocommit, the relay can outrun the answer
        yield insert(db, schema, _row_of(request, **opening)), opened
    _outbox_memory.sets.note(name, request.queue)


def _close(db: Any, closed: OutboxSet) -> object:
    if not isinstance(closed, OutboxSet):
        raise _arguments.wrong_type("set", "what fila.outbox.open_set(db, ...) returns", closed)
    request = queue_pb2.EnqueueRequest(queue=closed._queue, task=queue_pb2.NewTask(task_id=new_id()))
    outcome = insert(db, closed._schema, _row_of(request, close_set=closed.name))
    closed._closes = True
    _outbox_memory.sets.note(closed.name, closed._queue)
    return outcome


def _joining(task: NewTask, option: str, joined: object, schema: str) -> Tuple[NewTask, str]:
    """The task with the name of its set, and the schema for its row. Rows keep their order only within one table."""
    if "\0" in (schema := _arguments.text("schema", schema or "")):
        raise _arguments.invalid("schema", "can't have a NUL character")
    if joined in ("", None):
        joined = task.set
    elif task.set not in ("", None, joined):
        raise _arguments.invalid(option, "differs from the set of the NewTask")
    if joined in ("", None):
        return task, schema
    if not isinstance(joined, OutboxSet):
        raise TypeError(f"{option}: {_BY_NAME}")
    if schema not in ("", joined._schema):
        raise _arguments.invalid("schema", f"differs from the one in which set {joined.name} was opened")
    if joined.name == own_set.get():
        raise _arguments.invalid(option, f"this handler's task is a member of {joined.name}, so its ack could finish "
                                 "that set before the row arrives. Add to it with Client.enqueue or fila.Done instead")
    return dataclasses.replace(task, set=joined.name), joined._schema


@contextlib.contextmanager
def _request(queue: str, task: NewTask, hooks: Sequence[Hook], *,
             follow_up: bool = False) -> Iterator[queue_pb2.EnqueueRequest]:
    """Yields what Client.enqueue would send, inside the hooks."""
    request = queue_pb2.EnqueueRequest(queue=_arguments.queue_name(queue) or "default", task=checked_message(task))
    request.task.task_id = request.task.task_id or new_id()
    with _enqueue_hooks.around_one(_enqueue_hooks.checked(hooks), Enqueue(request.queue, follow_up)) as edit:
        edit(request.task)
        if request.task.set not in ("", task.set):
            raise TypeError(f"a hook has changed the task's set, but {_BY_NAME}")
        yield request


def _row_of(request: queue_pb2.EnqueueRequest, **for_set: object) -> Row:
    """PostgreSQL's text and jsonb can't hold NUL."""
    task, text = request.task, None
    if b"\0" not in task.payload:
        with contextlib.suppress(UnicodeDecodeError):
            text = task.payload.decode()
    options = {**json_format.MessageToDict(task, preserving_proto_field_name=True), **for_set}
    for column in "task_id", "payload":
        options.pop(column, None)
    for name, value in options.items():
        if r"\u0000" in json.dumps(value).replace("\\\\", ""):
            raise _arguments.invalid(name, "can't have a NUL character in an outbox")
    return {"queue": request.queue, "task_id": task.task_id, "payload": text,
            "payload_bytes": task.payload if text is None else None,
            "options": json.dumps(options, ensure_ascii=False) if options else None}

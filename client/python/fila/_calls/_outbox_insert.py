"""Writes a row to the table fila_outbox, with whichever driver has the caller's transaction.

Drivers are known by their methods, so that proxies work. Pools and engines lack these methods; they would write outside
the caller's transaction.
"""

from __future__ import annotations

import contextlib
from typing import Any, Dict, Iterable

from fila._base import _arguments

Row = Dict[str, object]  # in the order of _COLUMNS

# The options go as text, or a driver with a codec for jsonb would encode them again.
_COLUMNS = "(queue, task_id, payload, payload_bytes, options) VALUES ({}, {}, {}, {}, CAST(CAST({} AS text) AS jsonb))"


def insert(db: Any, schema: str, row: Row) -> object:
    """Returns an awaitable if the driver is asynchronous."""
    if hasattr(db, "begin_nested"):
        return _with_sqlalchemy(db, _statement(schema.replace(":", r"\:"), (f":{name}" for name in row)), row)
    numbered = _statement(schema, (f"${number + 1}" for number in range(len(row))))
    if hasattr(db, "is_in_transaction"):  # asyncpg
        return db.execute(numbered, *row.values())
    if hasattr(db, "fetchone"):  # its caller may still be reading its result. Django's has the connection in `db`
        db = getattr(db, "db", None) or getattr(db, "connection", db)
    if getattr(db, "async_", False):  # nothing here could wait for its answer
        raise TypeError("db can't be in psycopg2's asynchronous mode")
    if not hasattr(db, "cursor"):
        raise _arguments.wrong_type("db", "the connection, cursor or session that has your transaction", db)
    is_raw = any(kind.__name__.endswith("RawCursor")
                 for kind in getattr(getattr(db, "cursor_factory", None), "__mro__", ()))
    statement = numbered if is_raw else _statement(schema.replace("%", "%%"), ["%s"] * len(row))
    if hasattr(db, "execute"):
        return db.execute(statement, list(row.values()))
    with contextlib.closing(db.cursor()) as cursor:
        return cursor.execute(statement, list(row.values()))


def _statement(schema: str, placeholders: Iterable[str]) -> str:
    prefix = '"' + schema.replace('"', '""') + '".' if schema else ""
    return f"INSERT INTO {prefix}fila_outbox {_COLUMNS.format(*placeholders)}"


def _with_sqlalchemy(db: Any, text: str, row: Row) -> object:
    """A Session(binds=...) chooses its database by a statement's mapped table, and this statement has none."""
    import sqlalchemy
    statement = sqlalchemy.text(text)
    session = db.registry() if hasattr(db, "registry") else db
    session = getattr(session, "sync_session", session)
    binds = set((getattr(session, "binds", None) or getattr(session, "_Session__binds", {})).values())
    try:
        if binds:
            session.get_bind(clause=statement)
    except sqlalchemy.exc.UnboundExecutionError:
        if len(binds) > 1:
            raise TypeError("db is a session with several databases; pass the connection to the outbox's, as in "
                            "session.connection(bind_arguments={'mapper': Order})") from None
        return db.execute(statement, row, bind_arguments={"bind": binds.pop()})
    return db.execute(statement, row)

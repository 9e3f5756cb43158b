#!/usr/bin/python3
"""fila.outbox with each driver, on a real PostgreSQL, through the real relay into a node."""

import asyncio
import contextlib
import dataclasses
import re
import subprocess
import sys
import unittest
import uuid
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, TOP, main, wait_until
from harness.cluster import Cluster
from harness.postgres import Postgres, without_libpq_settings

import asyncpg
import psycopg
import psycopg2
import psycopg2.extras
import sqlalchemy
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session, scoped_session, sessionmaker

import fila
from fila import outbox
from fila.hooks import Edit
from fila.v1 import admin_pb2, queue_pb2

POSTGRES, CLUSTER = Postgres(), Cluster((1,))
TRACEPARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
PAYLOADS = ["olá 😀 '%s' :queue $1 \\", b"\xff\0"]


def setUpModule() -> None:
    unittest.enterModuleContext(POSTGRES)
    unittest.enterModuleContext(CLUSTER)
    POSTGRES.psql(CLUSTER.fila("outbox", "schema"))


def url_for(driver: str) -> str:
    return POSTGRES.url.replace("postgres:", f"postgresql+{driver}:")


class Case(unittest.TestCase):
    def setUp(self) -> None:
        CLUSTER.clear()
        POSTGRES.psql("TRUNCATE fila_outbox")
        self.db = self.enterContext(psycopg.connect(POSTGRES.url, autocommit=True))

    def column(self, name: str) -> list[Any]:
        """Of the committed rows."""
        return [value for value, in self.db.execute(f"SELECT {name} FROM fila_outbox ORDER BY id")]

    def relay(self) -> None:
        with subprocess.Popen([FILA, "outbox", "run", "--database", POSTGRES.url], stderr=subprocess.DEVNULL,
                              env=without_libpq_settings(CLUSTER.environment)) as relay:
            try:
                wait_until("no row waits", lambda: all(self.column("error")) or relay.poll() is not None)
            finally:
                relay.kill()

    def delivered(self, queue: str = "mail") -> list[fila.Task]:
        tasks: list[fila.Task] = []
        CLUSTER.run_tasks(fila.worker(queue)(tasks.append), delayed=True)
        return tasks


class Drivers(Case):
    def check_delivery(self, ids: list[str]) -> None:
        self.relay()
        payloads = [PAYLOADS[0].encode(), PAYLOADS[1]] * (len(ids) // 2)
        self.assertEqual([(task.id, task.payload, task.group) for task in self.delivered()],
                         [(task_id, payload, "zé") for task_id, payload in zip(ids, payloads)])

    def test_blocking_ones_write_in_the_callers_transaction(self) -> None:
        two = self.enterContext(contextlib.closing(psycopg2.connect(POSTGRES.url)))
        three = self.enterContext(psycopg.connect(POSTGRES.url))
        engine = sqlalchemy.create_engine(url_for("psycopg2"), future=True)
        self.addCleanup(engine.dispose)
        others = self.enterContext(Session(engine)), self.enterContext(engine.connect()), scoped_session(
            sessionmaker(engine))
        ids: list[str] = []
        for db, owner in [(two, two), (two.cursor(cursor_factory=psycopg2.extras.DictCursor), two), (three, three),
                          (three.cursor(), three), *zip(others, others)]:
            outbox.enqueue(db, "mail", "rolled back")
            owner.rollback()
            added = [outbox.enqueue(db, "mail", payload, group="zé") for payload in PAYLOADS]
            self.assertEqual(self.column("task_id"), ids, db)
            owner.commit()
            ids += added
        self.check_delivery(ids)

    def test_asynchronous_ones_do_so_too_and_the_blocking_function_refuses_them(self) -> None:
        ids: list[str] = []

        async def write(db: Any, transaction: Any) -> None:
            with contextlib.suppress(InterruptedError):
                async with transaction():
                    await outbox.enqueue_async(db, "mail", "rolled back")
                    raise InterruptedError
            async with transaction():
                with self.assertRaisesRegex(TypeError, "await fila.outbox.enqueue_async"):
                    outbox.enqueue(db, "mail", "never awaited")
                added = [await outbox.enqueue_async(db, "mail", payload, group="zé") for payload in PAYLOADS]
                self.assertEqual(self.column("task_id"), ids, db)
            ids.extend(added)

        async def write_with_each() -> None:
            async with await psycopg.AsyncConnection.connect(POSTGRES.url) as three:
                await write(three, three.transaction)
                await write(three.cursor(), three.transaction)
            async with asyncpg.create_pool(POSTGRES.url, min_size=1) as pool, pool.acquire() as pooled:
                await write(pooled, pooled.transaction)
                with self.assertRaisesRegex(TypeError, "that has your transaction, not Pool"):
                    await outbox.enqueue_async(pool, "mail", "outside")
            engine = create_async_engine(url_for("asyncpg"))
            async with AsyncSession(engine) as session, engine.connect() as connection:
                await write(session, session.begin)
                await write(connection, connection.begin)
            await engine.dispose()

        asyncio.run(write_with_each())
        self.check_delivery(ids)

    def test_what_has_no_transaction_or_cannot_wait_is_refused(self) -> None:
        unpolled = self.enterContext(contextlib.closing(psycopg2.connect(POSTGRES.url, async_=True)))
        psycopg2.extras.wait_select(unpolled)
        for db in POSTGRES.url, None, sqlalchemy.create_engine(url_for("psycopg2")), unpolled, unpolled.cursor():
            with self.subTest(db), self.assertRaisesRegex(TypeError, "^db "):
                outbox.enqueue(db, "mail", "lost")


class Tasks(Case):
    def test_payloads_arrive_as_from_a_client_and_text_stays_readable(self) -> None:
        payloads = [{"to": "zé", "on": datetime(2030, 1, 2)}, b"plain", None, "nul\0", b"\xc3", fila.NewTask([1])]
        for payload in payloads:
            outbox.enqueue(self.db, "", payload)
            CLUSTER.client.enqueue("direct", payload)
        self.assertEqual(self.column("payload"), ['{"to":"zé","on":"2030-01-02T00:00:00"}', "plain", "", None, None,
                                                  "[1]"])
        self.relay()
        self.assertEqual([task.payload for task in self.delivered("default")],
                         [task.payload for task in self.delivered("direct")])

    def test_every_option_arrives_as_from_a_client(self) -> None:
        tomorrow = datetime.now(timezone.utc) + timedelta(days=1)
        cases = [{"id": 17, "headers": {"to_Whom": "zé \\u0000"}, "priority": 9, "group": uuid.uuid4(), "at": tomorrow,
                  "time_limit": 1.5, "set": "all", "traceparent": TRACEPARENT, "tracestate": "a=b"},
                 {"id": "b", "delay": timedelta(hours=2), "ttl": 9000, "replace_key": "k", "max_delay": 3600}]
        self.assertEqual({"payload", *cases[0], *cases[1]}, {field.name for field in dataclasses.fields(fila.NewTask)})
        CLUSTER.client.open_set("all", "reports")
        for options in cases:
            self.assertEqual(outbox.enqueue(self.db, "mail", "x", **options), str(options["id"]))
            CLUSTER.client.enqueue("direct", fila.NewTask("x", **options))
        self.relay()
        for options in cases:
            relayed, direct = (CLUSTER.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=str(options["id"])))
                               for queue in ("mail", "direct"))
            self.assertEqual(lasting_fields(relayed.task), lasting_fields(direct.task))
        relayed, direct = ([(task.id, task.headers, task.traceparent, task.tracestate, task.time_limit)
                            for task in sorted(self.delivered(queue), key=lambda task: task.id)]
                           for queue in ("mail", "direct"))
        self.assertEqual((relayed, len(relayed)), (direct, 2))

    def test_the_example_of_the_guide_works(self) -> None:
        example, = re.findall(r"^```py\n(import fila.outbox\n.*?)^```", (TOP / "docs/clients/python.md").read_text(),
                              re.M | re.S)
        self.db.execute("CREATE TEMPORARY TABLE orders (id int)")
        names = {"connection": self.db}
        exec(example, names)
        self.relay()
        self.assertEqual([(task.id, task.json(), task.priority) for task in self.delivered()],
                         [(names["task_id"], {"order": 17}, 5)])

    def test_a_wrong_argument_is_named_and_spoils_no_transaction(self) -> None:
        wrong = [("queue", {"queue": "Mail"}), ("payload", {"payload": float("nan")}), ("priority", {"priority": 10}),
                 ("delay", {"delay": -1}), ("id", {"id": "a\n"}), ("headers", {"headers": {"a": "\0"}}),
                 ("at", {"at": "noon"}), ("priorty", {"priorty": 1}), ("hooks", {"hooks": [print]})]
        with self.db.transaction():
            for name, arguments in wrong:
                with self.subTest(name), self.assertRaisesRegex((TypeError, fila.Invalid), rf"\b{name}\b"):
                    outbox.enqueue(self.db, **{"queue": "mail", "payload": "wrong", **arguments})
            outbox.enqueue(self.db, "mail", "right")
        self.assertEqual(self.column("payload"), ["right"])

    def test_hooks_change_the_task_and_see_a_failed_insert(self) -> None:
        seen: list[object] = []

        class Tracing(fila.Hook):
            @contextlib.contextmanager
            def around_enqueue(self, call: fila.Enqueue) -> Iterator[Edit]:
                def edit(task: queue_pb2.NewTask) -> None:
                    seen.append((call.queue, task.task_id))
                    task.traceparent = TRACEPARENT

                try:
                    yield edit
                except psycopg.OperationalError:
                    seen.append("failed")

        task_id = outbox.enqueue(self.db, "mail", "x", hooks=[Tracing()])
        self.relay()
        self.assertEqual([task.traceparent for task in self.delivered()], [TRACEPARENT])
        cursor = self.db.cursor()
        self.db.close()
        with self.assertRaises(psycopg.OperationalError):
            outbox.enqueue(cursor, "mail", "x", id="late", hooks=[Tracing()])
        self.assertEqual(seen, [("mail", task_id), ("mail", "late"), "failed"])


def lasting_fields(task: admin_pb2.Task) -> dict[str, object]:
    """Of a time, only the nearest ten minutes from now."""
    now = datetime.now(timezone.utc).timestamp()
    return {field.name: round((value.seconds - now) / 600) if field.name.endswith("_time") else value
            for field, value in task.ListFields() if field.name not in ("queue", "age", "waits_for")}


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""fila.outbox with each driver, on a real PostgreSQL, through the real relay into a node."""

import asyncio
import concurrent.futures
import contextlib
import dataclasses
import itertools
import pickle
import re
import subprocess
import sys
import unittest
import uuid
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from typing import Any
from unittest import mock

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, PATIENCE_SECONDS, TOP, main, wait_until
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
from fila._base import _outbox_memory
from fila._calls import _set_calls, _wait_limit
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

    def test_a_cursor_keeps_its_result(self) -> None:
        two = self.enterContext(contextlib.closing(psycopg2.connect(POSTGRES.url)))
        three = self.enterContext(psycopg.connect(POSTGRES.url))
        for db, name in itertools.product((two, three), ([], ["on the server"])):
            with db.cursor(*name) as cursor:
                cursor.execute("SELECT generate_series(1, 3)")
                for number, in cursor:
                    outbox.enqueue(cursor, "mail", number)
            db.commit()
        self.assertEqual(self.column("payload"), ["1", "2", "3"] * 4)

    def test_each_can_name_a_schema_and_a_set_stays_in_its_own(self) -> None:
        schema, quoted = 'Jobs :a %s $1 "x"', '"Jobs :a %s $1 ""x"""'
        POSTGRES.psql(f"CREATE SCHEMA {quoted}; SET search_path = {quoted}; {CLUSTER.fila('outbox', 'schema')}")
        engine = sqlalchemy.create_engine(url_for("psycopg2"), future=True)
        self.addCleanup(engine.dispose)
        for db in self.enterContext(contextlib.closing(psycopg2.connect(POSTGRES.url))), Session(engine), self.db:
            outbox.enqueue(db, "mail", "x", schema=schema)
            db.commit()

        async def write_a_set() -> None:
            db = await asyncpg.connect(POSTGRES.url)
            opened = await outbox.open_set_async(db, "apart", "reports", schema=schema)
            await outbox.enqueue_async(db, "mail", "x", set=opened)
            with self.assertRaisesRegex(fila.Invalid, "^schema"):
                await outbox.enqueue_async(db, "mail", "x", set=opened, schema="public")
            await outbox.close_set_async(db, opened)
            await db.close()

        asyncio.run(write_a_set())
        self.assertEqual((POSTGRES.psql(f"SELECT count(*) FROM {quoted}.fila_outbox").strip(), self.column("id")),
                         ("6", []))

    def test_a_connection_with_raw_cursors_gets_their_placeholders(self) -> None:
        class RawCursor(psycopg.Cursor):
            """Stands for that of psycopg 3.2, which Debian 12 lacks."""

            def execute(self, query: str, values: Any, **options: Any) -> Any:
                return super().execute(re.sub(r"\$\d", "%s", query.replace("%", "%%")), values, **options)

        with psycopg.connect(POSTGRES.url, cursor_factory=RawCursor) as db:
            outbox.enqueue(db.cursor(), "mail", "raw")
        self.assertEqual(self.column("payload"), ["raw"])

    def test_a_session_with_binds_uses_its_only_database(self) -> None:
        orders, users = (sqlalchemy.Table(name, sqlalchemy.MetaData()) for name in ("orders", "users"))
        one, other = (sqlalchemy.create_engine(url_for("psycopg2"), future=True) for _ in range(2))
        self.addCleanup(one.dispose)
        for db in Session(binds={orders: one, users: one}), scoped_session(sessionmaker(binds={orders: one})):
            outbox.enqueue(db, "mail", "rolled back")
            db.rollback()
            outbox.enqueue(db, "mail", "kept")
            db.commit()
        self.assertEqual(self.column("payload"), ["kept"] * 2)
        with self.assertRaisesRegex(TypeError, "several databases"):
            outbox.enqueue(Session(binds={orders: one, users: other}), "mail", "lost")


class Sets(Case):
    def test_several_transactions_fill_a_set_whose_follow_up_comes_after_all_members(self) -> None:
        for part in "ab":
            with self.db.transaction():
                year = outbox.open_set(self.db, "year", "reports", require_success=True, abandon_after=3600)
                may = outbox.open_set(self.db, "may", "zips", fila.NewTask("zip", priority=3), parent=year)
                outbox.enqueue(self.db, "mail", part, set=may)
                outbox.enqueue(self.db, "other", fila.NewTask(part, set=may))
        outbox.close_set(self.db, may)
        outbox.close_set(self.db, year)
        self.relay()
        self.assertEqual(self.column("error"), [])
        self.assertEqual([(each.name, each.state, each.pending, each.parent, each.require_success)
                          for each in CLUSTER.client.list_sets()],
                         [("may", "closed", 4, "year", True), ("year", "closed", 1, "", True)])
        self.assertEqual([task.text for task in self.delivered() + self.delivered("other")], list("abab"))
        self.assertEqual([(task.text, task.priority, task.finished_set) for task in self.delivered("zips")],
                         [("zip", 3, fila.FinishedSet("may", 4, 0))])
        self.assertEqual(CLUSTER.client.wait_set(year).done, 1)

    def test_the_example_of_the_guide_works(self) -> None:
        example, = re.findall(r"^```py\n(with connection.*?)^```", (TOP / "docs/clients/python.md").read_text(),
                              re.M | re.S)
        names = {"connection": self.db, "fila": fila, "client": CLUSTER.client}
        running = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(exec, example, names)
        self.addCleanup(CLUSTER.clear)  # ends its wait
        wait_until("it has committed", lambda: self.column("id") or running.done())
        self.relay()
        self.assertEqual([task.text for task in self.delivered("photos")], ["a.jpg", "b.jpg"])
        running.result(PATIENCE_SECONDS)
        self.assertEqual(names["finished"].done, 2)

    def test_a_wait_does_not_take_an_earlier_set_with_the_same_name_for_its_own(self) -> None:
        first = outbox.open_set(self.db, "nightly", "zips")
        outbox.close_set(self.db, first)
        self.relay()
        second = outbox.open_set(self.db, "nightly", "zips")
        with self.assertRaisesRegex(fila.Conflict, "an earlier set named nightly has finished"):
            CLUSTER.client.wait_set(second)
        with mock.patch.object(_set_calls, "NAME_KEPT_SECONDS", 0), \
                self.assertRaisesRegex(fila.NotDone, "has not come from the outbox"):
            CLUSTER.client.wait_set(second, timeout=0.2)
        for own in first, pickle.loads(pickle.dumps(first)):
            self.assertEqual(CLUSTER.client.wait_set(own).state, "finished")

    def test_a_wait_knows_that_its_rows_came_after_the_set_had_finished(self) -> None:
        first = outbox.open_set(self.db, "nightly", "zips")
        outbox.enqueue(self.db, "mail", "x", set=first)
        outbox.close_set(self.db, first)
        self.relay()
        second = outbox.open_set(self.db, "nightly", "zips")
        self.delivered()
        self.assertRaises(fila.Conflict, CLUSTER.client.wait_set, second)

    def test_a_wait_for_a_batch_that_runs_again_does_not_report_the_last_failure(self) -> None:
        def write() -> fila.OutboxSet:
            batch = outbox.open_set(self.db, "import", "reports", require_success=True)
            outbox.enqueue(self.db, "mail", "x", id="row-1", set=batch)
            outbox.close_set(self.db, batch)
            return batch

        first = write()
        self.relay()
        CLUSTER.client.cancel_set_members("import")
        self.assertRaises(fila.SetFailed, CLUSTER.client.wait_set, first)
        second = write()
        waiting = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(CLUSTER.client.wait_set, second, 60)
        self.assertRaisesRegex(fila.NotDone, "has not come from the outbox", CLUSTER.client.wait_set, second, 0.1)
        # As if the relay were halfway through a large batch.
        self.db.execute("UPDATE fila_outbox SET error = 'later' WHERE options ? 'close_set'")
        self.relay()
        CLUSTER.client.cancel_set_members("import")
        self.assertRaisesRegex(fila.NotDone, "has not come from the outbox", CLUSTER.client.wait_set, second, 0.1)
        self.db.execute("UPDATE fila_outbox SET error = NULL")
        self.relay()
        self.assertIsInstance(waiting.exception(), fila.SetFailed)
        third = write()
        self.relay()
        self.delivered()
        self.assertEqual(CLUSTER.client.wait_set(third).done, 1)

    def test_a_wait_knows_its_set_although_the_relay_was_faster_than_the_answer_to_the_insert(self) -> None:
        insert = outbox.insert

        def slow_insert(*arguments: Any) -> None:
            insert(*arguments)
            self.relay()

        with mock.patch.object(outbox, "insert", slow_insert):
            album = outbox.open_set(self.db, "album", "zips")
            outbox.close_set(self.db, album)
        self.assertEqual(CLUSTER.client.wait_set(album).state, "finished")

    def test_a_mix_with_direct_calls_fails_at_once(self) -> None:
        class Joining(fila.Hook):
            def around_enqueue(self, call: fila.Enqueue) -> contextlib.AbstractContextManager[Edit]:
                return contextlib.nullcontext(lambda task: setattr(task, "set", "direct"))

        db, client = self.db, CLUSTER.client
        direct, opened = client.open_set("direct", "reports"), outbox.open_set(db, "rows", "reports")
        for number, call in enumerate([
                lambda: outbox.enqueue(db, "mail", "x", set="direct"), lambda: outbox.close_set(db, direct),
                lambda: outbox.enqueue(db, "mail", fila.NewTask("x", set="direct")), lambda: fila.OutboxSet("direct"),
                lambda: outbox.enqueue(db, "mail", "x", hooks=[Joining()]), lambda: outbox.close_set(db, "direct"),
                lambda: outbox.open_set(db, "inner", "reports", parent="direct"), lambda: client.close_set(opened),
                lambda: client.enqueue("mail", "x", set=opened), lambda: client.enqueue_many("mail", [1], set=opened),
                lambda: client.open_set("inner", "reports", parent=opened), lambda: client.delete_set(opened)]):
            with self.subTest(number), self.assertRaisesRegex(TypeError, r"fila\.outbox\."):
                call()
        self.assertEqual(len(self.column("id")), 1)
        outbox.open_set(db, "direct", "reports")
        for named in "rows", "direct", direct:
            self.assertRaisesRegex(fila.Invalid, "through an outbox", client.close_set, named)
        self.relay()
        self.assertEqual((client.get_set(opened).state, list(client.set_members(opened))), ("open", []))
        self.assertIn("through an outbox", CLUSTER.run("set", "close", "rows").stderr)

    def test_a_wrong_argument_is_named(self) -> None:
        for name, arguments in (("name", {"name": "No name"}), ("abandon_after", {"abandon_after": 0.5}),
                                ("payload", {"payload": fila.NewTask("x", id="mine")})):
            with self.subTest(name), self.assertRaisesRegex(fila.Invalid, f"^{name}"):
                outbox.open_set(self.db, **{"name": "album", "queue": "zips", **arguments})
        self.assertEqual(self.column("id"), [])

    def test_a_running_member_adds_no_rows_to_its_own_set(self) -> None:
        def plain(task: fila.Task) -> str:
            outbox.enqueue(self.db, "mail", "elsewhere", set=other)
            try:
                return outbox.enqueue(self.db, "mail", "overtaken", set=own)
            except fila.Invalid as error:
                return str(error)
            finally:
                CLUSTER.client.stop()

        async def on_loop(task: fila.Task) -> str:
            return plain(task)

        own, other = (outbox.open_set(self.db, name, "reports") for name in ("own", "other"))
        CLUSTER.client.open_set("own", "reports")
        for run, handler in (CLUSTER.client.run, plain), (CLUSTER.client.run, on_loop), (CLUSTER.run_tasks, plain):
            receipt = CLUSTER.client.enqueue("work", "x", set="own")
            run(fila.worker("work")(handler))
            self.assertIn("is a member of own", CLUSTER.client.wait(receipt).text)
        outbox.enqueue(self.db, "mail", "from outside", set=own)
        self.assertEqual(self.column("payload")[2:], ["elsewhere"] * 3 + ["from outside"])


class Waits(Case):
    def test_a_wait_begins_before_the_row_has_arrived(self) -> None:
        client, task_id = CLUSTER.client, outbox.enqueue(self.db, "mail", "x")
        self.assertIs(type(task_id), str)
        for task in task_id, fila.Receipt("mail", task_id):
            self.assertRaisesRegex(fila.NotDone, "has not come from the outbox", client.wait, task, 0.05)
        waiting = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(client.wait, task_id, 60)
        self.relay()
        CLUSTER.run_tasks(fila.worker("mail")(lambda task: "sent"))
        self.assertEqual(waiting.result().text, "sent")

    def test_a_wait_for_a_task_that_runs_again_does_not_report_the_last_failure(self) -> None:
        def reject(task: fila.Task) -> None:
            raise fila.Reject("bad")

        def kill() -> None:
            self.assertRaises(fila.Reject, CLUSTER.run_tasks, fila.worker("mail")(reject))

        client = CLUSTER.client
        for task_id, fail in ("dead", kill), ("cancelled", lambda: client.cancel("mail", "cancelled")):
            outbox.enqueue(self.db, "mail", "x", id=task_id)
            self.relay()
            fail()
            self.assertRaises(fila.TaskFailed, client.wait, task_id, 1)
            outbox.enqueue(self.db, "mail", "x", id=task_id)
            self.assertRaisesRegex(fila.NotDone, "has not come from the outbox", client.wait, task_id, 0.1)
            with mock.patch.object(_wait_limit, "ROW_SECONDS", 0.05):
                self.assertRaises(fila.TaskFailed, client.wait, task_id)
            self.relay()
            CLUSTER.run_tasks(fila.worker("mail")(lambda task: "sent"))
            self.assertEqual(client.wait(task_id).text, "sent")

    def test_other_unknown_ids_fail_at_once_and_a_row_that_never_comes_fails_later(self) -> None:
        client, task_id = CLUSTER.client, outbox.enqueue(self.db, "mail", "x")
        for unknown in fila.Receipt("mail", "unknown"), fila.Receipt("other", task_id):
            self.assertRaises(fila.NotFound, client.wait, unknown, 0)
        self.assertRaises(fila.NotFound, client.wait_set, "unknown", 0)
        self.assertRaisesRegex(TypeError, r"Receipt\(queue, task_id\)", client.wait, "unknown")
        with mock.patch.object(_wait_limit, "ROW_SECONDS", 0.05):
            self.assertRaisesRegex(fila.NotFound, "fila outbox status", client.wait, task_id)
            self.assertRaisesRegex(fila.NotFound, "fila outbox status", client.wait_set,
                                   outbox.open_set(self.db, "never", "reports"))

    def test_the_memory_of_ids_is_bounded_in_size_and_time(self) -> None:
        with mock.patch.object(_outbox_memory, "ENTRIES", 3), mock.patch("fila._base._clock.now") as now:
            now.return_value = 0.0
            memory = _outbox_memory.Memory()
            for name in "abcdefg":
                memory.note(name, "mail")
            for now.return_value, known in (0.0, "defg"), (601.0, "g"), (1202.0, ""):
                self.assertEqual("".join(filter(memory.queues_of, "abcdefg")), known)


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
        opened = outbox.open_set(self.db, "all", "reports")
        self.relay()
        for options in cases:
            in_outbox = options | {"set": opened} if "set" in options else options
            self.assertEqual(outbox.enqueue(self.db, "mail", "x", **in_outbox), str(options["id"]))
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

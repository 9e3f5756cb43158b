#!/usr/bin/python3
"""`fila outbox` with real PostgreSQL, PgBouncer and nodes (docs/guide/outbox.md)."""

import base64
import contextlib
import datetime
import itertools
import os
import re
import signal
import sys
import threading
import time
import unittest
from typing import Any

sys.path.append(f"{sys.path[0]}/../..")

import psycopg2
from documents.transcript_test import play, steps
from harness import FILA, PROGRAMS, TOP, free_address, freeze, main, output_of, wait_until
from harness.cluster import Cluster, caller
from harness.postgres import Postgres
from relays import NODE, POSTGRES, Case, Outbox, Relay, numbers, start_servers

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


def setUpModule() -> None:
    start_servers()


class Guide(Case):
    def test_prints_what_it_shows(self) -> None:
        self.outbox.sql("DROP TABLE fila_outbox")
        environment = NODE.environment | {"DATABASE_URL": self.outbox.url, "PATH": f"{PROGRAMS}:{os.environ['PATH']}"}
        shown = steps((TOP / "docs/guide/outbox.md").read_text())
        self.assertGreater(len(shown), 8)
        self.assertIsNone(play(shown, NODE.port(1), NODE.folder, environment))


class Rows(Case):
    def test_payloads_arrive_unchanged(self) -> None:
        texts = ["C:\\new\\x41", "it's \"ação\" 🙂\n", '{"a":1}', ""]
        for text in [*texts, None]:
            self.outbox.add(self.queue, text)
        binary = bytes(range(256)) * 9
        self.outbox.sql("INSERT INTO fila_outbox (queue, task_id, payload_bytes) VALUES (%s, 'b', %s)",
                        self.queue, binary)
        relay = self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 5), [*texts, ""])
        self.assertEqual(base64.b64decode(self.task("b")["payload"]), binary)
        self.assertEqual((relay.stop(), self.outbox.waiting()), (0, 0))

    def test_options_are_those_of_the_http_api(self) -> None:
        NODE.fila("set", "open", self.queue, "--queue", f"{self.queue}-done")
        options = {"headers": {"to": "ana"}, "priority": 7, "group": "g", "timeLimit": "90s", "set": self.queue,
                   "traceparent": TRACE, "tracestate": "a=b", "task_id": "all"}
        self.outbox.add(self.queue, "", options)
        later = datetime.datetime.now(datetime.UTC) + datetime.timedelta(hours=1)
        self.outbox.add(self.queue, "", {"task_id": "at", "deliver_at": later.isoformat(), "group": None})
        self.outbox.relay()
        self.outbox.drain()
        found = self.task("all")
        self.assertEqual([found["task"][name] for name in ("priority", "group", "time_limit", "set")],
                         [7, "g", "90s", self.queue])
        self.assertEqual((found["headers"], found["traceparent"], found["tracestate"]), ({"to": "ana"}, TRACE, "a=b"))
        self.assertAlmostEqual(self.seconds_until("due_time", "at"), 3600, delta=120)

    def test_times_count_from_the_insert(self) -> None:
        self.outbox.add(self.queue, "", {"task_id": "later", "delay": "3600s", "ttl": "7200s"})
        self.outbox.add(self.queue, "", {"task_id": "key", "delay": "9000s", "replace_key": "k", "max_delay": "2400s"})
        self.outbox.add(self.queue, "expired", {"task_id": "expired", "ttl": "600s"})
        self.outbox.add(self.queue, "due", {"delay": "600s"})
        self.outbox.sql("UPDATE fila_outbox SET created_at = created_at - interval '1200 s'")
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 1), ["due"])
        for field, task_id, seconds in (("due_time", "later", 2400), ("expire_time", "later", 6000),
                                        ("due_time", "key", 1200)):
            self.assertAlmostEqual(self.seconds_until(field, task_id), seconds, delta=120)
        wait_until("it is a dead letter", lambda: self.task("expired")["task"]["state"] == "TASK_STATE_DEAD")

    def test_a_new_row_brings_back_a_cancelled_task_and_a_resent_one_does_not(self) -> None:
        def relay_and_cancel(statement: str) -> str:
            self.outbox.sql(statement)
            self.outbox.drain()
            state = self.task("same")["task"]["state"]
            NODE.run("task", "cancel", "--queue", self.queue, "same")
            return str(state)

        insert = f"INSERT INTO fila_outbox (queue, task_id) VALUES ('{self.queue}', 'same')"
        self.outbox.sql(f"{insert}; CREATE TABLE sent AS TABLE fila_outbox")
        self.outbox.relay()
        self.assertEqual(relay_and_cancel("SELECT 1"), "TASK_STATE_READY")
        self.assertEqual(relay_and_cancel("INSERT INTO fila_outbox OVERRIDING SYSTEM VALUE TABLE sent"),
                         "TASK_STATE_CANCELLED")
        self.assertEqual(relay_and_cancel(f"TRUNCATE fila_outbox RESTART IDENTITY; {insert}"), "TASK_STATE_READY")
        self.assertEqual(self.outbox.errors(), [])

    def test_a_late_commit_arrives_and_a_rollback_does_not(self) -> None:
        late, undone = self.outbox.transaction(), self.outbox.transaction()
        for cursor, payload in ((undone, "undone"), (late, "late")):
            cursor.execute("INSERT INTO fila_outbox (queue, payload) VALUES (%s, %s)", (self.queue, payload))
        self.outbox.add(self.queue, "prompt")
        self.outbox.relay()
        self.outbox.drain()
        undone.connection.rollback()
        late.connection.commit()
        self.outbox.drain()
        self.assertEqual((self.outbox.take(self.queue, 2), self.outbox.added(self.queue)), (["prompt", "late"], 2))

    def test_bad_rows_stay_and_hold_up_nothing(self) -> None:
        bad: list[tuple[str, str, object, str]] = [
            *((queue, "", None, "queue must be") for queue in ("No Queue'\\", "", "-")),
            *((self.queue, payload, options, error) for payload, options, error in [
                ("x" * 1_100_000, None, "^payload: must have at most .*PAYLOAD_TOO_LARGE"),
                ("", {"prio": 1}, '"prio" is no field'), ("", {"priority": 10}, "^priority: must be 0-9"),
                ("", {"delay": "soon"}, "delay must be a duration"), ("", {"delay": "400 days"}, "DELAY_OUT_OF_RANGE"),
                ("", {"ttl": "0.1s"}, "TTL_OUT_OF_RANGE"), ("", "{}", "must be an object"),
                ("", {"queue": "other"}, "in their columns"), ("", {"headers": {"a": "b" * 200_000}}, "too large"),
                ("other", {"task_id": "first"}, "TASK_ID_CONFLICT"), ("", {"set": "none"}, "SET_NOT_OPEN")])]
        for _ in range(2):
            self.outbox.add(self.queue, "first", {"task_id": "first"})
        for number, (queue, payload, options, _) in enumerate(bad):
            self.outbox.add(queue, payload, options)
            self.outbox.add(self.queue, str(number))
        self.outbox.sql("INSERT INTO fila_outbox (queue, task_id) VALUES (%s, '')", self.queue)
        relay = self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.take(self.queue, len(bad) + 1), ["first", *numbers(len(bad))])
        for error, expected in zip(self.outbox.errors(), [*(row[3] for row in bad), "task_id must be"], strict=True):
            self.assertRegex(error, expected)
        self.assertEqual(relay.log().count(f"for queue {self.queue}:"), 1)
        status = self.outbox.status("--limit", "2")
        self.assertEqual((status["waiting"], status["refused"]), (0, len(bad) + 1))
        self.assertEqual([row["error"] for row in status["refused_rows"]], self.outbox.errors()[:2])

    def test_a_full_queue_holds_up_only_itself_and_keeps_its_order(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-bytes", "3000")
        payloads = [str(number).ljust(2000 if number % 3 == 0 else 1) for number in range(18)]
        for payload in payloads:
            self.outbox.add(self.queue, payload)
        relay = self.outbox.relay()
        self.assertIn("QUEUE_FULL", wait_until("the status says why", lambda: self.outbox.waits_for(self.queue)))
        for other in (f"a-{self.queue}", f"z-{self.queue}"):
            self.outbox.add(other, "passes")
            self.assertEqual(self.outbox.take(other, 1), ["passes"])
        self.outbox.drain(left=15)  # the small rows would fit
        self.assertGreater(self.outbox.status()["oldest_seconds"], 0)
        self.assertEqual(self.outbox.take(self.queue, 18), payloads)
        self.assertEqual(relay.log().count("QUEUE_FULL"), 1)

    def test_a_full_group_holds_up_only_its_own_rows_and_keeps_their_order(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-tasks-per-group", "50")
        ana = "Ana's \\ \"ação\" $1"
        self.outbox.sql("INSERT INTO fila_outbox (queue, payload, options) "
                        "SELECT %s, i, jsonb_build_object('group', %s) FROM generate_series(0, 99999) AS i",
                        self.queue, ana)
        self.outbox.fill(3000, f"'{self.queue}'", "'other'", "jsonb_build_object('group', 'g' || i / 30)")
        relay = self.outbox.relay()
        self.outbox.drain(left=100_000 - 50)
        for queue, options in (self.queue, {"group": "bob"}), (self.queue, None), (f"z-{self.queue}", {"group": ana}):
            self.outbox.add(queue, "other", options)
            self.outbox.drain(left=100_000 - 50)
        self.assertEqual(wait_until("the status names it", lambda: self.outbox.status()["full_groups"]),
                         [{"queue": self.queue, "group": ana, "waiting": 100_000 - 50}])
        self.assertRegex(NODE.fila("outbox", "status", "--database", self.outbox.url),
                         r"(?s)only full groups wait: The group .* is full.*full group +queue +waiting\nAna")
        own = [payload for payload in self.outbox.take(self.queue, 3002 + 200) if payload != "other"]
        self.assertEqual(own, numbers(len(own)))
        self.assertEqual(relay.log().count("wait, and the others go on"), 1)
        self.outbox.sql("DELETE FROM fila_outbox WHERE payload::int >= 5000")
        NODE.fila("queue", "update", self.queue, "--max-tasks-per-group", "0")
        self.outbox.drain()
        self.assertEqual(self.outbox.added(self.queue), 3002 + 5000)

    def test_many_full_groups_keep_their_order_also_with_a_late_commit(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-tasks-per-group", "2")
        late = self.outbox.transaction()
        late.execute("INSERT INTO fila_outbox (queue, payload, options) VALUES (%s, '0 late', %s)",
                     (self.queue, '{"group": "0"}'))
        self.outbox.fill(600, f"'{self.queue}'", "i % 100 || ' ' || i / 100",
                         "jsonb_build_object('group', '' || i % 100)")
        self.outbox.add(self.queue, "bob 0", {"group": "bob"})
        self.outbox.relay()
        self.outbox.drain(left=400)
        late.connection.commit()
        self.outbox.add(self.queue, "0 last", {"group": "0"})
        taken = [payload.split() for payload in self.outbox.take(self.queue, 603)]
        for group in numbers(100):
            self.assertEqual([word for own, word in taken if own == group and word.isdigit()], numbers(6), group)
        self.assertLess(taken.index(["0", "late"]), taken.index(["0", "last"]))

    def test_a_row_that_can_never_fit_its_queue_is_refused(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-bytes", "3000")
        for payload in ("first", "x" * 3001, "y" * 3000, "last"):
            self.outbox.add(self.queue, payload)
        self.outbox.add(f"z-{self.queue}", "passes")
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 3), ["first", "y" * 3000, "last"])
        self.outbox.add(self.queue, "alone".ljust(3001))
        self.outbox.drain()
        self.assertEqual(["larger than the queue's max_bytes (3000)" in error for error in self.outbox.errors()],
                         [True, True])


class Connections(Case):
    def test_libpqs_settings_work_and_no_password_is_shown(self) -> None:
        user, port = f"{self.queue}_relay", str(POSTGRES.port)
        self.outbox.sql(f"CREATE USER {user} PASSWORD 'se@cret'; GRANT SELECT, UPDATE, DELETE ON fila_outbox TO {user}")
        passwords = NODE.folder / "pgpass"
        passwords.write_text(f"*:*:*:{user}:se@cret\n")
        passwords.chmod(0o600)
        url = f"postgres://{user}:se%40cret@127.0.0.1:{port}/{self.queue}"
        for target, environment in [
                (url, {}), ("", {"PGDATABASE": url}),
                (f"host=127.0.0.1 port={port} user={user} dbname={self.queue}", {"PGPASSFILE": str(passwords)}),
                ("", {"PGHOST": "127.0.0.1", "PGPORT": port, "PGUSER": user, "PGDATABASE": self.queue,
                      "PGPASSWORD": "se@cret"})]:
            self.outbox.add(self.queue)
            relay = self.outbox.relay(url=target, **environment)
            self.outbox.drain()
            self.assertEqual((relay.stop(), relay.log()), (0, "fila: relaying the rows of fila_outbox\n"))
        for words in ([url.replace("se%40", "wrong")], [url.replace("%40", "@")], [url.replace("%40", "/")],
                      [url.replace("%40", "%")], [url.replace("postgres:", "postgresql+psycopg2:")],
                      ["port=1", "password=secret"], ["password=se cret"], [url, url], ["--databse", url]):
            done = NODE.run("outbox", "status", *words)
            self.assertNotEqual(done.returncode, 0)
            self.assertRegex(done.stderr, r"\Afila: .+\n\Z")
            self.assertNotIn("cret", done.stdout + done.stderr)

    def test_libpq_is_loaded_only_for_the_outbox(self) -> None:
        folder = NODE.folder / "libraries"
        folder.mkdir()
        (folder / "libpq.so.5").write_text("not a library")
        broken = f"LD_LIBRARY_PATH={folder} fila"
        self.assertIn("CREATE TABLE", NODE.shell(f"{broken} status >/dev/null && {broken} outbox schema"))
        self.assertRegex(NODE.shell(f"! {broken} outbox run {self.outbox.url} 2>&1"), "needs libpq .*libpq.so.5")

    def test_it_waits_for_its_table_and_sends_nothing_that_it_cannot_delete(self) -> None:
        user = f"{self.queue}_reader"
        self.outbox.sql(f"DROP TABLE fila_outbox; CREATE USER {user} PASSWORD 'p'")
        relay = self.outbox.relay(url=self.outbox.url.replace("postgres@", f"{user}:p@"))
        relay.wait_for("fila outbox schema prints")
        self.outbox.sql(2 * output_of(FILA, "outbox", "schema") + f"GRANT SELECT, UPDATE ON fila_outbox TO {user};"
                        f"INSERT INTO fila_outbox (queue) VALUES ('{self.queue}')")
        relay.wait_for("permission denied")
        self.assertNotIn(self.queue, [queue["queue"] for queue in NODE.json("queue", "list")])
        self.outbox.sql(f"GRANT DELETE ON fila_outbox TO {user}")
        self.outbox.drain()

    def test_a_relay_takes_no_predicate_locks_that_could_abort_serializable_writers(self) -> None:
        self.outbox.sql(f"ALTER DATABASE {self.outbox.name} SET default_transaction_isolation = serializable")
        self.outbox.transaction().execute("SELECT 1")  # while it is open, the locks of later transactions stay
        self.outbox.relay()
        for number in numbers(20):
            self.outbox.add(self.queue, number)
            self.assertEqual(self.outbox.take(self.queue, 1), [number])
        self.assertEqual(self.outbox.sql("SELECT relation::regclass::text FROM pg_locks WHERE mode = 'SIReadLock' AND "
                                         "database = (SELECT oid FROM pg_database WHERE datname = current_database()) "
                                         "AND relation::regclass::text LIKE 'fila%'"), [])

    def test_other_encodings_work(self) -> None:
        latin = self.enterContext(Outbox(POSTGRES, NODE, encoding="LATIN1"))
        latin.add(latin.name, "ação")
        latin.relay()
        self.assertEqual(latin.take(latin.name, 1), ["ação"])
        raw = self.enterContext(Outbox(POSTGRES, NODE, encoding="SQL_ASCII"))
        raw.sql(rf"INSERT INTO fila_outbox (queue, task_id) VALUES (E'\xff', 'a'), ('{raw.name}', E'\xff')")
        raw.add(raw.name, "good")
        raw.relay()
        raw.drain()
        self.assertEqual((raw.take(raw.name, 1), raw.status()["refused"]), (["good"], 2))


class Holds(Case):
    def test_a_paused_queue_waits(self) -> None:
        NODE.fila("queue", "create", self.queue)
        NODE.fila("queue", "pause", self.queue, "--enqueues")
        self.outbox.fill(1500, f"'{self.queue}'")
        self.outbox.relay()
        self.assertIn("QUEUE_PAUSED", wait_until("the status says why", lambda: self.outbox.waits_for(self.queue)))
        NODE.fila("queue", "resume", self.queue)
        self.assertEqual(self.outbox.take(self.queue, 1500), numbers(1500))

    def test_a_locked_row_holds_up_only_its_queue_and_is_not_sent_meanwhile(self) -> None:
        self.outbox.fill(4, f"'{self.queue}'")
        editor = self.outbox.transaction()
        editor.execute("UPDATE fila_outbox SET payload = 'edited' WHERE payload = '1'; "
                       "DELETE FROM fila_outbox WHERE payload = '2'")
        self.outbox.relay().wait_for("another transaction has locked")
        self.outbox.add(f"z-{self.queue}", "passes")
        self.assertEqual((self.outbox.take(f"z-{self.queue}", 1), self.outbox.added(self.queue)), (["passes"], 1))
        editor.connection.commit()
        self.assertEqual(self.outbox.take(self.queue, 3), ["0", "edited", "3"])

    def test_row_level_security_is_an_error(self) -> None:
        user = f"{self.queue}_relay"
        self.outbox.sql(f"CREATE USER {user} PASSWORD 'p'; GRANT ALL ON fila_outbox TO {user};"
                        "ALTER TABLE fila_outbox ENABLE ROW LEVEL SECURITY")
        url = self.outbox.url.replace("postgres@", f"{user}:p@")
        self.outbox.relay(url=url).wait_for("row-level security")
        self.assertIn("row-level security", NODE.run("outbox", "status", url).stderr)

    def test_bad_options_and_full_queues_cost_few_calls(self) -> None:
        def refusals() -> int:
            return sum(map(int, re.findall(r"^fila_rejections_total{.*} (\d+)$", cluster.get(1, "/metrics"), re.M)))

        cluster = self.enterContext(Cluster(ids=(1,)))
        outbox = self.enterContext(Outbox(POSTGRES, cluster))
        outbox.fill(900, "'q'", "i", """CASE WHEN i % 2 = 0 THEN '{"priority": 10}' END""")
        relay = outbox.relay()
        outbox.drain()
        self.assertEqual((outbox.added("q"), len(outbox.errors()), refusals()), (450, 450, 0))
        relay.stop()
        for number in range(10):
            cluster.fila("queue", "create", f"full-{number}", "--max-tasks", "1")
        outbox.fill(900, "'full-' || i % 10")
        outbox.fill(2, "'z'")
        outbox.relay("--poll-interval", "1m")  # one round, and no retries
        outbox.take("z", 2)
        self.assertIn(refusals(), range(10, 40))

    def test_forbidden_queues_wait_without_a_flood_of_lines(self) -> None:
        cluster = Cluster(ids=(1,)).guard("boss", caller("boss", "boss", admin=["*"], enqueue=["*"]),
                                          caller("relay", "relay", enqueue=["open"]))
        outbox = self.enterContext(Outbox(POSTGRES, self.enterContext(cluster)))
        (cluster.folder / "relay").write_text("relay")
        outbox.fill(2400, "'closed-' || i / 2")
        outbox.fill(3, "'open'")
        relay = outbox.relay("--token-file", str(cluster.folder / "relay"))
        outbox.drain(left=2400)
        self.assertIn("PERMISSION_DENIED", outbox.waits_for("closed-7"))
        self.assertLess(relay.log().count("\n"), 15)
        outbox.relay()
        outbox.drain()
        self.assertEqual((outbox.errors(), outbox.added("closed-7")), ([], 2))

    def test_rows_wait_for_disk_space(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,), flags=("--min_free_disk", "1000TiB")))
        outbox = self.enterContext(Outbox(POSTGRES, cluster))
        outbox.fill(10, "'q'")
        outbox.relay()
        wait_until("the status says why", lambda: "DISK_LOW" in outbox.waits_for("q"))
        cluster.kill(1)
        cluster.flags = ()
        cluster.start_all()
        self.assertEqual(outbox.take("q", 10), numbers(10))


class Sizes(Case):
    def test_huge_rows_and_a_large_backlog_need_little_memory(self) -> None:
        self.outbox.fill(1, f"'{self.queue}'", "repeat('x', 200000000)")
        self.outbox.fill(1, f"'{self.queue}'", "''", "jsonb_build_object('group', repeat('x', 200000000))")
        self.outbox.fill(3, f"'{self.queue}'", "repeat('x', 8 << 20)")
        self.outbox.fill(300, f"'{self.queue}'", "repeat('x', 500000)")
        relay = self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.outbox.added(self.queue), len(self.outbox.errors())), (300, 5))
        self.assertIn("payload has 200000000 bytes", self.outbox.errors()[0])
        self.assertLess(relay.peak_mib(), 100)

    def test_many_queues_keep_their_order(self) -> None:
        self.outbox.fill(7500, f"'{self.queue}-' || i % 2500", "i / 2500")
        self.outbox.relay()
        self.outbox.drain()
        for number in (0, 999, 1000, 2499):
            self.assertEqual(self.outbox.take(f"{self.queue}-{number}", 3), numbers(3))

    def test_a_search_finds_the_queue_after_any_number_of_rows_that_wait(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-tasks", "1")
        self.outbox.fill(30, f"'{self.queue}'")
        self.outbox.relay()
        for number in numbers(6):  # past the limit of the search for few rows
            self.outbox.add(self.queue)
            self.outbox.add(f"z-{self.queue}", number)
            self.assertEqual(self.outbox.take(f"z-{self.queue}", 1), [number])

    def test_rows_with_the_same_delay_keep_their_order_in_a_fifo_group(self) -> None:
        NODE.fila("queue", "create", self.queue, "--ordered-groups", "yes")
        for _ in range(2):
            self.outbox.relay().wait_for("relaying")
        self.outbox.fill(10_000, f"'{self.queue}'", "i", """'{"delay": "3600s", "group": "g"}'""")
        self.outbox.drain()
        due = {int(task["payload"]): datetime.datetime.fromisoformat(task["task"]["due_time"])
               for task in NODE.json("task", "list", self.queue, "--payload", "--limit", "0")}
        self.assertEqual(sorted(due, key=lambda number: (due[number], number)), list(range(10_000)))

    def test_a_slow_call_postpones_only_its_own_fifo_group_by_much(self) -> None:
        def insert(task_id: str, rows: str) -> None:
            outbox.sql("INSERT INTO fila_outbox (queue, task_id, created_at, options) "
                       "SELECT queue, %s || own, %s, jsonb_build_object('delay', 3600, 'group', own) "
                       f"FROM (VALUES {rows}) AS rows(queue, own)", task_id, began)

        def seconds_late(queue: str, task_id: str) -> float:
            due = datetime.datetime.fromisoformat(cluster.call(f"queues/{queue}/tasks/{task_id}")["task"]["due_time"])
            return float((due - began).total_seconds()) - 3600

        cluster = self.enterContext(Cluster(ids=(1,)))
        outbox = self.enterContext(Outbox(POSTGRES, cluster))
        cluster.fila("queue", "create", "fifo", "--ordered-groups", "yes")
        outbox.add("loose")
        outbox.relay()
        outbox.drain()
        began = outbox.sql("SELECT now()")[0][0]
        freeze(cluster.processes[1].pid)
        insert("first-", "('fifo', 'a'), ('loose', 'a')")
        wait_until("the call has taken 3 s", lambda: outbox.sql(
            "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction' "
            "AND state_change < now() - interval '3 s'"))
        os.kill(cluster.processes[1].pid, signal.SIGCONT)
        outbox.drain()
        insert("second-", "('fifo', 'a'), ('fifo', 'b'), ('loose', 'a')")
        outbox.drain()
        # The second batch's own call makes its three tasks equally late.
        on_time = seconds_late("fifo", "second-b")
        self.assertGreater(seconds_late("fifo", "second-a") - on_time, 2.9)
        self.assertAlmostEqual(seconds_late("loose", "second-a") - on_time, 0.5, delta=0.01)

    def test_an_idle_relay_reads_neither_refused_rows_nor_the_backlog_of_a_full_queue(self) -> None:
        def counts() -> tuple[Any, ...]:
            return self.outbox.sql("SELECT idx_scan, seq_tup_read + (SELECT sum(idx_tup_read) "
                                   "FROM pg_stat_user_indexes) FROM pg_stat_user_tables")[0]

        NODE.fila("queue", "create", self.queue, "--max-tasks", "1")
        self.outbox.fill(30_000, f"'{self.queue}'")
        self.outbox.sql("ANALYZE")
        self.outbox.sql("INSERT INTO fila_outbox (queue, error) SELECT 'bad', 'x' FROM generate_series(1, 30000)")
        self.outbox.relay()
        self.outbox.add(f"z-{self.queue}", "passes")
        self.assertEqual(self.outbox.take(f"z-{self.queue}", 1), ["passes"])
        wait_until("it has looked a hundred times", lambda: counts()[0] > 200)
        self.assertLess(counts()[1], 10_000)


class Writers(contextlib.AbstractContextManager["Writers"]):
    """Commit numbered rows to the queue q, also late, and roll others back. Each row is a counter's next number."""

    def __init__(self, outbox: Outbox) -> None:
        self.outbox, self.over = outbox, threading.Event()
        outbox.sql("CREATE TABLE counters AS SELECT generate_series(0, 2) AS writer, 0 AS rows")
        self.threads = [threading.Thread(target=self.write, args=(writer,)) for writer in range(3)]
        for thread in self.threads:
            thread.start()

    def write(self, writer: int) -> None:
        while not self.over.wait(0.05):
            with contextlib.suppress(psycopg2.Error), \
                    contextlib.closing(psycopg2.connect(self.outbox.url)) as connection:
                for turn in itertools.takewhile(lambda _: not self.over.is_set(), itertools.count()):
                    connection.cursor().execute(f"""
                        WITH counter AS (UPDATE counters SET rows = rows + 5 WHERE writer = {writer} RETURNING rows)
                        INSERT INTO fila_outbox (queue, payload)
                        SELECT 'q', '{writer} ' || generate_series(rows - 5, rows - 1) FROM counter""")
                    self.over.wait(0.005 + 0.03 * writer)
                    (connection.rollback if turn % 5 == 4 else connection.commit)()

    def wait_for_more(self) -> None:
        """Until a task arrives whose row was committed after this call."""
        wanted = self.outbox.sql("SELECT sum(rows) FROM counters")[0][0] + 50
        wait_until("more tasks arrive",
                   lambda: self.outbox.cluster.json("queue", "list") and self.outbox.added("q") > wanted)

    def __exit__(self, *_: object) -> None:
        self.over.set()
        for thread in self.threads:
            thread.join()

    def check(self, case: unittest.TestCase) -> None:
        self.outbox.drain()
        counters = dict(self.outbox.sql("SELECT writer, rows FROM counters"))
        case.assertEqual(self.outbox.added("q"), sum(counters.values()))
        taken = [payload.split() for payload in self.outbox.take("q", sum(counters.values()))]
        for writer, rows in counters.items():
            case.assertEqual([number for by, number in taken if by == str(writer)], numbers(rows))


class Faults(unittest.TestCase):
    def start(self, *ids: int) -> None:
        self.postgres, self.cluster = self.enterContext(Postgres()), self.enterContext(Cluster(ids))
        self.outbox = self.enterContext(Outbox(self.postgres, self.cluster, shared=True))

    def survive_kills(self, url: str) -> None:
        relays = [self.outbox.relay(url=url) for _ in range(2)]
        with Writers(self.outbox) as writers:
            for turn in range(6):
                writers.wait_for_more()
                relays[turn % 2].kill()
                relays[turn % 2] = self.outbox.relay(url=url)
            for _ in range(2):
                writers.wait_for_more()
                self.postgres.kill()
                self.postgres.start()
                writers.wait_for_more()
                self.cluster.kill(wait_until("a node leads", self.cluster.leader))
                writers.wait_for_more()
                self.cluster.start_all()
        writers.check(self)
        self.assertEqual([relay.stop() for relay in relays], [0, 0])

    def test_two_relays_survive_kills_of_relay_database_and_leader(self) -> None:
        self.start(1, 2, 3)
        self.survive_kills(self.postgres.url)

    def test_they_do_so_through_pgbouncer(self) -> None:
        self.start(1, 2, 3)
        self.survive_kills(self.enterContext(self.postgres.pgbouncer()))

    def catch_before_delete(self) -> tuple[Relay, Any]:
        """Returns a relay that has added a task, and the transaction that keeps it from deleting the row."""
        self.start(1)
        self.cluster.fila("queue", "create", "q")
        self.outbox.add("q", "once")
        self.outbox.sql("""
            CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              PERFORM pg_advisory_xact_lock_shared(1); RETURN old; END $$;
            CREATE TRIGGER gate BEFORE DELETE ON fila_outbox FOR EACH ROW EXECUTE FUNCTION gate()""")
        blocker = self.outbox.transaction()
        blocker.execute("SELECT pg_advisory_xact_lock(1)")
        relay = self.outbox.relay()
        wait_until("it waits", lambda: self.outbox.sql("SELECT 1 FROM pg_locks WHERE NOT granted"))
        return relay, blocker

    def test_a_relay_that_dies_before_its_delete_adds_no_second_task(self) -> None:
        relay, blocker = self.catch_before_delete()
        relay.kill()
        self.outbox.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_locks WHERE NOT granted")
        blocker.connection.rollback()
        self.assertEqual((self.outbox.take("q", 1), self.outbox.waiting()), (["once"], 1))
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.added("q"), 1)

    def finish_and_forget(self, count: int) -> None:
        self.cluster.fila("queue", "update", "q", "--dedup-window", "1s")
        last = self.cluster.json("work", "--queue", "q", "--count", str(count))[-1]["task_id"]
        wait_until("the queue forgets it",
                   lambda: self.cluster.run("task", "get", "--queue", "q", last).returncode == 3)

    def test_a_database_outage_beyond_the_dedup_window_adds_no_second_task(self) -> None:
        relay, _ = self.catch_before_delete()
        self.postgres.kill()
        self.finish_and_forget(1)
        self.postgres.start()
        self.outbox.drain()
        relay.wait_for("the database works again")
        self.assertEqual(self.outbox.added("q"), 1)
        self.assertEqual(relay.log().count("Connection refused"), 1)

    def test_a_relay_says_so_if_it_must_stop_before_its_delete(self) -> None:
        relay, _ = self.catch_before_delete()
        self.assertEqual(relay.stop(), 1)
        self.assertIn("could not delete 1 relayed row;", relay.log())

    def freeze_while_it_reads(self, payload: str) -> None:
        """The first relay has the lock, and gets its rows only after a second one has sent them."""
        self.start(1)
        self.cluster.fila("queue", "create", "q")
        gate, relays_lock = self.outbox.transaction(), "1718185057, 'fila_outbox'::regclass::oid::int"
        gate.execute(f"SELECT pg_advisory_lock({relays_lock})")
        self.outbox.fill(1, "'q'", payload)
        self.outbox.fill(1, "'q'", "'last'")
        frozen = self.outbox.relay()
        frozen.wait_for("relaying")
        # It can still find the queue, but not lock its rows.
        gate.execute(f"LOCK TABLE fila_outbox IN EXCLUSIVE MODE; SELECT pg_advisory_unlock({relays_lock})")
        wait_until("it reads", lambda: self.outbox.sql("SELECT 1 FROM pg_locks WHERE NOT granted"))
        freeze(frozen.process.pid)
        gate.connection.rollback()
        other = self.outbox.relay()
        self.outbox.drain()
        added = self.outbox.added("q")
        self.finish_and_forget(added)
        other.stop()
        frozen.process.send_signal(signal.SIGCONT)
        self.outbox.add("q", "next")
        self.outbox.drain()
        self.assertEqual((self.outbox.take("q", 1), self.outbox.added("q")), (["next"], added + 1))

    def test_a_frozen_relay_is_replaced_and_later_repeats_nothing(self) -> None:
        self.freeze_while_it_reads("'small'")

    def test_so_is_one_that_blocks_a_large_answer(self) -> None:
        self.freeze_while_it_reads("repeat('x', 8 << 20)")

    def test_a_relay_without_fila_holds_no_transaction_and_leaves_the_work_to_another(self) -> None:
        self.start(1)
        self.outbox.fill(5, "'q'")
        lost = self.outbox.relay("--server", free_address(), "--timeout", "2s")
        self.assertIn("nobody answers", wait_until("the status says why", lambda: self.outbox.waits_for("q")))
        end = time.monotonic() + 6  # more than two of its attempts
        while time.monotonic() < end:
            self.assertEqual(self.outbox.sql("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'"), [])
        self.outbox.relay()
        self.assertEqual(self.outbox.take("q", 5), numbers(5))
        self.assertEqual((lost.stop(), lost.log().count("waiting for Fila")), (0, 1))


if __name__ == "__main__":
    main(jobs=4)

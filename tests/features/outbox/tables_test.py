#!/usr/bin/python3
"""Outbox tables that tools have changed, values as SQL writes them, and rows that resist (docs/guide/outbox.md)."""

import json
import re
import sys
import textwrap
from typing import Any

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, TOP, main, need, output_of, wait_until
from harness.postgres import Postgres
from relays import NODE, POSTGRES, Case, Outbox, numbers, start_servers


def setUpModule() -> None:
    start_servers()


def from_guide(language: str, words: str) -> str:
    blocks = re.findall(rf"```{language}\n(.*?)```", (TOP / "docs/guide/outbox.md").read_text(), re.S)
    return str(textwrap.dedent(next(block for block in blocks if words in block)))


class Columns(Case):
    def test_types_with_one_meaning_work(self) -> None:
        self.outbox.sql("""ALTER TABLE fila_outbox ALTER id TYPE int, ALTER queue TYPE varchar(80),
            ALTER payload TYPE jsonb USING payload::jsonb, ALTER options TYPE json, ALTER error TYPE varchar(100),
            ALTER task_id DROP DEFAULT, ALTER task_id TYPE uuid USING task_id::uuid,
            ALTER task_id SET DEFAULT gen_random_uuid()""")
        self.outbox.add(self.queue, "0", {"prio": 1})
        for number in numbers(3):
            self.outbox.add(self.queue, number, {"group": "g"})
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 3), numbers(3))
        self.outbox.drain()
        self.assertRegex(self.outbox.status()["refused_rows"][0]["error"], '^in options, "prio" is no field')

    def test_other_columns_are_named_until_they_are_mended(self) -> None:
        self.outbox.sql("ALTER TABLE fila_outbox DROP waits_for, ALTER payload_bytes TYPE text")
        self.outbox.add(self.queue, "kept")
        relay = self.outbox.relay()
        problems = ["the column payload_bytes of fila_outbox has the type text; change it to bytea",
                    "the column waits_for of fila_outbox is missing; add it as text"]
        relay.wait_for(". Also, ".join(problems))
        done = NODE.run("outbox", "status", "--json", self.outbox.url)
        self.assertEqual((done.returncode, json.loads(done.stdout)), (1, {"problems": problems}))
        self.assertNotIn("works again", relay.log())
        self.outbox.sql("ALTER TABLE fila_outbox ADD waits_for text, ALTER payload_bytes TYPE bytea USING NULL")
        self.assertEqual(self.outbox.take(self.queue, 1), ["kept"])
        relay.wait_for("works again")

    def test_a_time_without_a_zone_keeps_delays_for_any_writer(self) -> None:
        self.outbox.sql("ALTER TABLE fila_outbox ALTER created_at TYPE timestamp")
        zones = ["UTC", "America/New_York", "Asia/Kathmandu"]
        for zone in zones:
            self.outbox.sql("SET TimeZone = %s; INSERT INTO fila_outbox (queue, task_id, options) VALUES (%s, %s, %s)",
                            zone, self.queue, zone.replace("/", "-"), '{"delay": 3600}')
        self.outbox.sql("UPDATE fila_outbox SET created_at = created_at - interval '5 min'")
        self.assertGreaterEqual(self.outbox.status()["oldest_seconds"], 300)
        self.outbox.relay()
        self.outbox.drain()
        for zone in zones:
            self.assertAlmostEqual(self.seconds_until("due_time", zone.replace("/", "-")), 3300, delta=120)

    def test_the_table_of_the_last_release_takes_sets(self) -> None:
        self.outbox.sql("DROP INDEX fila_outbox_sets, fila_outbox_members; ALTER TABLE fila_outbox DROP id, "
                        "ADD id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY")
        for queue, key in (f"z-{self.queue}", "open_set"), (self.queue, "set"), (f"z-{self.queue}", "close_set"):
            self.outbox.add(queue, key, {key: self.queue})
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 1) + self.outbox.take(f"z-{self.queue}", 1), ["set", "open_set"])
        self.outbox.sql(output_of(FILA, "outbox", "schema"))

    def test_the_status_has_the_sql_for_an_id_that_has_lost_its_default(self) -> None:
        self.outbox.add(self.queue, "0")
        self.outbox.sql("DROP SEQUENCE fila_outbox_id_seq CASCADE")
        problem, = (text for text in self.outbox.status()["problems"] if "has no default" in text)
        self.outbox.sql(problem.partition("run: ")[2] + ";" + output_of(FILA, "outbox", "schema"))
        self.outbox.add(self.queue, "1")
        self.outbox.relay()
        self.assertEqual((self.outbox.take(self.queue, 2), self.outbox.status()["problems"]), (numbers(2), []))

    def test_a_writer_needs_only_insert(self) -> None:
        user = f"{self.queue}_writer"
        self.outbox.sql(f"CREATE USER {user}; GRANT INSERT ON fila_outbox TO {user}; SET ROLE {user};"
                        "INSERT INTO fila_outbox (queue) VALUES ('q')")
        self.assertEqual(self.outbox.waiting(), 1)

    def test_a_view_can_stand_for_the_table(self) -> None:
        self.outbox.sql("CREATE SCHEMA infra; ALTER TABLE fila_outbox SET SCHEMA infra;"
                        "CREATE VIEW fila_outbox AS SELECT * FROM infra.fila_outbox")
        self.outbox.add("Refused")
        self.outbox.add(self.queue, "seen")
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 1), ["seen"])
        self.outbox.drain()
        self.assertEqual((len(self.outbox.errors()), self.outbox.status()["problems"]), (1, []))


class Values(Case):
    def insert(self, task_id: str, options: str, before: str = "") -> None:
        self.outbox.sql(f"{before}; INSERT INTO fila_outbox (queue, task_id, options) "
                        f"VALUES ('{self.queue}', '{task_id}', jsonb_build_object({options}))")

    def test_numbers_stand_for_text_and_null_for_nothing(self) -> None:
        self.insert("x", "'task_id', 5, 'group', 17, 'replace_key', 1.5, 'delay', NULL, 'set', NULL, "
                         "'headers', jsonb_build_object('order', 12345678901234567890, 'paid', true, 'none', NULL)")
        self.outbox.relay()
        self.outbox.drain()
        found = self.task("5")
        self.assertEqual((found["task"]["group"], found["task"]["replace_key"], found["headers"]),
                         ("17", "1.5", {"order": "12345678901234567890", "paid": "true"}))

    def test_intervals_mean_what_postgresql_says_in_each_style(self) -> None:
        expected: dict[str, Any] = {}
        for style in "postgres", "postgres_verbose", "sql_standard", "iso_8601":
            for text in "90.5 s", "30 h", "1 day 2:03:04", "2 mons", "1 year", "1 mon -1 day 1 min", "1 day -1 hour":
                self.insert(str(len(expected)), f"'time_limit', interval '{text}'", f"SET IntervalStyle = {style}")
                (seconds,), = self.outbox.sql(f"SELECT extract(epoch FROM interval '{text}')")
                expected[str(len(expected))] = float(seconds)
            self.insert(style, "'delay', interval '-1 day -2 hours'", f"SET IntervalStyle = {style}")
        for value, seconds in ("30", 30), ("'5m'", 300), ("'1h30m'", 5400), ("'1.5s'", 1.5):
            self.insert(str(len(expected)), f"'time_limit', {value}")
            expected[str(len(expected))] = seconds
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.errors(), [])
        self.assertEqual({name: float(self.task(name)["task"]["time_limit"][:-1]) for name in expected}, expected)
        self.assertEqual(len(self.outbox.take(self.queue, len(expected) + 4)), len(expected) + 4)

    def test_times_need_a_zone(self) -> None:
        later = "(now() + interval '1 hour')"
        good = {"json": later, "text": f"{later}::text", "epoch": f"extract(epoch FROM {later})"}
        bad = {"local": f"{later}::timestamp", "never": "timestamptz 'infinity'", "date": "20270201", "year": "'2027'",
               "seconds": "3600"}
        for name, value in (good | bad).items():
            self.insert(name, f"'deliver_at', {value}", "SET TimeZone = 'America/Sao_Paulo'")
        self.outbox.relay()
        self.outbox.drain()
        for name in good:
            self.assertAlmostEqual(self.seconds_until("due_time", name), 3600, delta=120)
        self.assertEqual(["must be a finite time with its zone" in error for error in self.outbox.errors()], [True] * 5)


class BadRows(Case):
    def test_text_without_a_form_in_utf8_refuses_only_its_row(self) -> None:
        outbox = self.enterContext(Outbox(POSTGRES, NODE, encoding="WIN1252"))
        outbox.sql(rf"""INSERT INTO fila_outbox (queue, payload) VALUES ('{outbox.name}', '0'),
                        ('{outbox.name}', E'\x81'), (E'\x81', ''), ('{outbox.name}', '1')""")
        relay = outbox.relay()
        self.assertEqual(outbox.take(outbox.name, 2), numbers(2))
        outbox.drain()
        self.assertEqual([(row["id"], "0x81" in row["error"]) for row in outbox.status()["refused_rows"]],
                         [(2, True), (3, True)])
        self.assertNotIn("the database works again", relay.log())

    def test_text_that_is_no_json_refuses_only_its_row_and_holds_its_set(self) -> None:
        self.outbox.sql("ALTER TABLE fila_outbox ALTER options TYPE text;"
                        "DROP INDEX fila_outbox_sets, fila_outbox_members")  # they would refuse the INSERT
        self.outbox.add(f"z-{self.queue}", "", {"open_set": self.queue})
        self.outbox.sql("INSERT INTO fila_outbox (queue, options) VALUES (%s, %s)", self.queue,
                        f'{{"set": "{self.queue}",')
        self.outbox.add(self.queue, "good", {"set": self.queue})
        self.outbox.add(f"z-{self.queue}", "", {"close_set": self.queue})
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 1), ["good"])
        wait_until("it holds the close", lambda: "row 2 (refused)" in "".join(self.outbox.status()["problems"]))
        self.assertRegex("|".join(self.outbox.errors()), "^options is not valid JSON: [^|]*$")

    def test_nulls_and_infinite_times_stop_nothing(self) -> None:
        self.outbox.sql(f"""
            ALTER TABLE fila_outbox ALTER queue DROP NOT NULL, ALTER task_id DROP NOT NULL,
                                    ALTER created_at DROP NOT NULL;
            INSERT INTO fila_outbox (queue, task_id) VALUES (NULL, 'a'), ('{self.queue}', NULL);
            INSERT INTO fila_outbox (queue, payload, created_at, options)
            SELECT '{self.queue}', i - 1, time, '{{"ttl": 600}}'
            FROM unnest('{{NULL,infinity,-infinity}}'::timestamptz[]) WITH ORDINALITY AS times(time, i)""")
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.take(self.queue, 3), numbers(3))
        self.assertEqual(self.outbox.errors(), ["queue must not be NULL", "task_id must be 1-128 bytes of text"])
        self.assertEqual(self.outbox.status()["refused"], 2)

    def test_a_row_that_cannot_be_deleted_is_marked(self) -> None:
        self.outbox.fill(4, f"'{self.queue}'")
        self.outbox.sql("""
            CREATE TABLE orders (sent bigint REFERENCES fila_outbox DEFERRABLE INITIALLY DEFERRED);
            CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
            CREATE TRIGGER keep BEFORE DELETE ON fila_outbox FOR EACH ROW WHEN (old.id = 3) EXECUTE FUNCTION keep();
            INSERT INTO orders VALUES (2)""")
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.take(self.queue, 4), numbers(4))
        self.assertRegex("|".join(self.outbox.errors()), "^it was relayed, but can't be deleted: .*foreign key[^|]*"
                                                         r"\|it was relayed, but can't be deleted: a trigger[^|]*$")

    def test_a_row_that_cannot_be_marked_is_passed(self) -> None:
        self.outbox.add(self.queue, "bad", {"priority": 10})
        self.outbox.sql("ALTER TABLE fila_outbox ADD CONSTRAINT nice CHECK (payload <> 'bad') NOT VALID")
        self.outbox.fill(1500, f"'{self.queue}'")
        relay = self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 1500), numbers(1500))
        relay.wait_for("row 1 was refused, but can't be marked")
        self.assertRegex("|".join(self.outbox.status()["problems"]), "^row 1 breaks the constraint nice[^|]*$")


class Problems(Case):
    def test_the_status_tells_a_missing_relay_from_one_that_rests(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-tasks", "1")
        self.outbox.fill(2, f"'{self.queue}'")
        self.assertRegex(NODE.fila("outbox", "status", self.outbox.url), "^problem: no relay is working")
        self.outbox.relay("--poll-interval", "1m", PGAPPNAME="other").wait_for("relaying")
        self.assertEqual(self.outbox.status()["problems"], [])

    def test_a_relay_that_lacks_a_right_does_not_count(self) -> None:
        user, reader = f"{self.queue}_relay", f"{self.queue}_reader"
        self.outbox.sql(f"CREATE USER {user} PASSWORD 'pw'; GRANT SELECT, UPDATE ON fila_outbox TO {user};"
                        f"CREATE USER {reader} PASSWORD 'pw'; GRANT SELECT ON fila_outbox TO {reader}")
        NODE.fila("queue", "create", self.queue, "--max-tasks", "1")
        self.outbox.fill(2, f"'{self.queue}'")
        relay = self.outbox.relay("--poll-interval", "1m", url=f"{self.outbox.url}?user={user}&password=pw")
        relay.wait_for("permission denied")
        urls = [self.outbox.url, f"{self.outbox.url}?user={reader}&password=pw"]
        for url in urls * 2:
            self.assertRegex(NODE.fila("outbox", "status", url), f"^problem: no relay .*; the user {user} lacks DELETE")
        self.outbox.sql(f"GRANT DELETE ON fila_outbox TO {user}")
        relay.wait_for("QUEUE_FULL")
        self.assertEqual([NODE.json("outbox", "status", url)[0]["problems"] for url in urls], [[], []])

    def test_a_lost_grant_and_lost_indexes_are_named(self) -> None:
        user, schema = f"{self.queue}_writer", output_of(FILA, "outbox", "schema")
        self.outbox.sql(f"ALTER TABLE fila_outbox RENAME TO old; {schema}; CREATE USER {user};"
                        f"GRANT INSERT ON fila_outbox TO {user}")
        grant = "GRANT USAGE ON SEQUENCE fila_outbox_id_seq1 TO PUBLIC"
        self.assertCountEqual(self.outbox.status()["problems"], [
            f"{user} may insert, but can't draw an id; run {grant}",
            *(f"the index fila_outbox_{name} belongs to the table old; drop it, and run the SQL of fila outbox schema "
              "again" for name in ("waiting", "sets", "members"))])
        self.outbox.sql(f"{grant}; DROP INDEX fila_outbox_waiting, fila_outbox_sets, fila_outbox_members; {schema}")
        self.assertEqual(self.outbox.status()["problems"], [])

    def test_a_table_that_the_user_cannot_read_is_no_problem(self) -> None:
        user = f"{self.queue}_reader"
        self.outbox.sql(f"CREATE USER {user} PASSWORD 'pw'; GRANT SELECT ON fila_outbox TO {user};"
                        "CREATE SCHEMA other; CREATE TABLE other.fila_outbox (LIKE fila_outbox)")
        url = f"{self.outbox.url}?user={user}&password=pw"
        self.assertEqual(NODE.json("outbox", "status", url)[0]["problems"], [])

    def test_rows_in_another_schema_are_named_until_a_relay_serves_it(self) -> None:
        self.outbox.sql('CREATE SCHEMA "Acme $1";' + output_of(FILA, "outbox", "schema", "--schema", "Acme $1"))
        self.assertEqual(self.outbox.status()["problems"], [])
        self.outbox.sql(f"""INSERT INTO "Acme $1".fila_outbox (queue, payload) VALUES ('{self.queue}', 'a'), ('','')""")
        self.outbox.relay().wait_for("relaying")
        self.assertRegex("|".join(self.outbox.status()["problems"]), r"^the schema Acme \$1 has its own [^|]*$")
        self.outbox.relay("--schema", "Acme $1")
        self.assertEqual(self.outbox.take(self.queue, 1), ["a"])
        wait_until("the bad row is refused", lambda: self.outbox.status("--schema", "Acme $1")["refused"] == 1)
        self.assertEqual(self.outbox.status()["problems"], [])


class Servers(Case):
    def test_an_idle_relay_leaves_a_server_that_becomes_read_only(self) -> None:
        servers = [self.enterContext(Postgres()) for _ in range(2)]
        first, second = (self.enterContext(Outbox(server, NODE, shared=True)) for server in servers)
        url = f"postgres://postgres@127.0.0.1:{servers[0].port},127.0.0.1:{servers[1].port}/postgres"
        first.relay(url=url).wait_for("relaying")
        servers[0].psql("ALTER SYSTEM SET default_transaction_read_only = on; SELECT pg_reload_conf()")
        second.add(self.queue, "moved")
        self.assertEqual(second.take(self.queue, 1), ["moved"])
        self.assertRegex("|".join(first.status()["problems"]), "^this server is a standby or read-only")
        self.assertEqual(NODE.json("outbox", "status", url)[0]["problems"], [])


class Tools(Case):
    def setUp(self) -> None:
        super().setUp()
        self.outbox.sql("DROP TABLE fila_outbox")
        self.folder = NODE.folder / self.queue
        self.folder.mkdir()
        (self.folder / "outbox.sql").write_text(output_of(FILA, "outbox", "schema"))

    def check(self, outbox: Outbox) -> None:
        outbox.add(self.queue, "hello")
        outbox.relay()
        self.assertEqual((outbox.take(self.queue, 1), outbox.status()["problems"]), (["hello"], []))
        self.assertEqual(outbox.sql("SELECT count(*) FROM pg_indexes WHERE tablename = 'fila_outbox'"), [(4,)])

    def python(self, program: str) -> str:
        (self.folder / "program.py").write_text(program)
        return str(output_of(sys.executable, "program.py", cwd=self.folder, env=NODE.environment))

    def test_rails_loads_its_dump(self) -> None:
        copy = self.enterContext(Outbox(POSTGRES, NODE))
        copy.sql("DROP TABLE fila_outbox")
        (self.folder / "program.rb").write_text(f"""
            require "active_record"
            require "stringio"
            ActiveRecord::Base.establish_connection("{self.outbox.url}")
            Class.new(ActiveRecord::Migration[6.1]) {{ {from_guide("ruby", "outbox.sql")} }}.migrate(:up)
            source = ActiveRecord.version.to_s >= "7.2" ? :connection_pool : :connection
            dump = ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.send(source), StringIO.new)
            ActiveRecord::Base.establish_connection("{copy.url}")
            eval(dump.string)""")
        output_of(need("ruby"), "-W0", str(self.folder / "program.rb"), env=NODE.environment)
        self.check(copy)

    def test_alembic_leaves_the_table_alone(self) -> None:
        changes = self.python(f"""
import sqlalchemy
from pathlib import Path
from alembic import autogenerate, migration, operations
{from_guide("py", "include_name")}
with sqlalchemy.create_engine("{self.outbox.url.replace("postgres:", "postgresql+psycopg2:")}").begin() as connection:
    op = operations.Operations(migration.MigrationContext.configure(connection))
{textwrap.indent(from_guide("py", "op.execute"), "    ")}
    for options in dict(), dict(include_name=include_name):
        context = migration.MigrationContext.configure(connection, opts=options)
        print([change[0] for change in autogenerate.compare_metadata(context, sqlalchemy.MetaData())][-1:])""")
        self.assertEqual(changes.split(), ["['remove_table']", "[]"])
        self.check(self.outbox)

    def test_django_migrates_and_finds_no_change(self) -> None:
        migrations = self.folder / "shop/migrations"
        migrations.mkdir(parents=True)
        (self.folder / "outbox.sql").rename(migrations / "outbox.sql")
        (migrations / "__init__.py").touch()
        (migrations / "0001_outbox.py").write_text(
            "from pathlib import Path\nfrom django.db import migrations\nclass Migration(migrations.Migration):\n"
            f"    {from_guide('py', 'RunSQL')}")
        self.assertIn("No changes detected", self.python(f"""
import django, django.conf, django.core.management
django.conf.settings.configure(INSTALLED_APPS=["shop"], DATABASES=dict(default=dict(
    ENGINE="django.db.backends.postgresql", HOST="127.0.0.1", PORT={POSTGRES.port},
    USER="postgres", NAME="{self.queue}")))
django.setup()
for command in "migrate", "makemigrations":
    django.core.management.call_command(command)"""))
        self.check(self.outbox)


if __name__ == "__main__":
    main(jobs=4)

#!/usr/bin/python3
"""Sets that are opened, filled and closed by rows of the outbox (docs/guide/outbox.md)."""

import itertools
import json
import re
import sys
from typing import Any

sys.path.append(f"{sys.path[0]}/../..")

from harness import main, wait_until
from harness.cluster import Cluster, caller
from relays import NODE, POSTGRES, Case, Outbox, numbers, start_servers

Row = tuple[str, str, object]


def setUpModule() -> None:
    start_servers()


class SetCase(Case):
    def setUp(self) -> None:
        super().setUp()
        self.name, self.done = self.queue, f"z-{self.queue}"

    def opens(self, payload: str = "follow-up", **options: object) -> Row:
        return self.done, payload, {"open_set": self.name, **options}

    def member(self, payload: str = "", **options: object) -> Row:
        return self.queue, payload, {"set": self.name, **options}

    def closes(self) -> Row:
        return self.done, "", {"close_set": self.name}

    def commit(self, *rows: Row) -> None:
        self.outbox.sql("INSERT INTO fila_outbox (queue, payload, options) SELECT cells->>0, cells->>1, cells->2 "
                        "FROM jsonb_array_elements(%s) AS cells", json.dumps(rows))

    def state(self, name: str = "") -> tuple[str, int]:
        found: Any = NODE.call(f"sets/{name or self.name}")["set"]
        return found["state"].removeprefix("SET_STATE_").lower(), int(found["pending"])

    def passes(self, queue: str) -> None:
        self.outbox.add(queue, "passes")
        self.assertEqual(self.outbox.take(queue, 1), ["passes"])


class Order(SetCase):
    def test_one_transaction_opens_fills_and_closes(self) -> None:
        self.commit(self.opens(priority=3, abandon_after="1 day", require_success=True), self.member("0"),
                    (self.queue, "1", None), self.member("2"), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 2), []))
        found = NODE.call(f"sets/{self.name}")["set"]
        self.assertEqual((found["require_success"], found["from_outbox"]), (True, True))
        self.assertEqual(self.outbox.take(self.queue, 3), numbers(3))
        self.assertEqual(self.outbox.take(self.done, 1), ["follow-up"])

    def test_opens_of_nested_sets_leave_a_paused_queue_first(self) -> None:
        NODE.fila("queue", "create", self.done)
        NODE.fila("queue", "pause", self.done, "--enqueues")
        self.outbox.fill(1500, f"'{self.done}'")
        inner, other = f"{self.name}-inner", f"a-{self.queue}"
        self.commit(self.opens(), (self.done, "inner", {"open_set": inner, "set": self.name}),
                    (self.queue, "", {"set": inner}), (other, "", {"close_set": inner}),
                    (other, "", {"close_set": self.name}))
        self.outbox.relay()
        self.outbox.drain(left=1500)
        self.assertEqual((self.state(), self.state(inner), self.outbox.errors()), (("closed", 1), ("closed", 1), []))

    def test_a_close_waits_for_held_and_locked_members_and_holds_up_nothing(self) -> None:
        NODE.fila("queue", "create", self.queue, "--max-tasks", "1")
        self.commit(self.opens(), (f"a-{self.queue}", "locked", {"set": self.name}), self.member("0"),
                    self.member("1"), self.closes())
        editor = self.outbox.transaction()
        editor.execute("SELECT FROM fila_outbox WHERE payload = 'locked' FOR UPDATE")
        self.outbox.relay()
        self.outbox.drain(left=3)
        self.passes(self.done)
        self.assertEqual(self.outbox.take(self.queue, 2), numbers(2))
        wait_until("it waits for the locked row", lambda: self.outbox.waits_for(self.done).endswith("for row 2"))
        self.assertEqual(self.state(), ("open", 0))
        editor.connection.rollback()
        self.outbox.drain()
        self.assertEqual(self.state(), ("closed", 1))

    def test_members_wait_for_a_locked_open_in_their_order(self) -> None:
        self.commit(self.opens(), *(self.member(number) for number in numbers(1500)), self.closes())
        editor = self.outbox.transaction()
        editor.execute("SELECT FROM fila_outbox WHERE id = 1 FOR UPDATE")
        self.outbox.relay()
        self.passes(self.queue)
        self.passes(self.done)
        editor.connection.rollback()
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.take(self.queue, 1500)), (("closed", 1500), numbers(1500)))

    def test_no_order_of_one_transaction_loses_a_member(self) -> None:
        names = []
        for order in itertools.permutations(range(5)):
            names.append(name := f"{self.name}-{''.join(map(str, order))}")
            rows = [self.opens(open_set=name), self.opens(open_set=f"{name}-inner", set=name),
                    self.member(set=f"{name}-inner"), (self.done, "", {"close_set": f"{name}-inner"}),
                    (self.done, "", {"close_set": name})]
            self.commit(*(rows[i] for i in order))
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.errors(), [])
        self.assertEqual({self.state(name + end) for name in names for end in ("", "-inner")}, {("closed", 1)})

    def test_many_members_before_their_open_keep_their_order(self) -> None:
        self.commit(*(self.member(number) for number in numbers(2500)), self.opens(), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 2500), []))
        self.assertEqual(self.outbox.take(self.queue, 2500), numbers(2500))

    def test_a_second_batch_in_the_table_holds_the_first_close(self) -> None:
        NODE.fila("queue", "create", self.queue)
        NODE.fila("queue", "pause", self.queue, "--enqueues")
        self.commit(self.opens(), self.closes(), self.opens(), self.member(), self.closes())
        self.outbox.relay()
        self.outbox.drain(left=3)
        self.passes(self.done)
        self.assertEqual(self.state(), ("open", 0))
        NODE.fila("queue", "resume", self.queue)
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 1), []))

    def test_rows_that_are_sent_again_are_harmless(self) -> None:
        self.commit(self.opens(), self.closes())
        self.outbox.sql("CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS "
                        "'BEGIN RAISE serialization_failure; END'")
        for row in 1, 2:
            self.outbox.sql(f"CREATE TRIGGER fail BEFORE DELETE ON fila_outbox FOR EACH ROW WHEN (old.id = {row}) "
                            "EXECUTE FUNCTION fail()")
            relay = self.outbox.relay()
            relay.wait_for("serialization_failure")
            relay.kill()
            self.outbox.sql("DROP TRIGGER fail ON fila_outbox")
        self.assertEqual((self.state(), self.outbox.waiting()), (("finished", 0), 1))
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.outbox.errors(), self.outbox.added(self.done)), ([], 1))


class Refusals(SetCase):
    def test_a_refused_member_holds_the_close_until_it_is_mended(self) -> None:
        self.commit(self.opens(), self.member(priority=10), self.member(), self.closes())
        self.outbox.relay()
        wait_until("the status says why", lambda: self.outbox.status()["problems"] == [
            f"row 4 can't close the set {self.name}: its set waits for row 2 (refused): mend or delete that row"])
        self.passes(self.done)
        self.assertEqual(self.state(), ("open", 1))
        self.outbox.sql("UPDATE fila_outbox SET options = options - 'priority', error = NULL WHERE id = 2")
        self.outbox.drain()
        self.assertEqual(self.state(), ("closed", 2))

    def test_a_row_that_came_too_late_does_not_hold_the_next_set(self) -> None:
        self.commit(self.opens(), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.commit(self.member())
        self.outbox.drain()
        NODE.fila("set", "delete", self.name)
        self.commit(self.opens(), self.member(), self.closes())
        self.outbox.drain()
        self.assertEqual(self.state(), ("closed", 1))
        self.assertRegex("|".join(self.outbox.errors()), r"^its set had finished: [^|]*\(SET_NOT_OPEN\)$")

    def test_a_row_that_came_before_its_open_holds_the_close_until_it_is_mended(self) -> None:
        self.commit(self.member("early"))
        self.outbox.relay()
        self.outbox.drain()
        self.commit(self.opens(), self.member(), self.closes())
        wait_until("it holds the close", lambda: "row 1 (refused)" in "".join(self.outbox.status()["problems"]))
        self.assertEqual(self.state()[0], "open")
        self.outbox.sql("UPDATE fila_outbox SET error = NULL")
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 2), []))

    def test_a_member_that_was_refused_for_lack_of_its_open_holds_the_close(self) -> None:
        self.commit(self.opens(), self.member(), self.closes())
        self.outbox.sql("UPDATE fila_outbox SET error = 'The set does not exist. (SET_NOT_OPEN)' WHERE id = 2")
        self.outbox.relay()
        wait_until("it holds the close", lambda: "row 2 (refused)" in self.outbox.waits_for(self.done))
        self.assertEqual(self.state(), ("open", 0))

    def test_a_member_before_a_refused_open_holds_the_mended_set(self) -> None:
        self.commit(self.member(), self.opens(prio=1), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual(self.outbox.errors()[::2], ["its set was not opened: see row 2"] * 2)
        self.outbox.sql("UPDATE fila_outbox SET options = options - 'prio', error = NULL WHERE id > 1")
        wait_until("it holds the close", lambda: "row 1 (refused)" in self.outbox.waits_for(self.done))

    def test_a_refused_second_batch_does_not_hold_the_first(self) -> None:
        self.commit(self.opens(), self.member(), self.closes(), self.opens("other"), self.member(), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.state(), len(self.outbox.errors())), (("closed", 1), 3))

    def test_a_batch_with_the_name_of_a_finished_set_stays_whole(self) -> None:
        self.commit(self.opens(), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.commit(self.opens(), self.member(), self.closes())
        self.outbox.drain()
        self.assertIn("(SET_FINISHED)", self.outbox.errors()[0])
        self.assertEqual(self.outbox.errors()[1:], ["its set was not opened: see row 3"] * 2)
        NODE.fila("set", "delete", self.name)
        self.outbox.sql("UPDATE fila_outbox SET error = NULL")
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 1), []))

    def test_a_repeated_open_does_not_bring_back_a_set_that_has_lost_its_members(self) -> None:
        self.commit(self.opens(), self.member("first"))
        self.outbox.relay()
        self.outbox.drain()
        self.assertIn("later rows in the outbox are refused", NODE.run("set", "delete", self.name).stderr)
        self.commit(self.opens(), self.member("second"), self.closes())
        self.outbox.drain()
        self.assertIn(f"`fila set delete --force {self.name}`", self.outbox.errors()[0])
        self.assertEqual(self.outbox.errors()[1:], ["its set was not opened: see row 3"] * 2)
        self.assertNotIn(self.name, NODE.fila("set", "list"))
        NODE.fila("set", "delete", "--force", self.name)
        self.outbox.sql("UPDATE fila_outbox SET error = NULL")
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 1), []))

    def test_a_refused_open_without_a_close_spoils_one_batch_and_leaves_no_empty_set(self) -> None:
        self.commit(self.opens(priority=10))
        self.outbox.relay()
        self.outbox.drain()
        self.commit(self.opens(), self.member(), self.closes())
        self.outbox.drain()
        self.assertEqual(self.outbox.errors()[1:], [f"its set was not opened: see row {row}" for row in (1, 2, 2)])
        self.commit(self.opens(priority=1), self.member(), self.closes())
        self.outbox.drain()
        self.assertEqual((self.state(), len(self.outbox.errors())), (("closed", 1), 4))

    def test_the_rows_of_a_refused_open_leave_the_other_set_alone(self) -> None:
        NODE.fila("set", "open", self.name, "--queue", "other")
        self.commit(self.opens(), self.member(), self.opens(open_set=f"{self.name}-inner", set=self.name),
                    self.member(set=f"{self.name}-inner"), self.closes())
        self.outbox.relay()
        self.outbox.drain()
        self.assertIn("SET_DIFFERS", self.outbox.errors()[0])
        self.assertEqual(self.outbox.errors()[1:], [f"its set was not opened: see row {row}" for row in (1, 1, 3, 1)])
        self.assertEqual(self.state(), ("open", 0))
        NODE.fila("set", "delete", self.name)
        self.commit(self.opens(), self.member(), self.closes())
        self.outbox.drain()
        self.assertEqual((self.state(), len(self.outbox.errors())), (("closed", 1), 5))

    def test_invalid_opens_and_closes_are_refused(self) -> None:
        self.commit(self.opens(prio=1), self.member(), (self.done, "", {"open_set": "No Name"}),
                    (self.done, "", {"close_set": None}), (self.done, "", {"close_set": "a", "set": "b"}),
                    self.opens(open_set=None, priority=1), (self.done, "", {"close_set": "unknown"}))
        self.outbox.relay()
        self.outbox.drain()
        for error, expected in zip(self.outbox.errors(), ['"prio" is no field', "see row 1", "open_set must be",
                                                          "close_set must be", "no other options", "open_set must be",
                                                          "SET_NOT_FOUND"], strict=True):
            self.assertIn(expected, error)

    def test_late_rows_among_good_ones_cost_few_calls(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,)))
        outbox = self.enterContext(Outbox(POSTGRES, cluster))
        outbox.fill(2000, "'q'", "i / 2", "CASE WHEN i % 2 = 0 THEN jsonb_build_object('set', 'gone' || i % 10) END")
        outbox.relay()
        outbox.drain()
        self.assertEqual((outbox.take("q", 1000), len(outbox.errors())), (numbers(1000), 1000))
        refusals = re.findall(r"^fila_rejections_total{.*} (\d+)$", cluster.get(1, "/metrics"), re.M)
        self.assertLess(sum(map(int, refusals)), 30)

    def test_a_set_that_fila_does_not_take_yet_waits(self) -> None:
        cluster = Cluster(ids=(1,)).guard("boss", caller("boss", "boss", admin=["*"], enqueue=["*"], dequeue=["*"]),
                                          caller("relay", "relay", enqueue=[self.queue]))
        self.outbox = self.enterContext(Outbox(POSTGRES, self.enterContext(cluster)))
        (cluster.folder / "relay").write_text("relay")
        self.commit(self.opens(), self.member("member"), self.closes())
        relay = self.outbox.relay("--token-file", str(cluster.folder / "relay"))
        wait_until("the status says why", lambda: "PERMISSION_DENIED" in self.outbox.waits_for(self.done))
        self.passes(self.queue)
        relay.stop()
        self.outbox.relay()
        self.assertEqual(self.outbox.take(self.queue, 1) + self.outbox.take(self.done, 1), ["member", "follow-up"])


class Sizes(SetCase):
    def test_many_small_sets_with_two_relays(self) -> None:
        self.outbox.fill(15_000, f"CASE WHEN i % 5 IN (0, 4) THEN '{self.done}' ELSE '{self.queue}' END", "i / 5",
                         "jsonb_build_object(CASE i % 5 WHEN 0 THEN 'open_set' WHEN 4 THEN 'close_set' ELSE 'set' END,"
                         f" '{self.name}-' || i / 5)")
        for _ in range(2):
            self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.outbox.errors(), self.outbox.added(self.queue)), ([], 9000))
        self.assertEqual([self.state(f"{self.name}-{number}") for number in (0, 1500, 2999)], [("closed", 3)] * 3)
        self.outbox.take(self.queue, 9000)
        self.assertCountEqual(self.outbox.take(self.done, 3000), numbers(3000))

    def test_a_large_set_survives_kills_of_the_relay(self) -> None:
        self.commit(self.opens())
        self.outbox.fill(30_000, f"'{self.queue}-' || i % 3", "i", f"jsonb_build_object('set', '{self.name}')")
        self.commit(self.closes())
        for left in (25_000, 15_000, 5_000):
            relay = self.outbox.relay()
            wait_until("it has gone on", lambda: self.outbox.waiting() < left)
            relay.kill()
        self.outbox.relay()
        self.outbox.drain()
        self.assertEqual((self.state(), self.outbox.errors()), (("closed", 30_000), []))


if __name__ == "__main__":
    main(jobs=4)

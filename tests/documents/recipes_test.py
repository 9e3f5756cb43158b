#!/usr/bin/python3
"""Tries the code of docs/guide/recipes.md with crashes and bad input. transcript_test.py runs its commands."""

import contextlib
import itertools
import re
import signal
import sqlite3
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, main, wait_until
from harness.cluster import Cluster

import fila

# Each SQL statement is a step. The program dies before the one whose number or first word is its argument.
PRELUDE = """
import itertools, os, signal, sys
import database, fila, outbox, points

def step(statement, numbers=itertools.count(1)):
    if sys.argv[1] in (str(next(numbers)), statement.split()[0]):
        os.kill(os.getpid(), signal.SIGKILL)

def traced(connect=database.connect):
    db = connect()
    db.set_trace_callback(step)
    return db

database.connect, client = traced, fila.Client()
"""
ORDER = "outbox.place_order(database.connect(), 'ana', 70)\n"
RELAY = "outbox.relay(database.connect(), client, 'points')\n"
WORK_ONCE = """
@fila.worker("points")
def once(task):
    points.credit(task)
    step("ack")
    client.stop()

client.run(once)
"""
BATCHES = """
import os, sys, fila, visits
from batches import Batches

def store(tasks):
    os.write(1, b"%d\\n" % len(tasks))  # in one piece, because two batches can run at once
    if any(task.payload == b"/flaky" and task.attempt == 1 for task in tasks):
        raise OSError("the database is down")
    return visits.store(tasks)

fila.Client().run(fila.worker("visits", concurrency=200)(Batches(store, 100, float(sys.argv[1])).add))
"""


class Case(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster((1,), environment={"PYTHONPATH": str(TOP / "client/python")}))
        page = (TOP / "docs/guide/recipes.md").read_text()
        for name, code in re.findall(r"^```python\n# (\w+\.py)\n(.*?)^```", page, re.M | re.S):
            (self.cluster.folder / name).write_text(code)
        self.cluster.shell(f"{sys.executable} database.py && fila queue create points")

    def is_killed(self, code, before):
        done = subprocess.run([sys.executable, "-c", PRELUDE + code, str(before)], cwd=self.cluster.folder, text=True,
                              env=self.cluster.environment, capture_output=True, timeout=PATIENCE_SECONDS, check=False)
        self.assertIn(done.returncode, (0, -signal.SIGKILL), done.stderr)
        return done.returncode != 0

    def finish(self, code):
        self.assertFalse(self.is_killed(code, before="nothing"))

    def rows(self, table):
        with contextlib.closing(sqlite3.connect(self.cluster.folder / "shop.db")) as db:
            return db.execute(f"SELECT * FROM {table}").fetchall()

    def counts(self):
        """Orders, rows in the outbox, and tasks ever added."""
        return len(self.rows("orders")), len(self.rows("outbox")), int(self.cluster.call("queues/points")["added"])

    def start(self, *arguments):
        process = self.enterContext(subprocess.Popen([sys.executable, *arguments], cwd=self.cluster.folder, text=True,
                                                     env=self.cluster.environment, stdout=subprocess.PIPE,
                                                     stderr=subprocess.STDOUT))
        self.addCleanup(process.kill)
        return process


class Recipes(Case):
    def test_each_order_gets_one_task_wherever_the_producer_dies(self):
        left_by_crashes, orders = set(), 0
        for step in itertools.count(1):
            if not self.is_killed(ORDER + RELAY, before=step):
                break
            stored, waiting, added = self.counts()
            left_by_crashes.add((stored - orders, waiting, added - orders))
            orders = stored
            if waiting:
                self.finish(RELAY)
            self.assertEqual(self.counts(), (orders, 0, orders), f"killed before step {step}")
        self.assertEqual(left_by_crashes, {(0, 0, 0), (1, 1, 0), (1, 1, 1)})  # the rows of the page's table

    def test_an_order_keeps_its_task_if_the_enqueue_fails(self):
        self.cluster.fila("queue", "pause", "points", "--enqueues")
        self.finish(f"{ORDER}try: {RELAY}except fila.Refused: pass")
        self.assertEqual(self.counts(), (1, 1, 0))

    def test_points_are_credited_once_wherever_the_worker_dies(self):
        self.cluster.fila("enqueue", "--queue", "points", "--task-id", "a", '{"customer": "ana", "amount": 7}')
        left_by_crashes = set()
        for step in itertools.count(1):
            if not self.is_killed(WORK_ONCE, before=step):
                break
            left_by_crashes.add(len(self.rows("points")))
            self.cluster.run("task", "release", "--queue", "points", "a")  # faster than waiting for the lease
        self.assertEqual(left_by_crashes, {0, 1})
        self.assertEqual(self.rows("points"), [("ana", 7)])

    def test_a_relay_that_returns_after_the_dedup_window_repeats_the_task_but_not_the_points(self):
        self.cluster.fila("queue", "update", "points", "--dedup-window", "1s")
        self.assertTrue(self.is_killed(ORDER + RELAY, before="DELETE"))
        task_id, = self.cluster.task_ids("points")
        self.finish(WORK_ONCE)
        wait_until("the id is free", lambda: self.cluster.run("task", "get", "--queue=points", task_id).returncode == 3)
        self.finish(RELAY + WORK_ONCE)
        self.assertEqual(self.counts(), (1, 0, 2))
        self.assertEqual(self.rows("points"), [("ana", 7)])


class Relay(Case):
    def write(self, rows):
        with contextlib.closing(sqlite3.connect(self.cluster.folder / "shop.db")) as db, db:
            db.executemany("INSERT INTO outbox (queue, task_id, payload) VALUES ('points', ?, ?)", rows)

    def take(self):
        """The ids of the ready tasks, in the order of delivery."""
        ids = []
        self.cluster.run_tasks(fila.worker("points")(lambda task: ids.append(task.id)))
        return ids

    def check_calls(self, payload, sizes):
        self.write((f"t{number}", payload) for number in range(sum(sizes)))
        self.finish("calls, send = [], client.enqueue_across\n"
                    "client.enqueue_across = lambda tasks, **how: calls.append(len(tasks)) or send(tasks, **how)\n"
                    f"{RELAY * len(sizes)}assert calls == {sizes}, calls")
        self.assertEqual(self.counts(), (0, 0, sum(sizes)))

    def test_moves_many_rows_in_one_call(self):
        self.check_calls("x", [500, 100])

    def test_moves_large_rows_in_smaller_batches(self):
        self.check_calls("é" * 5_000, [300, 200])

    def test_a_row_that_is_larger_than_its_queue_holds_up_nothing(self):
        self.cluster.fila("queue", "update", "points", "--max-bytes", "1KiB")
        self.write([("a", "1"), ("large", "x" * 5000), ("b", "2")])
        self.finish("client = fila.Client(timeout=2)\n" + RELAY)
        self.assertEqual(self.take(), ["a", "b"])
        large, = self.rows("outbox")
        self.assertIn("max_bytes", large[-1])

    def test_bad_rows_stay_with_their_errors_and_hold_up_nothing(self):
        self.write([("large", "x" * (2 << 20)), ("a", "1"), ("bad\nid", "2"), ("a", "other"), ("a", "1"), ("b", "3")])
        self.finish(RELAY)
        self.write([("c", "4")])
        self.finish(f"assert 1 == {RELAY}")
        self.assertEqual(self.take(), ["a", "b", "c"])
        large, bad_id, conflict = self.rows("outbox")
        self.assertIn("payload", large[-1])
        self.assertIn("control characters", bad_id[-1])
        self.assertIn("payload", conflict[-1])

    def test_small_rows_do_not_overtake_a_large_one_that_waits_for_room(self):
        self.cluster.fila("queue", "update", "points", "--max-bytes", "100KiB")
        sizes = {"first": 60_000, "large": 60_000, "small": 1, "last": 1}
        self.write((name, "x" * size) for name, size in sizes.items())
        said = self.start("outbox.py", "points").stdout
        wait_until("the relay gives up on the full queue", lambda: re.match("gave up.*full", said.readline()))
        self.assertEqual([(row[2], row[-1]) for row in self.rows("outbox")], [(name, None) for name in list(sizes)[1:]])
        taken = []
        wait_until("all are delivered", lambda: taken.extend(self.take()) or len(taken) == len(sizes))
        self.assertEqual(taken, list(sizes))


class Batches(Case):
    def handle(self, payloads, seconds):
        """Returns the sizes of the batches, and the queue at the end."""
        self.cluster.client.enqueue_many("visits", payloads)
        worker = self.start("-c", BATCHES, str(seconds))

        def when_idle():
            queue = self.cluster.client.get_queue("visits")
            return not queue.ready + queue.leased + queue.delayed and queue

        queue = wait_until("all tasks have ended", when_idle)
        worker.terminate()
        return list(map(int, re.findall(r"^\d+$", worker.stdout.read(), re.M))), queue

    def test_fill_up_and_reject_one_task_alone(self):
        sizes, queue = self.handle([f"/{number}" if number != 150 else "bad" for number in range(500)], seconds=3600)
        self.assertEqual((sizes, queue.dead, len(self.rows("visits"))), ([100] * 5, 1, 499))

    def test_a_lone_task_runs_and_is_retried_if_its_batch_fails(self):
        sizes, queue = self.handle(["/flaky"], seconds=0.1)
        self.assertEqual((sizes, queue.dead, [page for _, page in self.rows("visits")]), ([1, 1], 0, ["/flaky"]))


if __name__ == "__main__":
    main(jobs=4)

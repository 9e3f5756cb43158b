#!/usr/bin/python3
"""Kills the code of docs/guide/recipes.md at every step, on a real node. transcript_test.py runs its commands."""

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


class Recipes(unittest.TestCase):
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


if __name__ == "__main__":
    main(jobs=4)

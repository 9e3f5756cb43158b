#!/usr/bin/python3
"""Real Celery workers with the settings and expectations that people bring from other brokers. Needs a build.

Without arguments, all tests run except those of Slow.
"""

import signal
import sys
import unittest
from typing import Any

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main
from harness.cluster import Cluster, caller

from celery_stage import Shop
from kombu.exceptions import OperationalError

import fila
from fila._celery.broker import queue_name
from fila.v1 import admin_pb2, queue_pb2

CLUSTER = Cluster((1,)).guard("all", caller("all", "all", enqueue=["*"], dequeue=["*"], admin=["*"]),
                              caller("worker", "worker", enqueue=["*"], dequeue=["*"]),
                              caller("unprefixed", "unprefixed", enqueue=["shop-*"], dequeue=["shop-*"]),
                              caller("staging", "staging", enqueue=["staging-*"], dequeue=["staging-*"]))
CLIENT = fila.Client(CLUSTER.servers, timeout=PATIENCE_SECONDS, token_file=CLUSTER.folder / "token")
ALONE = ("--concurrency=1", "--without-mingle", "--without-gossip")


def setUpModule() -> None:
    unittest.enterModuleContext(CLUSTER)


class Case(unittest.TestCase):
    def shop(self, token: str = "all", servers: str = CLUSTER.servers, client: fila.Client = CLIENT,
             **options: object) -> Any:
        shop = Shop(f"fila://:{token}@{servers}", client, worker_proc_alive_timeout=PATIENCE_SECONDS,
                    worker_lost_wait=0.1, broker_connection_timeout=PATIENCE_SECONDS,
                    broker_transport_options={"timeout": PATIENCE_SECONDS, **options})
        self.addCleanup(shop.close)
        return shop

    def limit_attempts(self, shop: Any, attempts: int) -> None:
        shop.client.call(admin_pb2.CreateQueueRequest(queue=queue_name(shop.queue),
                                                      settings={"max_attempts": attempts}))

    def check_cold_shutdown(self, pool: str) -> list[bool]:
        """Returns `redelivered` for a task that ran, and for one that waited."""
        shop = self.shop()
        for key in "running", "waiting":
            shop.send("gated", key)
        worker = shop.worker(*ALONE, f"--pool={pool}")
        shop.until("it has both", lambda: shop.notes("running") and shop.log().count("] received") == 2)
        worker.send_signal(signal.SIGQUIT)
        shop.until("both are back", lambda: shop.stats().ready == 2)
        with shop.app.connection_for_read() as connection:
            return [connection.default_channel.basic_get(shop.queue).delivery_info["redelivered"] for _ in range(2)]


class Prefixes(Case):
    def check_apart(self, token: str, warning: str) -> None:
        staging = self.shop(token, global_keyprefix="staging:", visibility_timeout=60)
        self.shop().send("record", "production", queue=staging.queue)
        staging.worker(*ALONE)
        staging.send("spawn", "staging", 1)
        staging.wait_for("staging", 2)
        staging.until("it warns", lambda: warning.format(queue_name(staging.queue)) in staging.log())
        task, = CLIENT.call(queue_pb2.DequeueRequest(queue=queue_name(staging.queue), wait={"seconds": 30})).tasks
        self.assertEqual((task.attempt, staging.notes("production")), (1, []))
        self.assertEqual(staging.log().count("has no effect"), 1, staging.log())
        self.assertNotIn("its own bindings", staging.log())

    def test_keep_deployments_apart_and_show_what_is_left_to_a_worker_that_cannot_count(self) -> None:
        self.check_apart("worker", "queue {} still holds tasks (at least 1)")

    def test_say_when_they_cannot_see_what_is_left(self) -> None:
        self.check_apart("staging", "no permission to see whether queue {}")

    def test_are_named_when_the_permissions_do_not_cover_them(self) -> None:
        shop = self.shop("unprefixed", queue_name_prefix="prod-")
        hint = "has the prefix 'prod-' from global_keyprefix or queue_name_prefix: grant the permission"
        with self.assertRaisesRegex(OperationalError, hint):
            shop.send("record", "denied")
        shop.worker(*ALONE, "--pool=solo")
        shop.until("the worker explains it", lambda: hint in shop.log())


class Requeues(Case):
    def test_end_for_a_task_that_kills_its_process_also_across_a_failover(self) -> None:
        cluster = self.enterContext(Cluster(handover_seconds=None))
        shop = self.shop(servers=cluster.servers, client=cluster.client)
        self.limit_attempts(shop, 3)
        shop.send("kill_own_process", "poison")
        shop.worker(*ALONE)
        shop.wait_for("poison")
        cluster.kill(shop.until("a node leads", cluster.leader))
        shop.until("it is dead", lambda: shop.stats().dead)
        self.assertEqual((shop.stats().dead, len(shop.notes())), (1, 3))

    def test_after_a_cold_shutdown_mark_only_the_task_that_ran(self) -> None:
        self.assertEqual(self.check_cold_shutdown("prefork"), [True, False])


class Windows(Case):
    def test_gets_an_error_that_says_so(self) -> None:
        shop = self.shop()
        (shop.folder / "windows.py").write_text(
            "import sys, types, fila._base._child\nfila._base._child.sys = types.SimpleNamespace(platform='win32')")
        shop.worker(*ALONE, "--pool=solo", "--include=windows").wait(PATIENCE_SECONDS)
        self.assertIn("on Windows, Fila can't run a Celery worker", shop.log())


class Slow(Case):
    def test_a_cold_shutdown_marks_the_task_of_a_thread(self) -> None:
        self.assertTrue(self.check_cold_shutdown("threads")[0])

    def test_a_task_that_kills_whole_workers_takes_no_other_task_with_it(self) -> None:
        shop = self.shop()
        self.limit_attempts(shop, 3)
        shop.send("kill_own_process", "poison")
        for key in range(3):
            shop.send("record_late", key)
        while not shop.stats().dead or shop.stats().ready + shop.stats().leased:
            worker = shop.worker(*ALONE, "--pool=solo")
            shop.until("it has died or is done", lambda: worker.poll() or not shop.stats().ready + shop.stats().leased)
            self.assertLessEqual(len(shop.notes("poison")), 4)
        self.assertEqual((shop.stats().dead, {note["key"] for note in shop.notes()}), (1, {"poison", 0, 1, 2}))

    def test_tasks_that_come_later_to_the_queue_without_the_prefix_are_counted(self) -> None:
        staging = self.shop(queue_name_prefix="staging-")
        staging.worker(*ALONE)
        staging.send("record", "staging")
        staging.wait_for("staging")
        self.assertNotIn("still holds", staging.log())
        self.shop().send("record", "production", queue=staging.queue, countdown=3600)
        staging.until("it warns", lambda: "still holds tasks (1)" in staging.log())


if __name__ == "__main__":
    main(jobs=4, default=["Prefixes", "Requeues", "Windows"])

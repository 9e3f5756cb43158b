#!/usr/bin/python3
"""A revoked task never runs, with real workers on real nodes. Needs a build.

The workers here hear no broadcasts, unless a test says so. Upgrade builds the last release, so it runs only if it is
named.
"""

import os
import signal
import subprocess
import sys
import unittest
import uuid
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import FILAD, PATIENCE_SECONDS, TOP, main, output_of
from harness.cluster import Cluster, caller

from celery import _state, chord
from celery_stage import Shop
from kombu.exceptions import OperationalError

from fila._celery import revoke_keys
from fila.v1 import queue_pb2

TASKS = {"enqueue": ["*"], "dequeue": ["*"]}
CONTROL = {"broadcast": ["*"], "listen": ["*"]}
DAY = 86400


def guarded():
    return Cluster((1,)).guard(
        "operator", caller("operator", "operator", admin=["*"]), '[[caller]]\nname = "anonymous"\nmonitor = true\n',
        caller("deaf", "deaf", **TASKS), caller("revoker", "revoker", revoke=["*"], **TASKS),
        caller("hearing", "hearing", **TASKS, **CONTROL))


CLUSTER = guarded()


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


class Deployment(Shop):
    """Its producer may revoke but not broadcast, and its workers may only take and add tasks."""

    def __init__(self, cluster, prefix, producer="revoker", worker="deaf", timeout=PATIENCE_SECONDS, **settings):
        options = {"timeout": timeout, "global_keyprefix": prefix, "lease": 3}
        super().__init__(f"fila://{cluster.servers}", cluster.client, worker_proc_alive_timeout=PATIENCE_SECONDS,
                         broker_transport_options={**options, "token": worker}, **settings)
        self.prefix = prefix
        (self.folder / "results").mkdir()
        self.settings["result_backend"] = f"celery_results:Files+file://{self.folder}/results"
        self.app.conf.update(self.settings, broker_transport_options={**options, "token": producer})

    def stats(self, queue=None):
        return super().stats(self.prefix + self.queue)

    def await_state(self, result, state):
        self.until(f"the state is {state}", lambda: self.app.AsyncResult(result.id).state == state)

    def fill(self, pool):
        """Starts a worker that is busy, and has prefetched two tasks. Returns it and them."""
        self.send("gated", "first")
        tasks = self.send("record", "unwanted"), self.send("record", "wanted")
        worker = self.worker(f"--pool={pool}", "--concurrency=1")
        self.wait_for("first")
        self.until("it has all", lambda: self.stats().leased == 3)
        return worker, *tasks

    def check_that_only_the_wanted_runs(self, unwanted):
        self.wait_for("wanted")
        self.await_state(unwanted, "REVOKED")
        self.wait_until_empty()
        assert not self.notes("unwanted"), self.log()


class Case(unittest.TestCase):
    def deployment(self, cluster=CLUSTER, prefix=None, **options):
        shop = Deployment(cluster, f"{uuid.uuid4().hex[:8]}." if prefix is None else prefix, **options)
        self.addCleanup(shop.close)
        return shop


class Waiting(Case):
    def test_tasks_are_revoked_at_once_whatever_their_ids_and_only_in_their_prefix(self):
        shop, other = self.deployment(), self.deployment()
        ids = ["plain", "olá " * 40, "a\tb"]
        unwanted = [shop.send("record", "unwanted", task_id=each, countdown=300 * DAY) for each in ids]
        other.send("record", "wanted", task_id="plain")
        shop.app.control.revoke([*map(str, range(2500)), *ids])
        shop.send("record", "wanted")
        for each in shop, other:
            each.worker("--pool=solo")
        other.wait_for("wanted")
        for result in unwanted:
            shop.check_that_only_the_wanted_runs(result)

    def test_tasks_of_protocol_1_and_of_old_producers_too(self):
        shop = self.deployment(task_protocol=1)
        first = shop.send("record", "unwanted", countdown=DAY)
        old_producer = ("from celery_app import app; from fila._celery import revoke_keys; "
                        "revoke_keys.label = lambda *_: {}; app.conf.task_protocol = 2; "
                        "print(app.send_task('record', ['unwanted']).id)")
        second = shop.app.AsyncResult(output_of(sys.executable, "-c", old_producer, env=shop.environment()).strip())
        shop.app.control.revoke([first.id, second.id])
        shop.send("record", "wanted")
        shop.worker("--pool=solo")
        for result in first, second:
            shop.check_that_only_the_wanted_runs(result)

    def test_one_whose_id_celery_cannot_read_is_a_dead_letter(self):
        shop = self.deployment()
        shop.app.control.revoke("['x']")
        with shop.app.connection_for_write() as connection:
            connection.Producer().publish([[], {}, {}], routing_key=shop.queue, headers={"task": "record", "id": ["x"]})
        shop.send("record", "after it")
        shop.worker("--pool=solo")
        shop.wait_for("after it")
        shop.until("it is a dead letter", lambda: shop.stats().dead == 1)

    def test_a_retry_a_later_link_and_a_member_of_a_chord_too(self):
        shop = self.deployment()
        shop.worker()
        running = shop.send("retry_later", "running")
        link = (shop.app.signature("gated", ["head"]) | shop.app.signature("record", ["unwanted"], immutable=True))()
        shop.wait_for("running")
        shop.wait_for("head")
        shop.app.control.revoke([running.id, link.id])
        shop.let_end("running")
        shop.let_end("head")
        shop.send("record", "wanted")
        for result in running, link:
            shop.check_that_only_the_wanted_runs(result)
        self.assertEqual(len(shop.notes("running")), 1)

        member = shop.app.signature("record", ["unwanted"], countdown=DAY)
        member.freeze()
        whole = chord([member], shop.app.signature("record"), app=shop.app)()
        shop.app.control.revoke(member.id)
        shop.await_state(whole, "FAILURE")


class Prefetched(Case):
    def check(self, pool, **settings):
        shop = self.deployment(**settings)
        _, unwanted, _ = shop.fill(pool)
        unwanted.revoke()
        shop.let_end("first")
        shop.check_that_only_the_wanted_runs(unwanted)

    def test_in_the_prefork_pool(self):
        self.check("prefork")

    def test_inside_a_prefork_pool_that_takes_more_than_it_can_run(self):
        self.check("prefork", worker_pool_putlocks=False)

    def test_in_the_solo_pool(self):
        self.check("solo")

    def test_in_the_threads_pool(self):
        self.check("threads")

    def test_in_the_gevent_pool(self):
        self.check("gevent")

    def test_in_a_frozen_worker_whose_task_another_has_discarded(self):
        shop = self.deployment()
        _, unwanted, _ = shop.fill("prefork")
        frozen = shop.processes()
        for process in frozen:
            os.kill(process, signal.SIGSTOP)
        unwanted.revoke()
        shop.let_end("first")
        other = shop.worker("--pool=solo")
        shop.check_that_only_the_wanted_runs(unwanted)
        other.terminate()
        other.wait(PATIENCE_SECONDS)
        for process in frozen:
            os.kill(process, signal.SIGCONT)
        shop.send("record", "last")
        shop.wait_for("last")
        self.assertEqual(shop.notes("unwanted"), [])


class Outages(Case):
    def check(self, pool):
        cluster = self.enterContext(guarded())
        shop = self.deployment(cluster)
        _, unwanted, _ = shop.fill(pool)
        unwanted.revoke()
        cluster.kill(1)
        shop.let_end("first")
        shop.until("it says why it waits", lambda: "tasks wait until the cluster says" in shop.log())
        self.assertEqual(shop.notes("wanted"), [])
        hasty = self.deployment(cluster, timeout=1)
        with self.assertRaises(OperationalError):
            hasty.app.control.revoke("some id")
        cluster.start_all()
        shop.check_that_only_the_wanted_runs(unwanted)

    def test_of_the_leader_and_all_workers_change_nothing(self):
        cluster = self.enterContext(Cluster(handover_seconds=None))
        shop = self.deployment(cluster)
        _, unwanted, _ = shop.fill("solo")
        unwanted.revoke()
        cluster.kill(cluster.leader())
        shop.kill()
        shop.let_end("first")
        shop.worker("--pool=solo")
        shop.check_that_only_the_wanted_runs(unwanted)

    def test_make_the_prefork_pool_wait(self):
        self.check("prefork")

    def test_make_the_solo_pool_wait(self):
        self.check("solo")

    def test_do_not_count_against_a_time_limit_in_the_gevent_pool(self):
        cluster = self.enterContext(guarded())
        shop = self.deployment(cluster)
        shop.settings["broker_transport_options"]["lease"] = 600  # or the worker would skip the task unasked
        shop.send("gated", "first")
        limited = shop.send("gated", "limited", time_limit=1)
        shop.worker("--pool=gevent", "--concurrency=1")
        shop.wait_for("first")
        shop.until("it has both", lambda: shop.stats().leased == 2)
        cluster.kill(1)
        hasty = self.deployment(cluster, timeout=1)
        for key in "the check gets old", "first":
            shop.let_end(key)
            with self.assertRaises(OperationalError):
                hasty.app.control.revoke("some id")
        shop.until("it says why it waits", lambda: "tasks wait until the cluster says" in shop.log())
        self.assertEqual((shop.notes("limited"), limited.state), ([], "PENDING"))
        cluster.start_all()
        shop.wait_for("limited")
        shop.await_state(limited, "FAILURE")
        self.assertIn("Hard time limit (1s) exceeded", shop.log())


class Callers(Case):
    def test_without_the_permission_broadcast_and_warn_once(self):
        shop = self.deployment(producer="hearing", worker="hearing")
        shop.worker("--pool=threads")
        shop.until("it listens", lambda: shop.app.control.ping(limit=1))
        program = "from celery_app import app; app.control.revoke('a'); app.control.revoke('b')"
        done = subprocess.run([sys.executable, "-c", program], env=shop.environment(), capture_output=True, text=True)
        self.assertRegex(done.stderr, rf'\Arevoke\(\) only tells .* revoke = \["{shop.prefix}celery"\].*\n\Z')
        shop.until("it knows both", lambda: [sorted(ids) for ids in (
            shop.app.control.inspect(limit=1).revoked() or {}).values()] == [["a", "b"]])

    def test_are_told_if_they_can_not_terminate(self):
        with self.assertRaisesRegex(OperationalError, "broadcast = "):
            self.deployment().app.control.revoke("a", terminate=True)


class Ids(unittest.TestCase):
    def test_are_free_after_three_hours_but_not_for_what_had_begun_before(self):
        def is_revoked(added_at, properties):
            task = queue_pb2.LeasedTask(headers={"task": "a", "id": "b"}, enqueue_time={"seconds": added_at})
            standing = revoke_keys.Standing.of(task)
            standing.revoked_at = DAY
            standing.inherit(properties)
            return standing.is_revoked()

        first, successor = {}, {"headers": {"task": "a", "id": "b"}, "properties": {}}
        self.assertEqual([is_revoked(1, first), is_revoked(DAY + 3 * 3600, {}), is_revoked(DAY + 3 * 3600 + 1, {})],
                         [True, True, False])
        _state._task_stack.push(mock.Mock(request=mock.Mock(properties=first, called_directly=False)))
        self.addCleanup(_state._task_stack.pop)
        revoke_keys.label(successor, mock.Mock())
        self.assertTrue(is_revoked(30 * DAY, successor["properties"]))


class Upgrade(Case):
    def test_revokes_from_every_mix_with_the_last_release_hold(self):
        release = output_of(TOP / "tests/releases/build-release.sh", "last", seconds=3600).strip()
        cluster = Cluster(handover_seconds=None)
        self.addCleanup(cluster.close)
        cluster._command[0] = f"{release}/filad"
        shop = self.deployment(cluster.start_all(), producer="", worker="")
        cluster._command[0] = FILAD  # for each node that restarts
        unwanted = []
        for node in cluster.ids:
            unwanted.append(shop.send("record", "unwanted"))
            unwanted[-1].revoke()
            cluster.stop(node)
            cluster.start(node)
            cluster.wait_ready()
        shop.worker("--pool=solo")
        for task in unwanted:
            shop.await_state(task, "REVOKED")
        self.assertEqual(shop.notes("unwanted"), [])


if __name__ == "__main__":
    main(jobs=4, default=["Outages", "Waiting", "Prefetched", "Callers", "Ids"])

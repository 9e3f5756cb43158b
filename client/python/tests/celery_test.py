#!/usr/bin/python3
"""Real Celery workers on a real cluster. Needs a build.

Arguments are names of tests, such as Slow or Tasks.test_can_retry. Without one, all run except those of Slow.
"""

import hashlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import time
import unittest
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, TOP, freeze, main, output_of
from harness.cluster import Cluster, caller

import kombu
from celery_stage import HERE, Shop
from kombu.exceptions import OperationalError

import fila
from fila._celery.broker import Broker, queue_name
from fila._work._worker_info import VERSION
from fila.v1 import admin_pb2, cluster_pb2, worker_pb2

CLUSTER = Cluster(handover_seconds=None)
CLIENT = CLUSTER.client
URL = f"fila://{CLUSTER.servers}"
PATIENT = {"broker_transport_options": {"timeout": PATIENCE_SECONDS}, "worker_proc_alive_timeout": PATIENCE_SECONDS,
           "broker_connection_timeout": PATIENCE_SECONDS}
LEASE = 6
KEEPER = b"fila._celery.keeper"
SHARED = Shop(URL, CLIENT, **PATIENT)  # with a worker that runs all the time


def setUpModule():
    unittest.enterModuleContext(CLUSTER)
    unittest.addModuleCleanup(SHARED.close)
    SHARED.worker(queues=["videos", "foreign"])


class Case(unittest.TestCase):
    def shop(self, url=URL, client=CLIENT, **settings):
        shop = Shop(url, client, **{**PATIENT, **settings})
        self.addCleanup(shop.close)
        return shop

    def own_cluster(self):
        return self.enterContext(Cluster(handover_seconds=None))

    def assert_stops(self, shop, worker):
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 0, shop.log())
        shop.until("its keeper has ended", lambda: not shop.processes())
        self.assertNotIn("Traceback", shop.log())

    def check_warm_shutdown(self, *arguments):
        """A task outlasts its lease while the worker stops. The countdown shows when it has."""
        shop = self.shop(f"{URL}?lease={LEASE}")
        worker = shop.worker("--concurrency=1", *arguments)
        shop.send("gated", "long")
        shop.wait_for("long")
        worker.terminate()
        shop.until("the worker stops", lambda: "Warm shutdown" in shop.log())
        shop.send("record", "clock", countdown=LEASE + 1, queue=f"clock of {shop.queue}")
        shop.until("a lease has passed", lambda: shop.stats(f"clock of {shop.queue}").ready)
        self.assertEqual((shop.stats().leased, shop.stats().ready), (1, 0))
        shop.let_end("long")
        self.assert_stops(shop, worker)
        self.assertEqual([note["key"] for note in shop.notes()], ["long", "long ended"])
        self.assertEqual((shop.stats().leased, shop.stats().ready), (0, 0))

    def check_replaced_children(self, *arguments):
        shop = self.shop()
        worker = shop.worker("--max-tasks-per-child=1", *arguments)
        shop.until("the worker is ready", lambda: " ready." in shop.log())
        shop.send("spawn", "generation", 3)
        self.assertEqual(len({note["pid"] for note in shop.wait_for("generation", 4)}), 4)
        threads = [(thread / "comm").read_text() for thread in pathlib.Path(f"/proc/{worker.pid}/task").iterdir()]
        self.assertNotIn("grpc", "".join(threads), "gRPC can hang a process that forks")
        shop.wait_until_empty()

    def check_loss_of_the_leader(self, number):
        cluster = self.own_cluster()
        client = cluster.client
        shop = self.shop(f"fila://{cluster.servers}", client)
        shop.worker()
        shop.send("gated", "across")
        shop.wait_for("across")
        for key in range(100):
            if key == 50:
                leader = shop.until("a node leads",
                                    lambda: client.call(cluster_pb2.GetClusterStatusRequest()).leader_id)
                cluster.kill(leader, number)
                if number == signal.SIGSTOP:
                    self.addCleanup(cluster.kill, leader)
            shop.send("record_late", key)
        shop.let_end("across")
        shop.wait_until_empty()
        self.assertCountEqual([note["key"] for note in shop.notes()], ["across", "across ended", *range(100)])


class Workers(Case):
    def test_run_long_tasks_and_countdowns_once(self):
        shop = self.shop(f"{URL}?lease={LEASE}")
        shop.worker()
        shop.send("gated", "long")
        shop.wait_for("long")
        began = time.time()
        shop.send("record", "later", countdown=LEASE + 1)
        shop.send("record", "next year", countdown=400 * 24 * 3600)
        self.assertGreaterEqual(shop.wait_for("later")[0]["at"], began + LEASE + 1)
        shop.let_end("long")
        shop.until("both are done", lambda: shop.stats().leased + shop.stats().ready == 0)
        self.assertEqual([note["key"] for note in shop.notes()], ["long", "later", "long ended"])
        self.assertEqual(shop.stats().delayed, 1)
        self.assertEqual(shop.log().count("] received"), 2, "the worker holds no task that is not due")

    def test_keep_their_leases_during_a_warm_shutdown(self):
        self.check_warm_shutdown()

    def test_finish_the_tasks_on_their_way_into_the_pool_when_they_stop(self):
        """The pool is frozen, so one task waits in a pipe, and a larger one is half written."""
        shop = self.shop()
        name = f"worker@{shop.folder.name}"
        worker = shop.worker(f"--hostname={name}")
        for _ in range(2):
            shop.send("gated", "first")
        children = [note["pid"] for note in shop.wait_for("first", 2)]
        shop.let_end("first")
        shop.wait_until_empty()
        for child in children:
            freeze(child)
        shop.send("record", "small")
        shop.send("record_late", "large", headers={"padding": "x" * 200_000})
        shop.until("it has both", lambda: shop.log().count("] received") == 4)
        shop.until("its loop has gone on", lambda: shop.app.control.ping([name]))
        shop.send("record", "unbegun", task_id="sigterm")
        shop.until("the worker stops", lambda: "Warm shutdown" in shop.log())
        for child in children:
            os.kill(child, signal.SIGCONT)
        self.assert_stops(shop, worker)
        self.assertCountEqual([note["key"] for note in shop.notes()[4:]], ["uninterrupted", "small", "large"])
        self.assertEqual((shop.stats().leased, shop.stats().ready), (0, 1))

    def test_are_listed_once_with_all_their_queues(self):
        def listed():
            workers = CLIENT.call(worker_pb2.ListWorkersRequest()).workers
            queues = {queue_name(SHARED.queue), "videos", "foreign"}
            return [worker for worker in workers if set(worker.queues) == queues]
        [worker] = SHARED.until("it is listed", listed)
        self.assertEqual((worker.host, worker.library), (socket.gethostname(), f"fila-celery/{VERSION}"))

    def test_publish_from_replaced_children(self):
        self.check_replaced_children()

    def test_lose_and_repeat_nothing_when_the_leader_is_killed(self):
        self.check_loss_of_the_leader(signal.SIGKILL)

    def test_that_are_killed_return_their_tasks_without_waiting_for_the_lease(self):
        shop = self.shop(f"{URL}?lease=3600")
        worker = shop.worker("--concurrency=1")
        shop.send("gated", "begun")
        shop.send("record", "prefetched")
        shop.until("the worker has both", lambda: shop.notes("begun") and shop.stats().leased == 2)
        worker.kill()
        shop.until("both are back", lambda: shop.stats().ready == 2 and not shop.processes(KEEPER))
        shop.kill()
        shop.let_end("begun")
        shop.worker()
        shop.wait_for("prefetched")
        self.assertEqual([note["redelivered"] for note in shop.wait_for("begun", 2)], [False, True])
        shop.wait_until_empty()

    def test_take_high_priorities_first_and_starve_no_queue(self):
        shop = self.shop()
        busy, idle = f"busy-{shop.queue}", [f"idle-{number}-{shop.queue}" for number in range(3)]
        for priority in 0, 5, 200, 3:
            shop.send("record_late", f"priority {priority}", priority=priority)
        shop.settings["task_routes"] = {"spawn": {"queue": busy}}
        shop.worker("--pool=solo", "--concurrency=1", "--prefetch-multiplier=1", queues=[busy, *idle])
        shop.wait_for("priority 0")
        self.assertEqual([note["key"] for note in shop.notes()], [f"priority {number}" for number in (200, 5, 3, 0)])
        for _ in range(50):
            shop.send("spawn", "endless", 10**9, queue=busy, priority=9)
        for queue in idle:
            shop.send("record", "rare", queue=queue)
        shop.wait_for("rare", 3)

    def test_hold_no_more_than_their_prefetch_and_give_that_back(self):
        shop = self.shop()
        for key in range(200):  # quick ones, for which the keeper builds a reserve
            shop.send("record_late", key)
        for _ in range(30):
            shop.send("gated", "slow")
        worker = shop.worker("--concurrency=1", "--prefetch-multiplier=3")
        shop.wait_for("slow")
        quick = len(shop.notes()) - 1
        shop.until("it has three", lambda: shop.stats().leased == shop.log().count("] received") - quick == 3)
        worker.terminate()
        shop.until("the worker stops", lambda: "Warm shutdown" in shop.log())
        shop.let_end("slow")
        self.assert_stops(shop, worker)
        done = [note for note in shop.notes() if note["key"] != "slow"]
        self.assertEqual((shop.stats().leased, shop.stats().ready), (0, 230 - len(done)))


class Tasks(Case):
    """These share one worker with the prefork pool."""

    def test_can_retry(self):
        task_id = SHARED.send("flaky", "flaky").id
        self.assertEqual([(note["id"], note["retries"]) for note in SHARED.wait_for("flaky", 3)],
                         [(task_id, 0), (task_id, 1), (task_id, 2)])

    def test_can_retry_through_a_topic_exchange(self):
        SHARED.send("flaky", "video", queue=kombu.Queue("videos", kombu.Exchange("media", "topic"), "video.*"),
                    routing_key="video.cut")
        SHARED.wait_for("video", 3)

    def test_can_form_chains(self):
        step = SHARED.app.signature
        (step("append", ("chain ", "a")) | step("append", ("b",)) | step("append", ("ç",))).delay()
        SHARED.wait_for("chain abç")

    def test_can_be_requeued_more_often_than_a_queue_has_attempts(self):
        SHARED.send("requeue", "again", 25)
        self.assertEqual([note["redelivered"] for note in SHARED.wait_for("again", 26)], [False] + 25 * [True])

    def test_can_expire(self):
        task_id = SHARED.send("record", "expired", countdown=0.5, expires=0.1).id
        SHARED.until("Celery discards it", lambda: f"Discarding revoked task: record[{task_id}]" in SHARED.log())
        self.assertEqual(SHARED.notes("expired"), [])

    def test_can_nearly_fill_a_payload_and_be_compressed(self):
        SHARED.send("record", "large", headers={"padding": {"nested": ["x" * 1_000_000]}}, compression="zlib")
        SHARED.wait_for("large")

    def test_that_celery_cannot_read_become_dead_letters(self):
        payloads = [b"hello", b"", b"\xff\n", b"[]", b'{"headers": {}, "properties": 1}\n']
        CLIENT.enqueue_many("foreign", payloads)
        with SHARED.app.connection_for_write() as connection:
            for body, headers in ([[], {}, {}], {"task": "record"}), (5, {"task": "record", "id": "1"}), ({}, {}):
                connection.Producer().publish(body, routing_key="foreign", headers=headers)
        SHARED.send("no such task", queue="foreign")
        SHARED.send("record", "after the foreign ones", queue="foreign")
        SHARED.wait_for("after the foreign ones")
        SHARED.wait_until_empty("foreign")
        self.assertEqual(SHARED.stats("foreign").dead, len(payloads) + 4)
        self.assertIn("is now a dead letter, because it is not a Celery message", SHARED.log())
        attempts = [CLIENT.call(admin_pb2.GetTaskRequest(queue="foreign", task_id=listed.task.task_id)).attempts[-1]
                    for listed in CLIENT.call(admin_pb2.ListTasksRequest(queue="foreign")).tasks]
        self.assertEqual({(each.reason.startswith("Celery failed to read it"), "Traceback" in each.stack_trace)
                          for each in attempts}, {(True, True), (False, False)})


class Producers(Case):
    def test_turn_countdowns_into_delays_and_can_purge(self):
        shop = self.shop()
        shop.send("record", "now")
        shop.send("record", "later", countdown=3600)
        self.assertEqual((shop.stats().ready, shop.stats().delayed), (1, 1))
        purge = shop.celery("purge", "--force", "-Q", f"{shop.queue},Never used")
        self.assertEqual(purge.wait(PATIENCE_SECONDS), 0, shop.log())
        self.assertIn("Purged 2 messages", shop.log())
        self.assertEqual((shop.stats().ready, shop.stats().delayed), (0, 0))

    def test_learn_that_a_message_is_too_large(self):
        for size in 2 << 20, 10 << 20:
            with self.assertRaisesRegex(OperationalError, r"Fila refused to add record to queue Shop@.*(bytes|MiB)"):
                SHARED.send("record", "x" * size)

    def test_learn_that_a_queue_is_full(self):
        shop = self.shop(f"{URL}?timeout=3", task_publish_retry_policy={"max_retries": 30})
        CLIENT.call(admin_pb2.CreateQueueRequest(queue=queue_name(shop.queue), settings={"max_tasks": 1}))
        shop.send("record", "fits")
        with self.assertRaisesRegex(OperationalError, "Fila refused to add record .* is full"):
            shop.send("record", "does not fit")

    def test_learn_that_no_node_can_be_reached_and_can_fail_over(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            address = f"127.0.0.1:{closed.getsockname()[1]}"
            with self.assertRaisesRegex(OperationalError, f"no node of Fila can be reached: {address} .*refused"):
                self.shop(f"fila://{address}/", broker_connection_timeout=1).send("record", "lost")
            shop = self.shop(f"fila://{address};{URL}?lease=9", broker_connection_timeout=PATIENCE_SECONDS)
            shop.send("record", "second URL")
        self.assertEqual(shop.stats().ready, 1)

    def test_learn_what_would_go_nowhere(self):
        with self.assertRaisesRegex(OperationalError, "no queue is bound to exchange nowhere"):
            SHARED.send("record", "lost", exchange="nowhere", routing_key="key")

    def test_add_a_task_once_although_kombu_repeats_the_publish(self):
        shop = self.shop()
        with shop.app.connection_for_write() as connection:
            channel = connection.default_channel
            message = channel.prepare_message("[]", headers={"task": "record"})
            for _ in range(2):
                channel.basic_publish(message, "", shop.queue)
            self.assertEqual(channel.queue_declare(shop.queue, passive=True).message_count, 1)
            channel.basic_get(shop.queue).ack()
            self.assertIsNone(channel.basic_get(shop.queue))
        self.assertEqual((shop.stats().ready, shop.stats().leased), (0, 0))


class Names(unittest.TestCase):
    """Nothing here connects."""

    def broker(self, url, ssl=False, **options):
        return Broker.of(kombu.Connection(url).hostname, options, None, ssl)

    def test_of_hosts_need_no_ports(self):
        self.assertEqual(self.broker("fila://a,b:7,c//").settings.servers, ("a:50051", "b:7", "c:50051"))
        for url in "fila://[::1]:7,[::2],c", "fila://?servers=[::1]:7,[::2],c":
            self.assertEqual(self.broker(url).settings.servers, ("[::1]:7", "[::2]:50051", "c:50051"))

    def test_of_brokers_show_no_token(self):
        for token, written in ("se/cr+et=", "se/cr+et="), ("s@cr:et?", "s@cr:et?"), ("se;cret", "se%3Bcret"):
            url = f"fila://:{written}@localhost:1,127.0.0.1:2?lease=5"
            self.assertEqual(self.broker(url).settings.metadata(), (("authorization", f"Bearer {token}"),))
            self.assertEqual(kombu.Connection(url).as_uri(), "fila://:**@localhost:1,127.0.0.1:2")
            self.assertNotIn(token, repr(self.broker(url)))

    def test_of_other_hosts_get_no_token_in_plain_text(self):
        for url, options, password in (":secret@a", {}, ""), ("a", {"token": "secret"}, ""), ("a", {}, "secret"):
            self.assertRaisesRegex(ValueError, "a:50051 in plain text", Broker.of, url, options, password, False)
            with mock.patch.dict(os.environ, FILA_CLIENT_ALLOW_INSECURE_TOKEN="1"):
                self.assertTrue(Broker.of(url, options, password, False).settings.may_call("b:1"))
        self.assertFalse(self.broker("fila://:secret@localhost").settings.may_call("b:1"))

    def test_that_are_wrong_are_refused_without_their_secrets(self):
        for url, problem in (("a/vhost", "no virtual hosts"), ("a?token=secret", "unknown option"), ("a:b", "port"),
                             ("a?timeout=soon", "timeout"), ("a?lease=0", "lease"), (":secret%0A1@a", "one line"),
                             ("a?tls_ca=/no/file", "tls_ca")):
            with self.assertRaisesRegex(ValueError, problem) as caught:
                self.broker(f"fila://{url}")
            self.assertNotIn("secret", f"{caught.exception} {kombu.Connection(f'fila://{url}')}")
        with self.assertRaisesRegex(ValueError, "TLS needs a CA"):
            self.broker("fila://a", ssl=True)

    def test_of_queues_never_collide(self):
        names = ["mail", "Mail", "MAIL", "mail@", queue_name("Mail"), "", "é", "-", "a" * 80, "a" * 81, "a" * 82]
        encoded = [queue_name(name) for name in names]
        self.assertEqual(len(set(encoded)), len(names))
        self.assertEqual(encoded[:2], ["mail", f"mail--{hashlib.sha256(b'Mail').hexdigest()[:16]}"])
        for name in encoded:
            self.assertRegex(name, r"^[a-z0-9]([a-z0-9._-]{0,78}[a-z0-9])?$")

    def test_of_celery_are_not_needed_by_the_rest_of_the_package(self):
        program = "import sys; sys.modules.update(celery=None, kombu=None); import fila; print(1); import fila.celery"
        done = subprocess.run([sys.executable, "-c", program], cwd=HERE.parent, capture_output=True, text=True)
        self.assertEqual(done.stdout, "1\n")
        self.assertIn("fila.celery needs Celery", done.stderr)


class Pools(Case):
    def check_pool(self, pool):
        """With a limit of one, Celery's loop would sleep for a second or two after each task, unless it is woken."""
        shop = self.shop()
        for key in range(200):
            shop.send("record_late", key)
        shop.send("flaky", "flaky")
        worker = shop.worker(f"--pool={pool}", "--concurrency=1", "--prefetch-multiplier=1")
        shop.wait_for("flaky", 3)
        shop.send("gated", "last")
        shop.wait_for("last")
        worker.terminate()
        shop.until("the worker stops", lambda: "Warm shutdown" in shop.log())
        shop.let_end("last")
        self.assert_stops(shop, worker)
        self.assertCountEqual([note["key"] for note in shop.notes()],
                              [*range(200), *3 * ["flaky"], "last", "last ended"])
        self.assertEqual((shop.stats().leased, shop.stats().ready), (0, 0))

    def test_of_threads_work(self):
        self.check_pool("threads")

    def test_of_greenlets_work(self):
        self.check_pool("gevent")


class Slow(Case):
    def test_a_frozen_leader_loses_and_repeats_nothing(self):
        self.check_loss_of_the_leader(signal.SIGSTOP)

    def test_children_publish_although_their_parent_has_made_calls(self):
        self.check_replaced_children("--purge")

    def test_the_solo_pool_keeps_its_leases_during_a_warm_shutdown(self):
        self.check_warm_shutdown("--pool=solo")

    def test_the_gevent_pool_keeps_its_leases_during_a_warm_shutdown(self):
        self.check_warm_shutdown("--pool=gevent")

    def test_the_threads_pool_starts_no_prefetched_task_during_a_warm_shutdown(self):
        shop = self.shop()
        shop.send("gated", "running")
        shop.send("record", "prefetched")
        worker = shop.worker("--pool=threads", "--concurrency=1", "--loglevel=DEBUG")
        shop.wait_for("running")
        shop.until("it has both", lambda: shop.log().count("] received") == 2)
        worker.terminate()
        shop.until("the pool stops", lambda: "Stopping Pool" in shop.log())
        shop.let_end("running")
        worker.wait(PATIENCE_SECONDS)
        self.assertEqual((shop.notes("prefetched"), shop.stats().ready), ([], 1))

    def test_a_task_that_holds_the_gil_runs_once(self):
        shop = self.shop(f"{URL}?lease={LEASE}")
        shop.worker("--pool=solo")
        shop.send("hold_the_gil", "held", LEASE + 2)
        shop.wait_until_empty()
        self.assertEqual(len(shop.notes()), 1)

    def test_hard_time_limits_and_killed_children_free_their_places(self):
        shop = self.shop()
        shop.worker("--concurrency=1", "--prefetch-multiplier=1")
        shop.send("gated", "killed")
        os.kill(shop.wait_for("killed")[0]["pid"], signal.SIGKILL)
        self.assertTrue(shop.wait_for("killed", 2)[1]["redelivered"])
        shop.let_end("killed")
        shop.send("hold_the_gil", "too long", 3600, time_limit=2)
        shop.send("spawn", "afterwards", 1)
        shop.wait_for("afterwards", 2)
        shop.wait_until_empty()
        self.assertEqual(shop.log().count("Hard time limit (2s) exceeded"), 1)

    def test_tasks_of_a_lost_machine_return_when_their_leases_end(self):
        shop = self.shop(f"{URL}?lease={LEASE}")
        shop.worker()
        shop.send("gated", "lost")
        shop.wait_for("lost")
        shop.kill(KEEPER)
        shop.kill()
        shop.worker()
        self.assertTrue(shop.wait_for("lost", 2)[1]["redelivered"])

    def test_a_worker_replaces_a_killed_keeper(self):
        shop = self.shop(f"{URL}?lease={LEASE}")
        shop.worker()
        shop.send("record", "before")
        shop.wait_until_empty()
        shop.kill(KEEPER)
        shop.send("record", "after")
        shop.wait_for("after")
        self.assertIn("the process that keeps the leases of this worker has ended", shop.log())

    def test_a_worker_outlasts_the_whole_cluster(self):
        cluster = self.own_cluster()
        shop = self.shop(f"fila://{cluster.servers}?timeout=1", cluster.client,
                         task_publish_retry_policy={"max_retries": PATIENCE_SECONDS})
        shop.worker()
        shop.send("record", "before")
        shop.wait_until_empty()
        for node in 1, 2:
            cluster.kill(node)
        with self.assertRaisesRegex(OperationalError, "Fila could not add record .* gave up after"):
            shop.send("record", "without a majority", retry=False)
        cluster.kill(3)
        shop.until("the worker says what is wrong", lambda: "no tasks from queue" in shop.log())
        cluster.start_all()
        shop.send("record", "after")
        shop.wait_for("after")

    def test_a_prefetch_of_zero_has_no_limit(self):
        shop = self.shop(worker_prefetch_multiplier=0)
        for _ in range(30):
            shop.send("gated", "held")
        shop.worker()
        shop.until("the worker has all tasks", lambda: shop.log().count("] received") == 30)

    def test_beat_sends_tasks(self):
        shop = self.shop(beat_schedule={"tick": {"task": "record", "schedule": 0.5, "args": ["tick"]}})
        shop.worker()
        shop.celery("beat")
        shop.wait_for("tick", 3)

    def test_chords_work_with_a_result_backend(self):
        shop = self.shop()
        shop.settings["result_backend"] = shop.app.conf.result_backend = f"file://{shop.folder}"
        shop.worker()
        parts = [shop.app.signature("record", [word]) for word in ("a", "b")]
        chord = shop.app.signature({"task": "celery.chord", "subtask_type": "chord", "args": [], "options": {},
                                    "kwargs": {"header": parts, "body": shop.app.signature("append", [["c"]])}})
        self.assertEqual(chord.delay().get(PATIENCE_SECONDS), ["a", "b", "c"])

    def test_a_token_that_would_go_in_plain_text_is_no_outage(self):
        shop = self.shop(f"fila://:secret@0.0.0.0:{CLUSTER.port(1)}")  # which is no loopback address
        with self.assertRaisesRegex(ValueError, "in plain text"):
            shop.send("record", "exposed")
        shop.celery("worker").wait(PATIENCE_SECONDS)  # Celery 5.2 exits with 0 even after an error
        self.assertIn("FILA_CLIENT_ALLOW_INSECURE_TOKEN=true", shop.log())

    def test_tls_and_tokens_work_over_ipv6_and_stay_out_of_logs(self):
        token, shop = "a/token+that=is-secret", self.shop()
        cluster, pki = Cluster((1,)), shop.folder / "pki"
        self.addCleanup(cluster.close)
        for arguments in ("ca", pki), ("node", pki, "1", "::1"):
            output_of(TOP / "scripts/make-certificates.sh", *arguments)
        cluster.guard(token, caller("shop", token, enqueue=["shop-*"], dequeue=["shop-*"]))
        cluster.start(1, "--host", "::1", "--tls_cert", pki / "node-1.pem", "--tls_key", pki / "node-1.key")
        port = cluster.port(1)
        files = {"tls_ca": str(pki / "ca.pem"), "token_file": str(cluster.folder / "token")}
        fila.Client(f"[::1]:{port}", timeout=PATIENCE_SECONDS, **files).call(cluster_pb2.GetClusterStatusRequest())
        shop.settings["broker_url"] = f"fila://:{token}@[::1]:{port}?tls_ca={files['tls_ca']}"
        shop.worker(queues=["forbidden"])
        producer = self.shop(f"fila://[::1]:{port}", broker_transport_options=files)
        producer.send("spawn", "secure", 1, queue=shop.queue)
        shop.wait_for("secure", 2)
        shop.until("the worker reports the other queue", lambda: "no tasks from queue forbidden" in shop.log())
        with self.assertRaisesRegex(OperationalError, "Fila refused .*token"):
            self.shop(shop.settings["broker_url"].replace("secret", "wrong")).send("record", "denied")
        self.assertEqual(shop.celery("report").wait(PATIENCE_SECONDS), 0)
        self.assertIn(f"fila://:**@[::1]:{port}", shop.log())
        self.assertNotIn("is-secret", shop.log())


if __name__ == "__main__":
    main(jobs=4, default=["Workers", "Pools", "Tasks", "Producers", "Names"])

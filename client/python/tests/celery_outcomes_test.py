#!/usr/bin/python3
"""No Celery task vanishes, and none that is acked early runs twice. Needs a build.

Without arguments, all tests run except those of Slow.
"""

import os
import signal
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, freeze, main
from harness.cluster import Cluster

import celery
from celery_stage import Shop

from fila._celery.broker import queue_name
from fila._work._reasons import raised_at
from fila.v1 import admin_pb2

CLUSTER = Cluster((1,))
KEEPER = b"fila._celery.keeper"
LEASE = 3


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


class Stage(Shop):
    def __init__(self, options="", backend="Files", **settings):
        super().__init__(f"fila://{CLUSTER.servers}?timeout={PATIENCE_SECONDS}{options}", CLUSTER.client,
                         worker_proc_alive_timeout=PATIENCE_SECONDS, broker_connection_timeout=PATIENCE_SECONDS,
                         worker_lost_wait=0.1, **settings)
        self.settings["result_backend"] = f"celery_results:{backend}+file://{self.folder}"
        self.app.conf.update(self.settings)

    def create(self, **settings):
        self.client.call(admin_pb2.CreateQueueRequest(queue=queue_name(self.queue), settings=settings))

    def fail(self, key, how, **options):
        return self.send("fail", key, how, task_id=key, link_error=self.app.signature("errback"), **options)

    def dead(self):
        """The last attempt of each dead letter, by Celery's id."""
        queue = queue_name(self.queue)
        listed = self.client.call(admin_pb2.ListTasksRequest(queue=queue, filter={"states": ["TASK_STATE_DEAD"]}))
        tasks = [self.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=each.task.task_id))
                 for each in listed.tasks]
        return {task.headers["id"]: task.attempts[-1] for task in tasks}

    def redrive(self):
        self.client.call(admin_pb2.RedriveTasksRequest(queue=queue_name(self.queue), max_tasks=100))

    def runs(self, *keys):
        return [len(self.notes(key)) for key in keys]


class Case(unittest.TestCase):
    def stage(self, *arguments, **settings):
        stage = Stage(*arguments, **settings)
        self.addCleanup(stage.close)
        return stage

    def check_failures(self, pool, acks_late):
        stage = self.stage(task_acks_late=acks_late)
        results = {how: stage.fail(how, how) for how in ("raise", "throws", "ignore", "retry", "reject")}
        stage.send("flaky", "flaky")
        stage.send("record", "expired", expires=-1)
        stage.worker(f"--pool={pool}")
        stage.wait_for("flaky", 3)
        stage.wait_for("retry", 2)
        stage.wait_until_empty()
        dead = stage.dead()
        self.assertCountEqual(dead, ["raise", "retry", "reject"], stage.log())
        self.assertRegex(dead["raise"].reason, r"^fail: ConnectionError: the database is down; at celery_app.py:\d+")
        self.assertRegex(dead["raise"].stack_trace, r"(?s)^Traceback.*in fail\n.*ConnectionError: the database is down")
        self.assertIn("TimeoutError: for the last time", dead["retry"].reason)
        self.assertIn("no such customer", dead["reject"].reason)
        self.assertEqual(stage.runs(*results, "expired"), [1, 1, 1, 2, 1, 0])
        self.assertEqual(stage.runs("errback of raise", "errback of throws", "errback of retry"), [1, 1, 1])
        self.assertIsInstance(results["raise"].result, ConnectionError)
        for key in dead:
            stage.let_end(key)
        stage.redrive()
        stage.wait_until_empty()
        self.assertEqual((stage.dead(), stage.runs("raise", "errback of raise")), ({}, [2, 1]))
        self.assertEqual(stage.app.AsyncResult("raise").result, "raise")

    def begin(self, pool, options, task_id="begun"):
        """One task runs, and one is prefetched."""
        stage = self.stage(options)
        stage.send("gated_early", "begun", task_id=task_id)
        stage.send("record", "prefetched")
        worker = stage.worker(f"--pool={pool}", "--concurrency=1")
        stage.until("the worker has both", lambda: stage.notes("begun") and stage.stats().leased == 2)
        stage.send("record", "clock", countdown=1, queue=f"clock of {stage.queue}")
        stage.until("it has run for a second", lambda: stage.stats(f"clock of {stage.queue}").ready)
        return stage, worker

    def check_only_a_redrive_repeats_it(self, stage, reason):
        stage.until("the leases have ended", lambda: not stage.stats().leased)
        stage.kill()
        self.assertIn(reason, stage.dead()["begun"].reason)
        stage.let_end("begun")
        stage.worker("--pool=solo")
        stage.wait_until_empty()
        self.assertEqual(stage.runs("begun", "prefetched"), [1, 1])
        stage.redrive()
        stage.wait_until_empty()
        self.assertEqual((stage.runs("begun"), stage.dead()), ([2], {}))

    def check_killed_worker(self, pool):
        stage, worker = self.begin(pool, "&lease=3600")
        worker.kill()
        self.check_only_a_redrive_repeats_it(stage, "its Celery worker died while it ran")
        self.assertFalse(stage.notes("prefetched")[0]["redelivered"])

    def check_lost_machine(self, pool):
        stage, worker = self.begin(pool, f"&lease={LEASE}")
        freeze(worker.pid)
        stage.kill(KEEPER)
        stage.kill()
        self.check_only_a_redrive_repeats_it(stage, "its worker was lost while it ran")

    def check_cut_off_worker(self, pool):
        """Another worker takes the prefetched task, and the first must not run its copy."""
        stage, _ = self.begin(pool, f"&lease={LEASE}&stuck=0")
        keeper, = stage.processes(KEEPER)
        freeze(keeper)
        other = stage.worker("--pool=solo")
        stage.wait_for("prefetched")
        stage.wait_until_empty()
        other.kill()
        self.assertCountEqual(stage.dead(), ["begun"])
        stage.let_end("begun")
        stage.until("it is done", lambda: stage.app.AsyncResult("begun").successful())
        os.kill(keeper, signal.SIGCONT)
        stage.send("record", "last")
        stage.wait_for("last")
        stage.until("its ack has counted", lambda: not stage.stats().dead)
        self.assertEqual(stage.runs("begun", "prefetched"), [1, 1])

    def check_time_limit(self, pool):
        stage = self.stage()
        stage.fail("hang", "hang", time_limit=1)
        stage.worker(f"--pool={pool}")
        stage.wait_until_empty()
        self.assertIn("TimeLimitExceeded", stage.dead()["hang"].reason)
        self.assertEqual(stage.runs("hang"), [1])

    def check_chord(self, stage, first, ended):
        """If `first` counted twice, the chord would end before its other member."""
        step = stage.app.signature
        celery.chord([first, step("gated_early", ["other"], queue=f"other {stage.queue}")], step("record"),
                     app=stage.app).delay()
        stage.worker()
        ended()
        stage.wait_until_empty()
        self.assertEqual((stage.folder / "counts").read_text(), "+", stage.log())


class Failures(Case):
    def test_are_dead_letters_in_the_prefork_pool(self):
        self.check_failures("prefork", False)

    def test_are_dead_letters_in_the_threads_pool_with_late_acks(self):
        self.check_failures("threads", True)

    def test_can_be_routine_but_rejections_and_lost_tasks_stay(self):
        stage = self.stage("&keep_failures=false")
        for how in "raise", "reject", "exit":
            stage.fail(how, how)
        stage.worker("--pool=threads")
        stage.wait_until_empty()
        self.assertCountEqual(stage.dead(), ["reject", "exit"])

    def test_that_a_pool_reports_as_a_lost_process_get_no_extra_run(self):
        stage = self.stage(task_acks_late=True, task_acks_on_failure_or_timeout=False)
        stage.create(max_attempts=2)
        stage.fail("throws", "throws")
        stage.fail("slow errback", "cancel")
        stage.worker("--pool=threads", "--concurrency=1")
        stage.wait_until_empty()
        self.assertEqual((list(stage.dead()), stage.runs("slow errback")), (["slow errback"], [1]))
        self.assertIn("CancelledError", stage.dead()["slow errback"].reason)

    def test_that_cannot_be_pickled_are_dead_letters_too(self):
        stage = self.stage()
        stage.fail("unpicklable", "unpicklable")
        stage.worker("--pool=threads")
        attempt = stage.until("it is dead", stage.dead)["unpicklable"]
        self.assertIn("Refusal", attempt.reason)
        self.assertIn("503: busy", attempt.stack_trace)

    def test_keep_the_name_of_their_task_however_long_the_error(self):
        reason = raised_at("billing.refund", ValueError("the key 1234567 of users.email exists; " * 20), None)
        self.assertRegex(reason, r"^billing\.refund: ValueError: the key")
        self.assertLessEqual(len(reason), 256)

    def test_count_once_in_a_chord_although_they_are_redriven(self):
        def redrive():
            stage.until("it is dead", stage.dead)
            stage.app.AsyncResult("first").forget()
            stage.let_end("first")
            stage.redrive()
            stage.wait_for("firstx")

        stage = self.stage(backend="Counting")
        step = stage.app.signature
        self.check_chord(stage, step("fail", ["first"], task_id="first") | step("append", ["x"]), redrive)


class Losses(Case):
    def test_of_a_worker_leave_a_dead_letter(self):
        self.check_killed_worker("prefork")

    def test_of_a_machine_leave_a_dead_letter(self):
        self.check_lost_machine("threads")

    def test_of_the_connection_let_a_task_finish(self):
        self.check_cut_off_worker("threads")

    def test_of_a_process_use_an_attempt_only_with_late_acks(self):
        early, late = self.stage(), self.stage(task_acks_late=True)
        for stage in early, late:
            stage.create(max_attempts=2)
            stage.fail("poison", "kill")
            stage.worker("--concurrency=1")
        for stage, runs in (early, 1), (late, 2):
            self.assertIn("WorkerLostError", stage.until("it is dead", stage.dead)["poison"].reason)
            errback, = stage.wait_for("errback of poison")
            self.assertEqual(stage.runs("poison"), [runs])
            self.assertGreater(errback["at"], stage.notes("poison")[-1]["at"], "only the last attempt is a failure")


class Slow(Case):
    def test_failures_in_the_other_pools(self):
        for pool, acks_late in ("prefork", True), ("solo", False), ("gevent", False), ("eventlet", True):
            with self.subTest(pool):
                self.check_failures(pool, acks_late)

    def test_killed_workers_in_the_other_pools(self):
        for pool in "threads", "solo", "gevent", "eventlet":
            with self.subTest(pool):
                self.check_killed_worker(pool)

    def test_lost_machines_in_the_other_pools(self):
        for pool in "prefork", "solo", "gevent", "eventlet":
            with self.subTest(pool):
                self.check_lost_machine(pool)

    def test_cut_off_workers_in_the_other_pools(self):
        for pool in "prefork", "solo", "gevent":
            with self.subTest(pool):
                self.check_cut_off_worker(pool)

    def test_hard_time_limits(self):
        for pool in "prefork", "gevent":
            with self.subTest(pool):
                self.check_time_limit(pool)

    def test_a_cold_shutdown_leaves_a_dead_letter(self):
        for pool in "prefork", "gevent", "solo":
            with self.subTest(pool):
                stage, worker = self.begin(pool, "&lease=3600&keep_failures=false")
                worker.send_signal(signal.SIGQUIT)
                self.check_only_a_redrive_repeats_it(stage, "")

    def test_a_task_can_fail_during_a_soft_shutdown(self):
        """Celery has those from 5.5 on. Before, the signal kills the task."""
        stage = self.stage(worker_soft_shutdown_timeout=3)
        stage.fail("late", "late")
        worker = stage.worker()
        stage.wait_for("late")
        worker.send_signal(signal.SIGQUIT)
        stage.until("it stops", lambda: "shutdown" in stage.log().lower())
        stage.let_end("stopping")
        stage.wait_until_empty()
        self.assertCountEqual(stage.dead(), ["late"])

    def test_a_time_limit_that_is_no_number_leaves_a_dead_letter(self):
        stage = self.stage()
        stage.send("record", "text", task_id="text", time_limit="30")
        stage.worker("--pool=gevent")
        self.assertIn("TypeError", stage.until("it is dead", stage.dead)["text"].reason)

    def test_a_killed_greenlet_leaves_a_dead_letter(self):
        stage = self.stage()
        stage.fail("killed", "greenlet")
        stage.worker("--pool=eventlet")
        self.assertCountEqual(stage.until("it is dead", stage.dead), ["killed"])

    def test_the_cluster_hears_of_all_tasks_that_start_together(self):
        """The pool accepts them while the worker is frozen. Its loop fires only ten timers before it sleeps."""
        stage = self.stage(f"&lease={LEASE}")
        worker = stage.worker("--concurrency=24")
        stage.until("it is ready", lambda: " ready." in stage.log())
        children = set(stage.processes(b"worker")) - {worker.pid, *stage.processes(KEEPER)}
        for child in children:
            freeze(child)
        for _ in range(24):
            stage.send("gated_early", "each")
        stage.until("it has all", lambda: stage.log().count("] received") == 24)
        stage.send("record", "clock", countdown=0.5, queue=f"clock of {stage.queue}")
        stage.until("it has passed them on", lambda: stage.stats(f"clock of {stage.queue}").ready)
        freeze(worker.pid)
        for child in children:
            os.kill(child, signal.SIGCONT)
        stage.wait_for("each", 24)
        worker.send_signal(signal.SIGCONT)
        stage.send("record", "clock", countdown=0.8, queue=f"clock of {stage.queue}")
        stage.until("it has had time", lambda: stage.stats(f"clock of {stage.queue}").ready == 2)
        freeze(worker.pid)
        stage.kill(KEEPER)
        stage.until("the leases have ended", lambda: not stage.stats().leased)
        self.assertEqual(stage.stats().dead, 24)

    def test_a_solo_task_can_outlast_its_keeper(self):
        stage, _ = self.begin("solo", f"&lease={LEASE}")
        stage.kill(KEEPER)
        stage.until("it is dead", stage.dead)
        stage.let_end("begun")
        stage.until("its ack has counted", lambda: not stage.stats().dead)

    def test_a_terminated_task_leaves_none(self):
        stage, _ = self.begin("prefork", "", "terminated")
        stage.app.control.revoke("terminated", terminate=True)
        stage.wait_for("prefetched")
        stage.wait_until_empty()
        self.assertEqual(stage.dead(), {})

    def test_a_task_that_outlasts_its_keeper_or_its_queues_time_limit_is_done(self):
        for has_limit in False, True:
            stage = self.stage(f"&lease={LEASE}")
            stage.create(time_limit={"seconds": 2 * has_limit})
            stage.send("gated_early", "long")
            stage.worker()
            stage.wait_for("long")
            stage.send("record", "clock", countdown=1)
            stage.wait_for("clock")
            if not has_limit:
                stage.kill(KEEPER)
            stage.until("it is dead", stage.dead)
            stage.let_end("long")
            stage.until("its ack has counted", lambda: not stage.stats().dead)
            self.assertEqual(stage.runs("long"), [1])

    def test_a_task_that_is_lost_after_its_result_counts_once_in_a_chord(self):
        stage = self.stage(backend="Counting", task_acks_late=True)
        self.check_chord(stage, stage.app.signature("record", ["dies afterwards"]), lambda: None)

    def test_a_redrive_counts_in_a_chord_only_if_the_failure_did_not(self):
        def after_an_outage():
            stage.wait_for("first")
            (stage.folder / "outage").touch()
            stage.let_end("first")
            stage.until("it is dead", stage.dead)
            (stage.folder / "outage").unlink()
            stage.redrive()

        stage = self.stage(backend="Counting")
        self.check_chord(stage, stage.app.signature("gated_early", ["first"]), after_an_outage)

    def test_a_task_counts_once_in_a_chord_if_it_moves_or_has_expired(self):
        def move():
            queue = queue_name(stage.queue)
            stage.until("it is dead", stage.dead)
            stage.send("record", "clock", countdown=expires or 0)
            stage.wait_for("clock")
            CLUSTER.fila("dlq", "redrive", queue, "--to", queue_name(f"moved {stage.queue}"))
            stage.worker(queues=[f"moved {stage.queue}"])
            stage.wait_until_empty(f"moved {stage.queue}")

        for expires, acks in (None, False), (20, True):
            stage = self.stage(backend="Counting", task_acks_late=not acks, task_acks_on_failure_or_timeout=acks)
            self.check_chord(stage, stage.app.signature("fail", ["first"], expires=expires), move)

    def test_a_task_that_was_unknown_still_counts_in_its_chord(self):
        def deploy():
            stage.until("it is dead", stage.dead)
            stage.kill()
            (stage.folder / "new.py").write_text("from celery_app import app\n@app.task(name='new')\ndef new(): pass")
            stage.redrive()
            stage.worker("--include=new")

        stage = self.stage(backend="Counting")
        self.check_chord(stage, stage.app.signature("new"), deploy)

    def test_a_message_that_kills_its_reader_ends_as_a_dead_letter(self):
        stage = self.stage()
        stage.create(max_attempts=2)
        (stage.folder / "fatal.py").write_text("import os, kombu.message\n"
                                               "kombu.message.Message.decode = lambda _: os._exit(1)")
        stage.send("record", "unread", task_id="unread")
        for _ in range(2):
            stage.worker("--pool=solo", "--include=fatal").wait(PATIENCE_SECONDS)
        self.assertCountEqual(stage.until("it is dead", stage.dead), ["unread"])


if __name__ == "__main__":
    main(jobs=4, default=["Failures", "Losses"])

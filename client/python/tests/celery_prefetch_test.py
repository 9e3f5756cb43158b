#!/usr/bin/python3
"""Waiting in a Celery worker costs a task nothing. Real workers on real nodes. Needs a build.

Without arguments, only Quick runs. Stories takes its seed from $FILA_SEED.
"""

from __future__ import annotations

import contextlib
import itertools
import os
import random
import signal
import sys
import threading
import unittest
from typing import Any, Iterator
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main
from harness.cluster import Cluster

from celery_stage import Shop

import fila
from fila._celery import spawn
from fila.v1 import admin_pb2

SEED = int(os.environ.get("FILA_SEED", 1))
LEASE = LIMIT = 3
KEEPER = b"fila._celery.keeper"


class Stage(Shop):
    """With a node of its own, and the queues plain, once and limited."""

    def __init__(self, cluster: Cluster, options: str = "", **settings: object) -> None:
        super().__init__(f"fila://{cluster.servers}?{options}", cluster.client, task_default_queue="plain",
                         worker_proc_alive_timeout=PATIENCE_SECONDS, broker_connection_timeout=PATIENCE_SECONDS,
                         **settings)
        self.cluster, self.queue = cluster, "plain"
        self._clocks = itertools.count()
        for queue, more in (("plain", {}), ("once", {"max_attempts": 1, "lease_duration": {"seconds": 60}}),
                            ("limited", {"time_limit": {"seconds": LIMIT}})):
            self.client.call(admin_pb2.CreateQueueRequest(
                queue=queue, settings={"lease_duration": {"seconds": LEASE}, **more}))

    def start(self, *arguments: str) -> Any:
        return self.worker("--concurrency=1", *arguments, queues=["once", "limited"])

    def let_pass(self, seconds: float) -> None:
        """In the cluster's time."""
        queue = f"clock-{next(self._clocks)}"
        self.client.enqueue(queue, "", delay=seconds)
        self.until("the time has passed", lambda: self.stats(queue).ready)

    def tasks(self, queue: str) -> list[Any]:
        return [self.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=each.task.task_id))
                for each in self.client.call(admin_pb2.ListTasksRequest(queue=queue)).tasks]

    def cancel(self, queue: str, result: Any) -> None:
        [task] = [each.task for each in self.tasks(queue) if each.headers["id"] == result.id]
        assert self.client.cancel(queue, task.task_id)

    def drain(self) -> None:
        for queue in "plain", "once", "limited":
            self.wait_until_empty(queue)
            assert not self.stats(queue).dead, f"{queue} has dead letters\n{self.log()}"

    def first_attempts(self, key: str) -> list[bool]:
        """For each run of a task with this key."""
        return [not note["redelivered"] for note in self.notes(key)]


class Case(unittest.TestCase):
    def stage(self, options: str = "", **settings: object) -> Stage:
        stage = Stage(self.enterContext(Cluster((1,))), options, **settings)
        self.addCleanup(stage.close)
        return stage

    def check_busy_worker(self, *arguments: str, blockers: int = 1, **settings: object) -> None:
        stage = self.stage(**settings)
        for _ in range(blockers):
            stage.send("gated_early", "first")
        cancelled = stage.send("record", "cancelled")
        stage.start(*arguments)
        stage.wait_for("first", blockers)
        stage.until("it has prefetched the task", lambda: not stage.stats().ready)
        stage.cancel("plain", cancelled)
        for queue in 2 * ["once", "limited"]:
            stage.send("record", "urgent", queue=queue)
        stage.let_pass(LIMIT)
        self.assertEqual([stage.stats(queue).ready for queue in ("once", "limited")], [2, 2])
        stage.until("it knows of the cancel", lambda: "in queue plain has ended" in stage.log())
        stage.let_end("first")
        stage.drain()
        stage.wait_for("urgent", 4)
        self.assertEqual((stage.first_attempts("urgent"), stage.notes("cancelled")), (4 * [True], []))


class Quick(Case):
    def test_a_pool_can_spawn_its_processes(self) -> None:
        stage = self.stage(test_spawns=True)
        stage.send("record", "spawned")
        stage.start()
        stage.drain()
        self.assertEqual(len(stage.wait_for("spawned")), 1)

    def test_a_busy_worker_holds_no_urgent_task_and_skips_a_cancelled_one(self) -> None:
        self.check_busy_worker()

    def test_a_killed_worker_uses_no_attempt_of_a_task_that_waited(self) -> None:
        stage = self.stage()
        stage.send("gated", "first")
        stage.send("record", "waiting")
        worker = stage.start("--pool=solo")
        stage.until("it has both", lambda: stage.notes("first") and stage.stats().leased == 2)
        worker.kill()
        stage.until("both are back", lambda: stage.stats().ready == 2)
        with stage.app.connection_for_read() as connection:
            messages = [connection.default_channel.basic_get("plain") for _ in range(2)]
            self.assertEqual({each.headers["task"]: each.delivery_info["redelivered"] for each in messages},
                             {"gated": True, "record": False})

    def test_no_lease_runs_while_the_keeper_starts(self) -> None:
        def start_keeper(**options: Any) -> Any:
            if threading.current_thread() is own_thread:  # the tests beside this one start keepers too
                leased.append(stage.stats().leased)
            return start(**options)

        stage, start, leased, own_thread = self.stage(), spawn.keeper, [], threading.current_thread()
        stage.send("record", "waiting")
        with mock.patch.object(spawn, "keeper", start_keeper), stage.app.connection_for_read() as connection:
            self.assertIsNotNone(connection.default_channel.basic_get("plain"))
        self.assertEqual(leased, [0])


class Waits(Case):
    def test_in_an_autoscaled_pool(self) -> None:
        self.check_busy_worker("--autoscale=2,0", blockers=2)

    def test_inside_a_prefork_pool(self) -> None:
        self.check_busy_worker(worker_pool_putlocks=False)

    def test_after_the_first_dequeue(self) -> None:
        stage = self.stage()
        for _ in range(4):
            stage.send("gated_early", "each", queue="limited")
        stage.start("--pool=threads", "--concurrency=2")
        stage.wait_for("each", 2)
        stage.let_pass(LIMIT)
        stage.let_end("each")
        stage.drain()
        stage.wait_for("each", 4)
        self.assertEqual(stage.first_attempts("each"), 4 * [True])

    def test_behind_the_endless_backlog_of_another_queue(self) -> None:
        stage = self.stage()
        for _ in range(50):
            stage.send("spawn", "endless", 10**9)
        stage.start("--prefetch-multiplier=20")
        stage.wait_for("endless", 50)
        for queue in 3 * ["once", "limited"]:
            stage.send("record", "urgent", queue=queue)
        stage.wait_for("urgent", 6)

    def test_for_a_process_that_is_slow_to_start(self) -> None:
        stage = self.stage(task_acks_late=True)
        (stage.folder / "slow.py").write_text(
            f"import time, celery.signals\ncelery.signals.worker_process_init.connect("
            f"lambda **_: time.sleep({LIMIT + 1}), weak=False)")
        for _ in range(2):
            stage.send("record", "each", queue="limited")
        stage.start("--include=slow", "--max-tasks-per-child=1", "--autoscale=1,0")
        stage.wait_for("each", 2)
        stage.drain()
        self.assertEqual(stage.first_attempts("each"), 2 * [True])

    def test_of_very_many_tasks_can_end_at_once(self) -> None:
        stage, count = self.stage(worker_prefetch_multiplier=0), 600
        stage.send("gated_early", "first")
        for _ in range(count):
            stage.send("record", "purged")
        stage.start()
        stage.until("it has all", lambda: stage.notes("first") and stage.log().count("] received") == count + 1)
        stage.client.call(admin_pb2.PurgeQueueRequest(queue="plain"))
        stage.until("it knows of the purge", lambda: stage.log().count("has ended") >= count)
        stage.let_end("first")
        stage.send("record", "last")
        stage.wait_for("last")
        self.assertEqual(len(stage.notes("purged")), 0)

    def test_in_a_frozen_worker(self) -> None:
        stage = self.stage()
        worker = stage.start()
        stage.send("record", "before")
        stage.drain()
        worker.send_signal(signal.SIGSTOP)
        stage.send("record", "urgent", queue="limited")
        stage.let_pass(LIMIT + 1)
        worker.send_signal(signal.SIGCONT)
        stage.drain()
        stage.wait_for("urgent")
        self.assertEqual(stage.first_attempts("urgent"), [True])

    def test_for_a_rate_limit(self) -> None:
        stage, count = self.stage(task_annotations={"record": {"rate_limit": "1/s"}}), 12
        for _ in range(count):
            stage.send("record", "rated", queue="limited")
        stage.send("record_late", "other", queue="limited")
        stage.start()
        stage.wait_for("rated", count)
        self.assertEqual(stage.first_attempts("rated"), count * [True])
        self.assertIn("other", [note["key"] for note in stage.notes()[:count - 2]], "as without a time limit")
        self.assertLess(stage.log().count("] received"), 4 * count)

    def test_for_an_eta_that_only_the_worker_sees(self) -> None:
        stage = self.stage(task_protocol=1)
        stage.start("--pool=solo")
        stage.send("record", "before")
        stage.drain()
        stage.send("record", "later", queue="limited", countdown=LIMIT + 2)
        stage.send("record", "now", queue="limited")
        stage.drain()
        self.assertEqual([note["key"] for note in stage.notes()], ["before", "now", "later"])
        self.assertEqual(stage.first_attempts("later"), [True])

    def test_for_the_cluster_do_not_count_against_celerys_time_limit(self) -> None:
        stage = self.stage("lease=600", worker_pool_putlocks=False)
        stage.send("gated", "first")
        stage.send("record", "second", time_limit=0.9)
        stage.start()
        stage.until("its pool has both", lambda: stage.notes("first") and stage.log().count("] received") == 2)
        stage.let_pass(1)
        stage.cluster.kill(1, signal.SIGSTOP)
        self.addCleanup(stage.cluster.kill, 1)
        stage.let_end("first")
        with self.assertRaises(fila.Unavailable):  # meanwhile, the check gets no answer
            fila.Client(stage.cluster.servers, timeout=3).call(admin_pb2.GetQueueStatsRequest(queue="none"))
        self.assertFalse(stage.notes("second"), "the cluster could not learn that it has begun")
        stage.cluster.kill(1, signal.SIGCONT)
        stage.until("it has ended", lambda: stage.notes("second") or "Hard time limit" in stage.log())
        self.assertTrue(stage.notes("second"))


class Limits(Case):
    def test_leave_each_queue_its_turns(self) -> None:
        for queues in ["plain", "limited"], ["plain", "once"]:
            stage = self.stage()
            for number, queue in enumerate(120 * queues):
                stage.send("nap", queue, 0.3 + number % 7 / 10, queue=queue)
            stage.start("--concurrency=8")
            stage.until("half have begun", lambda: len(stage.notes()) >= 120)
            starts = [note["key"] for note in stage.notes()[40:120]]
            self.assertGreaterEqual(min(map(starts.count, queues)), 30, starts)

    def check_priority_under_a_rate_limit(self, queue: str) -> None:
        stage = self.stage(task_annotations={"record": {"rate_limit": "2/s"}})
        for number in range(40):
            stage.send("record", number, queue=queue)
        stage.start()
        stage.wait_for(4)
        stage.send("record", "urgent", queue=queue, priority=9)
        before = len(stage.notes())
        stage.wait_for("urgent")
        keys = [note["key"] for note in stage.notes()]
        self.assertEqual((keys[:5], stage.stats(queue).delayed), ([0, 1, 2, 3, 4], 0))
        self.assertLessEqual(keys.index("urgent"), before + 5)

    def test_of_time_keep_order_and_priority_under_a_rate_limit(self) -> None:
        self.check_priority_under_a_rate_limit("limited")

    def test_of_attempts_keep_order_and_priority_under_a_rate_limit(self) -> None:
        self.check_priority_under_a_rate_limit("once")

    def test_let_other_tasks_pass_those_that_wait_for_a_rate_limit(self) -> None:
        stage = self.stage(task_annotations={"record": {"rate_limit": "1/h"}})
        for name in 3 * ["record"] + 20 * ["record_late"]:
            stage.send(name, name, queue="limited")
        stage.start()
        stage.wait_for("record_late", 20)
        stage.let_pass(LIMIT + 1)
        stage.app.control.rate_limit("record", "10/s")
        stage.wait_for("record", 3)
        self.assertEqual(stage.first_attempts("record"), 3 * [True])

    def test_do_not_delay_an_early_ack_in_a_full_pool_of_greenlets(self) -> None:
        stage = self.stage()
        for _ in range(4):
            stage.send("gated_early", "each", queue="limited")
        stage.start("--pool=gevent")
        stage.wait_for("each")
        stage.let_pass(LIMIT + 1)
        self.assertEqual(stage.stats("limited").dead, 1, "the time limit has brought no retry")

    def test_leave_no_copy_that_expires_after_its_task_has_gone_back(self) -> None:
        stage = self.stage()
        stage.start()
        stage.send("record", "before", queue="limited")
        stage.drain()
        stage.send("gated", "first")
        stage.wait_for("first")
        returned = stage.send("record", "returned", queue="limited", expires=2)
        stage.let_pass(2)
        stage.cancel("limited", returned)
        stage.let_end("first")
        stage.send("record", "last")
        stage.wait_for("last")
        self.assertNotIn("Discarding revoked task", stage.log())


class Endings(Case):
    """A last attempt is fetched only for a free slot, so it shows that the only slot has come back."""

    def check(self, pool: str) -> None:
        for late, acks_failures in (False, True), (True, True), (True, False):
            stage = self.stage(task_acks_late=late, task_acks_on_failure_or_timeout=acks_failures)
            stage.cluster.fila("queue", "update", "plain", "--max-attempts", "2")  # a lost task is retried
            stage.start(f"--pool={pool}", "--prefetch-multiplier=1")
            for how in self.end_tasks(stage, pool):
                stage.wait_until_empty()
                stage.send("record", f"after {how}", queue="once")
                stage.wait_for(f"after {how}")

    def end_tasks(self, stage: Stage, pool: str) -> Iterator[str]:
        ways = "success retry ValueError Ignore Reject SystemExit KeyboardInterrupt BaseException".split()
        for how in ways + ["kill"] * (pool == "prefork"):
            stage.send("end", how)
            yield how
        stage.send("unknown")
        yield "unknown"
        stage.client.enqueue("plain", "malformed")
        yield "malformed"
        stage.send("record", "expired", countdown=0.2, expires=0.1)
        yield "expired"
        stage.send("record", "revoked", countdown=3600).revoke()
        yield "revoked"
        for limit in {"prefork": ["soft_time_limit", "time_limit"], "gevent": ["time_limit"]}.get(pool, []):
            stage.send("gated_early", limit, **{limit: 0.5})
            yield limit
        if pool in ("prefork", "eventlet"):
            running = stage.send("gated_early", "terminated")
            stage.wait_for("terminated")
            running.revoke(terminate=True)
            yield "terminated"
        running = stage.send("gated", "lost")
        stage.wait_for("lost")
        stage.cancel("plain", running)
        stage.let_pass(LEASE / 2)
        stage.let_end("lost")
        yield "lost"

    def test_free_the_slot_in_the_prefork_pool(self) -> None:
        self.check("prefork")

    def test_free_the_slot_in_the_threads_pool(self) -> None:
        self.check("threads")

    def test_free_the_slot_in_the_solo_pool(self) -> None:
        self.check("solo")

    def test_free_the_slot_in_the_gevent_pool(self) -> None:
        self.check("gevent")

    def test_free_the_slot_in_the_eventlet_pool(self) -> None:
        self.check("eventlet")


class Leases(Case):
    def test_last_as_long_as_the_queue_says(self) -> None:
        stage = self.stage()
        stage.send("gated", "long")
        stage.start("--pool=solo")
        stage.wait_for("long")
        stage.let_pass(LEASE + 1)
        self.assertNotIn("has ended", stage.log())
        stage.kill(KEEPER)
        stage.let_pass(LEASE + 1)
        self.assertEqual(stage.stats().leased, 0)

    def stop_in_an_outage(self) -> tuple[Stage, Any]:
        stage = self.stage("lease=600&timeout=1")
        stage.send("gated", "last")
        worker = stage.start()
        stage.wait_for("last")
        stage.cluster.kill(1)
        worker.terminate()
        stage.until("it stops", lambda: "Warm shutdown" in stage.log())
        stage.let_end("last")
        return stage, worker

    def test_are_acked_by_a_worker_that_stops_in_an_outage(self) -> None:
        stage, worker = self.stop_in_an_outage()
        stage.until("it insists", lambda: stage.log().count("settled, trying again") > 3 or worker.poll() is not None)
        stage.cluster.start_all()
        worker.wait(PATIENCE_SECONDS)
        self.assertEqual(stage.tasks("plain"), [])

    def test_that_it_could_not_ack_are_reported(self) -> None:
        stage, worker = self.stop_in_an_outage()
        worker.wait(PATIENCE_SECONDS)
        self.assertIn("could not deliver the acks of 1 tasks", stage.log())


class Story:
    """In each chapter, all slots are busy, more tasks arrive, and something happens. The seed decides the rest."""

    def __init__(self, stage: Stage, pool: str, multiplier: int) -> None:
        self._stage, self._random = stage, random.Random(f"{SEED} {pool}")
        self._slots = 1 if pool == "solo" else self._random.randint(1, 3)
        self._flags = f"--pool={pool}", f"--concurrency={self._slots}", f"--prefetch-multiplier={multiplier}"
        self._worker = stage.start(*self._flags)
        self._waiting: dict[str, tuple[str, Any]] = {}  # by key: the queue, and Celery's result
        self.wanted: set[str] = set()

    def play(self) -> set[str]:
        """Returns the keys of the tasks that have finished."""
        stage = self._stage
        events = [self._crash, self._lose_machine, self._cancel, self._pass_time_limit, self._outage]
        for event in self._random.sample(events, len(events)):
            for _ in range(self._slots):
                stage.send("gated", event.__name__)
            stage.wait_for(event.__name__, self._slots)
            self._add_tasks(event.__name__)
            event()
            stage.let_end(event.__name__)
            stage.drain()
            self.wanted.update(self._waiting)
        self._worker.terminate()
        self._worker.wait(PATIENCE_SECONDS)
        return {note["key"] for note in stage.notes() if note["key"].startswith("task")}

    def _add_tasks(self, chapter: str) -> None:
        queues, self._waiting = ["plain", "once", "limited"], {}
        for number, queue in enumerate(queues + self._random.choices(queues, k=6)):
            key, countdown = f"task {number} in {queue} of {chapter}", self._random.choice([None, None, 0.1])
            name = self._random.choice(["record", "record_late"])
            self._waiting[key] = queue, self._stage.send(name, key, queue=queue, countdown=countdown)
        self._stage.let_pass(1)
        self._stage.until("it holds no last attempt", lambda: not self._stage.stats("once").leased)

    def _crash(self) -> None:
        self._worker.kill()
        self._stage.until("its keeper has ended", lambda: not self._stage.processes(KEEPER))
        self._lose_machine()

    def _lose_machine(self) -> None:
        self._stage.kill(KEEPER)
        self._stage.until("no process is left", lambda: self._stage.kill() or not self._stage.processes())
        self._worker = self._stage.start(*self._flags)

    def _cancel(self) -> None:
        first, *others = self._waiting
        for key in first, *self._random.sample(others, 3):
            self._stage.cancel(*self._waiting.pop(key))
        self._stage.let_pass(LEASE)

    def _pass_time_limit(self) -> None:
        self._stage.let_pass(LIMIT)

    def _outage(self) -> None:
        stage = self._stage
        stage.cluster.kill(1)
        stage.let_end("_outage")
        stage.wait_for("_outage ended", self._slots)
        with fila.Client(stage.cluster.servers, timeout=LEASE + 1) as client, contextlib.suppress(fila.Unavailable):
            client.get_queue("plain")  # so the outage outlasts the leases
        stage.cluster.start_all()


class Stories(Case):
    def check(self, pool: str) -> None:
        for multiplier in 8, 1:
            stage = self.stage()
            story = Story(stage, pool, multiplier)
            self.assertEqual(story.play(), story.wanted, f"seed {SEED}, prefetch multiplier {multiplier}")
            repeated = [note for note in stage.notes() if "limited" in note["key"] and note.get("redelivered")]
            self.assertEqual(repeated, [], f"seed {SEED}: these have timed out")

    def test_end_alike_in_the_prefork_pool(self) -> None:
        self.check("prefork")

    def test_end_alike_in_the_threads_pool(self) -> None:
        self.check("threads")

    def test_end_alike_in_the_solo_pool(self) -> None:
        self.check("solo")

    def test_end_alike_in_the_gevent_pool(self) -> None:
        self.check("gevent")

    def test_end_alike_in_the_eventlet_pool(self) -> None:
        self.check("eventlet")


if __name__ == "__main__":
    main(jobs=3, default=["Quick"])

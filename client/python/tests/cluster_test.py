#!/usr/bin/python3
"""The clients and workers against a real cluster, while nodes die and workers are stopped. Needs a build."""

import asyncio
import copy
import os
import pathlib
import pickle
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster
from lingering import Lingering  # noqa: F401
from outcomes import StackTraces, Statuses  # noqa: F401 (main() runs them)
from reports import Reports  # noqa: F401

import fila
import fila.aio
from fila import _settings
from fila._base import _steps
from fila._net import _wire
from fila.v1 import admin_pb2, cluster_pb2, queue_pb2

HERE = pathlib.Path(__file__).resolve().parent
BACKLOG, BATCH = 300, 20  # tasks
CLUSTER = Cluster(handover_seconds=None)


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


class WithCluster(unittest.TestCase):
    def setUp(self):
        self.client = fila.Client(CLUSTER.servers)
        self.addCleanup(self.client.close)

    def stats(self, queue):
        return self.client.call(admin_pb2.GetQueueStatsRequest(queue=queue))

    def leased_to(self, process):
        """The tasks of the queue "work" that the process has."""
        worker = admin_pb2.TaskFilter(worker_id=f"{socket.gethostname()}-{process.pid}")
        listed = self.client.call(admin_pb2.ListTasksRequest(queue="work", filter=worker)).tasks
        return [each.task.task_id for each in listed]


class Batches(WithCluster):
    def test_an_error_names_a_task_by_its_place_among_all(self):
        with self.assertRaisesRegex(fila.BatchFailed, r"the first error: tasks\[1\]\.payload: must have at most"):
            self.client.enqueue_many("places", [b"a", bytes(2 << 20), b"b"])


class Failover(WithCluster):
    def test_loses_no_task_and_strands_none(self):
        """Two leaders are killed, and while nobody leads, a worker of each kind is stopped."""
        record = CLUSTER.folder / "record"
        record.touch()
        added, enough = [], threading.Event()

        def done():
            return record.read_text().split()

        def produce():  # so fast that the workers always have something to do
            while not enough.is_set():
                wait_until("the workers have caught up", lambda: enough.is_set() or len(added) - len(done()) < BACKLOG)
                added.extend(receipt.task_id for receipt in self.client.enqueue_many("work", range(BATCH)))

        producer = threading.Thread(target=produce)
        producer.start()
        self.addCleanup(producer.join)
        self.addCleanup(enough.set)
        workers = {kind: self.start_worker(kind, record) for kind in ("threads", "asyncio")}
        for kind, stopped in list(workers.items()):
            before = len(done())
            wait_until("the workers work", lambda least=before + BACKLOG: len(done()) > least)
            wait_until("the worker has tasks", lambda process=stopped: self.leased_to(process))
            self.kill_leader()
            stopped.send_signal(signal.SIGTERM)
            workers[kind] = self.start_worker(kind, record)
            self.assertEqual(stopped.wait(PATIENCE_SECONDS), 0)
            self.assertEqual(self.leased_to(stopped), [], "tasks of the stopped worker stay leased")
            CLUSTER.start_all()
        for worker in workers.values():  # while it starts, SIGTERM would kill it
            wait_until("the new worker has tasks", lambda process=worker: self.leased_to(process))
        enough.set()
        producer.join(PATIENCE_SECONDS)
        wait_until("all is done", lambda: len(done()) >= len(added))
        self.assertEqual(sorted(done()), sorted(added), "each task is done once, because no lease has expired")
        for worker in workers.values():
            worker.send_signal(signal.SIGTERM)
            self.assertEqual(worker.wait(PATIENCE_SECONDS), 0)
        stats = self.stats("work")
        self.assertEqual((stats.ready, stats.leased, stats.delayed, stats.dead), (0, 0, 0, 0))

    def start_worker(self, kind, record):
        process = subprocess.Popen([sys.executable, HERE / "record_worker.py", kind, record],
                                   env={**os.environ, "FILA_SERVERS": CLUSTER.servers})
        self.addCleanup(process.kill)
        return process

    def kill_leader(self):
        leader = wait_until("somebody leads", lambda: self.client.call(cluster_pb2.GetClusterStatusRequest()).leader_id)
        CLUSTER.kill(leader)


class Handlers(WithCluster):
    """Workers in this process."""

    def start(self, *workers, **options):
        """Runs them on another thread until the test ends."""
        client = fila.Client(CLUSTER.servers)
        thread = threading.Thread(target=client.run, args=workers, kwargs=options)
        thread.start()
        self.addCleanup(thread.join, PATIENCE_SECONDS)
        self.addCleanup(client.stop)
        return client, thread

    def test_return_results_and_next_tasks(self):
        @fila.worker("first")
        def first(task):
            return fila.Done({"was": task.json()}, then=[("second", "next")])

        @fila.worker("second")
        async def second(task):
            seen.append(task.text)

        seen = []
        self.start(first, second)
        receipt = self.client.enqueue("first", [1, 2], id="one")
        self.assertEqual(self.client.wait(receipt, 30).json(), {"was": [1, 2]})
        self.assertTrue(self.client.enqueue("first", [1, 2], id="one").duplicate)
        wait_until("the next task is done", lambda: seen == ["next"])

    def test_fail_and_are_tried_again(self):
        @fila.worker("retries")
        def flaky(task):
            attempts.append(task.attempt)
            if task.attempt == 1:
                raise ValueError("once")
            if task.attempt == 2:
                raise StopIteration
            if task.attempt == 3:
                raise fila.Retry("soon", delay=0.01)
            if task.attempt == 4:
                sys.exit(1)
            raise fila.Reject("never")

        attempts = []
        receipt = self.client.enqueue("retries", "x")
        with self.assertLogs("fila", "WARNING"):
            self.start(flaky)
            with self.assertRaisesRegex(fila.TaskFailed, "never"):
                self.client.wait(receipt, 30)
        self.assertEqual(attempts, [1, 2, 3, 4, 5])
        self.assertEqual(self.stats("retries").dead, 1)

    def test_keep_their_task_for_longer_than_its_lease(self):
        @fila.worker("long", lease=1)
        def slow(task):
            attempts.append(task.attempt)
            time.sleep(2.5)
            return task.lease_lost

        attempts = []
        self.start(slow, slow)  # the second one would get the task
        self.assertEqual(self.client.wait(self.client.enqueue("long", ""), 30).json(), False)
        self.assertEqual(attempts, [1])

    def test_notice_a_lost_lease(self):
        @fila.worker("lost", lease=1)
        def patient(task):
            begun.append(task.id)
            noticed.append(wait_until("the lease is lost", lambda: task.lease_lost))

        begun, noticed = [], []
        receipt = self.client.enqueue("lost", "")
        with self.assertLogs("fila", "WARNING"):
            self.start(patient)
            wait_until("the handler has begun", lambda: begun)
            selection = admin_pb2.TaskSelection(task_ids=[receipt.task_id])
            self.client.call(admin_pb2.CancelTasksRequest(queue="lost", selection=selection))
            wait_until("the handler has noticed", lambda: noticed)

    def test_finish_their_task_even_after_they_were_left_behind(self):
        @fila.worker("late", lease=1)
        def deaf(task):
            lease = queue_pb2.LeaseRef(task_id=task.id, lease_token=task.lease_token)
            self.client.call(queue_pb2.NackRequest(queue="late", leases=[lease], delay={"seconds": 3600}))
            wait_until("the worker leaves it behind", lambda: "without its lease" in str(logs.output))
            return "done"

        receipt = self.client.enqueue("late", "")
        with self.assertLogs("fila", "WARNING") as logs:
            self.start(deaf)
            self.assertEqual(self.client.wait(receipt, PATIENCE_SECONDS).text, "done")

    def test_are_cancelled_if_no_node_answers_for_longer_than_the_lease(self):
        @fila.worker("alone", lease=1)
        async def patient(task):
            if cancelled.is_set():
                return "again"
            begun.set()
            try:
                await asyncio.sleep(PATIENCE_SECONDS)
            finally:
                cancelled.set()

        begun, cancelled = threading.Event(), threading.Event()
        receipt = self.client.enqueue("alone", "")
        with self.assertLogs("fila", "WARNING"):
            self.start(patient)
            self.assertTrue(begun.wait(PATIENCE_SECONDS))
            try:
                for node in 1, 2, 3:
                    CLUSTER.kill(node, signal.SIGSTOP)
                self.assertTrue(cancelled.wait(PATIENCE_SECONDS / 2))
            finally:
                for node in 1, 2, 3:
                    CLUSTER.kill(node, signal.SIGCONT)
            self.assertEqual(self.client.wait(receipt, PATIENCE_SECONDS).text, "again")

    def test_can_pickle_and_copy_the_attributes_of_their_task(self):
        @fila.worker("copies")
        def copies(task):
            task.save_checkpoint(1)
            return pickle.loads(pickle.dumps(vars(task)))["checkpoint"] + copy.deepcopy(task).checkpoint

        self.start(copies)
        self.assertEqual(self.client.wait(self.client.enqueue("copies", ""), 10).json(), 2)

    def test_that_hang_are_left_behind_after_the_grace(self):
        @fila.worker("hangs")
        def hangs(_):
            begun.set()
            never.wait(PATIENCE_SECONDS)

        begun, never = threading.Event(), threading.Event()
        self.addCleanup(never.set)
        self.client.enqueue("hangs", "")
        client, thread = self.start(hangs, grace=0.1)
        self.assertTrue(begun.wait(PATIENCE_SECONDS))
        with self.assertLogs("fila", "WARNING") as logged:
            client.stop()
            thread.join(PATIENCE_SECONDS)
        self.assertIn("queue hangs waits no longer for 1 running task", logged.output[0])
        self.assertEqual(self.stats("hangs").leased, 0)

    def test_work_with_the_asyncio_client(self):
        @fila.worker("aio", concurrency=10)
        async def double(task):
            return task.json() * 2

        async def main():
            async with fila.aio.Client(CLUSTER.servers) as client:
                run = asyncio.ensure_future(client.run(double))
                receipts = await client.enqueue_many("aio", range(20))
                results = await asyncio.gather(*(client.wait(receipt, 30) for receipt in receipts))
                run.cancel()
                with self.assertRaises(asyncio.CancelledError):
                    await run
                return [result.json() for result in results]

        self.assertEqual(asyncio.run(main()), list(range(0, 40, 2)))


class NoLeader(unittest.TestCase):
    def test_nodes_keep_their_calls_and_are_asked_about_once_a_second(self):
        """Two nodes of five are left, and each has a call."""
        cluster = self.enterContext(Cluster(ids=(1, 2, 3, 4, 5)))
        wait_until("both have joined", lambda: all(cluster.view(node).get("leader_id") for node in (1, 2)))
        for node in 3, 4, 5:
            cluster.kill(node)
        wait_until("both have lost it", lambda: not any(cluster.view(node).get("leader_id") for node in (1, 2)))
        wire, outcomes = _wire.GrpcWire(_settings.Settings.of(cluster.servers, 30, "", "", "", "")), []
        self.addCleanup(wire.close)
        began = time.monotonic()
        with mock.patch.object(wire, "_probe", wraps=wire._probe) as probe:
            for node in 1, 2:
                wire.start(_steps.Try(cluster.address(node), admin_pb2.ListQueuesRequest(), 60), outcomes.append)

            def questions():
                return [call.args[0].address for call in list(probe.call_args_list)].count(cluster.address(1))

            wait_until("node 1 was asked four times", lambda: questions() >= 4)
            self.assertLessEqual(questions(), time.monotonic() - began + 1)
        self.assertEqual(outcomes, [])


class NoServer(unittest.TestCase):
    def test_is_a_clear_error_in_time(self):
        with socket.socket() as unused:
            unused.bind(("127.0.0.1", 0))
            client = fila.Client(f"127.0.0.1:{unused.getsockname()[1]}", timeout=1)
            start = time.monotonic()
            with self.assertRaisesRegex(fila.Unavailable, "127.0.0.1"):
                client.enqueue("mail", "")
            self.assertLess(time.monotonic() - start, 2)


if __name__ == "__main__":
    main()

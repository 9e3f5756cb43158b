#!/usr/bin/python3
"""Streams with a concurrency on real nodes, from a plain stub that never extends a lease."""

import contextlib
import datetime
import queue
import signal
import socket
import subprocess
import sys
import threading
import unittest

sys.path.append(f"{sys.path[0]}/../..")

import grpc
from harness import PATIENCE_SECONDS, TOP, freeze, main, wait_until
from harness.cluster import Cluster, caller
from fila.v1 import queue_pb2 as api, queue_pb2_grpc

OWN_CONNECTION = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
HTTP2_GREETING = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes.fromhex("000000 04 00 00000000")  # and empty settings
GOAWAY = 7  # a kind of frame
# Takes one task, and stays in its handler. No thread of it is inside gRPC then, as in a plain C++ or PHP program.
BUSY_WORKER = """
import ctypes, sys, grpc
from fila.v1 import queue_pb2 as api, queue_pb2_grpc
stub = queue_pb2_grpc.QueueServiceStub(grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0)]))
for response in stub.Consume(iter([api.ConsumeRequest(start={"queue": "q", "concurrency": int(sys.argv[2])})])):
    print(response.tasks[0].task_id, flush=True)
    ctypes.PyDLL(None).sleep(600)  # holds the interpreter's lock
"""


def lease_of(task):
    return {"task_id": task.task_id, "lease_token": task.lease_token}


class Stream(contextlib.AbstractContextManager):
    """A Consume of the queue q. Its events are tasks, ended leases and, at last, its status code."""

    def __init__(self, address, concurrency=1, held=(), metadata=(), **start):
        self._channel = grpc.insecure_channel(address, OWN_CONNECTION)
        self.stub, self._requests = queue_pb2_grpc.QueueServiceStub(self._channel), queue.SimpleQueue()
        self._events = queue.SimpleQueue()
        self.send(start={"queue": "q", "concurrency": concurrency, "held": map(lease_of, held), **start})
        self._call = self.stub.Consume(iter(self._requests.get, None), metadata=metadata)
        threading.Thread(target=self._read, daemon=True).start()

    def __exit__(self, *_):
        self.close_our_side()
        self._channel.close()

    def _read(self):
        with contextlib.suppress(grpc.RpcError):
            for response in self._call:
                for event in (*response.tasks, *response.ended):
                    self._events.put(event)
        self._events.put(self._call.code())

    def send(self, **fields):
        self._requests.put(api.ConsumeRequest(**fields))

    def close_our_side(self):
        self._requests.put(None)

    def next(self):
        return self._events.get(timeout=PATIENCE_SECONDS)

    def is_quiet(self):
        return self._events.empty()


class Slots(unittest.TestCase):
    def begin(self, *settings, ids=(1, 2, 3), tasks="a", lease="3s"):
        self.cluster = self.enterContext(Cluster(ids))
        wait_until("the last node leads", lambda: self.cluster.leader() == ids[-1])
        self.cluster.fila("queue", "create", "q", "--lease", lease, *settings)
        for task_id in tasks:
            self.cluster.fila("enqueue", "--queue", "q", "--task-id", task_id, "x")

    def stream(self, node=1, **options):
        return self.enterContext(Stream(self.cluster.address(node), **options))

    def busy_worker(self, concurrency=1):
        worker = self.enterContext(subprocess.Popen(
            [sys.executable, "-c", BUSY_WORKER, self.cluster.address(1), str(concurrency)], stdout=subprocess.PIPE,
            text=True, env={"PYTHONPATH": TOP / "client/python"}))
        self.addCleanup(worker.kill)
        self.assertEqual(worker.stdout.readline(), "a\n")
        return worker

    def mute_connection(self):
        """Answers nothing. Returns once the node has greeted it."""
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.cluster.port(1)), PATIENCE_SECONDS))
        connection.sendall(HTTP2_GREETING)
        self.assertTrue(connection.recv(1, socket.MSG_PEEK))
        return connection

    def task(self, task_id):
        survivor = min(2, len(self.cluster.ids))
        return self.cluster.call(f"queues/q/tasks/{task_id}", node=survivor)["task"]

    def outlast(self, task_id, seconds):
        """Waits until the task's first lease has been renewed for so much longer."""
        def deadline():
            task = self.task(task_id)
            self.assertEqual((task["state"], task["attempt"]), ("TASK_STATE_LEASED", 1))
            return datetime.datetime.fromisoformat(task["due_time"]).timestamp()
        first = deadline()
        wait_until("the lease is renewed", lambda: deadline() > first + seconds)

    def ack(self, node, task):
        request = {"leases": [{"task_id": task.task_id, "lease_token": str(task.lease_token)}]}
        return self.cluster.call("queues/q/tasks:ack", request, node=node)["results"][0]["status"]

    def test_a_follower_renews_and_refills_slots_however_tasks_are_settled(self):
        self.begin(tasks="abcdef")
        stream = self.stream(concurrency=2)
        a, b = stream.next(), stream.next()
        self.outlast("a", 3)
        self.assertTrue(stream.is_quiet())
        stream.send(ack={"leases": [lease_of(a)]})
        c = stream.next()
        stream.close_our_side()
        self.assertEqual(self.ack(2, b), "ACK_STATUS_OK")
        d = stream.next()
        stream.stub.Nack(api.NackRequest(queue="q", leases=[lease_of(c)], reject=True))
        stream.stub.CompleteAndEnqueue(api.CompleteAndEnqueueRequest(queue="q", lease=lease_of(d),
                                                                     follow_ups=[{"queue": "next", "task": {}}]))
        self.assertEqual([task.task_id for task in (a, b, c, d, stream.next(), stream.next())], list("abcdef"))

    def test_a_worker_hears_why_a_lease_has_ended_and_gets_no_task_until_it_is_through(self):
        self.begin(ids=(1,), tasks="", lease="1h")
        stream = self.stream()
        for task_id, options, command, reason in (
                ("a", [], ["task", "cancel", "--queue", "q", "a"], api.LEASE_END_CANCELLED),
                ("b", ["--time-limit", "1s"], None, api.LEASE_END_TIMED_OUT),
                ("c", [], ["task", "release", "--queue", "q", "c"], api.LEASE_END_LOST),
                ("d", [], ["queue", "purge", "q"], api.LEASE_END_CANCELLED)):
            self.cluster.fila("enqueue", "--queue", "q", "--task-id", task_id, *options, "x")
            task = stream.next()
            if command:
                self.cluster.fila(*command)
            self.assertEqual(stream.next(), api.EndedLease(**lease_of(task), reason=reason))
            self.cluster.fila("enqueue", "--queue", "q", "--task-id", f"after-{task_id}", "x")
            self.assertEqual(self.task(f"after-{task_id}")["state"], "TASK_STATE_READY")
            self.cluster.fila("queue", "purge", "q")
            stream.stub.Nack(api.NackRequest(queue="q", leases=[lease_of(task)]))

    def test_a_stopping_worker_finishes_its_tasks_and_gets_no_other(self):
        self.begin(ids=(1,))
        stream = self.stream(concurrency=3)
        task = stream.next()
        stream.send(no_more_tasks=True)
        self.outlast("a", 3)
        self.cluster.fila("enqueue", "--queue", "q", "--task-id", "b", "x")
        self.assertEqual(self.ack(1, task), "ACK_STATUS_OK")
        self.assertEqual(stream.next(), grpc.StatusCode.OK)
        self.assertEqual((self.task("b")["state"], self.task("b")["attempt"]), ("TASK_STATE_READY", 0))

    def test_a_change_of_leader_goes_unnoticed(self):
        self.begin(lease="6s")
        stream = self.stream(concurrency=2)
        stream.next()
        self.cluster.kill(3)
        self.outlast("a", 6)
        self.cluster.fila("enqueue", "--queue", "q", "--task-id", "b", "x")
        self.assertEqual(stream.next().task_id, "b")

    def test_a_worker_takes_its_tasks_to_another_node(self):
        for end in signal.SIGKILL, signal.SIGTERM:
            with self.subTest(end):
                self.begin(tasks="abcd", lease="6s")
                stream = self.stream(concurrency=2)
                a, b = stream.next(), stream.next()
                self.assertEqual(self.ack(2, b), "ACK_STATUS_OK")
                c = stream.next()
                self.cluster.kill(1, end)
                self.assertEqual(stream.next(), grpc.StatusCode.UNAVAILABLE)
                stream = self.stream(2, concurrency=2, held=[a, b, c])
                self.assertEqual(stream.next(), api.EndedLease(**lease_of(b), reason=api.LEASE_END_LOST))
                self.outlast("a", 6)
                self.assertTrue(stream.is_quiet())
                self.assertEqual(self.ack(3, c), "ACK_STATUS_OK")
                self.assertEqual(stream.next().task_id, "d")

    def test_a_node_that_can_not_renew_ends_the_stream(self):
        self.begin(lease="1h")
        stream = self.stream()
        task = stream.next()
        for node in 2, 3:
            self.cluster.kill(node)
        self.assertEqual(stream.next(), grpc.StatusCode.UNAVAILABLE)
        with grpc.insecure_channel(self.cluster.address(1), OWN_CONNECTION) as channel:
            first = api.ConsumeRequest(start={"concurrency": 1}, ack={})
            with self.assertRaisesRegex(grpc.RpcError, "UNAVAILABLE", msg="an answer would say that the stream works"):
                next(queue_pb2_grpc.QueueServiceStub(channel).Consume(iter([first])))
        self.cluster.start(2)
        self.cluster.wait_ready(1, 2)
        stream = self.stream(held=[task])
        stream.send(ack={"leases": [lease_of(task)]}, no_more_tasks=True)
        self.assertEqual(stream.next(), grpc.StatusCode.OK)

    def test_a_worker_keeps_its_task_while_its_only_thread_is_busy_and_not_when_it_is_killed(self):
        self.begin(ids=(1,))
        worker = self.busy_worker()
        self.outlast("a", 16)
        [listed] = self.cluster.json("worker", "list")
        self.assertLess(float(listed["last_heard"].removesuffix("s")), 15)
        worker.kill()
        self.assertEqual(self.stream().next().attempt, 2)

    def test_a_worker_keeps_its_task_on_a_node_with_so_many_connections_that_it_pings_seldom(self):
        self.begin(ids=(1,))
        for _ in range(250):
            self.mute_connection()
        self.busy_worker()
        self.outlast("a", 16)

    def test_a_node_that_stops_sends_all_its_connections_away_at_once(self):
        self.cluster = self.enterContext(Cluster((1,)))
        *_, last = [self.mute_connection() for _ in range(251)]
        self.cluster.stop(1)
        kinds = []
        with last.makefile("rb") as frames:
            while GOAWAY not in kinds and (header := frames.read(9)):
                kinds.append(header[3])
                frames.read(int.from_bytes(header[:3]))
        self.assertIn(GOAWAY, kinds)

    def test_a_frozen_worker_loses_its_task_and_gets_no_other_although_its_connection_is_open(self):
        self.begin(ids=(1,))
        worker = self.busy_worker(concurrency=3)
        freeze(worker.pid)
        wait_until("the lease has ended", lambda: self.task("a")["state"] == "TASK_STATE_READY")
        self.cluster.fila("enqueue", "--queue", "q", "--task-id", "b", "x")
        self.assertEqual(self.stream().next().attempt, 2)
        self.assertEqual(self.cluster.metric(1, "fila_open_streams"), 2)
        self.assertEqual((self.task("b")["state"], self.task("b")["attempt"]), ("TASK_STATE_READY", 0))
        self.assertEqual(len({each["worker_id"] for each in self.cluster.json("worker", "list")}), 2)
        worker.send_signal(signal.SIGCONT)
        wait_until("its free slots are filled again", lambda: self.task("b")["state"] == "TASK_STATE_LEASED")

    def test_a_new_cluster_that_loses_a_node_before_its_first_task_takes_them_also_after_a_restart(self):
        def reachable():
            return [member["node_id"] for member in self.cluster.view(3)["members"] if member["reachable"]]

        self.cluster = self.enterContext(Cluster())
        wait_until("node 3 leads", lambda: self.cluster.leader() == 3)
        wait_until("it has heard all", lambda: reachable() == [1, 2, 3])
        self.cluster.kill(1)
        wait_until("it misses node 1", lambda: reachable() == [2, 3])
        for node in 2, 3:
            self.cluster.stop(node)
            self.cluster.start(node)
        self.cluster.fila("enqueue", "--queue", "q", "--task-id", "a", "x")
        self.cluster.wait_ready(2)
        self.assertEqual(self.stream(node=2).next().task_id, "a")

    def test_a_delivery_counts_its_attempts_since_the_last_redrive(self):
        self.begin("--max-attempts", "1", ids=(1,))
        stream = self.stream()
        stream.send(nack={"leases": [lease_of(stream.next())]})
        wait_until("it is dead", lambda: self.task("a")["state"] == "TASK_STATE_DEAD")
        self.cluster.fila("dlq", "redrive", "q")
        task = stream.next()
        self.assertEqual((task.attempt, task.attempts_since_redrive), (2, 1))
        stream.send(nack={"leases": [lease_of(task)], "not_begun": True}, no_more_tasks=True)
        self.assertEqual(stream.next(), grpc.StatusCode.OK)
        self.assertIn("2 1\n", self.cluster.fila("work", "--queue", "q", "--exec",
                                                 'echo "$FILA_ATTEMPT $FILA_ATTEMPTS_SINCE_REDRIVE"'))

    def test_a_caller_who_may_not_work_on_the_queue_keeps_none_of_its_leases(self):
        callers = caller("root", "root", admin=["*"]), caller("ana", "ana", dequeue=["own"])
        self.cluster = self.enterContext(Cluster((1,)).guard("root", *callers))
        held = [api.LeasedTask(task_id="a", lease_token=1)]
        stream = self.stream(held=held, metadata=[("authorization", "Bearer ana")])
        self.assertEqual(stream.next(), grpc.StatusCode.PERMISSION_DENIED)


if __name__ == "__main__":
    main(jobs=5)

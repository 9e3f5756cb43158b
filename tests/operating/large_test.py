#!/usr/bin/python3
"""Real nodes, tasks of 1 MiB, and many callers at once: nothing is refused or lost because of the bounds on memory."""

import concurrent.futures
import sys
import threading
import unittest

import grpc

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster
from harness.manual import commands

from fila.v1 import admin_pb2, admin_pb2_grpc, queue_pb2, queue_pb2_grpc

IDS = [f"{number:02}" for number in range(60)]
HOUR = {"seconds": 3600}
EXHAUSTED = grpc.StatusCode.RESOURCE_EXHAUSTED.value[0]


def payload_of(task_id):
    return task_id.encode() * (1 << 19)


def task_of(task_id):
    return queue_pb2.NewTask(task_id=task_id, payload=payload_of(task_id))


class LargeTasks(unittest.TestCase):
    def setUp(self):
        # The calls below are not repeated, so a busy machine must not look like a dead leader.
        self.cluster = self.enterContext(Cluster(flags=("--heartbeat_timeout", "5s")))
        wait_until("node 3 leads", lambda: self.cluster.leader() == 3)
        channel = self.connect(1)
        self.queue, self.admin = queue_pb2_grpc.QueueServiceStub(channel), admin_pb2_grpc.AdminServiceStub(channel)
        for task_id in IDS:
            self.queue.Enqueue(queue_pb2.EnqueueRequest(task=task_of(task_id)))

    def connect(self, node):
        # With a window that never grows, a caller that reads nothing leaves its answers in the node.
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), ("grpc.http2.bdp_probe", 0)]
        return self.enterContext(grpc.insecure_channel(self.cluster.address(node), options))

    def counts(self):
        return self.admin.GetQueueStats(admin_pb2.GetQueueStatsRequest())

    def take_all_at_once(self, queue=""):
        calls = [self.queue.Dequeue.future(
            queue_pb2.DequeueRequest(queue=queue, worker_id="w", request_id=task_id, lease_duration=HOUR),
            timeout=PATIENCE_SECONDS) for task_id in IDS]
        tasks = [task for call in calls for task in call.result().tasks]
        self.assertEqual(sorted((task.task_id, task.attempt, task.payload == payload_of(task.task_id))
                                for task in tasks), [(task_id, 1, True) for task_id in IDS])
        return tasks

    def test_named_dead_letters_move_in_parts_and_a_repeat_moves_no_more(self):
        leases = [{"task_id": task.task_id, "lease_token": task.lease_token} for task in self.take_all_at_once()]
        self.queue.Nack(queue_pb2.NackRequest(leases=leases, reject=True))
        before = self.counts().index
        request = admin_pb2.RedriveTasksRequest(task_ids=["unknown", *IDS], to_queue="other", request_id="once")
        answer = self.admin.RedriveTasks(request, timeout=PATIENCE_SECONDS)
        self.assertEqual(answer, admin_pb2.RedriveTasksResponse(redriven=len(IDS), not_found=1))
        self.assertGreaterEqual(self.counts().index - before, len(IDS) // 5)
        self.assertEqual(self.admin.RedriveTasks(request, timeout=PATIENCE_SECONDS), answer)
        self.take_all_at_once("other")

    def test_callers_that_read_nothing_make_room_for_others(self):
        over = threading.Event()
        self.addCleanup(over.set)

        def ask_and_wait():
            yield queue_pb2.ConsumeRequest(start={"return_unbegun": True, "lease_duration": HOUR}, credit=1000)
            over.wait()

        deaf = [queue_pb2_grpc.QueueServiceStub(self.connect(1)).Consume(ask_and_wait()) for _ in range(12)]
        wait_until("a stream is cut off", lambda: "slow_callers_cut" in self.cluster.log(1))
        pages = [self.admin.ListTasks.future(admin_pb2.ListTasksRequest(with_payload=True), timeout=PATIENCE_SECONDS)
                 for _ in range(20)]
        look, = commands("docs/operate/recovery.md", "A node needs much memory")
        self.assertRegex(self.cluster.shell(look.replace("journalctl -u fila", "cat 1.log")),
                         "slow_callers_cut count=[1-9]")
        for stream in deaf:
            stream.cancel()
        self.assertEqual({page.result().tasks[0].payload == payload_of(IDS[0]) for page in pages}, {True})
        wait_until("the tasks are back", lambda: self.counts().ready == len(IDS))
        self.take_all_at_once()

    def stream(self, task):
        message = queue_pb2.EnqueueStreamRequest(queue="new", tasks=[task], per_task=True)
        return next(self.queue.EnqueueStream(iter([message]), timeout=PATIENCE_SECONDS)).results[0].result

    def enqueue_all_without_a_leader(self, in_streams):
        """No turn ends. Returns the future codes by task id."""
        def code_of(task):
            if task.task_id in IDS[:in_streams]:
                return self.stream(task).error.code
            request = queue_pb2.EnqueueRequest(queue="new", task=task)
            return self.queue.Enqueue.future(request, timeout=PATIENCE_SECONDS).code().value[0]

        self.cluster.kill(2)
        self.cluster.kill(3)
        callers = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(IDS)))
        return {task_id: callers.submit(code_of, task_of(task_id)) for task_id in IDS}

    def test_enqueues_without_a_turn_are_refused_and_leave_nothing_behind(self):
        codes = self.enqueue_all_without_a_leader(in_streams=10)
        wait_until("only three go on", lambda: sum(not code.done() for code in codes.values()) <= 3)
        refused = {task_id for task_id, code in codes.items() if code.done() and code.result() == EXHAUSTED}
        self.assertGreaterEqual(len(refused), len(IDS) - 3)
        self.cluster.start(2)
        self.cluster.start(3)
        wait_until("node 3 leads", lambda: self.cluster.leader() == 3)
        concurrent.futures.wait(codes.values())
        self.assertEqual([task_id for task_id in refused if self.stream(task_of(task_id)).receipt.duplicate], [])
        for task_id in IDS:
            self.assertEqual(self.stream(task_of(task_id)).receipt.task_id, task_id)
        self.take_all_at_once("new")

    def test_a_stream_says_that_it_cannot_read_a_message(self):
        method = self.connect(1).stream_stream("/fila.v1.QueueService/EnqueueStream")
        for size in 10, 1 << 20:
            self.assertEqual(method(iter([b"\xff" * size])).code(), grpc.StatusCode.INVALID_ARGUMENT)

    def test_a_node_stops_while_enqueues_wait_for_their_turn(self):
        codes = self.enqueue_all_without_a_leader(in_streams=45).values()
        wait_until("there is no room to wait", lambda: any(code.done() for code in codes))
        self.cluster.stop(1)
        self.assertEqual([code for code in codes if code.exception() is None and code.result() == 0], [])


if __name__ == "__main__":
    main()

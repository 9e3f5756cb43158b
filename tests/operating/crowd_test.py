#!/usr/bin/python3
"""Real nodes, and more work at once than one log entry may do: every call still gets its whole answer."""

import collections
import sys
import unittest

import grpc

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster

from fila.v1 import admin_pb2, admin_pb2_grpc, queue_pb2, queue_pb2_grpc

WORKERS, TASKS_EACH = 40, 1000
# A lease takes three rows, and an entry begins no large command after 32,000.
LEASES_PER_ENTRY_MAX = 11_000


class Crowd(unittest.TestCase):
    def setUp(self):
        # The calls below are not repeated, so a busy machine must not look like a dead leader.
        self.cluster = self.enterContext(Cluster(flags=("--heartbeat_timeout", "5s")))
        wait_until("node 3 leads", lambda: self.cluster.leader() == 3)
        channel = self.enterContext(grpc.insecure_channel(self.cluster.address(1), [("grpc.enable_http_proxy", 0)]))
        self.queue, self.admin = queue_pb2_grpc.QueueServiceStub(channel), admin_pb2_grpc.AdminServiceStub(channel)

    def test_workers_that_wait_together_are_served_in_several_entries(self):
        for _ in range(WORKERS):
            self.queue.EnqueueBatch(queue_pb2.EnqueueBatchRequest(queue="q", tasks=[{}] * TASKS_EACH))
        self.admin.PauseQueue(admin_pb2.PauseQueueRequest(queue="q"))
        dequeue = queue_pb2.DequeueRequest(queue="q", max_tasks=TASKS_EACH, wait={"seconds": 50},
                                           lease_duration={"seconds": 3600})
        waiting = [self.queue.Dequeue.future(dequeue, timeout=PATIENCE_SECONDS) for _ in range(WORKERS)]
        self.admin.GetQueueStats(admin_pb2.GetQueueStatsRequest(queue="q"))  # follows the dequeues to the leader
        self.admin.ResumeQueue(admin_pb2.ResumeQueueRequest(queue="q"))
        answers = [call.result().tasks for call in waiting]
        self.assertEqual(len({task.task_id for tasks in answers for task in tasks}), WORKERS * TASKS_EACH)
        # The leases of one entry have the same deadline.
        entries = collections.Counter(task.lease_deadline.ToMicroseconds() for tasks in answers for task in tasks)
        self.assertLessEqual(max(entries.values()), LEASES_PER_ENTRY_MAX)

        acks = [queue_pb2.AckRequest(queue="q", leases=[{"task_id": task.task_id, "lease_token": task.lease_token}
                                                        for task in tasks]) for tasks in answers]
        calls = [self.queue.Ack.future(ack, timeout=PATIENCE_SECONDS) for ack in acks]
        statuses = collections.Counter(result.status for call in calls for result in call.result().results)
        self.assertEqual(statuses, {queue_pb2.ACK_STATUS_OK: WORKERS * TASKS_EACH})
        self.assertEqual(self.admin.GetQueueStats(admin_pb2.GetQueueStatsRequest(queue="q")).leased, 0)
        self.cluster.shell("fila cluster verify")


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Settle, and the calls that wait for a task or set, on real nodes from a plain stub."""

import signal
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../..")

import grpc
from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster, caller
from fila.rpc import error_details_pb2
from fila.v1 import queue_pb2 as api, queue_pb2_grpc, set_pb2, set_pb2_grpc

Code = grpc.StatusCode
WAIT = {"seconds": 60}
WOKEN_SECONDS = 45  # a call that nothing wakes answers only when its wait is over


def reason_of(result):
    info = error_details_pb2.ErrorInfo()
    info.ParseFromString(result.error.details[0].value)
    return info.reason


class OnNodes(unittest.TestCase):
    """Calls go to node 1, which follows if there are three."""

    def begin(self, cluster, token=None):
        self.cluster = self.enterContext(cluster)
        wait_until("the last node leads", lambda: self.cluster.leader() == max(self.cluster.ids))
        channel = self.enterContext(grpc.insecure_channel(self.cluster.address(1), [("grpc.enable_http_proxy", 0)]))
        self.queues, self.sets = queue_pb2_grpc.QueueServiceStub(channel), set_pb2_grpc.SetServiceStub(channel)
        self.options = {"timeout": PATIENCE_SECONDS, "metadata": [("authorization", f"Bearer {token}")] * bool(token)}

    def lease(self, task_ids, queue="q", **fields):
        tasks = [{"task_id": task_id, **fields} for task_id in task_ids]
        self.queues.EnqueueBatch(api.EnqueueBatchRequest(queue=queue, tasks=tasks, atomic=True), **self.options)
        request = api.DequeueRequest(queue=queue, max_tasks=len(tasks), lease_duration={"seconds": 600})
        leased = self.queues.Dequeue(request, **self.options).tasks
        self.assertEqual([task.task_id for task in leased], list(task_ids))
        return [{"task_id": task.task_id, "lease_token": task.lease_token} for task in leased]

    def settle(self, *parts, queue="q"):
        return self.queues.Settle(api.SettleRequest(queue=queue, parts=parts), **self.options).results

    def task(self, task_id):
        return self.cluster.call(f"queues/q/tasks/{task_id}")["task"]


class Settle(OnNodes):
    def test_each_part_gets_its_own_verdict_and_a_repeat_changes_nothing(self):
        self.begin(Cluster())
        a, b, c, d, e, f = self.lease("abcdef")
        parts = [{"ack": {"leases": [a | {"result": b"7"}, b]}},
                 {"nack": {"leases": [c], "reject": True, "reason": "no such user"}},
                 {"nack": {"queue": "q", "leases": [d], "delay": {"seconds": 600}}},
                 {"extend": {"leases": [e | {"checkpoint": b"17"}], "lease_duration": {"seconds": 600}}},
                 {"complete": {"lease": f, "follow_ups": [{"queue": "next", "task": {"task_id": "g"}}]}}]
        for status in (api.ACK_STATUS_OK, api.ACK_STATUS_ALREADY_DONE):
            acked, rejected, retried, extended, completed = self.settle(*parts)
            self.assertEqual([(one.task_id, one.status) for one in acked.ack.results], [("a", status), ("b", status)])
            self.assertEqual((rejected.nack.results[0].status, rejected.nack.results[0].dead), (status, True))
            self.assertEqual((retried.nack.results[0].status, retried.nack.results[0].dead), (status, False))
            self.assertTrue(extended.extend.results[0].checkpoint_saved)
            self.assertEqual(completed.complete.status, status)
        self.assertEqual([self.task(task_id)["state"] for task_id in "acdef"],
                         [f"TASK_STATE_{state}" for state in ("ACKED", "DEAD", "DELAYED", "LEASED", "ACKED")])
        self.assertEqual(self.cluster.task_ids("next"), {"g"})
        self.assertEqual(self.queues.WaitTask(api.WaitTaskRequest(queue="q", task_id="a")).result, b"7")

    def test_a_refused_part_fails_alone(self):
        self.begin(Cluster((1,)).guard("root", caller("root", "root", admin=["*"], enqueue=["*"]),
                                       caller("worker", "work", dequeue=["q"], enqueue=["q", "full"])), "work")
        self.cluster.fila("queue", "create", "full", "--max-tasks", "1")
        a, b, c, d, e = self.lease("abcde")
        first, *refused, last = self.settle(
            {"complete": {"lease": a, "follow_ups": [{"queue": "full", "task": {}}]}},
            {"complete": {"lease": b, "follow_ups": [{"queue": "full", "task": {}}] * 2}},
            {"complete": {"lease": c, "follow_ups": [{"queue": "secret", "task": {}}]}},
            {"ack": {"queue": "secret", "leases": [d]}}, {"nack": {"leases": [d], "whole_group": True}}, {"ack": {}},
            {}, {"ack": {"leases": [e]}})
        self.assertEqual([reason_of(result) for result in refused],
                         ["QUEUE_FULL", "PERMISSION_DENIED", "QUEUE_OF_ANOTHER_CALL", "WHOLE_GROUP_WITHOUT_SNOOZE",
                          "LEASES_EMPTY", "PART_EMPTY"])
        self.assertEqual((first.complete.status, last.ack.results[0].status), (api.ACK_STATUS_OK, api.ACK_STATUS_OK))
        self.assertEqual({self.task(task_id)["state"] for task_id in "bcd"}, {"TASK_STATE_LEASED"})
        self.assertEqual([reason_of(result) for result in self.settle({})], ["PART_EMPTY"])

    def test_the_parts_together_can_be_as_large_as_one_call(self):
        self.begin(Cluster((1,)))
        leases = self.lease([str(number) for number in range(1000)])
        parts = [{"complete": {"lease": lease, "follow_ups": [{"queue": "next", "task": {}}]}} for lease in leases]
        large = {"complete": {"lease": leases[0], "follow_ups": [{"task": {"payload": bytes(1 << 20)}}]}}
        two = {"complete": {"lease": leases[0], "follow_ups": [{"task": {}}] * 2}}
        for too_much in ([], [*parts, {}], [{"ack": {"leases": leases}}, parts[0]], [two, *parts[1:]], [large] * 5):
            with self.assertRaises(grpc.RpcError) as refusal:
                self.settle(*too_much)
            self.assertEqual(refusal.exception.code(), Code.INVALID_ARGUMENT)
        self.assertEqual([result.complete.status for result in self.settle(*parts)], [api.ACK_STATUS_OK] * 1000)
        self.assertEqual(self.cluster.call("queues/next")["ready"], "1000")

    def test_without_a_leader_the_call_fails_as_a_whole(self):
        self.begin(Cluster())
        a, b = self.lease("ab")
        self.cluster.kill(2)
        self.cluster.kill(3)
        wait_until("node 1 misses its leader", lambda: not self.cluster.is_ready(1))
        self.options["timeout"] = 5
        with self.assertRaises(grpc.RpcError) as failure:
            self.settle({"ack": {"leases": [a]}}, {"nack": {"leases": [b]}})
        self.assertEqual(failure.exception.code(), Code.UNAVAILABLE)


class Waits(OnNodes):
    def asleep(self, method, request):
        """Returns the call once it has had its first look."""
        wait_until("no call waits", lambda: self.cluster.metric(1, "fila_open_streams") == 0)
        call = method.future(request, **self.options)
        wait_until("the call waits", lambda: self.cluster.metric(1, "fila_open_streams") == 1)
        with self.assertRaises(grpc.RpcError):  # the looks of all calls take turns
            self.queues.WaitTask(api.WaitTaskRequest(queue="none", task_id="none"), **self.options)
        self.assertFalse(call.done())
        return call

    def wait_for_task(self, task_id, queue="q"):
        return self.asleep(self.queues.WaitTask, api.WaitTaskRequest(queue=queue, task_id=task_id, wait=WAIT))

    def wait_for_set(self, name):
        return self.asleep(self.sets.GetSet, set_pb2.GetSetRequest(name=name, wait=WAIT))

    def open_set(self, name, **fields):
        opened = self.sets.OpenSet(set_pb2.OpenSetRequest(name=name, queue="after", **fields), **self.options).set
        lease, = self.lease([name], set=name)
        self.sets.CloseSet(set_pb2.CloseSetRequest(name=name), **self.options)
        return opened, lease

    def test_every_end_of_a_task_wakes_its_caller_at_another_node(self):
        self.begin(Cluster())

        def at_leader(action, body):
            self.cluster.call(f"queues/q{action}", body, "POST", node=3)

        ways = [(lambda lease: at_leader("/tasks:ack", {"leases": [lease]}), api.TASK_END_DONE),
                (lambda lease: at_leader("/tasks:nack", {"leases": [lease], "reject": True}), api.TASK_END_DEAD),
                (lambda lease: at_leader("/tasks:cancel", {"selection": {"task_ids": [lease["task_id"]]}}),
                 api.TASK_END_CANCELLED),
                (lambda _: at_leader(":purge", {}), api.TASK_END_CANCELLED)]
        for number, (end_it, end) in enumerate(ways):
            lease, = self.lease([str(number)])
            call = self.wait_for_task(lease["task_id"])
            end_it(lease)
            self.assertEqual(call.result(WOKEN_SECONDS).end, end, number)
        self.lease("z")
        call = self.wait_for_task("z")
        self.cluster.call("queues/q?force=true", method="DELETE")
        self.assertEqual(call.exception(WOKEN_SECONDS).code(), Code.NOT_FOUND)

    def test_a_set_wakes_its_caller_when_it_finishes_fails_or_is_deleted(self):
        self.begin(Cluster())
        for name, by_id in (("named", False), ("numbered", True)):
            opened, lease = self.open_set(name)
            call = self.wait_for_set(opened.task_id if by_id else name)
            self.settle({"ack": {"leases": [lease]}})
            found = call.result(WOKEN_SECONDS).set
            self.assertEqual((found.state, found.pending, found.done), (set_pb2.SET_STATE_FINISHED, 0, 1))
        _, lease = self.open_set("strict", require_success=True)
        call = self.wait_for_set("strict")
        self.settle({"nack": {"leases": [lease], "reject": True}})
        self.assertEqual(call.result(WOKEN_SECONDS).set.state, set_pb2.SET_STATE_FAILED)
        self.open_set("deleted")
        call = self.wait_for_set("deleted")
        self.sets.DeleteSet(set_pb2.DeleteSetRequest(name="deleted"))
        self.assertEqual(call.exception(WOKEN_SECONDS).code(), Code.NOT_FOUND)

    def test_a_wait_that_is_over_shows_the_set_as_it_is(self):
        self.begin(Cluster((1,)))
        self.open_set("slow")
        found = self.sets.GetSet(set_pb2.GetSetRequest(name="slow", wait={"nanos": 50_000_000}), **self.options).set
        self.assertEqual((found.state, found.pending), (set_pb2.SET_STATE_CLOSED, 1))
        with self.assertRaises(grpc.RpcError) as refusal:
            self.sets.GetSet(set_pb2.GetSetRequest(name="slow", wait={"seconds": 61}), **self.options)
        self.assertEqual(refusal.exception.details(), "wait: must be from 0 to 60s")

    def test_a_caller_that_leaves_frees_its_place_and_a_node_that_stops_answers(self):
        self.begin(Cluster())
        self.open_set("slow")
        self.wait_for_task("slow").cancel()
        wait_until("the call is gone", lambda: self.cluster.metric(1, "fila_open_streams") == 0, WOKEN_SECONDS)
        call = self.wait_for_set("slow")
        self.cluster.kill(1, signal.SIGTERM)
        self.assertEqual(call.result(WOKEN_SECONDS).set.state, set_pb2.SET_STATE_CLOSED)


if __name__ == "__main__":
    main(jobs=4)

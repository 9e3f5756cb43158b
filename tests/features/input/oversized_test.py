#!/usr/bin/python3
"""Sends a real node far too much, in every call and stream, while it has 1 GiB of memory and serves others."""

import concurrent.futures
import importlib
import json
import pathlib
import resource
import sys
import unittest

import grpc

sys.path.append(f"{sys.path[0]}/../..")

from harness import PATIENCE_SECONDS, TOP, http, main
from harness.cluster import Cluster

from fila.v1 import queue_pb2, queue_pb2_grpc, schedule_pb2

MEMORY_BYTES, REQUEST_BYTES, CALLERS = 1 << 30, 16_000_000, 20
UNKNOWN_FIELDS = b"\xfa\x07\x00" * (REQUEST_BYTES // 3)  # empty strings in field 127
METHODS = {f"/{service.full_name}/{method.name}": method
           for path in (TOP / "protos/fila/v1").glob("*.proto")
           for service in importlib.import_module(f"fila.v1.{path.stem}_pb2").DESCRIPTOR.services_by_name.values()
           for method in service.methods}
FOR_STRANGERS = ("/grpc.health.v1.Health/Check", "/grpc.health.v1.Health/Watch",
                 "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
                 "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
                 "/fila.peer.v1.PeerService/Inquire", "/fila.peer.v1.StateService/CopyState",
                 "/fila.peer.v1.RelayService/Relay", "/fila.peer.v1.RollCallService/RollCall")


def varint(number):
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def field(number, content):
    return varint(number * 8 + 2) + varint(len(content)) + content


def long_lists(message, size=REQUEST_BYTES):
    """For each list in the message, at any depth: its name, and a message in which it fills that size."""
    for one in message.fields:
        if one.message_type and one.message_type.GetOptions().map_entry:
            continue
        if one.label == one.LABEL_REPEATED:
            yield one.name, field(one.number, b"") * (size // 2)
        elif one.message_type:
            yield from ((name, field(one.number, wire)) for name, wire in long_lists(one.message_type, size))


class Oversized(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster((1,)))
        resource.prlimit(self.node.processes[1].pid, resource.RLIMIT_DATA, (MEMORY_BYTES, MEMORY_BYTES))

    def channel(self):
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        return grpc.insecure_channel(self.node.address(1), options)

    def refusal(self, path, wire):
        """Any kind of call is a stream on the wire. Returns the error's code, text and details."""
        with self.channel() as channel, self.assertRaises(grpc.RpcError, msg=path) as caught:
            list(channel.stream_stream(path)(iter([wire]), timeout=PATIENCE_SECONDS))
        error = caught.exception
        return error.code().name, error.details(), dict(error.trailing_metadata()).get("grpc-status-details-bin", b"")

    def test_every_list_is_refused_by_its_name(self):
        reasons = {"tasks": b"TASKS_TOO_MANY", "leases": b"LEASES_TOO_MANY", "task_ids": b"TASK_IDS_TOO_MANY"}
        tried = set()
        for path, method in METHODS.items():
            for name, wire in long_lists(method.input_type):
                code, text, details = self.refusal(path, wire)
                self.assertEqual((code, text.partition(" items")[0]),
                                 ("INVALID_ARGUMENT", f"{name}: has more than 10000"), path)
                self.assertIn(reasons.get(name, b"REQUEST_TOO_LARGE"), details, path)
                tried.add(method.name)
        self.assertLessEqual({"EnqueueBatch", "EnqueueStream", "Ack", "Consume", "ListTasks", "Listen"}, tried)

    def test_every_call_refuses_a_flood_of_unknown_fields(self):
        flood = UNKNOWN_FIELDS[:3_000_000]
        for path in METHODS:
            self.assertIn(b"REQUEST_TOO_LARGE", self.refusal(path, flood)[2], path)
        for path in FOR_STRANGERS:
            self.assertEqual(self.refusal(path, flood)[0], "INVALID_ARGUMENT", path)

    def test_bytes_of_another_type_get_a_clear_error(self):
        for path in METHODS:
            self.assertIn(b"REQUEST_INVALID", self.refusal(path, b"\x0a\x7fcut off")[2], path)

    def test_twenty_callers_get_errors_while_another_is_served(self):
        calls = [(path, next(long_lists(METHODS[path].input_type))[1]) for path in METHODS
                 if path.rpartition("/")[2] in ("EnqueueBatch", "EnqueueStream", "Ack", "Consume")]
        one_text = field(2, field(1, b"x" * REQUEST_BYTES))  # the id of a task or lease
        calls += [("/fila.v1.QueueService/Enqueue", one_text), ("/fila.v1.QueueService/Ack", one_text),
                  ("/fila.v1.ScheduleService/CreateSchedule", schedule_pb2.CreateScheduleRequest(schedule={
                      "name": "a", "cron": "@daily", "time_zone": "a/" * (REQUEST_BYTES // 2)}).SerializeToString()),
                  (FOR_STRANGERS[0], UNKNOWN_FIELDS)]
        with concurrent.futures.ThreadPoolExecutor(CALLERS) as callers:
            for path, wire in calls:
                refusals = [callers.submit(self.refusal, path, wire) for _ in range(2 * CALLERS)]
                while not all(refusal.done() for refusal in refusals):
                    self.node.client.enqueue("mail", "hello")
                self.node.check_running()
                self.assertEqual({refusal.result()[0] for refusal in refusals}, {"INVALID_ARGUMENT"}, path)

    def test_messages_far_beyond_the_limit_are_refused_before_they_arrive(self):
        if "libgrpc++.so.1.51" not in pathlib.Path(f"/proc/{self.node.processes[1].pid}/maps").read_text():
            self.skipTest("only gRPC 1.51 is wrapped for this")
        wire = field(2, field(1, b"x" * 100_000_000))
        paths = [f"/fila.v1.QueueService/{name}" for name in ("Enqueue", "EnqueueStream", "Ack", "Consume")]
        with concurrent.futures.ThreadPoolExecutor(CALLERS) as callers:
            for code, text, _ in callers.map(self.refusal, [*paths, FOR_STRANGERS[0]] * 4, [wire] * CALLERS):
                self.assertEqual(code, "RESOURCE_EXHAUSTED")
                self.assertEqual(text, "Received message larger than max (16842752 bytes)")
        with self.channel() as channel:  # the connection's other calls go on
            stub = queue_pb2_grpc.QueueServiceStub(channel)
            waiting = stub.Dequeue.future(queue_pb2.DequeueRequest(wait={"seconds": 60}))
            self.assertRaises(grpc.RpcError, channel.unary_unary(paths[0]), wire)
            stub.Enqueue(queue_pb2.EnqueueRequest(task={"payload": b"hello"}))
            self.assertEqual(waiting.result().tasks[0].payload, b"hello")

    def test_a_long_list_over_http_gets_the_same_error(self):
        status, text = http(f"{self.node.url(1)}/v1/queues/mail/tasks:batch", json.dumps({"tasks": [{}] * 190_000}))
        self.assertEqual((status, "TASKS_TOO_MANY" in text, "more than 10000" in text), (400, True, True), text)

    def test_a_task_with_countless_headers_fails_alone_over_http(self):
        tasks = [{"headers": {f"h{n}": "" for n in range(count)}} for count in (190_000, 64)]
        refused, added = self.node.call("queues/mail/tasks:batch", json.dumps({"tasks": tasks}))["results"]
        self.assertIn("HEADERS_TOO_MANY", json.dumps(refused))
        [task] = self.node.json("task", "list", "--queue", "mail", "--payload")
        self.assertEqual((task["task"]["task_id"], len(task["headers"])), (added["receipt"]["task_id"], 64))

    def test_a_cron_expression_can_list_every_value_and_no_more(self):
        def create(cron):
            body = json.dumps({"name": "report", "queue": "mail", "cron": cron, "task": {}})
            return http(f"{self.node.url(1)}/v1/schedules", body)

        status, text = create("0," * 100_000 + "0 * * * *")
        self.assertEqual((status, "at most 1024 bytes" in text), (400, True), text[:500])
        every = (range(60), range(24), range(1, 32), range(1, 13), range(7))
        self.assertEqual(create(" ".join(",".join(map(str, values)) for values in every))[0], 200)

    def test_a_repeated_dequeue_fits_after_checkpoints(self):
        stub = queue_pb2_grpc.QueueServiceStub(self.enterContext(self.channel()))
        stub.EnqueueBatch(queue_pb2.EnqueueBatchRequest(tasks=[{"payload": b"x" * 3000}] * 1000))
        dequeue = queue_pb2.DequeueRequest(max_tasks=1000, worker_id="w", request_id="r")
        first = stub.Dequeue(dequeue).tasks
        for part in first[:500], first[500:]:
            leases = [{"task_id": task.task_id, "lease_token": task.lease_token, "checkpoint": b"c" * 4096}
                      for task in part]
            stub.ExtendLease(queue_pb2.ExtendLeaseRequest(leases=leases))
        again = stub.Dequeue(dequeue).tasks
        self.assertTrue(500 < len(again) < len(first), (len(again), len(first)))
        self.assertEqual([task.lease_token for task in again], [task.lease_token for task in first[:len(again)]])


if __name__ == "__main__":
    main(jobs=2)

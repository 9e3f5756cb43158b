"""Plain gRPC calls with the protos of release 0eaba79, which protos.pb has in compiled form. Frozen: never edit it."""

import os
import pathlib
import time

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

POOL = descriptor_pool.DescriptorPool()
for file in descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path("protos.pb").read_bytes()).file:
    POOL.Add(file)
# Protobuf has renamed this function.
CLASS_OF = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(POOL).GetPrototype
NODE = grpc.insecure_channel(os.environ["FILA_SERVERS"].split(",")[1])
TRACE = {"traceparent": "00-11111111111111112222222222222222-3333333333333333-01", "tracestate": "shop=7"}


def stream(path, **request):
    """Sends one message. Yields the responses as dicts."""
    method = POOL.FindMethodByName("fila.v1." + path.replace("/", "."))
    sent = json_format.ParseDict(request, CLASS_OF(method.input_type)()).SerializeToString()
    for data in NODE.stream_stream(f"/fila.v1.{path}")(iter([sent]), 60):
        yield json_format.MessageToDict(CLASS_OF(method.output_type).FromString(data), preserving_proto_field_name=True)


def ask(path, **request):
    return next(stream(path, **request))


def take():
    return ask("QueueService/Dequeue", queue="pb", max_tasks=10, worker_id="w", lease_duration="600s",
               worker_info={"host": "pod-1", "library": "own/1"}).get("tasks", [])


def wait_until(condition):
    until = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.05)


def workers():
    return [(one.get("host"), one.get("library"), [held["task_id"] for held in one.get("tasks", [])])
            for one in ask("WorkerService/ListWorkers", queue="pb").get("workers", [])]


def nack(task, progress=None, **fields):
    lease = {"task_id": task["task_id"], "lease_token": task["lease_token"], "progress": progress}
    assert ask("QueueService/Nack", queue="pb", leases=[lease], **fields)["results"][0]["status"] == "ACK_STATUS_OK"


ask("AdminService/CreateQueue", queue="pb", settings={"rate_per_group": {"per_second": 0.001}})
ask("QueueService/EnqueueBatch", queue="pb",
    tasks=[{"task_id": name, "payload": "aGk=", "group": "g", "replace_key": "k", **TRACE} for name in "ab"])
assert ask("QueueService/WaitTask", queue="pb", task_id="a")["replaced_by"] == "b"
assert ask("AdminService/ListTasks", queue="pb", with_preview=True)["tasks"][0]["preview"]["text"] == "hi"
assert ask("AdminService/GetQueueStats", queue="pb")["demand"] == "1"
task, = take()
assert task.items() >= {"task_id": "b", "group": "g", **TRACE}.items(), task
wait_until(lambda: workers() == [("pod-1", "own/1", ["b"])])
nack(task, snooze=True)
assert take() == []
group, = ask("AdminService/ListGroups", queue="pb")["groups"]
assert [reason["kind"] for reason in group["waits_for"]] == ["WAIT_KIND_GROUP_RATE"], group
ask("AdminService/UpdateGroup", queue="pb", group="g", settings={"rate": {}})
task, = take()
assert (task["attempt"], task["snoozes"]) == (1, 1), task
nack(task, progress={"done": 3})
assert ask("AdminService/GetTask", queue="pb", task_id="b")["attempts"][0]["progress"]["done"] == "3"

ask("SetService/OpenSet", name="pb")
child = ask("SetService/OpenSet", name="pb-child", task={"set": "pb"}, count_redriven=True)["set"]
assert child["parent"] == "pb" and child["count_redriven"], child
ask("QueueService/Enqueue", queue="pb-replies", temporary_queue=True, task={"ttl": "600s"})
assert ask("AdminService/GetQueueStats", queue="pb-replies")["settings"]["expired_tasks"] == "EXPIRED_TASKS_DROP"

listener = stream("BroadcastService/Listen", channel="pb", key_prefixes=["task."])
assert next(listener) == {}
messages = [{"key": "worker.up"}, {"key": "task.done", "payload": "aGk="}]
assert ask("BroadcastService/Publish", channel="pb", messages=messages)["listeners"] == [0, 1]
assert next(filter(None, listener))["messages"] == messages[1:]
listener.close()

assert ask("ClusterService/AddMember", node_id=1, validate_only=True)["already_member"]
assert ask("ClusterService/RemoveMember", node_id=9)["voters"] == [1, 2, 3]
assert {member["membership"] for member in ask("ClusterService/GetClusterStatus")["members"]} == {"MEMBERSHIP_VOTER"}

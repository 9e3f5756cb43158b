"""Plain gRPC calls with the protos of release 2a00ce77, which protos.pb has in compiled form. Frozen: never edit it."""

import os
import pathlib

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

POOL = descriptor_pool.DescriptorPool()
for file in descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path("protos.pb").read_bytes()).file:
    POOL.Add(file)
# Protobuf has renamed this function.
CLASS_OF = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(POOL).GetPrototype
NODE = grpc.insecure_channel(os.environ["FILA_SERVERS"].split(",")[1])


def stream(path, **request):
    """Sends one message. Yields the responses as dicts."""
    method = POOL.FindMethodByName("fila.v1." + path.replace("/", "."))
    sent = json_format.ParseDict(request, CLASS_OF(method.input_type)()).SerializeToString()
    for data in NODE.stream_stream(f"/fila.v1.{path}")(iter([sent]), 60):
        yield json_format.MessageToDict(CLASS_OF(method.output_type).FromString(data), preserving_proto_field_name=True)


def ask(path, **request):
    return next(stream(path, **request))


LATE = {"delay": "7200s", "ttl": "3600s"}
streamed, = ask("QueueService/EnqueueStream", queue="pb", sequence=1, tasks=[LATE])["warned"]
for warned in (ask("QueueService/Enqueue", queue="pb", task=LATE)["receipt"],
               streamed["result"]["receipt"],
               ask("SetService/OpenSet", name="pb", task=LATE),
               ask("ScheduleService/CreateSchedule", schedule={"name": "pb", "cron": "0 3 1 7 *", "task": LATE})):
    assert warned["warning"]["reason"] == "EXPIRES_BEFORE_DUE" and warned["warning"]["message"], warned

ask("QueueService/Enqueue", queue="pb", task={"task_id": "a"})
task, = ask("QueueService/Dequeue", queue="pb", max_tasks=1, prefetch=1)["tasks"]
assert task["lease_duration"] == "30s" and "last_attempt" not in task, task
ask("QueueService/Nack", queue="pb", leases=[{"task_id": "a", "lease_token": task["lease_token"]}], backoff=True,
    delay="3600s")
assert ask("QueueService/Dequeue", queue="pb", wait="20s")["tasks"][0]["last_attempt"]

status = ask("ClusterService/GetClusterStatus")
assert status["lineage"] and status["last_write_time"] and "restored" not in status, status
assert sum("peer_address" in member for member in status["members"]) == 2, status

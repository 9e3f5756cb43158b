"""Plain gRPC calls with the protos of release 40540e68, which protos.pb has in compiled form. Frozen: never edit it."""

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


ask("AdminService/CreateQueue", queue="pb", settings={"keep_done": "3600s", "keep_done_bytes": 5_000_000})
ask("QueueService/EnqueueBatch", queue="-", atomic=True, tasks=[
    {"queue": "pb", "task_id": "a", "payload": "aGk=", "priority": 3, "replace_key": "k"},
    {"queue": "pb-later", "task_id": "b", "group": "g", "delay": "3600s", "headers": {"fila-revoke-key": "pb/b"}}])
assert ask("QueueService/EnqueueStream", queue="-", sequence=1, tasks=[{"queue": "pb-stream"}])["takes_several_queues"]

task, = ask("QueueService/Dequeue", queue="pb", lease_duration="600s")["tasks"]
assert task["priority"] == 3 and task["no_reserve"], task
ask("QueueService/Nack", queue="pb", leases=[{"task_id": "a", "lease_token": task["lease_token"]}], reject=True,
    reason="status 503", stack_trace="in send")
status = ask("AdminService/GetTaskStatus", queue="pb", task_id="a")
assert (status["state"], status["reason"]) == ("TASK_STATE_DEAD", "status 503"), status
cause, = ask("AdminService/ListCauses", queue="pb")["causes"]
ask("AdminService/CancelTasks", queue="pb",
    selection={"filter": {"cause": cause["id"], "states": ["TASK_STATE_DEAD_OF_CAUSE"]}})
listed, = ask("AdminService/ListTasks", queue="pb", task_id="a", filter={"states": ["TASK_STATE_CANCELLED"]})["tasks"]
kept = ask("AdminService/GetTask", queue="pb", task_id="a", history_number=listed["task"]["history_number"])
assert (kept["payload"], kept["attempts"][0]["stack_trace"]) == ("aGk=", "in send"), kept
assert ask("AdminService/GetQueueStats", queue="pb")["kept"] == "1"
reruns = [ask("AdminService/RerunTask", queue="pb", task_id="a", new_task_id="again") for _ in range(2)]
assert [rerun.get("duplicate", False) for rerun in reruns] == [False, True], reruns
assert ask("AdminService/EraseTasks", queue="pb", selection={"task_ids": ["a"]})["erased"] == "1"

ask("QueueService/Revoke", scope="pb", keys=["b"])
assert ask("AdminService/GetTaskStatus", queue="pb-later", task_id="b")["state"] == "TASK_STATE_READY"
checked = ask("QueueService/CheckRevoked", queue="pb-later", scope="pb", tasks=[{"task_id": k, "key": k} for k in "bc"])
assert list(checked["revoke_times"]) == ["b"], checked

updated = ask("AdminService/UpdateQueue", queue="pb", apply_to_existing=True,
              settings={"default_ttl": "3600s", "rate": {"per_second": 0.0001}})
assert updated["applied_to_existing"], updated
assert updated["settings"]["rate"] == {"per_second": 0.0001, "burst": 1, "default_burst": True}, updated
assert ask("AdminService/ListQueues")["default_settings"]["max_attempts"] == 2
ask("AdminService/UpdateGroup", queue="pb-later", group="g", settings={"paused": True})
assert [one["group"] for one in ask("AdminService/ListGroups", queue="pb-later", by_name=True)["groups"]] == ["g"]

cluster = ask("ClusterService/GetClusterStatus")
assert cluster["members"][0]["http_url"] == os.environ["NODE_HTTP"], cluster
assert list(stream("ClusterService/CreateSnapshot"))[0]["cluster_id"] == cluster["cluster_id"]
ask("ClusterService/IntroduceNode", node_id=1, address=os.environ["FILA_SERVERS"].split(",")[0])
seen = cluster.get("configuration_index", 0)
assert ask("ClusterService/AddMember", node_id=1, seen_configuration_index=seen)["already_member"]

"""Plain gRPC calls with the release's own protos, which protos.binpb.gz has in compiled form."""

import gzip
import os
import pathlib

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

FILES = descriptor_pb2.FileDescriptorSet.FromString(gzip.decompress(pathlib.Path("protos.binpb.gz").read_bytes())).file
POOL = descriptor_pool.DescriptorPool()
for file in FILES:
    POOL.Add(file)
METHODS = {method.name: POOL.FindMethodByName(f"{file.package}.{service.name}.{method.name}") for file in FILES
           if file.package in ("fila.v1", "grpc.health.v1") for service in file.service for method in service.method}
# Protobuf has renamed this function.
CLASS_OF = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(POOL).GetPrototype
NODE = grpc.insecure_channel(os.environ["FILA_SERVERS"].split(",")[1])
TRACE = {"traceparent": "00-11111111111111112222222222222222-3333333333333333-01", "tracestate": "shop=7"}


def send(name, /, **request):
    """Sends one message, and returns gRPC's call."""
    method = METHODS[name]
    stub = NODE.stream_stream(f"/{method.containing_service.full_name}/{name}",
                              response_deserializer=CLASS_OF(method.output_type).FromString)
    return stub(iter([json_format.ParseDict(request, CLASS_OF(method.input_type)()).SerializeToString()]), 60)


def as_dict(response):
    return json_format.MessageToDict(response, preserving_proto_field_name=True)


def ask(name, /, **request):
    return as_dict(next(send(name, **request)))


def on_queue(name, /, **request):
    return ask(name, queue="pb", **request)


def refusal(name, /, **request):
    """The code and the reason."""
    try:
        return on_queue(name, **request)
    except grpc.RpcError as error:
        status, info = (CLASS_OF(POOL.FindMessageTypeByName(f"google.rpc.{kind}")) for kind in ("Status", "ErrorInfo"))
        details = status.FromString(dict(error.trailing_metadata())["grpc-status-details-bin"]).details
        return error.code().name, next(info.FromString(one.value).reason for one in details if one.Is(info.DESCRIPTOR))


def take():
    [task] = on_queue("Dequeue", wait="20s", worker_id="w", lease_duration="600s")["tasks"]
    return task


def lease(task, **fields):
    return {"task_id": task["task_id"], "lease_token": task["lease_token"], **fields}


def listed(*states):
    found = on_queue("ListTasks", filter={"states": [f"TASK_STATE_{state}" for state in states]})
    return [one["task"]["task_id"] for one in found.get("tasks", [])]


# A task's life.
on_queue("CreateQueue", settings={"max_attempts": 3, "keep_done": "3600s"})
assert on_queue("UpdateQueue", settings={"time_limit": "900s"})["settings"]["time_limit"] == "900s"
FIRST = {"task_id": "a", "payload": "AP8=", "headers": {"to": "ana"}, "priority": 3, "group": "g", **TRACE}
assert [on_queue("Enqueue", task=FIRST)["receipt"].get("duplicate", False) for _ in range(2)] == [False, True]
assert refusal("Enqueue", task={"task_id": "a"}) == ("ALREADY_EXISTS", "TASK_ID_CONFLICT")
task = take()
assert task.items() >= {**FIRST, "attempt": 1, "time_limit": "900s"}.items(), task
on_queue("ExtendLease", leases=[lease(task, progress={"done": 3}, checkpoint="Nw==", checkpoint_number=1)])
assert on_queue("GetTask", task_id="a")["task"]["progress"] == {"done": "3"}
on_queue("Nack", leases=[lease(task)], delay="3600s", reason="status 503")
assert listed("RETRYING") == ["a"] and on_queue("GetQueueStats")["retrying"] == "1"
assert "pb" in [failure["example_queue"] for failure in ask("ListFailures")["failures"]]
assert on_queue("RunTasks", selection={"task_ids": ["a"]})["started"] == "1"
on_queue("Nack", leases=[lease(take())], reject=True, reason="status 404", stack_trace="in send")
assert listed("DEAD") == ["a"] and on_queue("ListCauses")["causes"][0]["tasks"] == "1"
assert on_queue("RedriveTasks", task_ids=["a"])["redriven"] == "1"
task = take()
assert (task["attempt"], task["checkpoint"]) == (3, "Nw=="), task
on_queue("CompleteAndEnqueue", lease=lease(task, result="aGk="), follow_ups=[{"queue": "pb", "task": {"task_id": "b"}}])
assert on_queue("WaitTask", task_id="a") == {"end": "TASK_END_DONE", "result": "aGk="}
assert on_queue("GetTaskStatus", task_id="a")["state"] == "TASK_STATE_ACKED"
released = take()
assert on_queue("ReleaseTasks", selection={"task_ids": ["b"]})["released"] == "1"
task = take()
assert [on_queue("Ack", leases=[lease(one)])["results"][0]["status"] for one in (released, task, task)] == [
    "ACK_STATUS_STALE_LEASE", "ACK_STATUS_OK", "ACK_STATUS_ALREADY_DONE"]

# The history, streams, batches and revokes.
on_queue("RerunTask", task_id="a", new_task_id="pb-again")
assert [one["queue"] for one in ask("FindTask", task_id="pb-again")["tasks"]] == ["pb"]
assert on_queue("EraseTasks", selection={"task_ids": ["a"]})["erased"] == "1"
consumer = send("Consume", start={"queue": "pb", "worker_id": "w", "lease_duration": "600s"}, credit=1)
assert next(one.tasks for one in consumer if one.tasks)[0].task_id == "pb-again"
consumer.cancel()
assert ask("EnqueueStream", queue="-", sequence=3, tasks=[{"queue": "pb-more"}])["confirmed_sequence"] == "3"
ask("EnqueueBatch", queue="pb-more", atomic=True, tasks=[{"task_id": name, "replace_key": "k"} for name in "cd"])
assert ask("WaitTask", queue="pb-more", task_id="c")["replaced_by"] == "d"
assert ask("CancelTasks", queue="pb-more", selection={"filter": {}})["cancelled"] == "2"
ask("Revoke", scope="pb", keys=["x"])
checked = on_queue("CheckRevoked", scope="pb", tasks=[{"task_id": key, "key": key} for key in "xy"])
assert list(checked["revoke_times"]) == ["x"], checked
listener = send("Listen", channel="pb", key_prefixes=["task."])
next(listener)
ask("Publish", channel="pb", messages=[{"key": "worker.up"}, {"key": "task.done", "payload": "aGk="}])
assert next(filter(None, map(as_dict, listener)))["messages"] == [{"key": "task.done", "payload": "aGk="}]
listener.cancel()

# Groups, sets, schedules and queues.
on_queue("UpdateGroup", group="held", settings={"paused": True})
assert "held" in [group["group"] for group in on_queue("ListGroups")["groups"]]
ask("OpenSet", name="pb", queue="pb-end")
on_queue("Enqueue", task={"set": "pb", "group": "held"})
assert ask("CloseSet", name="pb")["set"]["pending"] == "1"
assert ask("GetSet", name="pb")["set"] in ask("ListSets")["sets"]
ask("DeleteSet", name="pb")
ask("CreateSchedule", schedule={"name": "pb", "queue": "pb", "cron": "0 3 1 7 *"})
ask("PauseSchedule", name="pb")
assert [one["paused"] for one in ask("ListSchedules")["schedules"] if one["schedule"]["name"] == "pb"] == [True]
ask("ResumeSchedule", name="pb")
assert ask("RunSchedule", name="pb")["receipt"]["task_id"] in listed("READY")
ask("DeleteSchedule", name="pb")
on_queue("PauseQueue", enqueues=True)
assert refusal("Enqueue", task={}) == ("FAILED_PRECONDITION", "QUEUE_PAUSED")
on_queue("ResumeQueue")
assert on_queue("PurgeQueue")["cancelled"] == "3"
on_queue("DeleteQueue")
assert refusal("GetQueueStats") == ("NOT_FOUND", "QUEUE_NOT_FOUND")
assert "pb-more" in [one["queue"] for one in ask("ListQueues")["queues"]]

# The cluster.
call = send("Enqueue", queue="pb-more", task={})
list(call)
metadata, status = dict(call.initial_metadata() + call.trailing_metadata()), ask("GetClusterStatus")
assert metadata["fila-cluster"] == status["cluster_id"] == ask("CreateSnapshot")["cluster_id"], metadata
assert {"fila-leader", "fila-epoch", "fila-lamport"} <= set(metadata), metadata
assert ask("TransferLeadership", node_id=status["leader_id"])["leader_id"] == status["leader_id"]
assert ask("AddMember", node_id=1, validate_only=True)["already_member"]
assert ask("RemoveMember", node_id=9)["voters"] == [1, 2, 3]
assert ask("CatchUpClock", validate_only=True)["lag"] == "0s"
assert ask("GetHealth")["level"].startswith("HEALTH_LEVEL_")
assert ask("Check", service="fila.v1.QueueService") == {"status": "SERVING"}

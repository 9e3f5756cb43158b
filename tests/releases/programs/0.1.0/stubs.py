"""Plain gRPC calls with the protos of release 1c5c0f4, which protos.pb has in compiled form. Frozen: never edit it."""

import os
import pathlib

import grpc
from google.protobuf import descriptor_pb2, json_format, message_factory

FILES = descriptor_pb2.FileDescriptorSet.FromString(pathlib.Path("protos.pb").read_bytes()).file
MESSAGES = message_factory.GetMessages(FILES)
NODE = grpc.insecure_channel(os.environ["FILA_SERVERS"].split(",")[1])


def ask(path, **request):
    """Sends one message. Returns the first response as a dict."""
    name = "fila.v1." + path.split("/")[1]
    sent = json_format.ParseDict(request, MESSAGES[name + "Request"]()).SerializeToString()
    response = MESSAGES[name + "Response"].FromString(next(NODE.stream_stream(f"/fila.v1.{path}")(iter([sent]), 60)))
    return json_format.MessageToDict(response, preserving_proto_field_name=True)


def listed(**request):
    page = ask("AdminService/ListTasks", **request)
    return [one["task"]["task_id"] for one in page.get("tasks", [])], page.get("next_page_token")


ask("AdminService/CreateQueue", queue="default", settings={"max_attempts": 3, "ordered_groups": True})
ask("QueueService/EnqueueBatch", tasks=[{"task_id": name, "payload": "aGk=", "headers": {"n": name}} for name in "abc"])
assert listed() == (["a", "b", "c"], None)
ids, token = listed(page_size=2, consistency="READ_CONSISTENCY_LOCAL")
assert (ids, listed(page_size=2, page_token=token)) == (["a", "b"], (["c"], None))
assert listed(filter={"states": ["TASK_STATE_DEAD"]}) == ([], None)
assert listed(filter={"headers": {"n": "b"}}) == (["b"], None)
one = ask("AdminService/ListTasks", with_payload=True)["tasks"][0]
assert (one["payload"], one["headers"], one["task"]["state"]) == ("aGk=", {"n": "a"}, "TASK_STATE_READY"), one

task, = ask("QueueService/Consume", start={"worker_id": "w"}, credit=1)["tasks"]
lease = {"task_id": task["task_id"], "lease_token": task["lease_token"], "result": "b2s="}
ask("QueueService/CompleteAndEnqueue", lease=lease, follow_ups=[{"queue": "next", "task": {"task_id": "n"}}])
assert ask("QueueService/WaitTask", task_id="a") == {"end": "TASK_END_DONE", "result": "b2s="}
assert listed(queue="next") == (["n"], None)
task, = ask("QueueService/Dequeue")["tasks"]
lease = {"task_id": "b", "lease_token": task["lease_token"]}
assert ask("QueueService/Nack", leases=[lease], reject=True)["results"][0]["dead"]
assert ask("AdminService/RedriveTasks", filter={}, dry_run=True)["redriven"] == "1"
assert ask("AdminService/CancelTasks", selection={"task_ids": ["c"]})["cancelled"] == "1"

schedule = {"name": "yearly", "every": "31536000s", "queue": "next", "task": {"payload": "aGk="}}
assert "next_time" in ask("ScheduleService/CreateSchedule", schedule=schedule)
assert "31536000s" in [one["schedule"].get("every") for one in ask("ScheduleService/ListSchedules")["schedules"]]
assert ask("ClusterService/CreateSnapshot")["data"]

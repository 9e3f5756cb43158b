"""Plain gRPC calls with the protos of release aae15b6, which protos.pb has in compiled form. Frozen: never edit it."""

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


def ask(path, **request):
    """Sends one message. Returns the first response as a dict."""
    method = POOL.FindMethodByName("fila.v1." + path.replace("/", "."))
    sent = json_format.ParseDict(request, CLASS_OF(method.input_type)()).SerializeToString()
    response = CLASS_OF(method.output_type).FromString(next(NODE.stream_stream(f"/fila.v1.{path}")(iter([sent]), 60)))
    return json_format.MessageToDict(response, preserving_proto_field_name=True)


def take(queue, worker="w", lease="600s"):
    answer = ask("QueueService/Dequeue", queue=queue, max_tasks=10, worker_id=worker, lease_duration=lease)
    return answer.get("tasks", [])


def wait_until(condition):
    until = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < until
        time.sleep(0.05)


ask("ScheduleService/CreateSchedule",
    schedule={"name": "pb", "every": "1s", "queue": "pb-ticks", "overlap": "OVERLAP_SKIP"})
ask("QueueService/EnqueueBatch", queue="pb-suspects", tasks=[{}, {}])
assert len(take("pb-suspects", lease="1s")) == 2

opened = ask("SetService/OpenSet", name="pb", queue="pb-end", task={"payload": "aGk="})["set"]
assert opened["state"] == "SET_STATE_OPEN"
ask("AdminService/CreateQueue", queue="pb", settings={"max_leased_per_group": 1, "time_limit": "900s"})
ask("QueueService/EnqueueBatch", queue="pb", tasks=[{"task_id": name, "group": "g", "set": "pb"} for name in "ab"])
assert ask("SetService/CloseSet", name="pb")["set"]["pending"] == "2"
task, = take("pb")
assert (task["task_id"], task["set"], task["time_limit"]) == ("a", "pb", "900s"), task
lease = {"task_id": "a", "lease_token": task["lease_token"]}
progress = {"done": "3", "total": "10", "note": "busy"}
ask("QueueService/ExtendLease", queue="pb", leases=[{**lease, "progress": progress}])
assert ask("AdminService/GetTask", queue="pb", task_id="a")["task"]["progress"] == progress
ask("QueueService/Ack", queue="pb", leases=[{**lease, "result_problem": "lost"}])
assert ask("QueueService/WaitTask", queue="pb", task_id="a")["result_problem"] == "lost"
receipt = ask("QueueService/Enqueue", queue="pb", task={"task_id": "a"})["receipt"]
assert receipt["first_state"] == "FIRST_TASK_STATE_DONE"
ask("AdminService/CancelTasks", queue="pb", selection={"task_ids": ["b"]})
finished = ask("SetService/GetSet", name="pb")["set"]
assert (finished["state"], finished["done"], finished["failed"]) == ("SET_STATE_FINISHED", "1", "1"), finished
assert finished in ask("SetService/ListSets")["sets"]
task, = take("pb-end")
assert (task["task_id"], task["payload"], task["headers"]["fila-set-failed"]) == (finished["task_id"], "aGk=", "1")
ask("SetService/DeleteSet", name="pb")
assert ask("AdminService/GetQueueStats", queue="pb")["added"] == "2"

wait_until(lambda: ask("AdminService/GetQueueStats", queue="pb-suspects").get("ready") == "2")
assert [len(take("pb-suspects", worker)) for worker in ("first", "first", "second")] == [1, 0, 1]
wait_until(lambda: any(one["schedule"]["name"] == "pb" and "skipped" in one
                       for one in ask("ScheduleService/ListSchedules")["schedules"]))
assert len(take("pb-ticks")) == 1
assert "committed_index" in ask("ClusterService/CreateSnapshot", local=True)

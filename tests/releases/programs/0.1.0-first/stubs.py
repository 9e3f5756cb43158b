"""Plain gRPC calls with the protos of release ffd9fe8, which protos.pb has in compiled form. Frozen: never edit it."""

import os

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

POOL = descriptor_pool.DescriptorPool()
with open("protos.pb", "rb") as file:
    for proto in descriptor_pb2.FileDescriptorSet.FromString(file.read()).file:
        POOL.Add(proto)
CHANNEL = grpc.insecure_channel(os.environ["FILA_SERVERS"].split(",")[0])
DEAD, LOCAL, OK = 5, 2, 1


def class_of(descriptor):
    if hasattr(message_factory, "GetMessageClass"):
        return message_factory.GetMessageClass(descriptor)
    return message_factory.MessageFactory(POOL).GetPrototype(descriptor)


def call(name, **fields):
    service, _, verb = name.rpartition(".")
    method = POOL.FindServiceByName(service).methods_by_name[verb]
    request, response = class_of(method.input_type), class_of(method.output_type)
    stub = CHANNEL.stream_stream(f"/{service}/{verb}", request.SerializeToString, response.FromString)
    answer, = stub(iter([request(**fields)]), timeout=60)
    return answer


def queue(verb, **fields):
    return call(f"fila.v1.QueueService.{verb}", **{"queue": "stubs", **fields})


def admin(verb, **fields):
    return call(f"fila.v1.AdminService.{verb}", **{"queue": "stubs", **fields})


def refusal(service, verb, **fields):
    """The code and the reason."""
    try:
        return service(verb, **fields)
    except grpc.RpcError as error:
        details = dict(error.trailing_metadata())["grpc-status-details-bin"]
        status = class_of(POOL.FindMessageTypeByName("google.rpc.Status")).FromString(details)
        info, = (one.value for one in status.details if one.type_url.endswith("ErrorInfo"))
        return error.code().name, class_of(POOL.FindMessageTypeByName("google.rpc.ErrorInfo")).FromString(info).reason


def lease(count):
    tasks = queue("Dequeue", max_tasks=count, worker_id="w", lease_duration={"seconds": 600}).tasks
    assert len(tasks) == count, tasks
    return [{"task_id": task.task_id, "lease_token": task.lease_token} for task in tasks]


def pages(**fields):
    found, token = [], ""
    while token or not found:
        page = admin("ListTasks", state=DEAD, page_token=token, **fields)
        assert page.index > 0
        found.append([task.task_id for task in page.tasks])
        token = page.next_page_token
    return found


first = {"task_id": "first", "payload": b"\0\xff", "headers": {"to": "ana"}}
assert not queue("Enqueue", task=first).receipt.duplicate
assert queue("Enqueue", task=first).receipt.duplicate
assert refusal(queue, "Enqueue", task={"task_id": "first"}) == ("ALREADY_EXISTS", "TASK_ID_CONFLICT")
got = admin("GetTask", task_id="first")
assert (got.payload, dict(got.headers)) == (b"\0\xff", {"to": "ana"}), got
leases = lease(1)
assert queue("ExtendLease", leases=leases).results[0].status == OK
assert queue("Ack", leases=leases).results[0].status in (OK, OK + 1)
assert pages() == [[]]

ids = [f"t{number}" for number in range(105)]
assert len(queue("EnqueueBatch", tasks=[{"task_id": one} for one in ids]).results) == 105
for count in (100, 100, 5, 5):
    queue("Nack", leases=lease(count), reason="broken")
assert queue("EnqueueStream", sequence=3, tasks=[{"task_id": "alive"}]).confirmed_sequence == 3
stats = admin("GetQueueStats")
assert (stats.ready, stats.leased, stats.dead) == (1, 0, 105), stats

assert pages() == [ids[:100], ids[100:]]
assert pages(page_size=1000) == [ids]
assert pages(page_size=50, consistency=LOCAL) == [ids[:50], ids[50:100], ids[100:]]
task, = admin("ListTasks", state=DEAD, page_size=1).tasks
assert (task.queue, task.task_id, task.state, task.attempt) == ("stubs", "t0", DEAD, 2), task
assert (task.last_attempt.worker_id, task.last_attempt.reason) == ("w", "broken") and task.enqueue_time.seconds > 0
for wrong, reason in (({"state": 1}, "STATE_NOT_LISTED"), ({"page_size": 10}, "STATE_NOT_LISTED"),
                      ({"consistency": LOCAL}, "STATE_NOT_LISTED"),
                      ({"state": DEAD, "page_size": 1001}, "PAGE_SIZE_OUT_OF_RANGE"),
                      ({"state": DEAD, "page_token": "x"}, "PAGE_TOKEN_INVALID"),
                      ({"state": DEAD, "consistency": 9}, "CONSISTENCY_INVALID")):
    assert refusal(admin, "ListTasks", **wrong) == ("INVALID_ARGUMENT", reason), wrong
assert refusal(admin, "ListTasks", queue="none", state=DEAD) == ("NOT_FOUND", "QUEUE_NOT_FOUND")

redriven = admin("RedriveTasks", max_tasks=5)
assert (redriven.redriven, redriven.dead) == (5, 100), redriven
assert "stubs" in [one.queue for one in call("fila.v1.AdminService.ListQueues").queues]
assert [one.node_id for one in call("fila.v1.ClusterService.GetClusterStatus").members] == [1, 2, 3]
for service in ("", "fila.v1.QueueService", "fila.v1.AdminService", "fila.v1.ClusterService"):
    assert call("grpc.health.v1.Health.Check", service=service).status == 1, service

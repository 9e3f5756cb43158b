"""The shop on generated gRPC stubs, as docs/clients/grpc.md advises. All calls share a channel to the first node."""

import concurrent.futures
import json
import os
import signal
import sys
import threading
import time
import uuid

import grpc
from fila.v1 import queue_pb2, queue_pb2_grpc
from shop_common import begin, fails, say, serve

COMMAND, COUNT, *QUEUES = sys.argv[1:]
RETRIED = ("UNAVAILABLE", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "UNKNOWN", "INTERNAL")
if COMMAND == "work":
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])  # before gRPC starts its threads
stub = queue_pb2_grpc.QueueServiceStub(grpc.insecure_channel(os.environ["FILA_SERVERS"].split(",")[0]))
stopping = threading.Event()


def call(method, job_id="-", seconds=60, **fields):
    request, deadline, pause = getattr(queue_pb2, f"{method}Request")(**fields), time.monotonic() + seconds, 0.1
    while True:
        try:
            return getattr(stub, method)(request, timeout=deadline - time.monotonic())
        except grpc.RpcError as error:
            if error.code().name not in RETRIED or time.monotonic() + pause > deadline:
                raise
            say("retries", job_id, error.details())
        time.sleep(pause)
        pause = min(2 * pause, 1)


def enqueue_of(job, set_name=""):
    return {"queue": job["queue"], "task": {"task_id": job["id"], "payload": json.dumps(job).encode(),
                                            "priority": job["priority"], "group": job["group"], "set": set_name}}


def handle(task):
    job, lease = json.loads(task.payload), {"task_id": task.task_id, "lease_token": task.lease_token}
    time.sleep(begin(task.task_id, task.attempt, job))
    if job["reject"]:
        call("Nack", queue=task.queue, leases=[lease], reject=True, reason="the card is invalid")
    elif fails(job, task.attempt):
        seconds, nanos = divmod(50_000_000 << task.attempt, 10 ** 9)
        call("Nack", queue=task.queue, leases=[lease], delay={"seconds": seconds, "nanos": nanos})
    elif job["next"]:
        try:
            call("CompleteAndEnqueue", queue=task.queue, lease=lease,
                 follow_ups=[enqueue_of(each, job["next_set"]) for each in job["next"]])
        except grpc.RpcError as error:
            call("Nack", queue=task.queue, leases=[lease], reject=True, reason=error.details())
    else:
        call("Ack", queue=task.queue, leases=[lease])


def work(queue):
    try:
        while not stopping.is_set():
            for task in call("Dequeue", queue=queue, wait={"seconds": 2}, request_id=uuid.uuid4().hex).tasks:
                handle(task)
    except Exception as error:
        say("error", repr(error))


if COMMAND == "work":
    with concurrent.futures.ThreadPoolExecutor(len(QUEUES) * int(COUNT)) as pool:
        pool.map(work, QUEUES * int(COUNT))
        signal.sigwait([signal.SIGTERM])
        stopping.set()
else:
    serve(int(COUNT), lambda job: call("Enqueue", job["id"], job["timeout"] or 60, **enqueue_of(job)))

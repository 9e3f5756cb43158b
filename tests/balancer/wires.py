"""Plain ways to call the balancer. Each keeps its connection until the other side closes it, repeats nothing, and has
no deadline that could rescue it. Only close() is thread-safe."""

import contextlib
import http.client
import json
import queue
import select
import socket

import grpc
import harness.cluster  # noqa: F401 (puts the package fila on the path)
from fila.v1 import queue_pb2, queue_pb2_grpc
from network import endpoint

WAIT_SECONDS = 60  # the most that a node allows
LEGACY_WAIT_SECONDS = 5  # a dequeue that finds nothing gets no reply


class CallFailed(Exception):
    """Its text is the status."""


class Stub:
    """Has no service config. Its calls wait for a connection, as the manual asks."""

    def __init__(self, front):
        # Without the first option, all stubs of this process would share one connection.
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
        self._channel = grpc.insecure_channel(front["grpc"], options)
        self._stub = queue_pb2_grpc.QueueServiceStub(self._channel)

    def close(self):
        self._channel.close()

    def _call(self, method, **fields):
        try:
            return getattr(self._stub, method)(getattr(queue_pb2, f"{method}Request")(**fields), wait_for_ready=True)
        except grpc.RpcError as error:
            raise CallFailed(error.code().name) from None

    def enqueue(self, name, task):
        self._call("Enqueue", queue=name, task={"task_id": task})

    def work(self, name):
        for task in self._call("Dequeue", queue=name, wait={"seconds": WAIT_SECONDS}).tasks:
            self._call("Ack", queue=name, leases=[{"task_id": task.task_id, "lease_token": task.lease_token}])

    def has_ended(self, name, task):
        return bool(self._call("WaitTask", queue=name, task_id=task, wait={"seconds": WAIT_SECONDS}).end)


class Stream(Stub):
    def work(self, name):
        requests = queue.SimpleQueue()
        requests.put(queue_pb2.ConsumeRequest(start={"queue": name}, credit=1))
        try:
            for response in self._stub.Consume(iter(requests.get, None), wait_for_ready=True):
                for task in response.tasks:
                    lease = {"task_id": task.task_id, "lease_token": task.lease_token}
                    requests.put(queue_pb2.ConsumeRequest(ack={"leases": [lease]}, credit=1))
        except grpc.RpcError as error:
            raise CallFailed(error.code().name) from None
        finally:
            requests.put(None)


def interrupt(connection):
    if connection:
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)


class Http:
    headers = {}

    def __init__(self, front):
        self._connection = http.client.HTTPConnection(front["http"])

    def close(self):
        interrupt(self._connection.sock)

    def _call(self, name, verb, **fields):
        try:
            self._connection.request("POST", f"/v1/queues/{name}/tasks{verb}", json.dumps(fields), self.headers)
            answer = self._connection.getresponse()
            text = answer.read()
        except (OSError, http.client.HTTPException):
            self._connection.close()
            raise CallFailed("closed") from None
        if answer.status != 200:
            raise CallFailed(answer.status)
        return json.loads(text)

    def enqueue(self, name, task):
        self._call(name, "", task_id=task)

    def work(self, name):
        for task in self._call(name, ":dequeue", wait=f"{WAIT_SECONDS}s")["tasks"]:
            self._call(name, ":ack", leases=[{"task_id": task["task_id"], "lease_token": task["lease_token"]}])

    def has_ended(self, name, task):
        return self._call(name, ":wait", task_id=task, wait=f"{WAIT_SECONDS}s")["end"] != "TASK_END_UNSPECIFIED"


class HttpWithoutKeepAlive(Http):
    headers = {"Connection": "close"}


class Legacy:
    """Knows only the queue "default"."""

    def __init__(self, front):
        self._address, self._socket = endpoint(front["legacy"]), None

    def close(self):
        interrupt(self._socket)

    def _call(self, kind, reply_seconds, **payload):
        """Returns the next reply's payload, or None if none comes in time."""
        request = {"type": kind, "source": 9000, "target": None, "lamport_ts": 1, "payload": payload}
        try:
            self._socket = self._socket or socket.create_connection(self._address)
            self._socket.sendall(f"{json.dumps(request)}\n".encode())
            if reply_seconds == 0 or not select.select([self._socket], [], [], reply_seconds)[0]:
                return None
            reply = json.loads(self._socket.makefile("rb", buffering=0).readline())
        except (OSError, json.JSONDecodeError):
            self._socket = None
            raise CallFailed("closed") from None
        if reply["type"] == "error":
            raise CallFailed(reply["payload"]["code"])
        return reply["payload"]

    def enqueue(self, _, task):
        self._call("enqueue", None, task_id=task)

    def work(self, _):
        if task := self._call("dequeue", LEGACY_WAIT_SECONDS):
            self._call("task_ack", 0, task_id=task["task_id"])

"""Three nodes of any build on this machine, and the public API of the cluster that they form."""

import os
import pathlib
import signal
import subprocess
import sys

import grpc

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
sys.path[:0] = [str(TOP / "client/python"), str(TOP / "client/python/tests")]

from cluster import SECONDS_MAX, _free_port, wait_until  # noqa: E402
from fila.v1 import admin_pb2, cluster_pb2, queue_pb2, schedule_pb2, set_pb2  # noqa: E402
from google.protobuf import json_format, symbol_database  # noqa: E402

IDS = (1, 2, 3)
# The two messages of grpc.health.v1 as bytes, because Debian has no stubs for it.
HEALTH_REQUEST, HEALTH_SERVING = b"\n\x14fila.v1.QueueService", b"\x08\x01"
METHODS = {method.name: method for module in (admin_pb2, cluster_pb2, queue_pb2, schedule_pb2, set_pb2)
           for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods}


def shifted_clock(programs, seconds):
    """The environment of a node whose wall clock is ahead by so many seconds."""
    library = programs / "libshifted_clock.so"
    assert library.exists(), f"{library} is missing: build the target shifted_clock"
    return {"LD_PRELOAD": str(library), "CLOCK_SHIFT_SECONDS": str(seconds)}


class Nodes:
    """Their data is in folder/1 to folder/3, and their logs beside it. Use it in a `with`."""

    def __init__(self, programs, folder, flags=(), environment=None):
        self._programs, self._folder, self._flags = programs, folder, list(flags)
        self._environment = {name: value for name, value in os.environ.items() if not name.startswith("FILA_")}
        self._more_environment = environment or {}
        first_port = _free_port()
        self._addresses = {node: f"127.0.0.1:{first_port + node - 1}" for node in IDS}
        self._processes = {}
        self._channels = {}

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.end(signal.SIGKILL)
            raise
        return self

    def __exit__(self, *_):
        self.end(signal.SIGKILL)

    def start(self):
        """Returns when all nodes serve."""
        for node, address in self._addresses.items():
            peers = ",".join(f"{at}:{other}" for other, at in self._addresses.items() if other != node)
            command = [self._programs / "filad", "--id", str(node), "--port", address.split(":")[1], "--peers", peers,
                       "--data_dir", str(node), "--json_port", "0", "--http_port", "0",
                       "--heartbeat_timeout", "5s", *self._flags]
            with open(self._folder / f"{node}.log", "a") as log:
                self._processes[node] = subprocess.Popen(command, cwd=self._folder, stdout=log, stderr=log,
                                                         env={**self._environment, **self._more_environment})
            self._channels[node] = grpc.insecure_channel(address, [
                ("grpc.enable_http_proxy", 0), ("grpc.initial_reconnect_backoff_ms", 100),
                ("grpc.max_reconnect_backoff_ms", 200)])
        wait_until(lambda: all(self._serves(node) for node in IDS), "all nodes serve")

    def _serves(self, node):
        log = self._folder / f"{node}.log"
        assert self._processes[node].poll() is None, f"node {node} has ended:\n{log.read_text()[-2000:]}"
        check = self._channels[node].unary_unary("/grpc.health.v1.Health/Check")
        try:
            return check(HEALTH_REQUEST, timeout=1, wait_for_ready=True) == HEALTH_SERVING
        except grpc.RpcError:
            return False

    def end(self, how):
        """Sends the signal to all nodes, and returns their exit codes."""
        for process in self._processes.values():
            process.send_signal(how)
        for channel in self._channels.values():
            channel.close()
        return [process.wait(SECONDS_MAX) for process in self._processes.values()]

    def call(self, name, node=3, /, **fields):
        """Request and response are dictionaries, as in the JSON mapping of protobuf."""
        method = METHODS[name]
        request, response = (symbol_database.Default().GetSymbol(kind.full_name)
                             for kind in (method.input_type, method.output_type))
        send = self._channels[node].unary_unary(f"/{method.containing_service.full_name}/{name}",
                                                request.SerializeToString, response.FromString)
        answer = send(json_format.ParseDict(fields, request()), timeout=SECONDS_MAX, wait_for_ready=True)
        return json_format.MessageToDict(answer, including_default_value_fields=True, preserving_proto_field_name=True)

    def fila(self, *arguments):
        done = subprocess.run([self._programs / "fila", "--server", self._addresses[3], *arguments],
                              env=self._environment, capture_output=True, text=True, timeout=SECONDS_MAX)
        assert done.returncode == 0, f"fila {arguments}: {done.stdout}{done.stderr}"
        return done

    def task(self, queue, task_id, node=3):
        """All that GetTask knows of a task, without what changes by itself."""
        found = self.call("GetTask", node, queue=queue, task_id=task_id)
        del found["index"]
        found["task"].pop("age", None)
        return found

    def schedule(self, name):
        return next(found for found in self.call("ListSchedules")["schedules"] if found["schedule"]["name"] == name)

    def drain(self, queue):
        """Acknowledges all ready tasks. Returns their ids in the order of delivery."""
        delivered = []
        while tasks := self.call("Dequeue", queue=queue)["tasks"]:
            assert self.settle("Ack", tasks[0]) == "ACK_STATUS_OK"
            delivered.append(tasks[0]["task_id"])
        return delivered

    def settle(self, method, leased, result="", **fields):
        """Calls Ack, Nack or ExtendLease for one task, and returns its status."""
        lease = {"task_id": leased["task_id"], "lease_token": leased["lease_token"], "result": result}
        return self.call(method, queue=leased["queue"], leases=[lease], **fields)["results"][0]["status"]

"""Three nodes of any build on this machine, and the public API of the cluster that they form."""

import signal

import grpc
from google.protobuf import json_format, symbol_database
from harness import PATIENCE_SECONDS, output_of
from harness.cluster import Cluster

from fila.v1 import admin_pb2, cluster_pb2, queue_pb2, schedule_pb2, set_pb2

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


class Nodes(Cluster):
    """It uses only gRPC, which every release has."""

    def __init__(self, programs, folder, flags=(), environment=None):
        super().__init__(IDS, ("--http_port", "0", "--heartbeat_timeout", "5s", *flags), programs=programs,
                         folder=folder, handover_seconds=None)
        self._clock_file, self._channels = self.folder / "clock", {}
        self.node_environment = (environment or {}) | {"CLOCK_SHIFT_FILE": str(self._clock_file)}

    def close(self):
        self.end(signal.SIGKILL)

    def start_all(self):
        """Returns when all nodes serve."""
        return self.start_only(*IDS)

    def start_only(self, *ids):
        """Returns when these nodes serve."""
        for node in ids:
            self.start(node)
            self._channels[node] = grpc.insecure_channel(self.address(node), [
                ("grpc.enable_http_proxy", 0), ("grpc.initial_reconnect_backoff_ms", 100),
                ("grpc.max_reconnect_backoff_ms", 200)])
        self.wait_ready(*ids)
        return self

    def is_ready(self, node):
        check = self._channels[node].unary_unary("/grpc.health.v1.Health/Check")
        try:
            return check(HEALTH_REQUEST, timeout=1, wait_for_ready=True) == HEALTH_SERVING
        except grpc.RpcError:
            return False

    def end(self, how):
        """Sends the signal to all nodes, and returns their exit codes."""
        for process in self.processes.values():
            process.send_signal(how)
        for channel in self._channels.values():
            channel.close()
        return [process.wait(PATIENCE_SECONDS) for process in self.processes.values()]

    def clocks_moved(self):
        """The sum of all move_clocks, in seconds."""
        return int(self._clock_file.read_text()) if self._clock_file.exists() else 0

    def move_clocks(self, seconds):
        """Sets all wall clocks forward while the nodes run. They need the environment of shifted_clock."""
        written = self._clock_file.with_suffix(".new")
        written.write_text(str(self.clocks_moved() + seconds))
        written.replace(self._clock_file)

    def call(self, name, node=3, /, **fields):
        """Request and response are dictionaries, as in the JSON mapping of protobuf."""
        method = METHODS[name]
        request, response = (symbol_database.Default().GetSymbol(kind.full_name)
                             for kind in (method.input_type, method.output_type))
        send = self._channels[node].unary_unary(f"/{method.containing_service.full_name}/{name}",
                                                request.SerializeToString, response.FromString)
        answer = send(json_format.ParseDict(fields, request()), timeout=PATIENCE_SECONDS, wait_for_ready=True)
        return json_format.MessageToDict(answer, including_default_value_fields=True, preserving_proto_field_name=True)

    def fila(self, *arguments):
        return output_of(self.programs / "fila", "--server", self.address(3), *arguments, env=self.environment)

    def task(self, queue, task_id, node=3, **fields):
        """All that GetTask knows of a task, without what changes by itself."""
        found = self.call("GetTask", node, queue=queue, task_id=task_id, **fields)
        del found["index"]
        found["task"].pop("age", None)
        del found["task"]["waits_for"]
        return found

    def groups(self, queue, node=3):
        """The groups of a queue. Of what they wait for, only the kinds: texts and times can change."""
        return [group | {"waits_for": [reason["kind"] for reason in group["waits_for"]]}
                for group in self.call("ListGroups", node, queue=queue)["groups"]]

    def history(self, queue, node=3, **wanted):
        """All that GetTask knows of the ended tasks that match the filter, the newest first."""
        listed = self.call("ListTasks", node, queue=queue,
                           filter={"states": ["TASK_STATE_ACKED", "TASK_STATE_CANCELLED"], **wanted})["tasks"]
        return [self.task(queue, one["task"]["task_id"], node, history_number=one["task"]["history_number"])
                for one in listed]

    def revoke_times(self, queue, keys, node=3):
        """By key, for those that are revoked. The scope is named like the queue, and each task like its key."""
        tasks = [{"task_id": key, "key": key} for key in keys]
        return self.call("CheckRevoked", node, queue=queue, scope=queue, tasks=tasks)["revoke_times"]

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

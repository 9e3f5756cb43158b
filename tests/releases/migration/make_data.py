#!/usr/bin/python3
"""Makes format1.tar.xz with the filad of the first release. Usage: make_data.py FILAD OUTPUT

busy/1..3    a cluster that was killed under a random load; its nodes last flushed at different indexes
flushed/N    stores of that cluster, from earlier stops
empty/1..3   a cluster that never had a queue; its nodes stopped at different indexes
"""

import json
import random
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

import grpc

sys.path.append(f"{sys.path[0]}/../..")

import harness.cluster
from fila.v1 import admin_pb2, admin_pb2_grpc, queue_pb2, queue_pb2_grpc
from harness import free_ports

NODES = (1, 2, 3)
QUEUES = ("a", "b", "c", "default")
STOPS = 12
STEPS_PER_STOP = 120


class Cluster(harness.cluster.Cluster):
    def __init__(self, filad, folder):
        folder.mkdir()
        super().__init__(NODES, ("--http_port=0", "--max_attempts=3", "--dedup_window=3s"), programs=Path(filad).parent,
                         folder=folder, handover_seconds=None)
        options = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.max_reconnect_backoff_ms", 200)]
        self.channels = {n: grpc.insecure_channel(self.address(n), options) for n in NODES}
        self.json_ports = {n: free_ports(1) for n in NODES}

    def start(self, node):
        super().start(node, "--json_port", self.json_ports[node])

    def insist(self, call):
        """Repeats a call on one of the running nodes until it succeeds."""
        end = time.monotonic() + 120
        while True:
            try:
                return call(self.channels[min(filter(self.runs, NODES))])
            except grpc.RpcError:
                if time.monotonic() > end:
                    raise

    def wait_for_leader(self):
        self.insist(lambda channel: admin_pb2_grpc.AdminServiceStub(channel).ListQueues(
            admin_pb2.ListQueuesRequest(), timeout=5, wait_for_ready=True))

    def add_kept(self, numbers):
        """Adds tasks that no worker takes."""
        tasks = [{"task_id": f"kept-{n}", "payload": b"payload %d" % n} for n in numbers]
        self.insist(lambda channel: queue_pb2_grpc.QueueServiceStub(channel).EnqueueBatch(
            queue_pb2.EnqueueBatchRequest(queue="kept", tasks=tasks), timeout=5, wait_for_ready=True))


def span(seconds):
    return {"seconds": int(seconds), "nanos": int(seconds % 1 * 1e9)}


class Load(threading.Thread):
    """Uses every command of the release, in random order."""

    def __init__(self, cluster, number, steps, done):
        super().__init__(daemon=True)
        self.cluster, self.number, self.steps, self.done = cluster, number, steps, done
        self.random, self.held = random.Random(number), []

    def run(self):
        while not self.done.is_set():
            node = self.random.choice(NODES)
            step = self.random.choice([self.enqueue, self.dequeue, self.dequeue, self.abandon, self.redrive,
                                       self.redrive, self.by_name] + [self.settle] * 5)
            try:
                step(node, self.random.choice(QUEUES))
                self.steps.release()
            except (grpc.RpcError, OSError):
                pass  # that node is stopped

    def stub(self, node):
        return queue_pb2_grpc.QueueServiceStub(self.cluster.channels[node])

    def enqueue(self, node, queue):
        pick = self.random.choice
        tasks = [{"task_id": f"t{n}", "payload": bytes([65 * (n % 2)]) * (0, 9, 9, 9, 9, 9, 4094, 4096, 5000)[n % 9],
                  "headers": {"h": "v"} if n % 4 == 0 else {}, "delay": span(pick([0, 0, 0, 0, 0, 0.2, 2, 3600]))}
                 for n in self.random.sample(range(400), 5)]
        self.stub(node).EnqueueBatch(
            queue_pb2.EnqueueBatchRequest(queue=queue, tasks=tasks, atomic=pick([True, False])), timeout=2)

    def ask(self, queue):
        pick = self.random.choice
        return queue_pb2.DequeueRequest(queue=queue, max_tasks=pick([1, 3, 6]), lease_duration=span(pick([1, 4, 60])),
                                        worker_id=f"w{self.number}", request_id=pick(["", f"r{pick(range(9))}"]))

    def dequeue(self, node, queue):
        self.held += self.stub(node).Dequeue(self.ask(queue), timeout=2).tasks

    def abandon(self, node, queue):
        """A lease that reaches nobody is released."""
        self.steps.release()
        self.stub(node).Dequeue(self.ask(queue), timeout=self.random.uniform(0.002, 0.05))

    def settle(self, node, _):
        if not self.held:
            return
        pick = self.random.choice
        task = self.held.pop(self.random.randrange(len(self.held)))
        named = {"queue": task.queue, "leases": [{"task_id": task.task_id, "lease_token": task.lease_token}]}
        how = pick(["ack", "ack", "nack", "nack", "extend"])
        if how == "ack":
            self.stub(node).Ack(queue_pb2.AckRequest(**named), timeout=2)
        elif how == "nack":
            self.stub(node).Nack(queue_pb2.NackRequest(**named, delay=span(pick([0, 0, 1])), reason="no"), timeout=2)
        else:
            self.stub(node).ExtendLease(queue_pb2.ExtendLeaseRequest(**named, lease_duration=span(3)), timeout=2)
            self.held.append(task)

    def redrive(self, node, queue):
        pick = self.random.choice
        which = pick([{"max_tasks": 1}] + [{"task_ids": [f"t{pick(range(400))}"]}] * 5)
        admin_pb2_grpc.AdminServiceStub(self.cluster.channels[node]).RedriveTasks(
            admin_pb2.RedriveTasksRequest(queue=queue, **which), timeout=2)

    def by_name(self, node, _):
        """Clients of the JSON port ack with their name instead of a token."""
        with socket.create_connection(("127.0.0.1", self.cluster.json_ports[node]), timeout=0.5) as connection:
            def send(kind, payload):
                line = {"type": kind, "source": 100 + self.number, "target": None, "lamport_ts": 1, "payload": payload}
                connection.sendall(json.dumps(line).encode() + b"\n")

            send("dequeue", {})
            answer = json.loads(connection.makefile().readline() or "{}")
            if answer.get("type") == "task":
                send("task_ack", {"task_id": answer["payload"]["task_id"]})


def make_busy(cluster, flushed):
    for node in NODES:
        cluster.start(node)
    cluster.add_kept(range(10))
    steps, done = threading.Semaphore(0), threading.Event()
    for number in range(8):
        Load(cluster, number, steps, done).start()
    for stop in range(STOPS + 1):
        for _ in range(STEPS_PER_STOP):
            steps.acquire()
        if stop < STOPS:
            node = NODES[stop % 3]
            cluster.stop(node)
            shutil.copytree(cluster.folder / str(node) / "store", flushed / str(stop + 1))
            cluster.start(node)
            grpc.channel_ready_future(cluster.channels[node]).result(timeout=120)
            cluster.wait_for_leader()
            while steps.acquire(blocking=False):
                pass
    cluster.add_kept(range(10, 20))
    cluster.close()
    done.set()


def make_empty(cluster):
    for node in NODES:
        cluster.start(node)
    for node in (3, 2):
        cluster.wait_for_leader()
        cluster.stop(node)
    cluster.close()


def main(filad, output):
    with tempfile.TemporaryDirectory() as name:
        root = Path(name)
        busy, empty = Cluster(filad, root / "busy"), Cluster(filad, root / "empty")
        try:
            make_busy(busy, root / "flushed")
            make_empty(empty)
        finally:
            busy.close()
            empty.close()
        # Spare segments have only zeros, and RocksDB's notes have this machine's paths.
        for pattern in ("*/*/journal/0000000002.seg*", "*/*.log", "**/LOG*", "**/OPTIONS-*"):
            for path in root.glob(pattern):
                path.unlink()
        subprocess.run(["tar", "--owner=0", "--group=0", "--sort=name", "-C", name, "-cJf", output,
                        "busy", "empty", "flushed"], check=True)


if __name__ == "__main__":
    main(*sys.argv[1:])

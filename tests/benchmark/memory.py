#!/usr/bin/python3
"""Loads three nodes with payloads of 1 MiB, from many callers at once, in one way after the other.

For each load it prints the largest memory of any node, the changes of leader, and the longest time that an enqueue or a
dequeue of a small task took in another queue.
"""

import argparse
import asyncio
import base64
import collections
import contextlib
import json
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import re
import sys
import time
from typing import Any, AsyncIterator, Awaitable, Callable

import grpc

sys.path.append(f"{sys.path[0]}/..")

import harness
from workloads.nodes import DefaultCluster
from fila.v1 import admin_pb2, admin_pb2_grpc, queue_pb2, queue_pb2_grpc

PAYLOAD = os.urandom(1 << 20)
# Requests are encoded once, to leave the processors to the nodes.
SERVICE = "/fila.v1.QueueService/"
TASK = queue_pb2.NewTask(payload=PAYLOAD)
ENQUEUE = queue_pb2.EnqueueRequest(queue="new", task=TASK).SerializeToString()
BATCH = queue_pb2.EnqueueBatchRequest(queue="new", tasks=[TASK] * 3).SerializeToString()
MESSAGE = queue_pb2.EnqueueStreamRequest(queue="new", tasks=[TASK]).SerializeToString()
TEXT = base64.b64encode(PAYLOAD)[:1_040_000]  # leaves room in a line of the gateway
HTTP_TASK = b'{"payload":"%s"}' % base64.b64encode(PAYLOAD)
LEGACY_TASKS_MAX = 300
OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]


def legacy_line(kind: str, **payload: str) -> bytes:
    message = {"type": kind, "source": 9000, "target": None, "lamport_ts": 1, "payload": payload}
    return json.dumps(message).encode() + b"\n"


LEGACY_TASK = legacy_line("enqueue", payload=TEXT.decode())


class Refused(Exception):
    """Its text names the answer."""


@contextlib.asynccontextmanager
async def sent(ports: list[int], number: int, *parts: bytes,
               limit: int = 1 << 16) -> AsyncIterator[asyncio.StreamReader]:
    """Sends the parts on a new connection. `limit` is the longest line of the answer."""
    reader, writer = await asyncio.open_connection("127.0.0.1", ports[number % len(ports)], limit=limit)
    try:
        for part in parts:
            writer.write(part)
        yield reader
    finally:
        writer.transport.abort()


class Callers:
    """The loads. Each method is one call of caller `number`."""

    def __init__(self, cluster: DefaultCluster, ids: list[int], connections: int) -> None:
        addresses = [cluster.address(node) for node in ids]
        channels = [grpc.aio.insecure_channel(address, OPTIONS) for address in addresses * connections]
        self.queues: list[Any] = [queue_pb2_grpc.QueueServiceStub(channel) for channel in channels]
        self.admins: list[Any] = [admin_pb2_grpc.AdminServiceStub(channel) for channel in channels]
        self.channels, self.addresses = channels, addresses
        self.http_ports = [cluster.http_port(node) for node in ids]
        self.json_ports = [cluster.json_port(node) for node in ids]
        self.ids: list[str] = []

    def queue(self, number: int) -> Any:
        return self.queues[number % len(self.queues)]

    def admin(self, number: int) -> Any:
        return self.admins[number % len(self.admins)]

    async def fill(self, tasks: int) -> None:
        """Adds waiting tasks to `large`, as many dead letters to `dead`, and some with text to `default`."""
        for number in range(tasks):
            task = queue_pb2.NewTask(task_id=str(number), payload=PAYLOAD, headers={"kind": "large"})
            await asyncio.gather(*(self.queue(2).Enqueue(queue_pb2.EnqueueRequest(queue=name, task=task))
                                   for name in ("large", "dead")))
            await self.take(2, "dead", reject=True)
        for _ in range(min(tasks, LEGACY_TASKS_MAX)):
            await self.queue(2).Enqueue(queue_pb2.EnqueueRequest(task=queue_pb2.NewTask(payload=TEXT)))
        self.ids = [str(number) for number in range(tasks)]

    async def take(self, number: int, queue: str, **how: bool) -> None:
        answer = await self.queue(number).Dequeue(queue_pb2.DequeueRequest(queue=queue, max_tasks=1000))
        leases = [queue_pb2.LeaseRef(task_id=task.task_id, lease_token=task.lease_token) for task in answer.tasks]
        if leases:
            await self.queue(number).Nack(queue_pb2.NackRequest(queue=queue, leases=leases, **how))

    def channel(self, number: int) -> Any:
        return self.channels[number % len(self.channels)]

    async def enqueue(self, number: int) -> None:
        await self.channel(number).unary_unary(SERVICE + "Enqueue")(ENQUEUE)

    async def batch(self, number: int) -> None:
        await self.channel(number).unary_unary(SERVICE + "EnqueueBatch")(BATCH)

    async def stream(self, number: int) -> None:
        method = self.channel(number).stream_stream(SERVICE + "EnqueueStream",
                                                    response_deserializer=queue_pb2.EnqueueStreamResponse.FromString)
        try:
            answers = [answer async for answer in method(iter([MESSAGE] * 3))]
        except UnboundLocalError:  # how grpcio 1.51 can end a read that is cancelled
            raise asyncio.CancelledError from None
        if any(answer.results for answer in answers):
            raise Refused("RESOURCE_EXHAUSTED")

    async def dequeue(self, number: int) -> None:
        await self.take(number, "large", not_begun=True)

    async def view(self, number: int) -> None:
        await self.admin(number).ListTasks(admin_pb2.ListTasksRequest(queue="large", with_payload=True, page_size=1000))
        await self.admin(number).GetTask(admin_pb2.GetTaskRequest(queue="large", task_id="0"))

    async def redrive(self, number: int) -> None:
        await self.admin(number).RedriveTasks(
            admin_pb2.RedriveTasksRequest(queue="dead", task_ids=self.ids, to_queue="moved"))
        await asyncio.sleep(1)

    async def deaf(self, number: int) -> None:
        """Opens a stream, and reads nothing."""
        options = [*OPTIONS, ("grpc.http2.bdp_probe", 0)]
        async with grpc.aio.insecure_channel(self.addresses[number % len(self.addresses)], options) as channel:
            stream = queue_pb2_grpc.QueueServiceStub(channel).Consume()
            start = queue_pb2.ConsumeStart(queue="large", return_unbegun=True)
            try:
                await stream.write(queue_pb2.ConsumeRequest(start=start, credit=1000))
                await asyncio.Event().wait()
            finally:
                stream.cancel()  # or it would stay open during the next loads

    async def http(self, number: int) -> None:
        """Asks for a page of tasks, and reads nothing."""
        request = b"GET /v1/queues/large/tasks?with_payload=true HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
        async with sent(self.http_ports, number, request):
            await asyncio.Event().wait()

    async def post(self, number: int, path: str, body: bytes) -> None:
        head = f"POST /v1/queues/{path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n".encode()
        async with sent(self.http_ports, number, head, body) as reader:
            status = (await reader.readline())[9:12].decode()
            while await reader.read(1 << 20):
                pass
        if status != "200":
            raise Refused(f"HTTP {status}")

    async def http_enqueue(self, number: int) -> None:
        await self.post(number, "new/tasks", HTTP_TASK)

    async def http_dequeue(self, number: int) -> None:
        await self.post(number, "large/tasks:dequeue", b'{"max_tasks":3,"wait":"5s","lease_duration":"1s"}')

    async def legacy(self, number: int, line: bytes, seconds: float) -> None:
        async with sent(self.json_ports, number, line, limit=2 << 20) as reader:
            try:
                async with asyncio.timeout(seconds):
                    answer = await reader.readline()
            except TimeoutError:
                raise Refused("no reply") from None
        if len(answer) < 1000 and b'"enqueue_ack"' not in answer:
            raise Refused("legacy " + (json.loads(answer)["payload"]["code"] if answer else "closed"))

    async def legacy_enqueue(self, number: int) -> None:
        await self.legacy(number, LEGACY_TASK, 60)

    async def legacy_dequeue(self, number: int) -> None:
        await self.legacy(number, legacy_line("dequeue"), 5)


LOADS = ["dequeue", "view", "deaf", "http", "http_dequeue", "legacy_dequeue", "redrive",
         "enqueue", "batch", "stream", "http_enqueue", "legacy_enqueue"]


async def repeat(call: Callable[[int], Awaitable[None]], number: int, ends: collections.Counter[str]) -> None:
    while True:
        try:
            await call(number)
            ends["OK"] += 1
        except (grpc.aio.AioRpcError, Refused, ConnectionError) as error:
            ends[error.code().name if isinstance(error, grpc.aio.AioRpcError) else str(error)] += 1
            await asyncio.sleep(1)


def probe(address: str, pipe: multiprocessing.connection.Connection) -> None:
    """Runs in a process of its own. For each message, answers with its longest call since the previous one."""
    stub = queue_pb2_grpc.QueueServiceStub(grpc.insecure_channel(address, OPTIONS))
    calls = [(stub.Enqueue, queue_pb2.EnqueueRequest(queue="other", task=queue_pb2.NewTask(payload=b"small"))),
             (stub.Dequeue, queue_pb2.DequeueRequest(queue="other", lease_duration={"seconds": 3600}))]
    longest = 0.0
    while True:
        for method, request in calls:
            began = time.monotonic()
            while method.future(request).exception() is not None:
                time.sleep(0.01)
            longest = max(longest, time.monotonic() - began)
        if pipe.poll(0.02):
            pipe.recv()
            pipe.send(longest)
            longest = 0


def take_peak_mib(pid: int) -> int:
    """The largest resident memory since the last call."""
    peak = int(re.findall(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) >> 10
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")
    return peak


async def measure(cluster: Any, pipe: multiprocessing.connection.Connection, options: argparse.Namespace) -> None:
    def take_reading() -> tuple[int, float, int]:
        pipe.send("")
        elections = sum(log.read_text().count("election_win") for log in pathlib.Path(cluster.folder).glob("*.log"))
        return max(take_peak_mib(process.pid) for process in cluster.processes.values()), pipe.recv(), elections

    callers = Callers(cluster, [options.node] if options.node else cluster.ids, options.connections)
    await callers.fill(options.tasks)
    print("| load | memory | new leaders | other queue | calls |\n|---|---|---|---|---|")
    for load in options.loads or [*LOADS, "mix"]:
        kinds = LOADS if load == "mix" else [load]
        ends: collections.Counter[str] = collections.Counter()
        *_, elections_before = take_reading()
        running = [asyncio.create_task(repeat(getattr(callers, kinds[number % len(kinds)]), number // len(kinds), ends))
                   for number in range(options.callers)]
        await asyncio.wait(running, timeout=options.seconds)
        peak, longest, elections = take_reading()
        for task in running:
            task.cancel()
        for failure in await asyncio.gather(*running, return_exceptions=True):
            if isinstance(failure, Exception):
                raise failure
        calls = ", ".join(f"{count} {end}" for end, count in ends.most_common())
        print(f"| {load} | {peak} MiB | {elections - elections_before} | {longest * 1000:.0f} ms | {calls} |")
        await asyncio.sleep(1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("loads", nargs="*", help=f"{', '.join(LOADS)} or mix; by default all")
    parser.add_argument("--callers", type=int, default=200)
    parser.add_argument("--node", type=int, choices=(1, 2, 3), help="the one that gets all calls; node 3 leads")
    parser.add_argument("--connections", type=int, default=4, help="to each node, which the gRPC callers share")
    parser.add_argument("--tasks", type=int, default=1000, help="that wait, and as many dead letters")
    parser.add_argument("--seconds", type=float, default=8, help="of each load")
    parser.add_argument("--programs", type=pathlib.Path, default=harness.PROGRAMS, help="the folder of filad and fila")
    options = parser.parse_args()
    if not set(options.loads) <= {*LOADS, "mix"}:
        parser.error(f"the loads are {', '.join(LOADS)} and mix")
    with DefaultCluster(programs=options.programs.resolve()) as cluster:
        ours, theirs = multiprocessing.Pipe()
        prober = multiprocessing.get_context("spawn").Process(target=probe, args=(cluster.address(1), theirs))
        prober.start()
        try:
            asyncio.run(measure(cluster, ours, options))
        finally:
            prober.kill()


if __name__ == "__main__":
    main()

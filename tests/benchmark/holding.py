#!/usr/bin/python3
"""Prints what workers with long tasks cost the node that keeps their leases, beside idle streams.

Each worker has a connection of its own. It fails if a lease is lost.
"""

import argparse
import asyncio
import contextlib
import os
import pathlib
import re
import resource
import sys
from typing import Any, NamedTuple

import grpc

sys.path.append(f"{sys.path[0]}/..")

from workloads.nodes import DefaultCluster
from fila.v1 import queue_pb2, queue_pb2_grpc

OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
OPENED_AT_ONCE = 50
SETTLE_SECONDS = 15
MEASURED_SECONDS = 28  # two rounds of pings; with the time before, longer than a lease
IDLE = queue_pb2.ConsumeRequest(start={"queue": "empty"}, credit=1)
HOLDING = queue_pb2.ConsumeRequest(start={"queue": "long", "concurrency": 1})


class Cost(NamedTuple):
    cores: float
    mib: int


def processor_seconds(pid: int) -> float:
    user, system = pathlib.Path(f"/proc/{pid}/stat").read_text().split()[13:15]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


async def cost_of(first: Any, workers: int, node: int) -> Cost:
    with DefaultCluster(flags=("--connections_per_address_max", workers + 10)) as cluster:
        cluster.fila("enqueue", "--queue", "long", text="x\n" * workers)
        pid = cluster.processes[node].pid
        async with contextlib.AsyncExitStack() as stack:
            reads: list[asyncio.Future[Any]] = []

            async def open_stream() -> None:
                channel = await stack.enter_async_context(grpc.aio.insecure_channel(cluster.address(node), OPTIONS))
                stub: Any = queue_pb2_grpc.QueueServiceStub(channel)
                stream = stub.Consume()
                await stream.write(first)
                if first is HOLDING:
                    await stream.read()
                reads.append(asyncio.ensure_future(stream.read()))

            try:
                for begun in range(0, workers, OPENED_AT_ONCE):
                    await asyncio.gather(*(open_stream() for _ in range(min(OPENED_AT_ONCE, workers - begun))))
                await asyncio.sleep(SETTLE_SECONDS)
                before = processor_seconds(pid)
                ended, _pending = await asyncio.wait(reads, timeout=MEASURED_SECONDS)
                cores = (processor_seconds(pid) - before) / MEASURED_SECONDS
                assert not ended, ended.pop().result()
                status = pathlib.Path(f"/proc/{pid}/status").read_text()
            finally:  # as in waiting.py
                cluster.kill(node)
                await asyncio.gather(*reads, return_exceptions=True)
    return Cost(cores, int(re.findall(r"VmRSS:\s*(\d+)", status)[0]) // 1024)


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--workers", type=int, default=5000)
    workers = parser.parse_args().workers
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print(f"| {workers:,} streams at | idle | each with a long task |\n|---|---|---|")
    for role, node in ("the leader", 3), ("a follower", 1):
        costs = [await cost_of(first, workers, node) for first in (IDLE, HOLDING)]
        print(f"| {role} |", *(f"{cost.cores:.3f} cores, {cost.mib} MiB |" for cost in costs), flush=True)


if __name__ == "__main__":
    asyncio.run(main())

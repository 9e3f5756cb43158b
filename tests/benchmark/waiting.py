#!/usr/bin/python3
"""Prints the peak memory of a node at which many callers wait, each on a connection of its own.

It fails if the node ends one of these calls, or keeps a ready task from one more worker.
"""

import argparse
import asyncio
import contextlib
import functools
import json
import pathlib
import re
import resource
import ssl
import sys
from typing import Any

import grpc
from google.protobuf.json_format import MessageToDict

sys.path.append(f"{sys.path[0]}/..")

from harness.tls import Authority
from workloads.nodes import DefaultCluster
from fila.v1 import queue_pb2, queue_pb2_grpc

MINUTE = {"seconds": 60}
REQUESTS = {"waits": queue_pb2.WaitTaskRequest(queue="ready", task_id="a", wait=MINUTE),
            "idle workers": queue_pb2.DequeueRequest(queue="empty", wait=MINUTE)}
OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]
HOLD_SECONDS = 5


@functools.cache
def trusting(authority: str) -> ssl.SSLContext | None:
    return ssl.create_default_context(cadata=authority) if authority else None


class Callers(contextlib.AsyncExitStack):
    """Each call connects first, and then returns its future answer."""

    def __init__(self, node: DefaultCluster, authority: str) -> None:
        super().__init__()
        self._node, self._authority = node, authority

    async def by_http(self, request: Any) -> asyncio.Future[Any]:
        reader, writer = await asyncio.open_connection("127.0.0.1", self._node.http_port(1),
                                                       ssl=trusting(self._authority))
        self.callback(writer.transport.abort)
        verb, body = "wait" if hasattr(request, "task_id") else "dequeue", json.dumps(MessageToDict(request))
        writer.write(f"POST /v1/queues/{request.queue}/tasks:{verb} HTTP/1.0\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        return asyncio.ensure_future(reader.read())

    async def by_grpc(self, request: Any) -> asyncio.Future[Any]:
        address = self._node.address(1)
        channel = await self.enter_async_context(
            grpc.aio.secure_channel(address, grpc.ssl_channel_credentials(self._authority.encode()), OPTIONS)
            if self._authority else grpc.aio.insecure_channel(address, OPTIONS))
        await channel.channel_ready()
        stub: Any = queue_pb2_grpc.QueueServiceStub(channel)
        return asyncio.ensure_future((stub.WaitTask if hasattr(request, "task_id") else stub.Dequeue)(request))


async def peak_mib(protocol: str, kind: str, count: int, *, tls: bool) -> int:
    with contextlib.closing(DefaultCluster((1,), ("--connections_per_address_max", count + 10))) as node:
        authority, trust = Authority(node.folder / "authority"), []
        if tls:
            certificate, key = authority.issue()
            node.flags += ("--tls_cert", certificate, "--tls_key", key)
            trust = ["--tls-ca", authority.folder / "ca.pem"]
        node.start(1)
        node.fila(*trust, "enqueue", "--queue", "ready", "--task-id", "a", "--payload", "x")
        async with Callers(node, authority.pem() if tls else "") as callers:
            call = callers.by_http if protocol == "HTTP" else callers.by_grpc
            waiting: list[asyncio.Future[Any]] = []
            try:
                for _ in range(count):
                    waiting.append(await call(REQUESTS[kind]))
                ended, _pending = await asyncio.wait(waiting, timeout=HOLD_SECONDS)
                assert not ended, ended.pop().result()
                answer = await (await call(queue_pb2.DequeueRequest(queue="ready", wait=MINUTE)))
                assert "lease_token" in str(answer), answer
                status = pathlib.Path(f"/proc/{node.processes[1].pid}/status").read_text()
            finally:  # grpcio can hang at exit if many cancelled calls are still winding down, so they all end here
                node.kill(1)
                await asyncio.gather(*waiting, return_exceptions=True)
            return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) // 1024


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--callers", type=int, default=5000)
    count = parser.parse_args().callers
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    print(f"| {count:,} callers | plain | TLS |\n|---|---|---|")
    for protocol in "HTTP", "gRPC":
        for kind in REQUESTS:
            plain, secure = [await peak_mib(protocol, kind, count, tls=tls) for tls in (False, True)]
            print(f"| {kind} over {protocol} | {plain} MiB | {secure} MiB |", flush=True)


if __name__ == "__main__":
    asyncio.run(main())

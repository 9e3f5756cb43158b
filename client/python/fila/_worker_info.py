"""What this package's workers say about themselves."""

from __future__ import annotations

import socket

from fila.v1 import queue_pb2

VERSION = "0.5.0"  # a copy of the package that was never installed has no metadata to read it from


def worker_info(library: str) -> queue_pb2.WorkerInfo:
    return queue_pb2.WorkerInfo(host=socket.gethostname(), library=f"{library}/{VERSION}")

"""What this package's workers say about themselves."""

from __future__ import annotations

import os
import socket

from fila.v1 import queue_pb2

VERSION = "0.7.0"  # pyproject.toml reads it from here
HOST_BYTES = 110  # leaves room for a process id in the 128 bytes of a worker's id


def worker_info(library: str) -> queue_pb2.WorkerInfo:
    return queue_pb2.WorkerInfo(host=host(), library=f"{library}/{VERSION}")


def worker_id() -> str:
    return f"{host()}-{os.getpid()}"


def host() -> str:
    """As nodes accept it. The names of pods differ at their end, so a long one loses its middle."""
    name = "".join(each if each.isprintable() else "?" for each in socket.gethostname()).encode()
    if len(name) > HOST_BYTES:
        name = name[:HOST_BYTES // 2] + name[-HOST_BYTES // 2:]
    return name.decode(errors="ignore")

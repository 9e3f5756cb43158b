"""The network between a client and a node."""

import sys
import time
import types
from typing import Any

from harness import TOP
from harness.ports import http_port_beside

sys.path.append(str(TOP / "client"))

from sandbox.proxy import Proxy, endpoint


class Link(Proxy):
    """A proxy that listens at `address`, and does the same for the HTTP ports of that address and of the target."""

    def __init__(self, address, target=None, delay=0.0, uplink=None):
        super().__init__(target, delay, uplink)
        self.address = address
        self.dials = []  # when connections came
        self.loses_answers_after = b""  # once a client has sent these bytes, nothing comes back until repair()
        self._loses_answers = False
        self.listen(address)
        self.listen(for_http(address), for_http)

    def repair(self, target: str) -> None:
        """Breaks all connections, and passes the answers of new ones."""
        self.lead_to(None)
        self.loses_answers_after, self._loses_answers = b"", False
        self.lead_to(target)

    def _passes(self, piece: bytes, is_upload: bool) -> bool:
        if is_upload and self.loses_answers_after and self.loses_answers_after in piece:
            self._loses_answers = True
        return is_upload or not self._loses_answers

    def _read(self, source: Any, pieces: Any, is_upload: bool) -> None:
        def recv(size: int) -> bytes:
            while (piece := bytes(source.recv(size))) and not self._passes(piece, is_upload):
                pass
            return piece
        super()._read(types.SimpleNamespace(recv=recv), pieces, is_upload)

    def _connect(self, near, port_of):
        self.dials.append(time.monotonic())
        super()._connect(near, port_of)


def for_http(address):
    """Scenarios name nodes, links and fronts by their addresses for gRPC."""
    host, port = endpoint(address)
    return f"{host}:{http_port_beside(port)}"


def advertising(address):
    """The flags of a node that clients reach at this address."""
    return "--advertise", address, "--http_advertise", for_http(address)

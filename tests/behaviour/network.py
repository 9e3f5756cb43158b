"""The network between a client and a node."""

import sys
import time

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
        self.listen(address)
        self.listen(for_http(address), for_http)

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

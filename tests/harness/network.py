"""A network for one test program, and nodes whose links have a bandwidth. Needs root and iproute2."""

import contextlib
import itertools
import json
import os
import subprocess
import sys

from .basics import output_of
from .cluster import Cluster
from .runner import Skipped, need

UNSHARE = ["unshare", "--net", "--mount"]
INSIDE = "FILA_TEST_HAS_OWN_NETWORK"


def enter_own_network():
    """Starts this program again, with a network and mounts of its own, if it may. INSIDE is then in its environment."""
    with contextlib.suppress(FileNotFoundError):
        allowed = subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode == 0
        if allowed and INSIDE not in os.environ:
            os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv], os.environ | {INSIDE: "yes"})


class WiredCluster(Cluster):
    """Each node has a link to one switch, where the clients are. `filads` names other programs for some nodes."""

    _numbers = itertools.count(1)

    def __init__(self, ids=(1, 2, 3), flags=(), *, filads=None, congestion="cubic", **options):
        if INSIDE not in os.environ:
            raise Skipped("a network of its own needs root")
        need("tc")
        self._net, self._filads = next(self._numbers), filads or {}
        switch, subnet = f"switch{self._net}", f"10.9.{self._net}"
        if self._net == 1:
            output_of("sh", "-ec", "mount -t tmpfs run /run; ip link set lo up")
        output_of("sh", "-ec", f"ip link add {switch} up type bridge; ip address add {subnet}.100/24 dev {switch}")
        for node in ids:
            name = self._name(node)
            output_of("sh", "-ec", f"""
                ip netns add {name}
                ip link add {name} up master {switch} type veth peer name wire netns {name}
                ip -n {name} address add {subnet}.{node}/24 dev wire
                ip -n {name} link set wire up
                ip -n {name} link set lo up
                ip -n {name} route replace {subnet}.0/24 dev wire congctl {congestion}""")
        super().__init__(ids, ("--allow_insecure_bind", *flags), handover_seconds=None, **options)

    def throttle(self, mbit, *ids, buffer="burst 64k latency 50ms"):
        """Limits what these nodes, or all, can send and receive."""
        limit = ["root", "tbf", "rate", f"{mbit}mbit", *buffer.split()]
        for name in map(self._name, ids or self.ids):
            output_of("tc", "-n", name, "qdisc", "replace", "dev", "wire", *limit)
            output_of("tc", "qdisc", "replace", "dev", name, *limit)

    def sent_bytes(self, node):
        """All that has crossed this node's link to the switch."""
        link, = json.loads(output_of("ip", "-json", "-stats", "link", "show", self._name(node)))
        return link["stats64"]["rx"]["bytes"]

    def elections(self):
        return sum(self.log(node).count(" epoch_start ") for node in self.ids)

    def url(self, node=1):
        return f"http://{self._host(node)}:{self.http_port(node)}"

    def _name(self, node):
        return f"net{self._net}node{node}"

    def _host(self, node):
        return f"10.9.{self._net}.{node}"

    def _address(self, node):
        return f"{self._host(node)}:{self.port(node)}"

    def _start(self, node, command, environment):
        if node in self._filads:
            command[0] = str(self._filads[node])
        inside = ["ip", "netns", "exec", self._name(node), *command, "--host", self._host(node)]
        return super()._start(node, inside, environment)

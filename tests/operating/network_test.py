#!/usr/bin/python3
"""Real nodes with slow name servers, odd hosts files and late addresses. Needs root, for a network of its own."""

import os
import pathlib
import re
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILAD, PATIENCE_SECONDS, TOP, main, wait_until
from harness.cluster import Cluster
from harness.network import INSIDE, enter_own_network

SILENT, ANSWERING = "127.0.53.1", "127.0.53.2"


class AlwaysLoopback(socketserver.BaseRequestHandler):
    """A name server for which each name has the address 127.0.0.1 (RFC 1035, section 4.1)."""

    def handle(self):
        query, port = self.request
        end = query.index(b"\0", 12) + 5
        wants_ipv4 = query[end - 3] == 1
        header = query[:2] + bytes.fromhex(f"8180 0001 000{int(wants_ipv4)} 0000 0000")
        answer = bytes.fromhex("c00c 0001 0001 00000005 0004") + socket.inet_aton("127.0.0.1")
        port.sendto(header + query[12:end] + answer * wants_ipv4, self.client_address)


class Network(unittest.TestCase):
    def setUp(self):
        if INSIDE not in os.environ:
            self.skipTest("a network namespace needs root")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.hosts, self.resolver = self.folder / "hosts", self.folder / "resolv.conf"
        for file in (self.hosts, self.resolver):
            file.touch()
            subprocess.run(["mount", "--bind", file, f"/etc/{file.name}"], check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", f"/etc/{file.name}"], check=True)

    def cluster_by_names(self):
        cluster = Cluster()
        self.addCleanup(cluster.close)
        cluster.flags = ("--peers", ",".join(f"n{node}.example:{cluster.port(node)}:{node}" for node in cluster.ids))
        for node in cluster.ids:
            cluster.start(node)
        return cluster

    def wait_for_link(self, cluster, state):
        wait_until(f"node 1's link to node 3 is {state}",
                   lambda: cluster.metric(1, 'fila_peer_reachable{peer="3"}') == state)

    def test_nodes_meet_with_one_silent_name_server_and_again_with_two(self):
        self.resolver.write_text(f"nameserver {SILENT}\nnameserver {ANSWERING}\noptions timeout:3\n")
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind((SILENT, 53))
        server = self.enterContext(socketserver.UDPServer((ANSWERING, 53), AlwaysLoopback))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cluster = self.cluster_by_names()
        cluster.wait_ready()
        self.assertRegex(cluster.log(1), r"can't look up n3.example:\d+: no name server has answered yet")
        server.shutdown()
        cluster.kill(3)
        self.wait_for_link(cluster, 0)
        cluster.start(3)
        self.wait_for_link(cluster, 1)
        cluster.stop(1)

    def test_a_name_is_followed_when_it_appears_and_when_it_moves(self):
        others = "127.0.0.1 n1.example n2.example\n"
        self.hosts.write_text(others)
        cluster = self.cluster_by_names()
        wait_until("the name is in the log", lambda: "can't look up n3.example" in cluster.log(1))
        self.hosts.write_text(others + "::1 n3.example\n127.0.0.1 n3.example\n")
        self.wait_for_link(cluster, 1)
        cluster.kill(3)
        self.wait_for_link(cluster, 0)
        self.hosts.write_text(others + "127.0.0.33 n3.example\n")
        cluster.flags += ("--host", "127.0.0.33")
        cluster.start(3)
        self.wait_for_link(cluster, 1)

    def test_a_host_can_have_an_address_twice_and_one_that_is_absent(self):
        self.hosts.write_text("2001:db8::5 localhost\n127.0.0.1 localhost\n192.0.2.5 localhost\n"
                              "127.0.0.1 box localhost\n")
        with Cluster((1,), ("--host", "localhost")) as cluster:
            cluster.wait_ready()

    def test_the_host_of_the_image_serves_both_families(self):
        host = re.search(r"FILA_HOST=(\S+)", (TOP / "docker/Dockerfile").read_text())[1]
        pathlib.Path("/proc/sys/net/ipv6/bindv6only").write_text("1")
        with Cluster((1,), ("--host", host, "--allow_insecure_bind", "true")) as cluster:
            for address, queue in (("127.0.0.1", "four"), ("[::1]", "six")):
                cluster.fila("--direct", "--server", f"{address}:{cluster.port(1)}", "queue", "create", queue)
                self.assertIn(f'address="{address.strip("[]")}" queue="{queue}"', cluster.log(1))

    def test_systemd_starts_a_node_again_if_its_address_may_work_later(self):
        unit = (TOP / "packaging/debian/fila.service").read_text()
        final = list(map(int, re.search(r"^RestartPreventExitStatus=(.*)", unit, re.M)[1].split()))

        def exit_code(*flags):
            return subprocess.run([FILAD, "--data_dir", self.folder / "data", "--allow_insecure_bind", "true", *flags],
                                  capture_output=True, timeout=PATIENCE_SECONDS, check=False).returncode

        with socket.create_server(("127.0.0.1", 0)) as other, socket.create_connection(other.getsockname()) as outgoing:
            held = str(outgoing.getsockname()[1])
            for flags in (("--host", "192.0.2.9"), ("--host", "no-name-server.example"),
                          ("--port", held), ("--http_port", held)):
                self.assertNotIn(exit_code(*flags), [0, *final], flags)
            self.assertIn(exit_code("--port", str(other.getsockname()[1])), final)
        self.assertFalse((self.folder / "data").exists())


if __name__ == "__main__":
    enter_own_network()
    main()

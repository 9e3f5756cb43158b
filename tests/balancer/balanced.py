"""Three nodes that callers can reach only through HAProxy."""

import itertools
import re
import signal

import network
from harness import free_address, free_ports, wait_until
from harness.cluster import Cluster
from harness.haproxy import HAProxy
from stage import Node

FOLLOWER, LEADER = 1, 3
PORTS_IN_MANUAL = {"grpc": 50051, "http": 8080, "legacy": 8000}  # of the balancer and of each node


class Balanced:
    """`front` has the balancer's address for each section. The test's own calls go straight to the node `witness`."""

    def __init__(self, stage, setup):
        self.cluster, self.witness = Cluster(programs=stage.programs, folder=stage.folder), 2
        stage.callback(self.cluster.close)
        configuration, self.cluster.node_environment = setup()
        self.ids, grpc = self.cluster.ids, free_address()
        self.front = {"grpc": grpc, "http": network.for_http(grpc), "legacy": free_address()}
        self._json_ports = {node: free_ports(1) for node in self.ids}
        self._dead_ends = {node: free_address() for node in self.ids}  # advertised, so that no client gets around
        self._links = {(one, other): stage.link(target=self.cluster.address(other))
                       for one, other in itertools.permutations(self.ids, 2)}
        for node in self.ids:
            self.start(node)
        self.wait_for_leader()
        self.haproxy = stage.enter_context(HAProxy(self._with_own_addresses(configuration), stage.folder))
        for node in self.ids:
            self.wait_for_state(node, "UP")

    def _with_own_addresses(self, configuration):
        own = {f":{port}": self.front[section] for section, port in PORTS_IN_MANUAL.items()}
        for node in self.ids:
            ports = self.cluster.port(node), self.cluster.http_port(node), self._json_ports[node]
            for in_manual, port in zip(PORTS_IN_MANUAL.values(), ports):
                own[f"10.0.0.{node}:{in_manual}"] = f"127.0.0.1:{port}"
        return re.sub(r"\S*:\d+", lambda address: own[address[0]], configuration)

    def call(self, path, body=None):
        return Node(self.cluster, self.witness).call(path, body)

    def wait_for_leader(self):
        self.cluster.wait_ready()
        wait_until(f"node {LEADER} leads",
                   lambda: all(self.cluster.view(node).get("leader_id") == LEADER for node in self.ids))

    def check_of(self, node):
        return self.haproxy.servers()[f"ready/node{node}"]

    def wait_for_state(self, node, *states):
        """UP, DOWN, or NOLB for a node that keeps its connections but gets no new ones."""
        wait_until(f"HAProxy has node {node} in {states}", lambda: self.check_of(node)["status"] in states)

    def use(self, *nodes):
        """Has the balancer use no other nodes."""
        states = {node: "ready" if node in nodes else "maint" for node in self.ids}
        said = self.haproxy.ask(";".join(f"set server {section}/node{node} state {states[node]}"
                                         for section in self.front for node in self.ids))
        assert not said, said

    def count(self, node, column):
        """Connections, or in HTTP mode calls: "scur" are the open ones, and "stot" all so far."""
        servers = self.haproxy.servers()
        return sum(int(servers[f"{section}/node{node}"][column]) for section in self.front)

    def start(self, node):
        self.cluster.start(node, "--json_port", self._json_ports[node], *network.advertising(self._dead_ends[node]),
                           peers={other: link.address for (one, other), link in self._links.items() if one == node})

    def kill(self, node):
        self.cluster.kill(node)

    def freeze(self, node):
        self.cluster.kill(node, signal.SIGSTOP)

    def cut(self, node):
        """From its peers, without a sign. The balancer still reaches it."""
        for pair, link in self._links.items():
            if node in pair:
                link.fall_silent()

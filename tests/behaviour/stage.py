"""What one run of a scenario sets up: nodes, links and processes. The scenario looks at nodes through HTTP, so that no
client has to vouch for itself."""

import contextlib
import itertools
import os
import pathlib
import signal
import subprocess

import network
from harness import free_address, wait_until
from harness.cluster import Cluster, Refused, own_environment


class Process:
    """A program whose stdout and stderr go to files."""

    def __init__(self, command, environment, files):
        self._out, self._err = pathlib.Path(f"{files}.out"), pathlib.Path(f"{files}.err")
        with self._out.open("w") as out, self._err.open("w") as err:
            # No session of its own: Linux would give it as much processor time as all other suites get together.
            self._process = subprocess.Popen([str(word) for word in command], env=own_environment() | environment,
                                             stdin=subprocess.PIPE, stdout=out, stderr=err, text=True, process_group=0)
        self.pid = self._process.pid

    def send(self, lines):
        self._process.stdin.write("".join(f"{line}\n" for line in lines))
        self._process.stdin.flush()

    def output(self):
        return self._out.read_text()

    def lines(self):
        """The complete lines of stdout so far."""
        return self.output().split("\n")[:-1]

    def log(self):
        return self._err.read_text(errors="replace")

    def running(self):
        return self._process.poll() is None

    def finish(self):
        """Closes stdin, and returns the exit code."""
        self._process.stdin.close()
        wait_until("the program ends", lambda: not self.running())
        return self._process.returncode

    def kill(self):
        if self.running():
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        with contextlib.suppress(OSError):
            self._process.stdin.close()


class Node:
    def __init__(self, cluster, number):
        self.cluster, self.number, self.address = cluster, number, cluster.address(number)

    def call(self, path, body=None):
        """A GET, or with a body a POST. Returns None for what does not exist."""
        try:
            return self.cluster.call(path, body, node=self.number, repeat=(429, 503))
        except Refused as refusal:
            if refusal.code != 404:
                raise

    def kill(self, number=signal.SIGKILL):
        self.cluster.kill(self.number, number)

    def restart(self):
        """After a kill, and without flags."""
        self.cluster.start(self.number)
        self.cluster.wait_ready(self.number)


class Stage(contextlib.ExitStack):
    """Ends everything that it has started."""

    def __init__(self, programs, folder, shared_node=None, seed=1):
        super().__init__()
        self.programs, self.folder, self.seed = programs, folder, seed
        self.shared_node = shared_node  # for scenarios that do nothing to their node
        self.queue = folder.name  # no other scenario uses this name
        self.figures = []
        self._numbers = itertools.count(1)
        folder.mkdir()

    def figure(self, what, seconds, target):
        """Notes a time. It fails the scenario only in a timed run, because other scenarios can slow this one down."""
        self.figures.append((what, seconds, target))

    def new_path(self, name):
        return self.folder / f"{next(self._numbers)}-{name}"

    def start(self, name, command, environment=None):
        process = Process(command, environment or {}, self.new_path(name))
        self.callback(process.kill)
        return process

    def link(self, address=None, **options):
        return self.enter_context(contextlib.closing(network.Link(address or free_address(), **options)))

    def _nodes(self, addresses, flags_of_each, token=None, peers_of_each=None):
        folder = self.new_path("nodes")
        folder.mkdir()
        cluster = Cluster(range(1, len(addresses) + 1), programs=self.programs, folder=folder,
                          ports=[network.endpoint(address)[1] for address in addresses])
        cluster.token = token
        self.callback(cluster.close)
        for number, flags in zip(cluster.ids, flags_of_each):
            cluster.start(number, *flags, peers=peers_of_each and peers_of_each[number])
        cluster.wait_ready()
        return [Node(cluster, number) for number in cluster.ids]

    def node(self, *flags, address=None, token=None):
        """A cluster of one node."""
        return self._nodes([address or free_address()], [flags], token)[0]

    def node_behind_link(self, **options):
        """Returns both. The node advertises the link, so that clients can't go around it."""
        address = free_address()
        link = self.link(target=address, **options)
        return self.node(*network.advertising(link.address), address=address), link

    def three_nodes(self, addresses=None, advertised=None, peers_of_each=None):
        """Returns them when the last one leads."""
        addresses = addresses or [free_address() for _ in range(3)]
        nodes = self._nodes(addresses, [network.advertising(known) for known in advertised or addresses],
                            peers_of_each=peers_of_each)
        wait_until("node 3 leads", lambda: all(node.call("cluster")["leader_id"] == 3 for node in nodes))
        return nodes

    def last_words(self, lines=8):
        """The end of each client's log."""
        logs = [path for path in sorted(self.folder.glob("*.err")) if path.stat().st_size]
        return "".join(f"{path.name}: {line[:300]}\n" for path in logs
                       for line in path.read_text(errors="replace").splitlines()[-lines:])

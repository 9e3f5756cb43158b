"""The sandbox's nodes and the links between them, with the faults that both can have."""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time
from typing import Any, Iterator

from children import Children
from proxy import Proxy

HOST = "127.0.0.1"
SLOW_SECONDS = 0.1  # each way; with the default heartbeats, a slower link would count as cut
LINK_STATES = ("works", "slow", "cut")
MUTEX_MODES = ("cached", "classic")
NO_ANSWER = (OSError, http.client.HTTPException)


def hold_port() -> socket.socket:
    """A free port that a node can listen on. While that node is down, the system gives it to nobody else."""
    holder = socket.socket()
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, True)
    holder.bind((HOST, 0))
    return holder


class Node:
    """One filad. Only one thread at a time may change it, but any can call it."""

    def __init__(self, number: int, folder: pathlib.Path) -> None:
        self.id, self.data, self.log = number, folder / str(number), folder / f"{number}.log"
        self._holders = hold_port(), hold_port()
        self.port, self.http_port = (holder.getsockname()[1] for holder in self._holders)
        self.address = f"{HOST}:{self.port}"
        self.process: subprocess.Popen[bytes] | None = None
        self._frozen = False
        self.leader = 0  # whom it follows, as it said last

    @property
    def state(self) -> str:
        return "down" if not self.process or self.process.poll() is not None else "frozen" if self._frozen else "up"

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
        self._frozen, self.leader = False, 0

    def freeze(self) -> None:
        if self.process and self.state == "up":
            self.process.send_signal(signal.SIGSTOP)
            # Its threads go on until one of them has taken the signal, and could still store a task that is sent next.
            with contextlib.suppress(ChildProcessError):  # it has ended
                os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            self._frozen, self.leader = True, 0

    def thaw(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGCONT)
        self._frozen = False

    def last_words(self) -> str:
        return self.log.read_text(errors="replace").strip().rpartition("\n")[2]

    @contextlib.contextmanager
    def open(self, path: str, body: object = None, seconds: float | None = 2) -> Iterator[http.client.HTTPResponse]:
        """A GET or, with a body, a POST. Raises one of NO_ANSWER."""
        with contextlib.closing(http.client.HTTPConnection(HOST, self.http_port, timeout=seconds)) as connection:
            connection.request("POST" if body else "GET", path, json.dumps(body).encode() if body else None)
            yield connection.getresponse()

    def call(self, path: str, body: object = None, seconds: float = 2) -> dict[str, Any]:
        """The answer; an empty one if the node says that there is no such thing. Raises one of NO_ANSWER."""
        with self.open(path, body, seconds) as answer:
            if answer.status not in (200, 404):
                raise ConnectionError(answer.read().decode(errors="replace"))
            return json.load(answer) if answer.status == 200 else {}


class Link:
    """Carries all that two nodes send each other, whichever of them connects."""

    def __init__(self, one: Node, other: Node) -> None:
        self.state = "works"
        self._proxies = {node: Proxy(node.address) for node in (one, other)}
        self.address_of = {node: proxy.listen(f"{HOST}:0") for node, proxy in self._proxies.items()}

    def set(self, state: str) -> None:
        for node, proxy in self._proxies.items():
            proxy.delay = SLOW_SECONDS if state == "slow" else 0
            if (state == "cut") != (self.state == "cut"):
                proxy.lead_to(None if state == "cut" else node.address)
        self.state = state


class Cluster:
    """Only one thread at a time may change it."""

    def __init__(self, children: Children, filad: str, size: int, flags: list[str]) -> None:
        self._children, self._filad, self._flags = children, filad, flags
        self.nodes = {number: Node(number, children.folder) for number in range(1, size + 1)}
        self.links = {(a.id, b.id): Link(a, b) for a, b in itertools.combinations(self.nodes.values(), 2)}
        self.mutex_mode = MUTEX_MODES[0]

    @property
    def leader(self) -> Node | None:
        return next((node for node in self.nodes.values() if node.leader == node.id and node.state == "up"), None)

    def start(self, node: Node) -> None:
        """Starts the node if it is down, and thaws it if it is frozen."""
        node.thaw()
        if node.state != "down":
            return
        peers = [f"{link.address_of[peer]}:{peer.id}" for link in self.links.values() if node in link.address_of
                 for peer in link.address_of if peer is not node]
        # The last of two equal flags counts. By default, a node that returns would wait a minute to lead again.
        with node.log.open("ab") as log:
            node.process = self._children.start(
                self._filad, "--handover_interval", "0", *self._flags, "--id", node.id, "--host", HOST,
                "--port", node.port, "--http_port", node.http_port, "--json_port", 0, "--data_dir", node.data,
                "--peers", ",".join(peers), "--mutex_mode", self.mutex_mode, stdout=log, stderr=log)

    def set_mutex_mode(self, mode: str) -> None:
        """A node reads its mode when it starts, so those that run are restarted."""
        if mode == self.mutex_mode:
            return
        self.mutex_mode = mode
        running = [node for node in self.nodes.values() if node.state != "down"]
        for node in running:
            node.kill()
        for node in running:
            self.start(node)

    def wipe(self) -> None:
        for node in self.nodes.values():
            node.kill()
        for node in self.nodes.values():
            shutil.rmtree(node.data, ignore_errors=True)

    def watch(self, node: Node) -> None:
        """Keeps the node's `leader` up to date. Never returns."""
        while True:
            process = node.process
            try:
                leader = node.call("/v1/cluster").get("leader_id", 0) if node.state == "up" else 0
            except NO_ANSWER:
                leader = 0
            node.leader = leader if node.process is process and node.state == "up" else 0
            time.sleep(0.1)

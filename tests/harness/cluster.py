"""Real nodes, on top of fila.testing, with what only Fila's own tests need: faults, logs, `fila` and HTTP."""

import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys

from .basics import FILAD, PATIENCE_SECONDS, PROGRAMS, TOP, freeze, http, output_of, wait_until
from .ports import free_ports, http_port_beside

sys.path.insert(0, str(TOP / "client/python"))

import fila.testing

CALL_TIMEOUT = "20s"  # of `fila`


class Refused(Exception):
    """An error of the HTTP API."""

    def __init__(self, code, text):
        super().__init__(text)
        self.code = code


def own_environment():
    """Without the settings that are meant for another cluster."""
    return {name: value for name, value in os.environ.items() if not name.startswith("FILA_")}


def caller(name, token, **rights):
    """An entry of an auth file, such as caller("ana", "secret", admin=["*"])."""
    fields = {"name": name, "tokens": [f"sha256:{hashlib.sha256(token.encode()).hexdigest()}"], **rights}
    return "[[caller]]\n" + "".join(f"{field} = {json.dumps(value)}\n" for field, value in fields.items())


class Cluster(fila.testing.Cluster):
    """Starts nothing until start(), start_all() or a `with`. The end of that `with`, or close(), leaves nothing behind.

    ids               (1,), (1, 2, 3) or five. set_ids() changes them
    flags             for the nodes that start from now on, as is the attribute node_environment
    environment       for `fila`
    programs          the folder of filad and fila
    folder            for the data (1/, 2/, …) and the logs (1.log, …). A given one is kept, as with keep = True
    ports             for gRPC, one for each node
    handover_seconds  between two takeovers by the highest node; None is filad's default
    """

    def __init__(self, ids=(1, 2, 3), flags=(), environment=None, *, programs=PROGRAMS, folder=None, ports=None,
                 handover_seconds=1):
        self.ids, self.flags, self.programs, self.keep = ids, flags, programs, folder is not None
        self.processes, self.node_environment, self.token = {}, {}, None
        self._given_folder, self._given_ports = folder, ports
        self._handover = ["--handover_interval", f"{handover_seconds}s"] if handover_seconds else []
        super().__init__(len(ids), filad=FILAD if programs.resolve() == PROGRAMS else programs / "filad")
        self.folder = pathlib.Path(self._folder)
        self.environment = own_environment() | {"FILA_SERVERS": self.servers} | (environment or {})

    def _begin(self):
        ports = self._given_ports or [free_ports(1) for _ in self.ids]
        self._prepare(ports, list(map(http_port_beside, ports)), self._given_folder)

    def __enter__(self):
        try:
            return self.start_all()
        except BaseException:
            self.close()
            raise

    def close(self):
        for node in self.processes:
            self.kill(node)
        if "SANITIZER_REPORTS" in os.environ:
            self._collect_reports(os.environ["SANITIZER_REPORTS"])
        if not self.keep:
            super().close()

    def _end_nodes(self):
        """close() has killed them."""

    def _log(self, node):
        return os.path.join(self._folder, f"{node}.log")

    def _start(self, node, command, environment):
        """Without the shell that fila.testing puts around a node, so that tests can signal and inspect it."""
        with open(self._log(node), "ab") as log:
            self._processes[node] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                     env=environment)
        return self._processes[node]

    def _collect_reports(self, path):
        """A test can pass although a sanitizer has ended one of its nodes."""
        with open(path, "a") as reports:
            for log in self.folder.glob("*.log"):
                reports.writelines(re.findall(r"(?m)^.*(?:Sanitizer|runtime error:)(?:.*\n){1,100}",
                                              log.read_text(errors="replace")))

    def guard(self, token, *callers):
        """Gives the nodes an auth file with these entries, and `fila` and call() the token. Returns the cluster."""
        (self.folder / "auth.toml").write_text("".join(callers))
        (self.folder / "token").write_text(token)
        self.flags, self.token = (*self.flags, "--auth_file", self.folder / "auth.toml"), token
        self.environment["FILA_CLIENT_TOKEN_FILE"] = str(self.folder / "token")
        return self

    def address(self, node):
        return self._address(node)

    def port(self, node):
        return self._ports[node]

    def http_port(self, node):
        return self._http_ports[node]

    def log(self, node):
        return pathlib.Path(self._log(node)).read_text(errors="replace")

    def set_ids(self, *ids):
        """Nodes that start from now on list these, and so do `servers` and `fila`. Starts and stops nothing."""
        for node in set(ids) - set(self._ports):
            self._ports[node] = free_ports(1)
            self._http_ports[node] = http_port_beside(self._ports[node])
        self.ids = self._nodes = ids
        self.environment["FILA_SERVERS"] = self.servers

    def start(self, node, *flags, peers=None):
        """Returns at once. The flags are for this start only, as is `peers`: other ids to list, or {id: address}."""
        place = self._place(node)
        if peers is not None:
            addresses = peers if isinstance(peers, dict) else {peer: self.address(peer) for peer in peers}
            place[place.index("--peers") + 1] = ",".join(f"{addresses[peer]}:{peer}" for peer in peers if peer != node)
        words = [*self._command, *place, *self._base_flags(node), *self.flags, *flags]
        self.processes[node] = self._start(node, [str(word) for word in words],
                                           own_environment() | self.node_environment)

    def _base_flags(self, node):
        """Where the nodes of tests differ from filad's defaults."""
        return ["--json_port", 0, *self._handover]

    def relist(self, *ids):
        """set_ids(), then restarts those of them that run, one at a time. Waits until each voter is ready."""
        self.set_ids(*ids)
        for node in filter(self.runs, ids):
            votes = node in self.voters(node)
            self.stop(node)
            self.start(node)
            if votes:
                self.wait_ready(node)

    def join(self, *new):
        """Lists the new nodes everywhere and starts them. Returns when they know the leader; they don't vote yet."""
        self.relist(*sorted({*self.ids, *new}))
        for node in new:
            self.start(node)
        for node in new:
            wait_until(f"node {node} knows the leader", lambda: self.view(node).get("leader_id"))

    def discard(self, *ids):
        """Kills these nodes, deletes their data, and takes them out of `ids`. It does not remove them as voters."""
        for node in ids:
            self.kill(node)
            shutil.rmtree(self.folder / str(node))
        self.set_ids(*(node for node in self.ids if node not in ids))

    def view(self, node):
        """This node's GetClusterStatus, once it answers."""
        return json.loads(wait_until(f"node {node} answers",
                                     lambda: self.check_running(node) or self.get(node, "/v1/cluster")))

    def voters(self, node):
        """The ids of the voters, as this node knows them."""
        return [member["node_id"] for member in self.view(node)["members"]]

    def runs(self, node):
        return node in self.processes and self.processes[node].poll() is None

    def start_all(self):
        """Starts the nodes that are down. Returns the cluster when one leads."""
        for node in self.ids:
            if not self.runs(node):
                self.start(node)
        wait_until("a node leads", lambda: self.check_running() or self.leader())
        return self

    def check_running(self, *ids):
        for node in ids or self.ids:
            assert self.runs(node), f"node {node} has ended:\n{self.log(node)[-2000:]}"

    def wait_ready(self, *ids):
        for node in ids or self.ids:
            wait_until(f"node {node} is ready", lambda: self.check_running(node) or self.is_ready(node))

    def kill(self, node, number=signal.SIGKILL):
        """Sends a signal. After SIGKILL, it waits until the node is gone, and after SIGSTOP until it is frozen."""
        if number == signal.SIGSTOP:
            freeze(self.processes[node].pid)
            return
        self.processes[node].send_signal(number)
        if number == signal.SIGKILL:
            self.processes[node].wait()

    def stop(self, node):
        self.kill(node, signal.SIGTERM)
        assert self.processes[node].wait(PATIENCE_SECONDS) == 0, self.log(node)

    def fila(self, *arguments, text=None, check=True):
        """Runs `fila` with the text as its input, and returns its output."""
        return output_of(self.programs / "fila", "--timeout", CALL_TIMEOUT, *arguments, input=text, check=check,
                         env=self.environment)

    def run(self, *arguments):
        """Runs `fila`, which may fail. Returns the finished process."""
        return subprocess.run([self.programs / "fila", *arguments], env=self.environment, capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, timeout=PATIENCE_SECONDS, check=False)

    def json(self, *arguments):
        """The objects that `fila --json` prints."""
        return [json.loads(line) for line in self.fila("--json", *arguments).splitlines()]

    def shell(self, command):
        """Runs a command that must succeed, in the folder and with `fila` on the path. Returns its output."""
        return output_of("bash", "-o", "pipefail", "-c", command, cwd=self.folder,
                         env=self.environment | {"PATH": f"{self.programs}:{self.environment['PATH']}"})

    def status(self):
        return self.json("status")[0]

    def leader(self):
        """Does not wait for one: it is 0 or None if there is none."""
        with contextlib.suppress(AssertionError):
            return self.status().get("leader_id")

    def task_ids(self, queue, *flags):
        return {task["task_id"] for task in self.json(*flags, "task", "list", "--queue", queue, "--limit", "0")}

    def get(self, node, path):
        """The body, whatever the status; empty if the node does not answer."""
        with contextlib.suppress(OSError):
            return http(self.url(node) + path, token=self.token)[1]
        return ""

    def is_ready(self, node):
        return self.get(node, "/readyz") == "ok\n"

    def metric(self, node, name):
        found = re.search(rf"^{re.escape(name)} (\S+)$", self.get(node, "/metrics"), re.M)
        return found and float(found[1])

    def call(self, path, body=None, method=None, *, node=None, repeat=(503, 504)):
        """Calls /v1/PATH, by default on the first node that runs, and repeats it after these statuses."""
        def attempt():
            asked = node or next(filter(self.runs, self.ids))
            code, text = http(f"{self.url(asked)}/v1/{path}", body, method=method, token=self.token)
            if code != 200 and code not in repeat:
                raise Refused(code, text)
            return code == 200 and text
        return json.loads(wait_until(f"an answer to {path}", attempt))

"""Runs `./run-local.sh --sandbox`, for its tests and for scripts/make-pictures.py."""

import json
import pathlib
import re
import subprocess

from .basics import PATIENCE_SECONDS, TOP, http, wait_until
from .ports import free_ports

PAGE_BELOW_BASE = 50051 - 8070


class SandboxPage:
    """Makes the calls of the page, to a sandbox that runs."""

    def __init__(self, port):
        self.port, self.url, self.events = port, f"http://127.0.0.1:{port}", []

    def state(self):
        """Also adds the new events to `events`."""
        known = self.events[-1]["known"] if self.events else 0
        state = json.loads(http(f"{self.url}/sandbox/state?events_known={known}")[1])
        self.events += [event | {"known": state["events_known"]} for event in state["events"]]
        return state

    def post(self, body, **headers):
        return http(f"{self.url}/sandbox/actions", body if isinstance(body, str) else json.dumps(body),
                    headers={"Content-Type": "application/json"} | headers)

    def act(self, do, **fields):
        status, text = self.post([{"do": do, **fields}])
        assert status == 200, text
        return json.loads(text)["tasks"]

    def wait_for_tally(self, **counts):
        wait_until(f"the tally has {counts}", lambda: counts.items() <= self.state()["tally"].items())

    def wait_for_leader(self, leader, *ids):
        """Until these nodes, by default all, follow that leader; 0 is none."""
        wait_until(f"node {leader} leads", lambda: all(
            node["leader"] == leader for node in self.state()["nodes"] if not ids or node["id"] in ids))


class Sandbox(SandboxPage):
    """A context manager. The options are Popen's."""

    def __init__(self, *arguments, top=TOP, **options):
        super().__init__(free_ports(1))
        command = [top / "run-local.sh", "--sandbox", "--no-build", "--base-port", str(self.port + PAGE_BELOW_BASE)]
        self.process = subprocess.Popen([*command, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True, **options)
        said = "".join(self.process.stdout.readline() for _ in range(4))
        assert f"Open {self.url}/" in said, said
        self.servers = re.search(r"listen on (\S+)", said)[1]
        self.folder = pathlib.Path(re.search(r"are in (.+)", said)[1])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.communicate(timeout=PATIENCE_SECONDS)

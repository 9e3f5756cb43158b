"""Stands in for the servers of docs/operate/servers.md: each has a settings file, a data directory and a service."""

import re
from collections.abc import Iterable

from harness import TOP
from harness.cluster import Cluster
from harness.manual import block

MANUAL = "docs/operate/servers.md"


class Servers(Cluster):
    """The manual's addresses become ports of 127.0.0.1. A single server starts with the default settings."""

    def __init__(self, *ids: int) -> None:
        super().__init__(ids)
        self.set_ids(*range(1, 7))  # reserves their ports
        self.set_ids(*ids)
        self.settings = {node: {"port": str(self.port(node))} for node in range(1, 7)}
        if len(ids) > 1:
            self.configure(*ids)

    def _place(self, node: int) -> list[str]:
        text = "".join(f"{name} = {value}\n" for name, value in self.settings[node].items())
        text = self._on_loopback(text).replace("/etc/fila", f"{self.folder}/etc-{node}")
        file = self.folder / f"{node}.toml"
        file.write_text(re.sub(r"10\.[01]\.0\.\d", "127.0.0.1", text))
        return ["--config", str(file), "--data_dir", f"{self.folder}/{node}", "--http_port", str(self.http_port(node))]

    def _on_loopback(self, text: str) -> str:
        return re.sub(r"10\.[01]\.0\.(\d):50051", lambda found: self.address(int(found[1])), text)

    def configure(self, *ids: int) -> None:
        for node in ids:
            self.on([node], [*block(MANUAL, "Make a cluster", "toml").splitlines(), f"id = {node}"])

    def install(self, *ids: int) -> None:
        """As after installing the package, each runs as a cluster of its own. Then its settings are edited."""
        for node in ids:
            self.start(node)
        self.wait_ready(*ids)
        self.configure(*ids)

    def on(self, ids: Iterable[int], step: list[str]) -> None:
        """Carries out a step's commands and settings on one server after the other."""
        for node in ids:
            for command in " && ".join(step).split(" && "):
                self._carry_out(node, command)

    def _carry_out(self, node: int, command: str) -> None:
        match command.split():
            case [name, "=", *value]:
                self.settings[node][name] = " ".join(value)
            case ["sudo", "systemctl", "stop", "fila"] | ["sudo", "systemctl", "disable", "--now", "fila"]:
                self.stop(node)
            case ["sudo", "systemctl", "start" | "restart", "fila"] | ["sudo", "systemctl", "enable", "--now", "fila"]:
                if "restart" in command:
                    self.stop(node)
                self.start(node)
                self.view(node)  # systemctl returns once the node takes calls
            case ["sudo", "install", "-o", "fila", *words, "/etc/fila/"]:
                self.shell(f"install -D -t etc-{node} {' '.join(words)}")
            case ["export", assignment]:
                name, _, servers = self._on_loopback(assignment).partition("=")
                self.environment[name] = servers
            case ["sudo", "mv" | "fila", *_]:
                self.shell(command.removeprefix("sudo ").replace("/var/lib/fila", str(node)))
            case ["fila", *_]:
                self.shell(self._on_loopback(command).replace(" ID", f" {node}"))
            case ["scripts/make-certificates.sh", *_]:
                self.shell(f"{TOP}/" + re.sub(r"\d 10\.0\.0\.\d", f"{node} 127.0.0.1", command))
            case _:
                raise AssertionError(f"the stand-in does not know {command!r}")

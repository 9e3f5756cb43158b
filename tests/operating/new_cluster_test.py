#!/usr/bin/python3
"""Makes clusters with `make-certificates.sh cluster`, and starts real nodes from the files that `pack` gives them."""

import io
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import tomllib
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILAD, TOP, main, output_of, wait_until
from harness.cluster import Cluster

SCRIPT = TOP / "scripts/make-certificates.sh"


def pack(pki: pathlib.Path, node: int) -> tarfile.TarFile:
    return tarfile.open(fileobj=io.BytesIO(subprocess.check_output([SCRIPT, "pack", pki, str(node)])))


def contents(folder: pathlib.Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.glob("*")}


class Machines(Cluster):
    """Each node runs from its own settings file. Only the directories and ports in it are replaced."""

    def __init__(self) -> None:
        super().__init__((1,))
        self.pki = self.folder / "pki"
        self.environment |= {"FILA_CLIENT_TLS_CA": str(self.pki / "ca.pem"),
                             "FILA_CLIENT_TOKEN_FILE": str(self.pki / "ops.token")}

    def make(self, *hosts: str) -> None:
        """Runs the command, and starts the nodes that are new."""
        output_of(SCRIPT, "cluster", self.pki, *hosts)
        self.set_ids(*range(1, len(hosts) + 1))
        for node in self.ids:
            if not self.runs(node):
                self.start(node)
        wait_until("a node leads", lambda: self.check_running() or self.leader())

    def install(self, node: int) -> pathlib.Path:
        etc = self.folder / f"etc-{node}"
        etc.mkdir(exist_ok=True)
        with pack(self.pki, node) as archive:
            for member in archive:
                (etc / member.name).write_bytes(archive.extractfile(member).read())
        return etc

    def _place(self, node: int) -> list[str]:
        file = self.install(node) / "fila.toml"
        text = file.read_text().replace("/etc/fila", str(file.parent)).replace("/var/lib/fila", f"{self.folder}/{node}")
        text = re.sub(r":50051:(\d)", lambda peer: f":{self.port(int(peer[1]))}:{peer[1]}", text)
        file.write_text(text.replace("= 50051", f"= {self.port(node)}").replace("= 8080", f"= {self.http_port(node)}"))
        return ["--config", str(file)]

    def _base_flags(self, node: int) -> list[str]:
        return ["--json_port", "0"]  # on loopback, a node would open the legacy port

    def call_as(self, caller: str, *words: str) -> subprocess.CompletedProcess[str]:
        return self.run("--token-file", self.pki / f"{caller}.token", *words)


class RealNodes(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = Machines()
        self.addCleanup(self.cluster.close)

    def test_a_new_cluster_serves_its_callers_and_no_stranger(self) -> None:
        cluster = self.cluster
        cluster.make("127.0.0.1", "::1", "localhost")
        for node, host in enumerate(("127.0.0.1", "[::1]", "localhost"), 1):
            added = cluster.call_as("app", "--direct", "--server", f"{host}:{cluster.port(node)}",
                                    "enqueue", "--queue", "mail", "--task-id", f"via-{node}", "x")
            self.assertEqual(added.returncode, 0, added.stderr)
        self.assertEqual(cluster.task_ids("mail"), {"via-1", "via-2", "via-3"})
        self.assertIn("PERMISSION_DENIED", cluster.call_as("app", "task", "list", "--queue", "mail").stderr)
        self.assertEqual(cluster.call_as("app", "work", "--queue", "mail", "--exec", "cat").stdout, "x")
        del cluster.environment["FILA_CLIENT_TOKEN_FILE"]
        self.assertIn("UNAUTHENTICATED", cluster.run("enqueue", "x").stderr)

    def test_one_node_grows_to_three_without_a_restart(self) -> None:
        cluster = self.cluster
        cluster.make("127.0.0.1")
        cluster.fila("enqueue", "--queue", "mail", "--task-id", "kept", "x")
        cluster.make("127.0.0.1", "::1", "localhost")
        cluster.fila("cluster", "add-member", f"[::1]:{cluster.port(2)}:2", f"localhost:{cluster.port(3)}:3")
        cluster.kill(1)
        self.assertEqual(cluster.task_ids("mail", "--server", f"[::1]:{cluster.port(2)}"), {"kept"})

    def test_a_new_caller_has_only_its_permissions(self) -> None:
        cluster = self.cluster
        cluster.make("127.0.0.1")
        output_of(SCRIPT, "token", cluster.pki, "billing", "enqueue=invoices,mail-*", "monitor")
        cluster.install(1)
        wait_until("the node knows it", lambda: cluster.call_as("billing", "queue", "list").returncode == 0)
        self.assertEqual(cluster.call_as("billing", "enqueue", "--queue", "mail-eu", "x").returncode, 0)
        for words in ("enqueue", "--queue", "orders", "x"), ("work", "--queue", "mail-eu"):
            self.assertIn("PERMISSION_DENIED", cluster.call_as("billing", *words).stderr)

    def test_a_replaced_token_stops_working_and_its_caller_keeps_its_permissions(self) -> None:
        cluster = self.cluster
        cluster.make("127.0.0.1")
        (cluster.pki / "app.token").rename(cluster.pki / "leaked.token")
        (cluster.pki / "auth.toml").chmod(0o640)
        output_of(SCRIPT, "token", cluster.pki, "app")
        self.assertEqual((cluster.pki / "auth.toml").stat().st_mode & 0o777, 0o640)
        cluster.install(1)
        wait_until("the node takes the new one", lambda: cluster.call_as("app", "enqueue", "x").returncode == 0)
        self.assertIn("UNAUTHENTICATED", cluster.call_as("leaked", "enqueue", "x").stderr)
        self.assertIn("PERMISSION_DENIED", cluster.call_as("app", "task", "list").stderr)
        self.assertEqual(cluster.call_as("ops", "task", "list").returncode, 0)


class Files(unittest.TestCase):
    def setUp(self) -> None:
        self.pki = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "pki")

    def script(self, command: str, *words: str) -> str:
        return output_of(SCRIPT, command, self.pki, *words, umask=0)

    def assert_refused(self, words: str, reason: str) -> None:
        command, *rest = words.split()
        before = contents(self.pki)
        done = subprocess.run([SCRIPT, command, self.pki, *rest], capture_output=True, text=True, check=False)
        self.assertIn(reason, done.stderr, words)
        self.assertEqual((done.returncode, done.stdout, contents(self.pki)), (2, "", before), words)

    def test_only_certificates_are_public_and_no_token_is_printed(self) -> None:
        said = self.script("cluster", "a") + self.script("token", "backup", "admin")
        for path in self.pki, *self.pki.iterdir():
            self.assertEqual(bool(path.stat().st_mode & 0o077), path.suffix == ".pem", path)
        tokens = {(self.pki / f"{name}.token").read_text().strip() for name in ("app", "ops", "backup")}
        self.assertEqual([len(token) for token in tokens], [64] * 3)
        self.assertEqual([token for token in tokens if token in said + (self.pki / "auth.toml").read_text()], [])

    def test_a_node_gets_no_key_but_its_own(self) -> None:
        self.script("cluster", "a", "b", "c")
        with pack(self.pki, 2) as archive:
            self.assertEqual({member.name: member.mode for member in archive}, {
                "ca.pem": 0o644, "auth.toml": 0o640, "fila.toml": 0o640, "node-2.pem": 0o640, "node-2.key": 0o640})
            self.assertEqual({(member.uname, member.gname) for member in archive}, {("root", "fila")})

    def test_names_and_addresses_beyond_loopback_give_valid_settings_and_certificates(self) -> None:
        self.script("cluster", "192.0.2.1", "2001:db8::2", "c.example", "--also", "fila.example,192.0.2.10")
        for node, listens, advertises in ((1, "192.0.2.1", "192.0.2.1"), (2, "2001:db8::2", "[2001:db8::2]"),
                                          (3, "::", "c.example")):
            settings = tomllib.loads(output_of(FILAD, "--config", self.pki / f"node-{node}.toml", "--print-config"))
            self.assertEqual((settings["host"], settings["advertise"], settings["allow_insecure_bind"]),
                             (listens, f"{advertises}:50051", False))
            output_of("openssl", "verify", "-CAfile", self.pki / "ca.pem", "-verify_hostname", "fila.example",
                      "-verify_ip", "192.0.2.10", self.pki / f"node-{node}.pem")

    def test_a_second_run_changes_nothing_and_needs_no_key_of_the_ca(self) -> None:
        self.script("cluster", "a", "fd00::2", "10.0.0.3")
        for name in "ca.key", "app.token":
            (self.pki / name).unlink()
        before = contents(self.pki)
        self.script("cluster", "a", "fd00::2", "10.0.0.3")
        self.assertEqual(contents(self.pki), before)
        self.assert_refused("cluster a fd00::2 10.0.0.3 d", "put ca.key back")

    def test_a_later_node_gets_the_first_ones_settings_and_the_others_only_new_peers(self) -> None:
        self.script("cluster", "a", "b", "c")
        with (self.pki / "node-1.toml").open("a") as file:
            file.write('stop_delay = "5s"\nadvertise = "outside:1"\n')
        before = contents(self.pki)
        self.script("cluster", "a", "b", "c", "d")
        after = contents(self.pki)
        self.assertEqual({name: after[name].replace(b', "d:50051:4"', b"") for name in before}, before)
        third, fourth = (tomllib.loads(after[f"node-{node}.toml"].decode().replace(f"node-{node}", "node"))
                         for node in (3, 4))
        self.assertEqual(fourth, third | {"id": 4, "stop_delay": "5s"})

    def test_bad_hosts_create_nothing(self) -> None:
        for host in "1.2.3", "10.0.0.256", "c:50051", "[::1]", "1:::2", "c,d", "c..d", 'c"':
            self.assert_refused(f"cluster a b {host}", "not a host name or an IP address")
        for words, reason in (("", "1 to 10 hosts"), ("a b c d e f g h i j k", "1 to 10 hosts"), ("a b", "odd number"),
                              ("a ::1 0::1", "given twice"), ("a b A", "given twice"), ("0.0.0.0", "nobody can"),
                              ("::", "nobody can"), ("*.example", "nobody can"), ("a --also", "--also takes"),
                              ("a --also b,c:1", "not a host name"), ("a --port 1", "no option --port")):
            self.assert_refused(f"cluster {words}", reason)
        self.assertFalse(self.pki.exists())

    def test_what_does_not_fit_the_directory_changes_nothing(self) -> None:
        self.assert_refused("token backup admin", "auth.toml")
        self.script("cluster", "a", "b", "c")
        (self.pki / "app.token").unlink()
        for words, reason in (("cluster b a c", "node-1.pem is not for b"), ("pack 4", "node-4.pem"),
                              ("cluster a b c --also a,lb", "node-1.pem is not for lb"), ("cluster a", "more than 1"),
                              ("token ops admin", "there already"), ("token app admin", "a caller app already"),
                              ("token x", "and permissions"), ("token ../x admin", "can't name a caller"),
                              ("token anonymous admin", "without a token"), ("token x root", "no permission"),
                              ("token x admin=Mail", "names of queues"), ("token x admin=", "names of queues"),
                              ("token x admin admin=a", "given twice"), ("token x monitor=a", "takes no queues")):
            self.assert_refused(words, reason)
        for name, reason in ("ca.pem", "no ca.pem"), ("auth.toml", "no auth.toml"), ("node-1.key", "only one of"):
            (self.pki / name).unlink()
            self.assert_refused("cluster a b c", reason)


if __name__ == "__main__":
    main(jobs=3)

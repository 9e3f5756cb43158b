#!/usr/bin/python3
"""No password shows in `ps`, which reads the command line of a process from /proc."""

import base64
import pathlib
import socket
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, PATIENCE_SECONDS, main
from harness.cluster import Cluster
from harness.postgres import without_libpq_settings

NODE = Cluster((1,))


def setUpModule() -> None:
    unittest.enterModuleContext(NODE)


class Passwords(unittest.TestCase):
    def listen(self) -> tuple[socket.socket, str]:
        """A server that never answers, and its address."""
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        server.settimeout(PATIENCE_SECONDS)
        return server, f"127.0.0.1:{server.getsockname()[1]}"

    def start(self, server: socket.socket, *words: str, **variables: str) -> tuple[str, socket.socket]:
        """Returns what `ps` shows when `fila` has connected to the server, and that connection."""
        process = self.enterContext(subprocess.Popen(
            [FILA, *words], env=without_libpq_settings(NODE.environment) | variables, stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        connection = self.enterContext(server.accept()[0])
        connection.settimeout(PATIENCE_SECONDS)
        return pathlib.Path(f"/proc/{process.pid}/cmdline").read_text().replace("\0", " "), connection

    def post(self, server: socket.socket, *words: str, **variables: str) -> tuple[str, str]:
        """Returns what `ps` shows, and the head of the request."""
        queue = f"hooks-{server.getsockname()[1]}"
        NODE.fila("enqueue", "--queue", queue, "x")
        shown, connection = self.start(server, "work", "--queue", queue, *words, **variables)
        with connection.makefile("rb") as request:
            return shown, b"".join(iter(request.readline, b"\r\n")).decode()

    def test_of_a_database_are_hidden_in_every_form(self) -> None:
        for target in ("postgres://me:hush@{}/shop", "postgresql://me:a=hush@{}", "postgres://{}/shop?password=hush",
                       "postgres://{}?password=a%40hush&sslpassword=hush", "password=hush://a@hush {pairs}",
                       "{pairs} password = 'a hush'"):
            for form in "run --database {}", "run --database={}", "status {}", "--json run -- {}":
                with self.subTest(target=target, form=form):
                    server, address = self.listen()
                    value = target.format(address, pairs=f"host=127.0.0.1 port={server.getsockname()[1]}")
                    shown, _ = self.start(server, "outbox", *(word.format(value) for word in form.split()))
                    self.assertNotIn("hush", shown)

    def test_of_an_endpoint_are_hidden_and_still_sent(self) -> None:
        for form in "--post {}", "--post={}":
            for target in "/in/hush?key=hush", "/in?to=a@b&key=hush":
                server, address = self.listen()
                shown, head = self.post(server, *form.format(f"http://me:hush@{address}{target}").split())
                self.assertNotIn("hush", shown)
                self.assertIn(f"POST {target} ", head)
                self.assertIn(f"Basic {base64.b64encode(b'me:hush').decode()}", head)

    def test_of_a_proxy_are_hidden_but_not_the_hosts(self) -> None:
        for scheme in "http://", "":
            (proxy, address), (_, endpoint) = self.listen(), self.listen()
            shown, _ = self.post(proxy, "--post", f"http://{endpoint}", "--post-proxy", f"{scheme}me:hush@{address}")
            self.assertIn(f"--post http://{endpoint} --post-proxy {scheme}*******@{address} ", shown)

    def test_in_headers_are_hidden(self) -> None:
        server, address = self.listen()
        shown, _ = self.start(server, "--server", address, "enqueue", "--header", "Authorization=Bearer hush",
                              "--header=key=hush", "x")
        self.assertIn("--header Authorization=*********** --header=key=**** x", shown)

    def test_that_are_hidden_leave_a_script_its_input(self) -> None:
        loop = "seq 2 | while read x; do timeout 60 fila enqueue --header key=hush $x >/dev/null; echo $?; done"
        self.assertEqual(NODE.shell(loop), "0\n0\n")

    def test_can_come_from_variables(self) -> None:
        server, address = self.listen()
        _, connection = self.start(server, "outbox", "run",
                                   FILA_OUTBOX_DATABASE=f"postgres://me@{address}/shop?sslmode=disable")
        self.assertIn(b"database\0shop\0", connection.recv(1000))
        server, address = self.listen()
        _, head = self.post(server, "--post", "env", FILA_POST_URL=f"http://me:hush@{address}/in")
        self.assertIn(f"Basic {base64.b64encode(b'me:hush').decode()}", head)
        self.assertIn("env needs the URL in FILA_POST_URL", NODE.run("work", "--post", "env").stderr)

    def test_in_variables_do_not_reach_commands(self) -> None:
        NODE.fila("enqueue", "--queue", "commands", "x")
        seen = NODE.shell("FILA_POST_URL=hush FILA_OUTBOX_DATABASE=hush KEPT=1 fila work --queue commands --exec env")
        self.assertIn("KEPT=1\n", seen)
        self.assertNotIn("=hush\n", seen)


if __name__ == "__main__":
    main(jobs=2)

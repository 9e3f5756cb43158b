"""Endpoints for `fila work --post`: one that follows a script, and real programs."""

import base64
import contextlib
import dataclasses
import http.client
import os
import pathlib
import socket
import socketserver
import ssl
import subprocess
import threading
from typing import Callable, Iterator

from harness import TOP, need_go, output_of


def new_secret() -> str:
    return "whsec_" + base64.b64encode(os.urandom(32)).decode()


def build_receiver(folder: pathlib.Path) -> pathlib.Path:
    module = TOP / "tests/features/post/receiver"
    output_of(need_go(module), "build", "-buildvcs=false", "-o", folder / "receiver", cwd=module, seconds=600)
    return folder / "receiver"


@contextlib.contextmanager
def program(secret: str, *command: str | pathlib.Path) -> Iterator[str]:
    """Runs an endpoint that prints its URL, and yields that."""
    environment = os.environ | {"FILA_WEBHOOK_SECRET": secret, "PORT": "0"}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield process.stdout.readline().strip()
        finally:
            process.kill()


def answer(status: int = 200, body: bytes = b"", *headers: str) -> bytes:
    return "\r\n".join([f"HTTP/1.1 {status} X", f"Content-Length: {len(body)}", *headers, "", ""]).encode() + body


Step = bytes | Callable[[socket.socket], object]
SILENCE = b""


def closing(last: bytes) -> Step:
    return lambda connection: (connection.sendall(last), connection.shutdown(socket.SHUT_RDWR))


@dataclasses.dataclass
class Request:
    line: bytes
    headers: http.client.HTTPMessage
    body: bytes


class Endpoint(socketserver.ThreadingTCPServer):
    """Answers each request with the next step, and repeats the last. With `early`, it does so before the body."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, *steps: Step, host: str = "127.0.0.1", port: int = 0, tls: ssl.SSLContext | None = None,
                 early: bool = False) -> None:
        super().__init__((host, port), socketserver.BaseRequestHandler)
        self._steps, self._tls, self._early = list(steps), tls, early
        self.url = f"http{'s' if tls else ''}://{host}:{self.server_address[1]}"
        self.requests: list[Request] = []
        self.closed: list[object] = []  # the addresses of the connections that have ended
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, request: socket.socket, client_address: object) -> None:
        with contextlib.suppress(OSError):
            connection = self._tls.wrap_socket(request, server_side=True) if self._tls else request
            with connection, connection.makefile("rb") as stream:
                while line := stream.readline():
                    headers = http.client.parse_headers(stream)
                    if self._early:
                        self._answer(connection)
                    body = stream.read(int(headers["content-length"] or 0))
                    self.requests.append(Request(line, headers, body))
                    if not self._early:
                        self._answer(connection)
        self.closed.append(client_address)

    def _answer(self, connection: socket.socket) -> None:
        step = self._steps.pop(0) if len(self._steps) > 1 else self._steps[0]
        if callable(step):
            step(connection)
        else:
            connection.sendall(step)

    def values(self, header: str) -> list[str]:
        return [request.headers[header] for request in self.requests]

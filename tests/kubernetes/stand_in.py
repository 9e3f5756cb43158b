"""Runs a shell command in which one program, such as kubectl, is a function of the test."""

import json
import os
import pathlib
import socketserver
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from harness import TOP

PATIENCE_SECONDS = 600
# Sends its arguments to the test, and ends as the test says. It reads its input only for "-", as kubectl does.
PROGRAM = f"""#!{sys.executable} -IS
import _socket, json, os, sys
text = sys.stdin.read() if "-" in sys.argv else ""  # first, because the test may have to answer a pipe's other end
test = _socket.socket(_socket.AF_UNIX)
test.connect(os.path.dirname(__file__) + "/socket")
test.sendall(json.dumps([sys.argv[1:], text]).encode() + b"\\n")
code, out, err = json.load(open(test.detach()))
sys.stdout.buffer.write(os.fsencode(out))
sys.stderr.write(err)
sys.exit(code)
"""
Answer = Callable[[list[str], str], subprocess.CompletedProcess[str]]


def run_with(name: str, answer: Answer, command: str) -> subprocess.CompletedProcess[str]:
    """`answer` gets the program's arguments and input, on this thread. The result's stdout includes stderr."""
    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            done = answer(*json.loads(self.rfile.readline()))
            self.wfile.write(json.dumps([done.returncode, done.stdout, done.stderr]).encode())

    class Server(socketserver.UnixStreamServer):
        timeout = 0.02

        def handle_error(self, *_: object) -> None:
            raise  # a script could take the failure for a "no", and hide it

    with tempfile.TemporaryDirectory() as folder, Server(f"{folder}/socket", Handler) as server:
        program, output = pathlib.Path(folder, name), pathlib.Path(folder, "output")
        program.write_text(PROGRAM)
        program.chmod(0o755)
        with output.open("w") as file:
            shell = subprocess.Popen(["bash", "-o", "pipefail", "-c", command], cwd=TOP, stdout=file, stderr=file,
                                     stdin=subprocess.DEVNULL,
                                     env=os.environ | {"PATH": f"{folder}:{os.environ['PATH']}"})
        try:
            deadline = time.monotonic() + PATIENCE_SECONDS
            while shell.poll() is None:
                assert time.monotonic() < deadline, f"{command} does not end: {output.read_text()}"
                server.handle_request()
        finally:
            shell.kill()
        return subprocess.CompletedProcess(command, shell.wait(), output.read_text())

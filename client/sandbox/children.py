"""Starts processes, and sees to it that neither they nor their files outlive the sandbox, however that ends.

A guardian process waits until its stdin is closed, which the system also does after `kill -9`. All other children are
in its process group. It then kills that group, and deletes the folder. Run as a program, this file is the guardian.
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any

DELETE_SECONDS_MAX = 10


class Children:
    """Thread-safe."""

    def __init__(self) -> None:
        self._guardian = subprocess.Popen([sys.executable, "-I", __file__], stdin=subprocess.PIPE,
                                          stdout=subprocess.PIPE, text=True, process_group=0)
        assert self._guardian.stdout
        folder = self._guardian.stdout.readline().removesuffix("\n")
        if not folder:
            raise OSError("can't make a temporary folder; set TMPDIR")
        self.folder = pathlib.Path(folder)

    def start(self, *command: object, **options: Any) -> "subprocess.Popen[bytes]":
        """The process gets none of the user's FILA_ variables, which are meant for another cluster."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith("FILA_")}
        # gRPC would send its calls to a proxy of the environment, even those to this machine.
        environment |= {"TMPDIR": str(self.folder), "no_grpc_proxy": "127.0.0.1"}
        return subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, env=environment,
                                process_group=self._guardian.pid, **options)

    def close(self) -> None:
        """Returns when all is gone."""
        self._guardian.communicate()


def guard() -> None:
    # The system hangs up on a group that has lost its parent and has a frozen member.
    for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM:
        signal.signal(number, signal.SIG_IGN)
    folder = tempfile.mkdtemp(prefix="fila-sandbox-")
    try:
        print(folder, flush=True)
        sys.stdin.read()
    finally:
        clean_up(folder)


def clean_up(folder: str) -> None:
    # The guardian stays in its group until it is killed with it, so the group's id can't be anybody else's.
    group = os.getpid()
    if os.fork():
        os.wait()
        return
    os.setsid()
    os.killpg(group, signal.SIGKILL)
    deadline = time.monotonic() + DELETE_SECONDS_MAX
    while os.path.exists(folder) and time.monotonic() < deadline:  # a dying node can still make a file
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    guard()

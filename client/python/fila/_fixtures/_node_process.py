"""Runs filad for fila.testing, here or in Docker, so that it can't outlive this process.

The packages for Go and TypeScript have the same three texts, and a test compares them.
"""

from __future__ import annotations

import contextlib
import os
import re
import secrets
import shutil
import subprocess
import tempfile
import time
import weakref
from typing import Dict, List, Optional, Sequence, Tuple

from fila._base import _clock

PATIENCE_SECONDS = 120.0
LOG_SECONDS = 1.0
# For sh -c, with the data's folder and the node's command. The first line of its input has further flags. A second one
# kills the node. So does the end of the input, which also deletes the data: the system closes the pipe however this
# process ends, and Docker closes a container's input when its client is gone. The shell leads a process group, and
# kills that last, because the command can be a script that has started the node.
LIFELINE = ("trap 'kill -9 $node $!; wait; command -p rm -rf -- \"$0\"; kill -9 -$$; exit 1' HUP INT TERM; "
            "trap '' PIPE; read -r flags; exec 3<&0; \"$@\" $flags & node=$!; "
            "{ read -r line <&3 && kill -9 $node || kill $$; } & "
            "wait $node; code=$?; kill -9 $! 2>/dev/null; [ $code != 137 ] || kill -9 -$$; exit $code")
# Anybody could publish an image with the name of ours, so it is never pulled.
DOCKER_RUN = ("run --rm --interactive --pull=never --no-healthcheck --cap-drop=ALL --tmpfs=/tmp --entrypoint=sh "
              "--publish=127.0.0.1::50051 --publish=127.0.0.1::8080 --env=FILA_PORT=50051 --env=FILA_HTTP_PORT=8080 "
              "--env=FILA_HOST=0.0.0.0 --env=FILA_ALLOW_INSECURE_BIND=true --env=FILA_DATA_DIR=/tmp/data "
              "--env=FILA_JSON_PORT=0 --env=FILA_MIN_FREE_DISK=0B")
DOCKER_ADVICE = ("Docker must be running, and have Fila's image, which is never pulled. Build it with "
                 "`docker compose build` in a clone of Fila, or set FILA_IMAGE to the name of yours")

_processes: "weakref.WeakSet[Process]" = weakref.WeakSet()


class Process(subprocess.Popen):  # type: ignore[type-arg]
    """The shell around a node, or Docker's client. It ends when the node has. Ctrl-C does not reach it."""

    def __init__(self, command: Sequence[str], environment: Optional[Dict[str, str]] = None) -> None:
        self._log = tempfile.TemporaryFile()
        super().__init__(command, stdin=subprocess.PIPE, stdout=self._log, stderr=self._log, env=environment,
                         bufsize=0, start_new_session=True)
        self._began = _clock.now()
        _processes.add(self)

    def tell(self, line: str) -> None:
        with contextlib.suppress(OSError, ValueError):  # it has ended, or this is a forked child
            if self.stdin:
                self.stdin.write(f"{line}\n".encode())

    def end(self) -> None:
        """Returns when the node is gone. Its data stays, except in Docker."""
        self.tell("\n")  # two lines, in case it still waits for the first
        try:
            self.wait(PATIENCE_SECONDS)
        finally:
            self.let_go()
            self._log.close()

    def let_go(self) -> None:
        if self.stdin:
            self.stdin.close()

    def has_its_ports(self) -> bool:
        """Until then, another program can answer there, and a failed connection can make grpcio 1.51 hang a fork.
        Windows can't look, but has neither forks nor a filad. And a script can send the log elsewhere."""
        if not hasattr(os, "pread"):
            return True
        log = os.pread(self._log.fileno(), 1 << 20, 0)
        return b" node_started " in log or _clock.now() > self._began + LOG_SECONDS

    def last_words(self) -> str:
        """Only after its end, because it shares the file's position."""
        self._log.seek(0)
        return b"".join(self._log.readlines()[-5:]).decode(errors="replace").strip()


def start_here(command: Sequence[str], folder: str) -> Process:
    # As variables, so that flags can override them. Those of the caller are meant for another cluster.
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("FILA_", "GLOG_"))}
    environment.update(FILA_JSON_PORT="0", FILA_MIN_FREE_DISK="0B")
    process = Process(["/bin/sh", "-c", LIFELINE, folder, *command], environment)
    process.tell("")
    return process


def start_in_docker(command: Sequence[str], image: str) -> Tuple[Process, List[int]]:
    """Also returns the ports for gRPC and HTTP. The node begins only when they are known, and advertises them."""
    docker, name = shutil.which("docker"), f"fila-test-{secrets.token_hex(8)}"
    if docker is None:
        raise FileNotFoundError(f"fila.testing can't find the program docker, to run the image {image}. Install Docker")
    process = Process([docker, *DOCKER_RUN.split(), "--name", name, "--", image, "-c", LIFELINE, "/tmp/data", *command])
    try:
        until = _clock.now() + PATIENCE_SECONDS
        while process.poll() is None and _clock.now() < until:
            listed = subprocess.run([docker, "port", name], stdin=subprocess.DEVNULL, capture_output=True,
                                    timeout=PATIENCE_SECONDS, check=False).stdout.decode()
            ports = dict(re.findall(r"(\d+)/tcp -> 127\.0\.0\.1:(\d+)", listed))
            if "50051" in ports and "8080" in ports:
                process.tell(f"--advertise 127.0.0.1:{ports['50051']} --http_advertise 127.0.0.1:{ports['8080']}")
                return process, [int(ports["50051"]), int(ports["8080"])]
            time.sleep(0.02)
        process.kill()
        raise FileNotFoundError(f"fila.testing can't run the image {image}. {DOCKER_ADVICE}.\n{process.last_words()}")
    except BaseException:
        process.end()
        raise


def _after_fork() -> None:
    """A child that lives on must not keep the nodes alive."""
    for process in _processes:
        process.let_go()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)

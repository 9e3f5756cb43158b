"""A real load balancer in front of nodes."""

import contextlib
import csv
import os
import socket
import subprocess

from .basics import PATIENCE_SECONDS, TOP, wait_until
from .runner import need


class HAProxy(contextlib.AbstractContextManager):
    """Runs with this configuration until the end of a `with`. Its files go to the folder."""

    def __init__(self, configuration, folder):
        program = need("haproxy", f"{os.environ['PATH']}:/usr/sbin:{TOP}/.cache/bin")
        self._socket, self._log = folder / "haproxy.sock", folder / "haproxy.err"
        # The machine may allow fewer open files than maxconn needs.
        (folder / "haproxy.cfg").write_text(f"global\n no strict-limits\n stats socket {self._socket} level admin\n"
                                            + configuration)
        with self._log.open("w") as log:
            self._process = subprocess.Popen([program, "-db", "-f", folder / "haproxy.cfg"], stdout=log, stderr=log)

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()

    def ask(self, command):
        """Runs a command of the runtime API, once HAProxy has started. Returns the answer."""
        def attempt():
            assert self._process.poll() is None, f"HAProxy has ended:\n{self._log.read_text()}"
            with contextlib.suppress(FileNotFoundError, ConnectionError), socket.socket(socket.AF_UNIX) as admin:
                admin.settimeout(PATIENCE_SECONDS)
                admin.connect(str(self._socket))
                admin.sendall(f"{command}\n".encode())
                return admin.makefile().read()
        return wait_until("HAProxy answers", attempt).strip()

    def servers(self):
        """The rows of `show stat`, by SECTION/SERVER."""
        rows = csv.DictReader(self.ask("show stat -1 4 -1").removeprefix("# ").splitlines())
        return {f"{row['pxname']}/{row['svname']}": row for row in rows}

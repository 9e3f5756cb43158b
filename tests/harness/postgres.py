"""A throwaway PostgreSQL from Debian's packages, and a PgBouncer in front of it. Neither uses the system's cluster."""

import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

from .basics import PATIENCE_SECONDS, output_of, wait_until
from .ports import free_ports
from .runner import need

# Both servers refuse to run as root.
_OWNER: dict[str, Any] = {"user": "postgres", "group": "postgres", "extra_groups": []} if os.getuid() == 0 else {}


def _program(name: str) -> str:
    folders = sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True)
    return need(name, ":".join([*folders, os.environ["PATH"], "/usr/sbin"]))


def without_libpq_settings(environment: dict[str, str]) -> dict[str, str]:
    return {name: value for name, value in environment.items() if not name.startswith("PG")}


class Postgres:
    """Runs inside a `with`, on a port of 127.0.0.1. User and database are `postgres`; only that user needs no password.

    settings  of the server, such as fsync="on"; by default, it does not sync
    """

    def __init__(self, **settings: str) -> None:
        self.settings = {"fsync": "off", "shared_buffers": "32MB", "unix_socket_directories": "", **settings}
        self.port = free_ports(1)
        self.url = f"postgres://postgres@127.0.0.1:{self.port}/postgres"
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> "Postgres":
        initdb = _program("initdb")
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="fila-postgres-"))
        try:
            if _OWNER:
                shutil.chown(self.folder, "postgres")
            output_of(initdb, "--no-sync", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--no-locale",
                      "data", cwd=self.folder, **_OWNER)
            (self.folder / "data/pg_hba.conf").write_text("host all postgres 127.0.0.1/32 trust\n"
                                                          "host all all 127.0.0.1/32 scram-sha-256\n")
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.folder)

    def start(self) -> None:
        """Returns once it accepts connections."""
        self._process = self._serve(self.port, "postgres", "-D", "data", "-h", "127.0.0.1", "-p", str(self.port),
                                    *(f"--{name}={value}" for name, value in self.settings.items()))

    def kill(self) -> None:
        """Ends it without a checkpoint, so the next start recovers as after a crash."""
        if self._process is not None:
            self._process.send_signal(signal.SIGQUIT)  # SIGKILL would leave its children and shared memory behind
            self._process.wait(PATIENCE_SECONDS)

    def psql(self, script: str) -> str:
        """Runs statements, which must succeed. Returns their rows, with | between the columns."""
        return output_of(_program("psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", self.url, input=script,
                         env=without_libpq_settings(dict(os.environ))).strip()

    @contextlib.contextmanager
    def pgbouncer(self) -> Iterator[str]:
        """Yields the URL of a pooler in transaction mode, whose transactions take turns on its connections."""
        port = free_ports(1)
        (self.folder / "pgbouncer.ini").write_text(
            f"[databases]\npostgres = host=127.0.0.1 port={self.port} user=postgres\n"
            f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\nauth_type = any\n"
            "pool_mode = transaction\nserver_round_robin = 1\nserver_reset_query_always = 1\nserver_login_retry = 1\n")
        with self._serve(port, "pgbouncer", "pgbouncer.ini") as process:
            try:
                yield self.url.replace(f":{self.port}/", f":{port}/")
            finally:
                process.kill()

    def _serve(self, port: int, name: str, *arguments: str) -> "subprocess.Popen[bytes]":
        log = self.folder / f"{name}.log"
        with log.open("a") as output:
            process = subprocess.Popen([_program(name), *arguments], cwd=self.folder, stdout=output, stderr=output,
                                       stdin=subprocess.DEVNULL, **_OWNER)

        def is_ready() -> bool:
            assert process.poll() is None, f"{name} has ended:\n{log.read_text()[-2000:]}"
            return "accepting" in output_of(_program("pg_isready"), "-h", "127.0.0.1", "-p", port, "-U", "postgres",
                                            check=False, env={"LC_ALL": "C"})

        wait_until(f"{name} accepts connections", is_ready)
        return process

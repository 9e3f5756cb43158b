"""Real servers on loopback, with the programs in handlers/ behind them.

All handlers run the same jobs. A payload is "STEPS THEN": the job prints 8 KiB in each step, and then does this:

    finish  nothing more
    hold    waits while the server's folder has the file `hold`
    throw   raises an exception
    crash   kills all processes of its server

If it gets past that, it has finished, and prints "end". It appends a line to the file `records` when it begins, when it
is held, and when it has finished.
"""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import threading
from typing import Iterator, NamedTuple

from harness import PATIENCE_SECONDS, TOP, Skipped, free_ports, need, wait_until

HANDLERS = TOP / "tests/features/post/handlers"
TOOLS = TOP / ".cache/bin"
SEARCH_PATH = f"{os.environ['PATH']}:/usr/sbin:{TOOLS}"
PROCESSES = 4
STEP_BYTES = 8 * 1024
# Without the machine's php.ini. As in Debian's, errors go to the log.
PHP_OPTIONS = ("-n", "-d", "extension=posix", "-d", "display_errors=0", "-d", "log_errors=1")
# Runs a command, and kills its process group when stdin closes. So no server outlives a test that was killed.
GUARD = 'exec 3<&0; (read -r _ <&3; kill -KILL 0) & exec "$@"'


def printed(steps: int, bytes_max: int) -> bytes:
    """The output of a job that finishes, up to this size."""
    shown = range(min(steps, bytes_max // STEP_BYTES + 1))
    return (b"".join(b"%07d\n" % step * (STEP_BYTES // 8) for step in shown) + b"end\n")[:bytes_max]


def _rows(path: pathlib.Path) -> list[list[str]]:
    """The words of each complete line."""
    return [line.split() for line in path.read_text().split("\n")[:-1]] if path.exists() else []


class Record(NamedTuple):
    task_id: str
    attempt: int
    snoozes: int


def records(folder: pathlib.Path, event: str) -> list[Record]:
    """The deliveries that have reached this event: began, held or finished."""
    return [Record(task_id, int(attempt), int(snoozes))
            for kind, task_id, attempt, snoozes in _rows(folder / "records") if kind == event]


class Answer(NamedTuple):
    time: float
    status: int
    encoding: str


def answers(folder: pathlib.Path) -> list[Answer]:
    """What nginx has answered. The forwarder has an entry for each connection, with 502 if nobody was behind it."""
    return [Answer(float(time), int(status), encoding) for time, status, encoding in _rows(folder / "answers")]


class Server:
    """A program in a process group of its own. It runs during a `with`, and keeps its port when it starts again."""

    def __init__(self, folder: pathlib.Path, port: int, *command: str | pathlib.Path, **environment: str) -> None:
        self.port, self.address, self.log = port, f"127.0.0.1:{port}", folder / f"{port}.log"
        self._folder, self._command = folder, command
        self._environment = {"PATH": SEARCH_PATH, "FOLDER": str(folder), "PYTHONDONTWRITEBYTECODE": "1", **environment}
        self._process: subprocess.Popen | None = None

    def __enter__(self) -> "Server":
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def start(self) -> None:
        """Returns when the server listens, or has ended: a task can crash it at once."""
        with open(self.log, "a") as log:
            self._process = subprocess.Popen(["sh", "-c", GUARD, "sh", *self._command], cwd=self._folder,
                                             env=self._environment, stdin=subprocess.PIPE, stdout=log, stderr=log,
                                             start_new_session=True)
        wait_until(f"{self._command[0]} listens", lambda: self.listens() or self.has_ended())
        end = self._end()
        assert end is None or end.si_code == os.CLD_KILLED, self.log.read_text()

    def listens(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def has_ended(self) -> bool:
        return self._end() is not None

    def _end(self) -> os.waitid_result | None:
        """Does not reap the process, so its id still names our group in kill()."""
        assert self._process
        return os.waitid(os.P_PID, self._process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT)

    def send_signal(self, number: int) -> None:
        """To the main process only."""
        assert self._process
        os.kill(self._process.pid, number)

    def kill(self) -> None:
        """Kills all processes that are left, and waits until the port is free."""
        if self._process:
            with self._process:
                os.killpg(self._process.pid, signal.SIGKILL)
            self._process = None
            wait_until(f"{self._command[0]} is gone", lambda: not self.listens())

    def restart(self) -> None:
        self.kill()
        self.start()

    @contextlib.contextmanager
    def supervised(self) -> Iterator[None]:
        """Starts the server again whenever it ends."""
        over = threading.Event()

        def supervise() -> None:
            while not over.wait(0.02):
                if self.has_ended():
                    self.restart()

        supervisor = threading.Thread(target=supervise)
        supervisor.start()
        try:
            yield
        finally:
            over.set()
            supervisor.join(PATIENCE_SECONDS)


def gunicorn(folder: pathlib.Path) -> Server:
    port = free_ports(1)
    return Server(folder, port, need("gunicorn"), "--bind", f"127.0.0.1:{port}", "--workers", str(PROCESSES),
                  "--timeout", "0", "--graceful-timeout", str(PATIENCE_SECONDS), "--pythonpath", HANDLERS,
                  "handler:application")


def php(folder: pathlib.Path) -> Server:
    """PHP's own server. Its answers have neither a length nor chunks."""
    port = free_ports(1)
    return Server(folder, port, need("php"), *PHP_OPTIONS, "-S", f"127.0.0.1:{port}", HANDLERS / "handler.php",
                  PHP_CLI_SERVER_WORKERS=str(PROCESSES))


def php_fpm(folder: pathlib.Path) -> Server:
    port = free_ports(1)
    (folder / "fpm.conf").write_text(f"[global]\nerror_log = {folder}/{port}.log\n[jobs]\nlisten = 127.0.0.1:{port}\n"
                                     f"pm = static\npm.max_children = {PROCESSES}\nclear_env = no\n")
    return Server(folder, port, need("php-fpm", SEARCH_PATH), *PHP_OPTIONS, "--nodaemonize", "--allow-to-run-as-root",
                  "--fpm-config", folder / "fpm.conf")


def node(folder: pathlib.Path, *certificate_and_key: pathlib.Path) -> Server:
    """With a certificate, it speaks only HTTP/2."""
    port = free_ports(1)
    return Server(folder, port, need("node"), HANDLERS / "handler.mjs", str(port), *certificate_and_key)


def _nginx(folder: pathlib.Path, port: int, block: str, modules: str = "") -> Server:
    user = "user root;" if os.geteuid() == 0 else ""  # its workers must be able to write to the folder
    (folder / "nginx.conf").write_text(f"{modules} {user} daemon off; pid nginx.pid; error_log stderr notice; "
                                       f"events {{}} {block}")
    return Server(folder, port, need("nginx", SEARCH_PATH), "-p", folder, "-e", "stderr", "-c", "nginx.conf")


def nginx(folder: pathlib.Path, settings: str, others: str = "") -> Server:
    """A reverse proxy with these settings for its only location. `others` is more for its http block."""
    port = free_ports(1)
    paths = " ".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    return _nginx(folder, port, f"http {{ {paths} log_format short '$msec $status $sent_http_content_encoding'; "
                                f"server {{ listen 127.0.0.1:{port}; access_log answers short; "
                                f"location / {{ {settings} }} }} access_log off; {others} }}")


def compressing_nginx(folder: pathlib.Path, settings: str) -> Server:
    """Answers with gzip whether or not the client asks for it: it asks a second server of its own, which compresses."""
    inner = f"127.0.0.1:{free_ports(1)}"
    return nginx(folder, f"proxy_pass http://{inner}; proxy_http_version 1.1; proxy_set_header Accept-Encoding gzip;",
                 f"server {{ listen {inner}; gzip on; gzip_types *; location / {{ {settings} }} }}")


def proxy_to(server: Server) -> str:
    return f"proxy_pass http://{server.address};"


def fastcgi_to(server: Server) -> str:
    parameters = {"SCRIPT_FILENAME": f'"{HANDLERS}/handler.php"', "REQUEST_METHOD": "$request_method",
                  "CONTENT_LENGTH": "$content_length", "CONTENT_TYPE": "$content_type"}
    return f"fastcgi_pass {server.address};" + "".join(f" fastcgi_param {name} {value};"
                                                       for name, value in parameters.items())


def forwarder(folder: pathlib.Path, server: Server) -> Server:
    """nginx's stream module, which passes TCP connections on."""
    port, module = free_ports(1), TOOLS / "ngx_stream_module.so"
    if not module.exists():
        raise Skipped("nginx's stream module is not installed")
    return _nginx(folder, port, "stream { log_format short '$msec $status -'; access_log answers short; "
                                f"server {{ listen 127.0.0.1:{port}; proxy_pass {server.address}; }} }}",
                  f'load_module "{module}";')

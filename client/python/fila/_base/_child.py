"""Starts this package's own processes, without a fork.

A fork runs gRPC's hooks. Those of grpcio 1.51 can hang the parent. Those of 1.80 and later start threads in the child,
which abort it when it closes their descriptors. subprocess.Popen forks under gevent, on macOS and before Python 3.10.
"""

from __future__ import annotations

import contextlib
import os
import pathlib
import signal
import sys
import threading
import time

EXIT_SECONDS = 5.0
_LOOK_SECONDS = 0.005

# systemd signals all processes of a service, but a worker that stops still needs this one.
_PROGRAM = ("import signal, sys; signal.signal(signal.SIGTERM, signal.SIG_IGN); "
            "signal.signal(signal.SIGINT, signal.SIG_IGN); sys.path[:] = sys.argv[1:]; "
            "from fila._base._child import close_inherited; close_inherited(); from {} import serve; serve()")


def check_platform() -> None:
    """Before a child's sockets are made."""
    if sys.platform == "win32":
        raise NotImplementedError("on Windows, Fila can't run a Celery worker or work under gevent, because both "
                                  "need a helper process with Unix sockets; use Linux, macOS or WSL")


class Child:
    """A fresh interpreter that runs serve() of a module. It has its own process group, out of reach of Ctrl-C."""

    def __init__(self, module: str, standard_input: int) -> None:
        check_platform()
        import posix  # gevent replaces the functions of os with some that work only on the main thread
        path = [*map(str, sys.path), str(pathlib.Path(__file__).parents[2])]  # sys.path may have lost this package
        files = [(os.POSIX_SPAWN_DUP2, standard_input, 0), (os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)]
        self._ended = False
        self._id = posix.posix_spawn(_python(), [_python(), "-c", _PROGRAM.format(module), *path], os.environ,
                                     file_actions=files, setpgroup=0)

    def wait(self) -> None:
        """Until it has ended, for at most EXIT_SECONDS. Any thread or greenlet can call it."""
        until = time.monotonic() + EXIT_SECONDS
        while self.runs() and time.monotonic() < until:
            threading.Event().wait(_LOOK_SECONDS)  # time.sleep can be gevent's, even on a real thread

    def kill(self) -> None:
        """Has no effect after its end, when another process may have its id."""
        if self.runs():
            os.kill(self._id, signal.SIGKILL)

    def runs(self) -> bool:
        import posix
        try:
            self._ended = self._ended or posix.waitpid(self._id, os.WNOHANG)[0] != 0
        except ChildProcessError:  # gevent collects all children
            self._ended = True
        return not self._ended


def close_inherited() -> None:
    """In the child. It must not keep its parent's pipes or listening sockets open."""
    for name in os.listdir("/dev/fd") if os.path.isdir("/dev/fd") else ():
        with contextlib.suppress(OSError):  # one was the listing's own
            if int(name) > 2 and os.get_inheritable(int(name)):
                os.close(int(name))


def _python() -> str:
    """In a server that embeds Python, such as uWSGI, sys.executable is that server."""
    if os.path.basename(sys.executable or "").lower().startswith(("python", "pypy")):
        return sys.executable
    return os.path.join(sys.exec_prefix, "bin", "python{}.{}".format(*sys.version_info))

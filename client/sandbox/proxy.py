"""A TCP proxy that stands for a network. The sandbox, scripts/link.py and the tests all use this one."""

import contextlib
import queue
import socket
import threading
import time
from typing import Any, Callable

PIECE_BYTES = 8192
CATCH_UP_SECONDS = 0.25  # a busy machine wakes threads late, which must not slow the uplink further

Pieces = queue.SimpleQueue[tuple[float, bytes] | None]  # each with the time when it is due; None is the end


def in_background(function: Callable[..., Any], *arguments: Any) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Proxy:
    """Passes connections on to `target`, once it listens. Each byte takes `delay` seconds in each direction; that can
    change at any time. All connections together send at most `uplink` bytes per second to the target. Thread-safe."""

    def __init__(self, target: str | None = None, delay: float = 0.0, uplink: float | None = None) -> None:
        self._target, self.delay, self._uplink = target, delay, uplink
        self._listeners: list[socket.socket] = []
        self._lock = threading.Lock()
        self._sockets: set[socket.socket] = set()
        self._uplink_free = 0.0
        self._silent = False
        self._back_at = 0.0
        self.uploaded = 0  # bytes

    def listen(self, address: str, port_of: Callable[[str], str] = str) -> str:
        """Connections to this address go to `port_of(target)`. Returns the address; port 0 becomes a free one."""
        host, port = endpoint(address)
        listener = socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
        self._listeners.append(listener)
        in_background(self._accept, listener, port_of)
        return "{}:{}".format(*listener.getsockname())

    def lead_to(self, target: str | None) -> None:
        """Breaks all connections. New ones go to this target; None closes them at once."""
        with self._lock:
            self._target = target
            sockets, self._sockets = self._sockets, set()
        for one in sockets:
            end(one)
            one.close()

    def interrupt(self, seconds: float) -> None:
        """Breaks all connections, and closes new ones at once for this long."""
        self._back_at = time.monotonic() + seconds
        self.lead_to(self._target)

    def fall_silent(self) -> None:
        """Drops all bytes from now on, and closes nothing."""
        self._silent = True

    def close(self) -> None:
        for listener in self._listeners:
            end(listener)
            listener.close()
        self.lead_to(None)

    def _accept(self, listener: socket.socket, port_of: Callable[[str], str]) -> None:
        with contextlib.suppress(OSError):
            while True:
                self._connect(listener.accept()[0], port_of)

    def _connect(self, near: socket.socket, port_of: Callable[[str], str]) -> None:
        with self._lock:
            if self._target and time.monotonic() >= self._back_at:
                self._sockets.add(near)
                in_background(self._dial, near, port_of(self._target))
                return
        near.close()

    def _dial(self, near: socket.socket, target: str) -> None:
        """Looking up or reaching another machine can take long, and must not hold up later connections."""
        with near, contextlib.suppress(OSError), socket.create_connection(endpoint(target)) as far:
            self._carry(near, far)
        with self._lock:
            self._sockets.discard(near)

    def _carry(self, near: socket.socket, far: socket.socket) -> None:
        with self._lock:
            if near not in self._sockets:  # lead_to has broken it meanwhile
                return
            self._sockets.add(far)
        threads = []
        for source, sink in (near, far), (far, near):
            pieces: Pieces = queue.SimpleQueue()
            threads.append(in_background(self._read, source, pieces, source is near))
            threads.append(in_background(self._write, sink, pieces))
        for thread in threads:
            thread.join()
        with self._lock:
            self._sockets.discard(far)

    def _read(self, source: socket.socket, pieces: Pieces, is_upload: bool) -> None:
        with contextlib.suppress(OSError):
            while piece := source.recv(PIECE_BYTES):
                self.uploaded += len(piece) * is_upload
                if is_upload and self._uplink:
                    with self._lock:
                        start = max(self._uplink_free, time.monotonic() - CATCH_UP_SECONDS)
                        sent = self._uplink_free = start + len(piece) / self._uplink
                    sleep_until(sent)
                pieces.put((time.monotonic() + self.delay, piece))
        pieces.put(None)

    def _write(self, sink: socket.socket, pieces: Pieces) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while timed := pieces.get():
                sleep_until(timed[0])
                if not self._silent:
                    sink.sendall(timed[1])
        if not self._silent:
            end(sink)


def endpoint(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host, int(port)


def end(one: socket.socket) -> None:
    with contextlib.suppress(OSError):
        one.shutdown(socket.SHUT_RDWR)


def sleep_until(moment: float) -> None:
    time.sleep(max(moment - time.monotonic(), 0))

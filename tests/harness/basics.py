"""Paths, waiting, ports, HTTP and commands. All of it is thread-safe."""

import contextlib
import json
import pathlib
import random
import socket
import subprocess
import threading
import time
import urllib.parse
from http.client import HTTPConnection, HTTPSConnection

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = TOP / "build/release/bin"
FILA, FILAD = PROGRAMS / "fila", PROGRAMS / "filad"
PATIENCE_SECONDS = 120  # ends a test that hangs; it is no check of speed

BLOCK_PORTS = 100
BLOCKS = range(10000, 18000, BLOCK_PORTS)  # below the ports of fila.testing, the other tests, and outgoing connections
_ports_lock, _claims, _unused_ports = threading.Lock(), [], []


def wait_until(what, condition, seconds=PATIENCE_SECONDS):
    """Returns the condition's value, once that is true. Fails with `what` after `seconds`."""
    deadline, pause = time.monotonic() + seconds, 0.01
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(pause)
        pause = min(pause * 1.2, 0.1)
    return found


def is_free(port):
    with contextlib.suppress(OSError), socket.socket() as probe:
        probe.bind(("127.0.0.1", port))
        return True
    return False


def _claim_block():
    """Other test programs stay out of the block until this one ends, because an abstract socket's name is unique."""
    claim = socket.socket(socket.AF_UNIX)
    for first in random.SystemRandom().sample(BLOCKS, len(BLOCKS)):
        with contextlib.suppress(OSError):
            claim.bind(f"\0fila-test-ports-{first}")
            _claims.append(claim)
            return range(first, first + BLOCK_PORTS)
    raise OSError("other tests hold all blocks of ports")


def free_ports(count):
    """The first of `count` free ports in a row. No test gets them again, so a node finds them free after a restart."""
    with _ports_lock:
        while True:
            if len(_unused_ports) < count:
                _unused_ports[:] = _claim_block()
            ports, _unused_ports[:] = _unused_ports[:count], _unused_ports[count:]
            if all(map(is_free, ports)):
                return ports[0]


def free_address():
    return f"127.0.0.1:{free_ports(1)}"


def http(url, body=None, *, method=None, headers=None, token=None, **connection_options):
    """A GET, or with a body a POST; a dict is sent as JSON. Returns the status and the text. Uses no proxy."""
    parts = urllib.parse.urlsplit(url)
    connect = HTTPSConnection if parts.scheme == "https" else HTTPConnection
    body = json.dumps(body) if isinstance(body, dict) else body
    headers = (headers or {}) | ({"Authorization": f"Bearer {token}"} if token else {})
    with contextlib.closing(connect(parts.netloc, timeout=PATIENCE_SECONDS, **connection_options)) as connection:
        connection.request(method or ("GET" if body is None else "POST"), url.partition(parts.netloc)[2],
                           body.encode() if isinstance(body, str) else body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def output_of(*command, seconds=PATIENCE_SECONDS, check=True, **options):
    """Runs a command, and returns its stdout. With `check`, it must succeed. The options are subprocess.run's."""
    words = [str(word) for word in command]
    done = subprocess.run(words, capture_output=True, text=True, timeout=seconds, check=False, **options)
    if check and done.returncode != 0:
        raise AssertionError(f"{' '.join(words)} ended with {done.returncode}:\n"
                             f"{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout

"""Paths, waiting, HTTP and commands. All of it is thread-safe."""

import contextlib
import json
import math
import os
import pathlib
import signal
import subprocess
import time
import urllib.parse
from http.client import HTTPConnection, HTTPSConnection

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = TOP / "build/release/bin"
FILA = PROGRAMS / "fila"
FILAD = pathlib.Path(os.environ.get("TESTED_FILAD") or PROGRAMS / "filad").absolute()  # such as one with a sanitizer
PATIENCE_SECONDS = 120  # ends a test that hangs; it is no check of speed


def wait_until(what, condition, seconds=PATIENCE_SECONDS):
    """Returns the condition's value, once that is true. Fails with `what` after `seconds`."""
    deadline, pause = time.monotonic() + seconds, 0.01
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"not within {seconds} s: {what}")
        time.sleep(pause)
        pause = min(pause * 1.2, 0.1)
    return found


def wait_for_stop(event):
    """Waits for an event that a signal's handler sets. It polls, because Python runs handlers only on the main thread,
    and doesn't wake that when another thread takes the signal."""
    wait_until("the program is told to stop", event.is_set, math.inf)


def freeze(pid):
    """Sends SIGSTOP to any process, and waits for the effect: its threads go on until they have taken the signal."""
    def is_frozen():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a thread has just ended
            return all("\nState:\tT" in path.read_text() for path in pathlib.Path(f"/proc/{pid}").glob("task/*/status"))
        return False

    os.kill(pid, signal.SIGSTOP)
    wait_until(f"process {pid} is frozen", is_frozen)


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

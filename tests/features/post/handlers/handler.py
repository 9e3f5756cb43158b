"""The jobs of servers.py as a WSGI application."""

import os
import signal
import time
from typing import Any, Callable, Iterator


def application(request: dict[str, Any], start_response: Callable) -> Iterator[bytes]:
    def record(event: str) -> None:
        with open("records", "a") as records:
            records.write(f"{event} {request['HTTP_FILA_TASK_ID']} {request['HTTP_FILA_ATTEMPT']} "
                          f"{request['HTTP_FILA_SNOOZES']}\n")

    steps, then = request["wsgi.input"].read().decode().split()
    record("began")
    start_response("200 OK", [("Content-Type", "text/plain")])
    for step in range(int(steps)):
        yield f"{step:07}\n".encode() * 1024
    if then == "hold":
        record("held")
        while os.path.exists("hold"):
            time.sleep(0.02)
    elif then == "throw":
        raise RuntimeError("the job failed")
    elif then == "crash":
        os.killpg(0, signal.SIGKILL)
    record("finished")
    yield b"end\n"

"""The main function of a keeper process: the keeper on the main thread, and each job for broadcasts on another."""

from __future__ import annotations

import socket
import threading

from fila._celery import broadcast_jobs, keeper, tickets
from fila._celery.spawn import receive_socket


def _start_jobs(door: socket.socket) -> None:
    while job := receive_socket(door):
        broadcast_jobs.start(job)


def serve() -> None:
    """Its standard input is the socket to the worker, on which the door and the file of tickets come first."""
    worker = socket.socket(fileno=0)
    worker.setblocking(True)
    door = receive_socket(worker)
    tickets.attach(*socket.recv_fds(worker, 1, 1)[1])
    worker.detach()
    threading.Thread(target=_start_jobs, args=(door,), daemon=True).start()
    keeper.serve()

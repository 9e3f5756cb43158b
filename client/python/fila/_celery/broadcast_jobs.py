"""The calls for broadcasts and revokes. Each job has threads, in the application or in its keeper, and a socket.

The first frame is (job, settings, the files that were read, roster, channel, argument):

    job       argument           then to the job                 from the job
    LISTEN    key prefixes       (payload, attempt) to requeue   (READY,)  (MESSAGE, payload, attempt)
                                                                 (MISSED, count)  (PROBLEM, error)
    PUBLISH   an Outgoing                                        (DONE, listeners)  or  (PROBLEM, error)
    CALL      request, seconds                                   (DONE, response)  or  (PROBLEM, error)
    POST      ask first?         an Outgoing in each frame       (PROBLEM, error)

A job ends when the application stops writing to the socket, and then closes it.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import logging
import random
import socket
import threading
import time
from typing import Any, Callable, Dict, List, Optional, Sequence, Set, Tuple

from fila import _settings
from fila._base import _clock
from fila._base._frames import frame, read_frames
from fila._base._steps import Try
from fila._celery import broadcast_parts, calls
from fila._celery.broadcast_parts import CALL_MESSAGES, MESSAGE_BYTES_MOST, Outgoing
from fila._net import _roster
from fila._net._connection import CLIENT_CLOSED, Connection
from fila._net._wire import KEEPALIVE_SECONDS, QUIET_SECONDS, WAITING
from fila._settings import Settings
from fila.client import Client
from fila.errors import Error, Failure
from fila.v1 import broadcast_pb2

LISTEN, PUBLISH, POST, READY, MESSAGE, MISSED, PROBLEM, DONE, CALL = range(9)
THREAD_NAME = "fila-broadcast"
TICK_SECONDS = 0.5  # silence is counted in ticks, so a pause of this process does not count
SILENT_SECONDS = 5.0  # a node sends something every 2 s
RETRY_SECONDS_FIRST, RETRY_SECONDS_MOST = 0.02, 0.25
REFUSED_SECONDS_FIRST, REFUSED_SECONDS_MOST = 1.0, 20.0
SLOW_SECONDS = 0.15  # for a publish; an election takes longer
REPEAT_SECONDS = 1.5 * RETRY_SECONDS_MOST
REPEATS_MOST = int(SILENT_SECONDS / REPEAT_SECONDS)
GATHER_SECONDS = 0.02  # between two calls with events
UNHEARD_SECONDS = 1.0  # between two questions whether anybody wants them
HELD_BYTES_MOST = 2 * MESSAGE_BYTES_MOST
HEARTBEATS = "worker."  # begins their keys; every worker sends them unasked, so losing them is worth no warning

_listeners: Dict[Tuple[Client, str], int] = {}  # by channel, at the last publish

# Lost broadcasts are no reason to fill the log while there is no leader. Nor is the keeper's handler thread-safe.
logging.getLogger("fila").addFilter(lambda record: record.threadName != THREAD_NAME)


@functools.lru_cache(maxsize=16)
def shared_client(settings: Settings) -> Client:
    """kombu makes many connections, and they can share a client: threads and forks are safe with it."""
    client = Client.__new__(Client)
    client._begin(settings, hooks=())
    return client


def start(end: socket.socket) -> None:
    """Runs the job that the other end of the socket asks for."""
    _start_thread(_run, _Application(end))


def _start_thread(function: Callable[..., None], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, name=THREAD_NAME, daemon=True)
    thread.start()
    return thread


class _Application:
    """The job's end of the socket. One thread can receive, and any can send."""

    def __init__(self, end: socket.socket) -> None:
        self._socket = end
        self._sending = threading.Lock()
        self.frames = read_frames(end)

    def send(self, *messages: Tuple[object, ...]) -> None:
        """Blocks while the application does not read."""
        with self._sending, contextlib.suppress(OSError):  # receive() reports its end
            self._socket.sendall(b"".join(frame(*message) for message in messages))

    def close(self) -> None:
        with self._socket, contextlib.suppress(OSError):
            self._socket.shutdown(socket.SHUT_RDWR)  # a forked child can have a copy


def _run(application: _Application) -> None:
    with contextlib.closing(application):
        if not (frames := next(application.frames, None)):
            return
        job, settings, files, roster, channel, argument = frames.pop(0)
        _roster.share(settings.servers, roster)
        for path, contents in files.items():
            _settings.files.setdefault(path, contents)
        client = shared_client(settings)
        if job == LISTEN:
            _Listening(application, client, channel, argument).run()
        elif job == POST:
            _Posting(application, client, channel, asks_first=argument).run(frames)
        else:
            try:
                outcome = calls.call(client, *argument) if job == CALL else _publish(client, channel, argument)
                application.send((DONE, outcome))
            except Error as error:
                application.send((PROBLEM, error))


def _publish(client: Client, channel: str, message: Outgoing) -> int:
    """Returns the number of listeners. After a failover, a publisher can find the new leader before they do.

    So it sends the message again if the call was slow or some are missing. Listeners drop the copies.
    """
    def send() -> int:
        return min(int(client.call(each).listeners[0]) for each in broadcast_parts.requests(channel, [message]))

    expected, began = _listeners.get((client, channel), 1), _clock.now()
    count = send()
    seconds = _clock.now() - began
    with contextlib.suppress(Error):  # it has been sent
        for repeat in range(REPEATS_MOST if seconds > QUIET_SECONDS else 1):  # that long: a node may have frozen
            if count >= expected and (repeat or seconds < SLOW_SECONDS):
                break
            time.sleep(REPEAT_SECONDS)
            count = max(count, send())
    _listeners[client, channel] = count
    return count


class _Listening:
    """Keeps one stream open, at the leader if it can. It reads only as fast as the application, so the node drops the
    messages of a slow one."""

    def __init__(self, application: _Application, client: Client, channel: str, prefixes: Sequence[str]) -> None:
        self._application = application
        self._client = client
        self._request = broadcast_pb2.ListenRequest(channel=channel, key_prefixes=prefixes)
        self._assembler = broadcast_parts.Assembler()
        self._ended = threading.Event()
        self._connection: Optional[Connection] = None
        self._silence: Optional[float] = None  # None unless it waits for a node
        self._failures = self._refusals = 0  # since it last listened

    def run(self) -> None:
        _start_thread(self._keep_listening)
        _start_thread(self._watch)
        for frames in self._application.frames:
            self._application.send(*((MESSAGE, *again) for again in frames))
        self._ended.set()
        if self._connection:
            self._connection.close(CLIENT_CLOSED)

    def _watch(self) -> None:
        while not self._ended.wait(TICK_SECONDS):
            silence, connection = self._silence, self._connection
            if silence is not None and connection:
                self._silence = silence + TICK_SECONDS
                if silence >= SILENT_SECONDS:
                    connection.close("the node has stopped answering")

    def _keep_listening(self) -> None:
        route, pause, reported = self._client._calls._route, 0.0, None
        while not self._ended.wait(pause * random.uniform(0.75, 1.0)):
            node = ""
            try:
                node = self._client._carry_out(route.find(_clock.now() + self._client._settings.timeout))
                self._listen(Try(node, self._request, 0.0, route.cluster_for(node)))
            except Failure as failure:
                error = failure.error
                if node and error.code == "UNAVAILABLE" and not self._ended.is_set():
                    route.failed(node)
                if not self._failures + self._refusals or reported != (error.code, error.reason):
                    reported = error.code, error.reason
                    self._application.send((PROBLEM, error))
                if error.temporary:
                    pause = error.retry_after or _backoff(self._failures, RETRY_SECONDS_FIRST, RETRY_SECONDS_MOST)
                    self._failures += 1
                else:
                    pause = _backoff(self._refusals, REFUSED_SECONDS_FIRST, REFUSED_SECONDS_MOST)
                    self._refusals += 1

    def _listen(self, step: Try) -> None:
        self._silence = 0.0
        connection = self._connection = Connection(self._client._settings, step.node, KEEPALIVE_SECONDS[WAITING])
        try:
            for number, response in enumerate(() if self._ended.is_set() else connection.listen(step)):
                self._silence = None
                self._failures = self._refusals = 0
                self._application.send(*(self._frames(response) if number else [(READY,)]))
                self._silence = 0.0
        finally:
            connection.close(CLIENT_CLOSED)

    def _frames(self, response: broadcast_pb2.ListenResponse) -> List[Tuple[object, ...]]:
        frames: List[Tuple[object, ...]] = [(MISSED, response.missed)] if response.missed else []
        for part in response.messages:
            try:
                payload = self._assembler.add(part.payload)
            except ValueError:
                payload = b""  # the application reports that it is not a message
            if payload is not None:
                frames.append((MESSAGE, payload, 1))
        return frames


class _Posting:
    """Publishes in the background, in batches. What can't be sent in time or does not fit is dropped.

    With `asks_first`, it sends only keys that have listeners. It asks after the messages have come, so a new listener
    misses nothing.
    """

    def __init__(self, application: _Application, client: Client, channel: str, *, asks_first: bool) -> None:
        self._application = application
        self._client = client
        self._channel = channel
        self._asks_first = asks_first
        self._lock = threading.Lock()
        self._held: List[Outgoing] = []
        self._held_bytes = 0
        self._has_work, self._ended = threading.Event(), threading.Event()
        self._wanted: Set[str] = set()  # keys that had listeners at the last call
        self._refusals = 0  # in a row
        self._refused_until = 0.0
        self._unreported: Optional[Error] = None  # the first of these refusals

    def run(self, first: List[Any]) -> None:
        sender = _start_thread(self._keep_sending)
        for frames in itertools.chain([first] if first else [], self._application.frames):
            with self._lock:
                for message in map(Outgoing._make, frames):
                    if self._held_bytes + len(message.payload) <= HELD_BYTES_MOST:
                        self._held.append(message)
                        self._held_bytes += len(message.payload)
            self._has_work.set()
            if self._asks_first:
                self._ended.wait(GATHER_SECONDS / 2)  # waking up for each event would cost more than sending it
        self._ended.set()
        self._has_work.set()
        sender.join()

    def _keep_sending(self) -> None:
        is_last = False
        while not is_last:
            self._has_work.wait()
            self._has_work.clear()
            is_last = self._ended.is_set()
            with self._lock:
                messages, self._held, self._held_bytes = self._held, [], 0
            try:
                if messages and _clock.now() >= self._refused_until:
                    self._send(messages)
                    self._refusals, self._unreported = 0, None
            except Error as error:
                self._note(error)
            except RuntimeError:  # Python is exiting, and starts no more threads
                return
            if self._unreported and not all(message.key.startswith(HEARTBEATS) for message in messages):
                self._application.send((PROBLEM, self._unreported))
                self._unreported = None
            if self._asks_first:
                is_heard = not messages or any(message.key in self._wanted for message in messages)
                self._ended.wait(GATHER_SECONDS if is_heard else UNHEARD_SECONDS)

    def _send(self, messages: List[Outgoing]) -> None:
        keys = {message.key for message in messages}
        if self._asks_first and not keys <= self._wanted:
            known, self._wanted = self._wanted, self._wanted if len(self._wanted) < CALL_MESSAGES else set()
            for request in broadcast_parts.requests(self._channel, (Outgoing("", key, b"") for key in keys - known)):
                request.dry_run = True
                self._publish(request)
            messages = [message for message in messages if message.key in known or message.key in self._wanted]
        for request in broadcast_parts.requests(self._channel, messages):
            self._publish(request)

    def _publish(self, request: broadcast_pb2.PublishRequest) -> None:
        listeners = self._client.call(request).listeners
        if not self._asks_first:
            return
        if not request.dry_run and not all(listeners):  # one has left, and may have wanted other keys too
            self._wanted = set()
        self._wanted.update(message.key for message, count in zip(request.messages, listeners) if count)

    def _note(self, error: Error) -> None:
        if error.temporary:
            return
        if not self._refusals:
            self._unreported = error
        if self._asks_first:  # a reply is rare, and somebody waits for it
            pause = _backoff(self._refusals, REFUSED_SECONDS_FIRST, REFUSED_SECONDS_MOST)
            self._refused_until = _clock.now() + pause
        self._refusals += 1


def _backoff(failures: int, first: float, most: float) -> float:
    return min(first * 2.0 ** min(failures, 16), most)

"""The keeper: a process that takes tasks for one worker, and holds their leases until the worker has settled them.

It is a process because nothing inside a worker runs all the time. Celery's event loop stops during a warm shutdown, a
task of the solo pool can hold the GIL, and one of the gevent pool can block all greenlets. It also keeps gRPC out of
the process that forks the pool. And when the worker is killed, the keeper returns its tasks at once.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import os
import random
import socket
from typing import Any, Callable, Dict, List, Set

from fila import _settings, aio
from fila._base import _clock
from fila._base._frames import await_frame, frame
from fila._base._ids import new_id
from fila._celery import broadcast_jobs, health, leftovers, link, spawn
from fila._celery.broker import Broker
from fila._celery.leases import Lease, Leases, insist
from fila._celery.link import log
from fila._celery.revoke_keys import CHECK_SECONDS, note_answer, question
from fila._celery.tickets import now
from fila._celery.window import Window
from fila._net import _roster
from fila._work import _policy
from fila._work._worker_info import worker_info
from fila.errors import Error
from fila.tasks import duration
from fila.v1 import queue_pb2

WAIT_SECONDS = 5.0  # at an empty queue
REFUSED_SECONDS = 5.0
VOTERS_SECONDS = 1.0  # between two looks for new voters
BEATS = 6  # in the time that the worker waits for one
UNREAD_BYTES_MOST = 1 << 20  # beyond this, the worker gets no more log records


class Keeper:
    """For one event loop."""

    def __init__(self, broker: Broker, name: str, writer: asyncio.StreamWriter) -> None:
        self._broker = broker
        self._name = name
        self._writer = writer
        self._info = worker_info("fila-celery")
        self._client = aio.Client._of(broker.settings)
        self._leases = Leases(self._client, name, self._info)
        self._window = Window(self._leases, self._write)
        self._passed_on: Dict[int, Callable[..., None]] = {
            link.SETTLE: self._window.settle, link.ONCE: self._window.forbid_retry, link.HOLD: self._window.hold,
            link.SLOTS: self._window.set_credit, link.PREFETCH: self._window.set_limit, link.VOTERS: _roster.share}
        self._fetchers: Dict[str, "asyncio.Task[None]"] = {}  # by queue
        self._jobs: Set["asyncio.Task[None]"] = set()
        self._turn = asyncio.Lock()  # first come, first served, so queues with a backlog take turns
        self._in_line = 0  # for the turn

    async def run(self, reader: asyncio.StreamReader) -> None:
        """Until the worker has closed the channel, or has died."""
        for job in self._leases.run(), self._keep_beating(), self._report_voters():
            self._start(job)
        if self._broker.stuck and self._broker.of_worker:
            self._start(health.watch_worker(self._broker.stuck, self._window.is_overdue, self._tasks_wait, self._write))
        try:
            while (message := await await_frame(reader))[0] != link.CLOSE:
                self._obey(*message)
            await self._stop(_policy.TIDY_UP_SECONDS, *message[1:])
        except (EOFError, OSError):
            await self._stop(math.inf, has_died=True)

    async def _stop(self, tidy_up_seconds: float, ack_seconds: float = 0.0, *, has_died: bool = False) -> None:
        """Beyond `tidy_up_seconds`, it waits only for the verdicts of tasks that have run."""
        began, timeout = now(), self._broker.settings.timeout
        self._window.shed(lambda _: True)
        for queue in list(self._fetchers):
            self._cancel(queue)
        self._window.settle_rest(has_died=has_died)
        returning = self._start(self._leases.all_settled())
        until = began + min(timeout, tidy_up_seconds)
        while not returning.done():
            owed = max((max(timeout, ack_seconds) for lease in self._leases.held if lease.is_owed()), default=0.0)
            until = max(until, min(began + owed, now() + tidy_up_seconds))
            if now() >= until:
                break
            await asyncio.wait([returning], timeout=min(until - now(), tidy_up_seconds / 10))
        if acks := sum(lease.verdict == link.ACK for lease in self._leases.held):
            log.error("could not deliver the acks of %d tasks, because no node answers; they may run again", acks)
        if others := len(self._leases.held) - acks:
            log.warning("no node answers, so %d tasks return only when their leases end", others)

    async def _flush(self, request_id: str) -> None:
        with contextlib.suppress(asyncio.TimeoutError):  # the verdicts are still repeated
            await asyncio.wait_for(self._leases.all_settled(), self._broker.settings.timeout)
        self._write(frame(link.FLUSH, request_id))

    def _obey(self, kind: int, *arguments: Any) -> None:
        if kind in self._passed_on:
            self._passed_on[kind](*arguments)
        elif kind == link.CONSUME and arguments[0] not in self._fetchers:
            self._fetchers[arguments[0]] = self._start(self._consume(*arguments))
        elif kind == link.CANCEL:
            self._cancel(arguments[0])
            self._window.recall(*arguments)
        elif kind == link.FLUSH:
            self._start(self._flush(*arguments))
        elif kind == link.WAKE:
            self._write(frame(link.WAKE) * arguments[0])

    def _start(self, work: Any) -> "asyncio.Task[None]":
        job = asyncio.create_task(work)
        self._jobs.add(job)
        job.add_done_callback(self._jobs.discard)
        job.add_done_callback(_exit_if_failed)
        return job

    def _cancel(self, queue: str) -> None:
        if fetcher := self._fetchers.pop(queue, None):
            fetcher.cancel()
            self._leases.return_after(queue, fetcher)
            self._window.shed(lambda lease: lease.queue == queue)

    async def _tasks_wait(self) -> bool:
        """It has no permission to count them."""
        return (not all(lease.has_begun() for lease in self._window.delivered.values())
                or any([await self._take_and_return(self._request(queue, 1)) for queue in list(self._fetchers)]))

    async def _keep_beating(self) -> None:
        while True:
            if not self._writer.transport.get_write_buffer_size():
                self._write(frame(link.BEAT))
            await asyncio.sleep(self._broker.stuck / BEATS or math.inf)

    async def _report_voters(self) -> None:
        """The worker and its pool may make their first call, or need a new keeper, after all nodes were replaced."""
        servers, reported = self._broker.settings.servers, _roster.Roster()
        while True:
            await asyncio.sleep(VOTERS_SECONDS)
            if (roster := _roster.shared(servers)) != reported:
                self._write(frame(link.VOTERS, servers, roster))
                reported = roster

    async def _consume(self, queue: str, unprefixed: str = "") -> None:
        watcher = self._start(leftovers.watch(self._client, queue, unprefixed)) if unprefixed else None
        try:
            await self._keep_fetching(queue)
        finally:
            if watcher:
                watcher.cancel()
                await asyncio.wait([watcher])

    async def _keep_fetching(self, queue: str) -> None:
        """Waiting at an empty queue takes neither a turn nor room, so any number of queues can share a limit of one."""
        while True:
            if (pause := self._window.paused_until.get(queue, -math.inf) - _clock.now()) > 0:
                await asyncio.sleep(pause)
            try:
                if not await self._fetch_in_turn(queue):
                    await self._fetch(queue, 1, WAIT_SECONDS)
            except Error as error:
                log.error("no tasks from queue %s: %s", queue, self._broker.explain(error))
                await asyncio.sleep(REFUSED_SECONDS)

    async def _fetch_in_turn(self, queue: str) -> int:
        """A queue keeps its turn while it waits for a free slot. Otherwise, the others would never leave it one."""
        self._in_line += 1
        try:
            async with self._turn:
                room = await self._window.room(queue)
                share = int(room / self._in_line + random.random())  # fixed rounding can favour one queue for ever
                return await self._fetch(queue, max(share, 1), 0.0)
        finally:
            self._in_line -= 1

    def _request(self, queue: str, count: int, **more: Any) -> queue_pb2.DequeueRequest:
        return queue_pb2.DequeueRequest(queue=queue, max_tasks=count, worker_id=self._name, worker_info=self._info,
                                        lease_duration=duration(self._broker.lease), request_id=new_id(), **more)

    async def _fetch(self, queue: str, count: int, wait: float) -> int:
        """How many tasks it got. It repeats the same request, which returns the tasks of a lost answer.

        After a long wait, only an extension shows that the leases are still alive."""
        await self._leases.returned(queue)
        self._window.overtaken.discard(queue)
        request, began = self._request(queue, count, wait=duration(wait), prefetch=self._window.prefetch(count)), now()
        try:
            tasks = (await insist(lambda: self._dequeue(request), f"no tasks from queue {queue}")).tasks
        except asyncio.CancelledError:
            await self._take_and_return(request)  # it may have leased tasks, and repeating it shows which
            raise
        leases = [self._leases.hold(Lease.of(task, self._broker, began)) for task in tasks]
        try:
            await self._leases.extend_all(each for each in leases if each.ends_at < now() + each.seconds / 3)
            await self._check(leases)
        except asyncio.CancelledError:
            self._window.give_back(leases)
            raise
        # A node ends the wait early if a last attempt is next, and would be prefetched.
        needs_slot = tasks[-1].last_attempt if tasks else request.prefetch > 0 and now() < began + wait / 2
        self._window.add(queue, [(lease, task.payload) for lease, task in zip(leases, tasks)], needs_slot=needs_slot)
        return len(tasks)

    async def _check(self, leases: List[Lease]) -> None:
        """Which are revoked. If the cluster does not say that in time, the worker's gate asks again."""
        if standings := [lease.standing for lease in leases if lease.standing]:
            steps = self._client._calls.call(question(self._broker, standings), timeout=CHECK_SECONDS)
            with contextlib.suppress(Error):
                note_answer(standings, now(), await self._client._carry_out(steps))

    async def _dequeue(self, request: queue_pb2.DequeueRequest) -> Any:
        steps = self._client._calls.timed_call(request, is_held=lambda: self._leases.is_late(request.queue))
        response, _ = await self._client._carry_out(steps)
        return response

    async def _take_and_return(self, request: queue_pb2.DequeueRequest) -> bool:
        request.ClearField("wait")
        with contextlib.suppress(Error):
            tasks = (await self._dequeue(request)).tasks
            self._window.give_back(self._leases.hold(Lease.of(task, self._broker, now())) for task in tasks)
            return bool(tasks)
        return False

    def _write(self, data: bytes) -> None:
        if not self._writer.is_closing():
            self._writer.write(data)


class _LogToWorker(logging.Handler):
    def __init__(self, writer: asyncio.StreamWriter) -> None:
        super().__init__()
        self._writer = writer

    def emit(self, record: logging.LogRecord) -> None:
        if not self._writer.is_closing() and self._writer.transport.get_write_buffer_size() < UNREAD_BYTES_MOST:
            self._writer.write(frame(link.LOG, record.levelno, self.format(record)))


def _exit_if_failed(job: "asyncio.Task[None]") -> None:
    """A keeper that half works would hold tasks for ever. When it ends, Celery starts another one."""
    if not job.cancelled() and job.exception():
        log.critical("the keeper has failed", exc_info=job.exception())
        os._exit(1)


async def _serve() -> None:
    reader, writer = await asyncio.open_unix_connection(sock=socket.socket(fileno=0))
    logging.getLogger("fila").addHandler(_LogToWorker(writer))
    with contextlib.suppress(EOFError):
        broker, files, name = await await_frame(reader)
        _settings.files.update(files)
        await Keeper(broker, name, writer).run(reader)
    os._exit(0)


def serve() -> None:
    """The process's main function: the keeper on the main thread, and each job for broadcasts on another."""
    spawn.take_jobs(broadcast_jobs.start)
    asyncio.run(_serve())

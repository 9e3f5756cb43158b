"""The blocking client. fila.aio has the same for asyncio."""

from __future__ import annotations

import asyncio
import copy
import time
from datetime import datetime
from typing import Any, Callable, Iterable, Iterator, List, Mapping, Optional, Sequence, Tuple, TypeVar, Union
from zoneinfo import ZoneInfo

from fila import _settings, aio
from fila._base._steps import Answer, Pause, SharedTry, Steps
from fila._calls import _calls, _enqueue_hooks, _queue_calls, _set_calls, _status_call
from fila._net import _sharing
from fila._net._member_refresher import MemberRefresher
from fila._net._process import ProcessWire
from fila._work._watchdog import STUCK_SECONDS
from fila.errors import Failure
from fila.hooks import Hook
from fila.queues import Queue, QueueSettings, Rate
from fila.schedules import Schedule
from fila.sets import AnySet, OutboxSet, SetMember, TaskSet
from fila.status import TaskStatus
from fila.tasks import Label, NewTask, Receipt, Result, Seconds

T = TypeVar("T")


class Client:
    """Adds tasks, waits for their results, and runs workers. Threads can share it.

    It connects at the first call. Each call is repeated until its outcome is known, for up to `timeout` seconds, and takes
    effect once.
    """

    def __init__(self, servers: _settings.Servers = None, *, timeout: float = 30.0, tls_ca: _settings.File = None,
                 tls_cert: _settings.File = None, tls_key: _settings.File = None, token_file: _settings.File = None,
                 hooks: Sequence[Hook] = ()) -> None:
        """List all nodes as servers, in case one is down. What is not given comes from FILA_SERVERS (otherwise, the nodes
        of ./run-local.sh), FILA_CLIENT_TLS_CA, FILA_CLIENT_TLS_CERT, FILA_CLIENT_TLS_KEY and FILA_CLIENT_TOKEN_FILE.
        Hooks run around its enqueues and the handlers of its workers."""
        self._begin(_settings.Settings.of(servers, timeout, tls_ca, tls_cert, tls_key, token_file),
                    _enqueue_hooks.checked(hooks))

    def _begin(self, settings: _settings.Settings, hooks: Sequence[Hook]) -> None:
        self._settings = settings
        self._calls = _calls.Calls(settings.servers, settings.timeout, settings.may_call, hooks)
        self._wire = ProcessWire(settings)
        self._member_refresher = MemberRefresher(self._calls._route, self._wire)
        self._workers: List[aio.Client] = []

    def enqueue(self, queue: str, payload: object, *, id: Label = "", headers: Optional[Mapping[str, str]] = None,
                delay: Seconds = 0.0, at: Optional[datetime] = None, priority: int = 0, ttl: Optional[Seconds] = None,
                group: Label = "", time_limit: Optional[Seconds] = None, set: str = "",
                replace_key: Label = "", max_delay: Optional[Seconds] = None) -> Receipt:
        """Adds a task, and returns when a majority of the nodes has it on disk. The payload is bytes, str, or anything JSON.
        NewTask explains the options."""
        task = NewTask(payload, id, headers or {}, delay, at, priority, ttl, group, time_limit, set,
                       replace_key=replace_key, max_delay=max_delay)
        return self._carry_out(self._calls.enqueue(queue, task))

    def enqueue_many(self, queue: str, tasks: Iterable[object], *, set: str = "") -> List[Receipt]:
        """Adds any number of payloads or NewTasks, up to 1,000 per call. If some are refused, it adds the others, and raises
        BatchFailed. Every error has `receipts`, which says what was added. To repeat it safely, give the tasks ids.
        Tasks that name no set of their own join `set`."""
        return self._carry_out(self._calls.enqueue_many(queue, tasks, set))

    def enqueue_across(self, tasks: Iterable[Tuple[str, object]], *, atomic: bool = False, set: str = "") -> List[Receipt]:
        """As enqueue_many, for pairs of a queue and a payload or NewTask. A full or forbidden queue holds up no other
        queue's tasks, but the call waits for room in a full one, for up to the client's timeout.

        With atomic=True, it adds all tasks or none, up to 1,000 and 4 MiB, and raises the error of one that is
        refused."""
        return self._carry_out(self._calls.enqueue_across(tasks, atomic, set))

    def wait(self, receipt: Union[Receipt, str], timeout: Optional[Seconds] = float("inf")) -> Result:
        """Waits until a task has ended, and returns what its handler returned. Raises TaskFailed if it has failed for good or
        was replaced, and NotDone after `timeout` seconds. In another process, use Receipt(queue, task_id). It also
        takes an id that fila.outbox.enqueue has returned in the last 10 minutes."""
        return self._carry_out(self._calls.wait(receipt, timeout))

    def status(self, queue: Union[str, Receipt], task_id: Optional[Label] = None) -> TaskStatus:
        """Returns a task's state and result without waiting. It takes a queue and an id, or only a Receipt, and needs the
        permission `status`. A finished task is found for 10 minutes, or for as long as its queue keeps it. Raises NotFound
        after that."""
        return self._carry_out(self._calls.status(queue, task_id))

    def open_set(self, name: str, queue: str, payload: object = None, *, abandon_after: Optional[Seconds] = None,
                 parent: str = "", require_success: bool = False, count_redriven: bool = False) -> TaskSet:
        """Opens a set, which tasks join with set=name. When it is closed and its last member has ended, the payload or
        NewTask is added to the queue, exactly once. Opening the same set again has no effect. If it is never closed, it
        is forgotten when nothing has happened to it for `abandon_after`, 7 days by default.

        With `parent`, that task is a pending member of another set from now on. With require_success, it is added only
        once all members are done. count_redriven has no effect: a set always waits for a redriven member."""
        return self._carry_out(
            self._calls.sets.open(name, queue, payload, abandon_after, parent, require_success, count_redriven))

    def close_set(self, name: AnySet, *, accept_failures: bool = False, force: bool = False) -> TaskSet:
        """Lets the set finish once no member is pending. Until then it takes new members, so a member can add more.
        accept_failures drops its require_success. A set that an outbox has opened is refused without `force`."""
        return self._carry_out(self._calls.sets.close(name, accept_failures, force))

    def get_set(self, name: Union[AnySet, OutboxSet]) -> TaskSet:
        """Returns a set with its counts, or raises NotFound. It lasts until 10 minutes after its follow-up ends."""
        return self._carry_out(self._calls.sets.get(name))

    def list_sets(self) -> List[TaskSet]:
        """All sets that the caller may see, by name."""
        return self._carry_out(self._calls.sets.list())

    def delete_set(self, name: AnySet) -> None:
        """Forgets a set and its results, without adding its follow-up task. Its members stay in their queues."""
        self._carry_out(self._calls.sets.delete(name))

    def wait_set(self, name: Union[AnySet, OutboxSet], timeout: Optional[Seconds] = float("inf")) -> TaskSet:
        """Waits until the set has finished, even if members have failed. If it requires success, it raises SetFailed
        instead. Raises NotDone after `timeout` seconds."""
        return self._carry_out(self._calls.sets.wait(name, timeout))

    def set_members(self, name: Union[AnySet, OutboxSet], *, state: str = "") -> Iterator[SetMember]:
        """The set's members with their results, which it reads page by page. In a follow-up, pass task.finished_set.
        `state` chooses those that are "pending", "done", "dead" or "cancelled"; "failed" means the last two."""
        request = _set_calls.members_request(name, state)
        while True:
            yield from self._carry_out(self._calls.sets.next_members(request))
            if not request.page_token:
                return

    def cancel_set_members(self, name: AnySet) -> int:
        """Cancels the pending members, also of inner sets, and returns how many. A task that another set or caller has
        added too goes on, but this set no longer waits for it. It needs `admin`."""
        return self._carry_out(self._calls.sets.cancel_members(name))

    def redrive_set_members(self, name: AnySet) -> int:
        """Redrives the dead members, also of inner sets, and returns how many. It needs `admin`."""
        return self._carry_out(self._calls.sets.redrive_members(name))

    def cancel(self, queue: Union[str, Receipt], task_id: Optional[Label] = None) -> bool:
        """Cancels a task, so that it is never delivered again. A handler that has it sees task.lease_lost. It takes a
        queue and an id, or only a Receipt, and needs the permission `admin`. Returns True if the task is cancelled,
        also by an earlier call, and False if it was done first. Raises NotFound as status() does."""
        return self._carry_out(_status_call.cancel(self._calls.call, queue, task_id))

    def get_queue(self, queue: str) -> Queue:
        """Returns a queue with its counts and settings, or raises NotFound. It needs `monitor` or `admin`."""
        return self._carry_out(_queue_calls.get_queue(self._calls.call, queue))

    def configure_queue(self, queue: str, **settings: Union[Seconds, Rate, None]) -> QueueSettings:
        """Changes these settings, leaves the others, and returns all. It creates the queue if necessary, and needs
        `admin`. The names are those of QueueSettings. A time can be a timedelta, a rate can be a number, and None
        restores a default.

            client.configure_queue("mail", max_attempts=5, rate=100, keep_done=timedelta(days=7))
        """
        return self._carry_out(_queue_calls.configure_queue(self._calls.call, queue, settings))

    def set_schedule(self, name: str, queue: str, payload: object = None, *, cron: str = "",
                     every: Optional[Seconds] = None, time_zone: Union[str, ZoneInfo] = "", missed: str = "latest",
                     overlap: str = "allow") -> Optional[datetime]:
        """Lets the cluster add a payload or NewTask at regular times: by a `cron` expression, in UTC or `time_zone`, or
        `every` so many seconds. Schedule explains the options. It replaces a schedule with this name, so a program can
        call it at each start. Returns the next tick, or None if the schedule is paused. Schedules need `admin`."""
        return self._carry_out(
            self._calls.schedules.set(name, queue, payload, cron, every, time_zone, missed, overlap))

    def list_schedules(self) -> List[Schedule]:
        """All schedules that the caller may see, by name."""
        return self._carry_out(self._calls.schedules.list())

    def pause_schedule(self, name: str) -> None:
        """Stops a schedule. Ticks during the pause are skipped for good."""
        self._carry_out(self._calls.schedules.pause(name))

    def resume_schedule(self, name: str) -> None:
        """Ends a pause."""
        self._carry_out(self._calls.schedules.resume(name))

    def run_schedule(self, name: str) -> str:
        """Adds the task of a schedule now, in addition to its ticks, and returns the id of that task."""
        return self._carry_out(self._calls.schedules.run(name))

    def delete_schedule(self, name: str) -> None:
        """Deletes a schedule, or raises NotFound. The tasks that it has added stay."""
        self._carry_out(self._calls.schedules.delete(name))

    def call(self, request: Any) -> Any:
        """Makes any call of the API that has one request and one response, such as
        call(fila.v1.admin_pb2.PauseQueueRequest(queue="mail")). A request's `wait` is added to the client's timeout."""
        return self._carry_out(self._calls.call(request))

    def run(self, *workers: Callable[..., object], grace: Optional[Seconds] = None,
            stuck: Optional[Seconds] = STUCK_SECONDS) -> None:
        """Runs workers until SIGTERM, Ctrl-C or stop(). Then handlers that have begun finish, and all other tasks go back to
        their queues. After `grace` seconds or a second signal, it returns unfinished tasks too, and leaves their handlers
        behind. Raises an Error if the cluster refuses the worker, and Unavailable if it stops without delivering its acks.

        A worker that can't work ends the process. It raises WorkerStuck when hung handlers hold all its places. If a handler
        still blocks the event loop or holds the GIL `stuck` seconds after its lease has ended, the process exits at once.
        With stuck=None, the worker waits for such handlers instead."""
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            pass
        else:
            raise RuntimeError("an event loop is running, so use `await fila.aio.Client().run(...)`")
        asyncio.run(self._run(workers, grace, stuck))

    async def _run(self, workers: Tuple[Callable[..., object], ...], grace: Optional[Seconds],
                   stuck: Optional[Seconds]) -> None:
        async with aio.Client._of(self._settings, self._calls.hooks) as client:
            self._workers.append(client)
            try:
                await client.run(*workers, grace=grace, stuck=stuck)
            finally:
                self._workers.remove(client)

    def stop(self) -> None:
        """Ends run(), as SIGTERM does. Any thread can call it, and handlers too."""
        for client in list(self._workers):
            client.stop()

    def close(self) -> None:
        """Closes the connections. The next call opens new ones."""
        self._member_refresher.stop()
        self._wire.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __getstate__(self) -> Tuple[_settings.Settings, Sequence[Hook]]:
        return self._settings, self._calls.hooks

    def __setstate__(self, state: Tuple[_settings.Settings, Sequence[Hook]]) -> None:
        self._begin(*state)

    def _carry_out(self, steps: Steps[T]) -> T:
        self._member_refresher.start()
        try:
            step = next(steps)
            while True:
                try:
                    outcome = self._perform(step)
                except Failure as failure:
                    step = steps.throw(failure)
                else:
                    step = steps.send(outcome)
        except StopIteration as end:
            result: T = end.value
            return result
        finally:
            steps.close()

    def _perform(self, step: Any) -> Optional[Answer]:
        if isinstance(step, Pause):
            time.sleep(step.seconds)
            return None
        outcome = _sharing.call(self._wire, step) if isinstance(step, SharedTry) else self._wire.call(step)
        if isinstance(outcome, Exception):
            raise copy.copy(outcome)
        return outcome

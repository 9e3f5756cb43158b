"""The client for asyncio. It has the same functions as fila.Client, and runs the same workers."""

from __future__ import annotations

import copy
from datetime import datetime
from typing import Any, AsyncIterator, Callable, Iterable, List, Mapping, Optional, Sequence, Set, Tuple, TypeVar, Union
from zoneinfo import ZoneInfo

from fila import _settings
from fila._base import _clock
from fila._base._steps import Answer, Outcome, Pause, SharedTry, Steps
from fila._base._thread_waits import await_report
from fila._calls import _calls, _enqueue_hooks, _queue_calls, _set_calls, _status_call
from fila._net import _sharing
from fila._work import _run
from fila._work._watchdog import STUCK_SECONDS
from fila.errors import Failure
from fila.hooks import Hook
from fila.queues import Queue, QueueSettings, Rate
from fila.schedules import Schedule
from fila.sets import AnySet, OutboxSet, SetMember, TaskSet
from fila.status import TaskStatus
from fila.tasks import Label, NewTask, Receipt, Result, Seconds

# Last, so that their hooks run first before a fork: one can wait, and those of _work block signals and hold a lock.
from fila._net._member_refresher import MemberRefresher
from fila._net._process import ProcessWire

T = TypeVar("T")


class Client:
    """As fila.Client, for any number of event loops. Use it as `async with fila.aio.Client() as client`."""

    def __init__(self, servers: _settings.Servers = None, *, timeout: float = 30.0, tls_ca: _settings.File = None,
                 tls_cert: _settings.File = None, tls_key: _settings.File = None, token_file: _settings.File = None,
                 hooks: Sequence[Hook] = ()) -> None:
        self._begin(_settings.Settings.of(servers, timeout, tls_ca, tls_cert, tls_key, token_file),
                    _enqueue_hooks.checked(hooks))

    @classmethod
    def _of(cls, settings: _settings.Settings, hooks: Sequence[Hook] = ()) -> Client:
        client = cls.__new__(cls)
        client._begin(settings, hooks)
        return client

    def _begin(self, settings: _settings.Settings, hooks: Sequence[Hook]) -> None:
        self._settings = settings
        self._calls = _calls.Calls(settings.servers, settings.timeout, settings.may_call, hooks)
        self._wire = ProcessWire(settings)
        self._member_refresher = MemberRefresher(self._calls._route, self._wire)
        self._runs: Set[_run.Run] = set()

    async def enqueue(self, queue: str, payload: object, *, id: Label = "", headers: Optional[Mapping[str, str]] = None,
                      delay: Seconds = 0.0, at: Optional[datetime] = None, priority: int = 0, ttl: Optional[Seconds] = None,
                      group: Label = "", time_limit: Optional[Seconds] = None, set: str = "",
                      replace_key: Label = "", max_delay: Optional[Seconds] = None) -> Receipt:
        """As fila.Client.enqueue."""
        task = NewTask(payload, id, headers or {}, delay, at, priority, ttl, group, time_limit, set,
                       replace_key=replace_key, max_delay=max_delay)
        return await self._carry_out(self._calls.enqueue(queue, task))

    async def enqueue_many(self, queue: str, tasks: Iterable[object], *, set: str = "") -> List[Receipt]:
        """As fila.Client.enqueue_many."""
        return await self._carry_out(self._calls.enqueue_many(queue, tasks, set))

    async def enqueue_across(self, tasks: Iterable[Tuple[str, object]], *, atomic: bool = False,
                             set: str = "") -> List[Receipt]:
        """As fila.Client.enqueue_across."""
        return await self._carry_out(self._calls.enqueue_across(tasks, atomic, set))

    async def wait(self, receipt: Union[Receipt, str], timeout: Optional[Seconds] = float("inf")) -> Result:
        """As fila.Client.wait."""
        return await self._carry_out(self._calls.wait(receipt, timeout))

    async def status(self, queue: Union[str, Receipt], task_id: Optional[Label] = None) -> TaskStatus:
        """As fila.Client.status."""
        return await self._carry_out(self._calls.status(queue, task_id))

    async def open_set(self, name: str, queue: str, payload: object = None, *, abandon_after: Optional[Seconds] = None,
                       parent: str = "", require_success: bool = False, count_redriven: bool = False) -> TaskSet:
        """As fila.Client.open_set."""
        return await self._carry_out(
            self._calls.sets.open(name, queue, payload, abandon_after, parent, require_success, count_redriven))

    async def close_set(self, name: AnySet, *, accept_failures: bool = False, force: bool = False) -> TaskSet:
        """As fila.Client.close_set."""
        return await self._carry_out(self._calls.sets.close(name, accept_failures, force))

    async def get_set(self, name: Union[AnySet, OutboxSet]) -> TaskSet:
        """As fila.Client.get_set."""
        return await self._carry_out(self._calls.sets.get(name))

    async def list_sets(self) -> List[TaskSet]:
        """As fila.Client.list_sets."""
        return await self._carry_out(self._calls.sets.list())

    async def delete_set(self, name: AnySet) -> None:
        """As fila.Client.delete_set."""
        await self._carry_out(self._calls.sets.delete(name))

    async def wait_set(self, name: Union[AnySet, OutboxSet], timeout: Optional[Seconds] = float("inf")) -> TaskSet:
        """As fila.Client.wait_set."""
        return await self._carry_out(self._calls.sets.wait(name, timeout))

    async def set_members(self, name: Union[AnySet, OutboxSet], *, state: str = "") -> AsyncIterator[SetMember]:
        """As fila.Client.set_members, for `async for`."""
        request = _set_calls.members_request(name, state)
        while True:
            for member in await self._carry_out(self._calls.sets.next_members(request)):
                yield member
            if not request.page_token:
                return

    async def cancel_set_members(self, name: AnySet) -> int:
        """As fila.Client.cancel_set_members."""
        return await self._carry_out(self._calls.sets.cancel_members(name))

    async def redrive_set_members(self, name: AnySet) -> int:
        """As fila.Client.redrive_set_members."""
        return await self._carry_out(self._calls.sets.redrive_members(name))

    async def cancel(self, queue: Union[str, Receipt], task_id: Optional[Label] = None) -> bool:
        """As fila.Client.cancel."""
        return await self._carry_out(_status_call.cancel(self._calls.call, queue, task_id))

    async def get_queue(self, queue: str) -> Queue:
        """As fila.Client.get_queue."""
        return await self._carry_out(_queue_calls.get_queue(self._calls.call, queue))

    async def configure_queue(self, queue: str, **settings: Union[Seconds, Rate, None]) -> QueueSettings:
        """As fila.Client.configure_queue."""
        return await self._carry_out(_queue_calls.configure_queue(self._calls.call, queue, settings))

    async def set_schedule(self, name: str, queue: str, payload: object = None, *, cron: str = "",
                           every: Optional[Seconds] = None, time_zone: Union[str, ZoneInfo] = "", missed: str = "latest",
                           overlap: str = "allow") -> Optional[datetime]:
        """As fila.Client.set_schedule."""
        return await self._carry_out(
            self._calls.schedules.set(name, queue, payload, cron, every, time_zone, missed, overlap))

    async def list_schedules(self) -> List[Schedule]:
        """As fila.Client.list_schedules."""
        return await self._carry_out(self._calls.schedules.list())

    async def pause_schedule(self, name: str) -> None:
        """As fila.Client.pause_schedule."""
        await self._carry_out(self._calls.schedules.pause(name))

    async def resume_schedule(self, name: str) -> None:
        """As fila.Client.resume_schedule."""
        await self._carry_out(self._calls.schedules.resume(name))

    async def run_schedule(self, name: str) -> str:
        """As fila.Client.run_schedule."""
        return await self._carry_out(self._calls.schedules.run(name))

    async def delete_schedule(self, name: str) -> None:
        """As fila.Client.delete_schedule."""
        await self._carry_out(self._calls.schedules.delete(name))

    async def call(self, request: Any) -> Any:
        """As fila.Client.call."""
        return await self._carry_out(self._calls.call(request))

    async def run(self, *workers: Callable[..., object], grace: Optional[Seconds] = None, signals: bool = True,
                  stuck: Optional[Seconds] = STUCK_SECONDS) -> None:
        """As fila.Client.run. Cancelling it is like a signal: it ends when the handlers have finished. With signals=False, it
        leaves the signals to the program."""
        run = _run.Run(self._carry_out, self._calls, workers, grace, signals, stuck)
        self._runs.add(run)
        try:
            await run.until_stopped()
        finally:
            self._runs.remove(run)

    def stop(self) -> None:
        """Ends run(), as SIGTERM does. Any thread can call it, and handlers too."""
        for run in list(self._runs):
            run.stop()

    async def close(self) -> None:
        """Closes the connections."""
        self._member_refresher.stop()
        self._wire.close()

    async def __aenter__(self) -> Client:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def __getstate__(self) -> Tuple[_settings.Settings, Sequence[Hook]]:
        return self._settings, self._calls.hooks

    def __setstate__(self, state: Tuple[_settings.Settings, Sequence[Hook]]) -> None:
        self._begin(*state)

    async def _carry_out(self, steps: Steps[T]) -> T:
        self._member_refresher.start()
        try:
            step = next(steps)
            while True:
                try:
                    outcome = await self._perform(step)
                except Failure as failure:
                    step = steps.throw(failure)
                else:
                    step = steps.send(outcome)
        except StopIteration as end:
            result: T = end.value
            return result
        finally:
            steps.close()

    async def _perform(self, step: Any) -> Optional[Answer]:
        if isinstance(step, Pause):
            await _clock.sleep(step.seconds)
            return None
        outcome: Outcome = await (_sharing.call_on_loop(self._wire, step) if isinstance(step, SharedTry)
                                  else await_report(lambda report: self._wire.start(step, report)))
        if isinstance(outcome, Exception):
            raise copy.copy(outcome)
        return outcome

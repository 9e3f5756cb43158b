"""Runs workers on an event loop: takes tasks, keeps their leases, calls the handlers, and settles each task.

Every task that reaches this process is settled: done, returned to be tried again, or given back because it has not begun.
A task stays leased only if no node answers before a stopping worker gives up; others get it when the lease ends.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import math
import os
import signal
import threading
from typing import Any, Awaitable, Callable, Dict, Iterable, List, Optional, Sequence, Set, Tuple

from fila._base import _arguments, _clock
from fila._base._ids import new_id
from fila._calls import _calls
from fila._calls._wait_limit import WAIT_SECONDS
from fila._work import _checkpoints, _databases, _handler_hooks, _policy, _signals
from fila._work._group_speeds import SLOW_SECONDS
from fila._work._handlers import UNBEGUN, Attempt, Handlers, Starts, forget_traceback, keeps_place
from fila._work._prefetch_buffer import PrefetchBuffer
from fila._work._progress import Reporter
from fila._work._settle_line import CALL_LEASES
from fila._work._settlement import (Settlement, after_failure, after_success, lease_of, lease_with_progress, returned,
                                    task_of)
from fila._work._settler import CALL_SECONDS, CarryOut, Settler, logged
from fila._work._slow_group import SlowGroup
from fila._work._stack_traces import stack_trace_of
from fila._work._tracebacks import warn_with_traceback
from fila._work._watchdog import STUCK_SECONDS, Watchdog, gil_timer
from fila._work._worker_info import worker_id, worker_info
from fila._worker import QueuesLease, Worker, worker_of
from fila.errors import Error, Unavailable, WorkerStuck
from fila.tasks import Later, Reject, Retry, Seconds, Task, duration
from fila.v1 import queue_pb2

UNSETTLED_MOST = 5000
TICK_SECONDS = _policy.SHORTEST_LEASE / 6  # between looks at the leases
TWICE_SECONDS = 0.05  # one Ctrl-C can arrive twice: from the terminal, and from a parent such as `timeout`

log = logging.getLogger("fila")
_at_work: List[Tuple[_calls.Calls, Worker]] = []  # in this process


class Run:
    """Some workers that start and stop together."""

    def __init__(self, carry_out: CarryOut, calls: _calls.Calls, workers: Sequence[object], grace: Optional[Seconds],
                 signals: bool, stuck: Optional[Seconds] = STUCK_SECONDS) -> None:
        if not workers:
            raise TypeError("run() takes functions that are decorated with @fila.worker(QUEUE)")
        self._loop = asyncio.get_running_loop()
        self._workers = [(calls, worker_of(worker)) for worker in workers]
        _refuse_rivals([worker for _, worker in self._workers])
        self._shifts = [_Shift(carry_out, *each, self._fail, self._out_of_places) for each in self._workers]
        self._grace = None if grace is None else _arguments.seconds("grace", grace)
        self._stuck = None if stuck is None else _arguments.seconds("stuck", stuck)
        if self._stuck is not None and self._stuck <= 0:
            raise _arguments.invalid("stuck", "must be more than 0, or None")
        self._watchdog = Watchdog([shift.handlers for shift in self._shifts],
                                  lambda: max(shift.lease for shift in self._shifts), self._stuck, self._fail)
        self._error: Optional[BaseException] = None
        self._signals = signals and threading.current_thread() is threading.main_thread()
        self._stopping = False
        self._hurrying = False
        self._signalled_at = 0.0
        self._signal_count = 0

    async def until_stopped(self) -> None:
        """Raises the first error that ended a worker. It ends the others too."""
        self._watchdog.start()
        if self._signals:
            _signals.listen(self.on_signal)
        for each in self._workers:
            _warn_of_rivals(*each)
            _at_work.append(each)
        jobs = [asyncio.ensure_future(shift.work()) for shift in self._shifts]
        for job in jobs:
            job.add_done_callback(lambda _: self._stop())
        cancelled = False
        try:
            while not all(job.done() for job in jobs):
                try:
                    await asyncio.wait(jobs)
                except asyncio.CancelledError:
                    cancelled = True
                    self._press()
            await _clock.sleep(self._signalled_at + TWICE_SECONDS - _clock.now())
        finally:
            for each in self._workers:
                _at_work.remove(each)
            _signals.stop_listening(self.on_signal)
            self._watchdog.stop(self._error)
        if self._error:
            raise self._error
        for job in jobs:
            job.result()
        if cancelled:
            raise asyncio.CancelledError

    def stop(self) -> None:
        """Thread-safe."""
        self._loop.call_soon_threadsafe(self._stop)

    def on_signal(self, number: int) -> None:
        now = _clock.now()
        again = now - self._signalled_at < TWICE_SECONDS
        self._signalled_at = now
        if again:
            return
        self._signal_count += 1
        if self._hurrying or self._signal_count > 2:  # a handler may block the loop
            signal.signal(number, signal.SIG_DFL)
            os.kill(os.getpid(), number)
        self._loop.call_soon_threadsafe(self._press)

    def _press(self) -> None:
        """The second time is for people who can't wait. The third signal ends the process."""
        if self._stopping:
            self._hurrying = True
            self._hurry()
        else:
            log.info("stopping: waiting for handlers that have begun")
            self._stop()

    def _fail(self, error: BaseException) -> None:
        """Ends all workers, because one can't work."""
        if self._error:
            return
        self._error = error
        log.critical("the worker ends: %s", error)
        self._stop()
        if self._grace is None and self._stuck is not None and self._stuck < math.inf:
            self._loop.call_later(self._stuck, self._hurry)  # a handler without a time limit may hang too

    def _stop(self) -> None:
        if self._stopping:
            return
        self._stopping = True
        for shift in self._shifts:
            shift.stop(math.inf if self._grace is None else self._grace)
        if self._grace is not None:
            self._loop.call_later(self._grace, self._hurry)

    def _out_of_places(self, error: WorkerStuck) -> None:
        if self._stuck is not None:
            self._fail(error)

    def _hurry(self) -> None:
        for shift in self._shifts:
            shift.hurry()


def _code_of(handler: Callable[..., object]) -> object:
    """Closures, partials and methods of one function usually do the same work, unless they wrap different functions."""
    function = inspect.unwrap(getattr(handler, "func", handler))
    codes = [getattr(function, "__code__", type(function))]
    for cell in getattr(function, "__closure__", None) or ():
        with contextlib.suppress(ValueError, AttributeError):  # it is empty, or holds no function
            codes.append(cell.cell_contents.__code__)
    return codes


def _rivalry(one: Worker, other: Worker) -> str:
    names = " and ".join(getattr(it.handler, "__qualname__", type(it.handler).__name__) for it in (one, other))
    queue = one.queue or "default"
    return f"queue {queue} has two handlers, {names}, and either can get any task; give each its own queue"


def _refuse_rivals(workers: Sequence[Worker]) -> None:
    """Either handler could get any task of the queue, and ack it."""
    first: Dict[str, Worker] = {}
    for worker in workers:
        other = first.setdefault(worker.queue or "default", worker)
        if _code_of(other.handler) != _code_of(worker.handler):
            raise ValueError(_rivalry(other, worker))


def _warn_of_rivals(calls: _calls.Calls, worker: Worker) -> None:
    """For handlers with the same code, and for those of other runs, which may be about to stop."""
    for other_calls, other in list(_at_work):
        same_queue = (other.queue or "default") == (worker.queue or "default") and other_calls.servers == calls.servers
        if same_queue and other.handler != worker.handler:
            return log.warning("%s", _rivalry(other, worker))


def _counts_late(task: Task, value: object) -> bool:
    """Whether to ack a task whose handler has returned after its lease. The cluster accepts that until the next lease.
    But a handler that knew of the loss may have returned early."""
    return not task._warned and not task.timed_out and value is not UNBEGUN and not inspect.isawaitable(value)


class _Shift:
    """One worker at work. It calls `fail` if a part of it has broken, and `on_stuck` if no place is left."""

    def __init__(self, carry_out: CarryOut, calls: _calls.Calls, worker: Worker, fail: Callable[[BaseException], None],
                 on_stuck: Callable[[WorkerStuck], None]) -> None:
        wrapped = _databases.cleaned(worker, lambda each: _handler_hooks.worker(calls.hooks, each))
        self.handlers = Handlers(wrapped, gil_timer.start, on_stuck, self._settle_left_behind)
        self._fail = fail
        self._carry_out = carry_out
        self._calls = calls
        self._worker = worker
        self._info = worker_info("fila-python")
        self._name = worker_id()
        self._prefetch_buffer = PrefetchBuffer(worker)
        self._slow_group = SlowGroup(worker.concurrency)
        self._own_lease = None if isinstance(worker.lease, QueuesLease) else worker.lease
        self.lease = worker.lease  # its own, or that of the last delivery
        self._returning = 0  # calls that return tasks, which later tasks must not overtake
        self._take_outdated = False  # the last dequeue began before late tasks went back
        self._changed = asyncio.Event()
        self._stopping = False
        self._hurried = False
        self._has_ended = False  # so it settles nothing more
        self._awake_at = 0.0  # the tick before the last, because the last one may have ended a blockage
        self._grace_ends = math.inf
        self._held: Dict[Task, float] = {}  # with when to extend their leases
        self._settler = Settler(carry_out, calls, worker.queue, self._held, self._verdicts_can_wait, self._changed.set)
        self._running: Dict[Task, Attempt] = {}
        self._checkpoints = _checkpoints.Checkpoints(self._extend_with_checkpoint, self._interrupt)
        self._holding_groups: Set[Task] = set()  # no task is taken or begun until their snoozes are answered
        self._jobs: Set["asyncio.Future[None]"] = set()  # one per task, until it is settled

    async def work(self) -> None:
        """Until stop(), or an error that retrying can't fix."""
        keeper = asyncio.ensure_future(self._keep_leases())
        reporter = asyncio.ensure_future(Reporter(self._held, lambda tasks: self._extend(tasks, lease_with_progress)).run())
        keeper.add_done_callback(self._check)
        reporter.add_done_callback(self._check)
        try:
            while not self._stopping:
                wanted, prefetch = self._prefetch_buffer.wanted(self._busy_slots())
                if not wanted or not self._may_take():
                    await self._change()
                    continue
                slow_group = None if prefetch else self._group_to_wait_beside()
                if slow_group is not None:  # slots that become free meanwhile are left to the next dequeue
                    await self._settler.await_quick_acks(slow_group)
                if self._may_take():
                    await self._take(wanted, prefetch)
        finally:
            self.stop(math.inf)
            self._give_back(self._prefetch_buffer.clear())
            unconfirmed = await self._end_jobs()
            keeper.cancel()
            reporter.cancel()
            await self.handlers.end()
        if unconfirmed:
            raise Unavailable(f"the worker of queue {self._worker.queue} stopped before all its acks were confirmed; "
                              f"tasks that may run again: {unconfirmed}",
                              code="UNAVAILABLE", maybe_done=True)

    async def _end_jobs(self) -> int:
        """Waits for the handlers, and then for a limited time until their tasks are settled. A verdict can outlast its
        lease, which a restarted cluster keeps for a while. Returns how many acks it has waited for in vain."""
        while self._running and self._jobs:
            await self._change()
        began, verdicts = _clock.now(), self._settler.unconfirmed
        useful_until = began + _policy.TIDY_UP_SECONDS
        while self._jobs and _clock.now() < began + _policy.stop_patience(self._grace_ends - began):
            if verdicts:
                useful_until = _clock.now() + _policy.TIDY_UP_SECONDS
            elif _clock.now() >= useful_until and not self.handlers.reporting:
                break
            await asyncio.wait(self._jobs, timeout=TICK_SECONDS)
        self._has_ended = True
        self._settler.close()
        if self._jobs:
            log.warning("no node has answered, so tasks of queue %s may stay leased" if verdicts or self._returning
                        else "the worker of queue %s ends while it still reports on finished tasks", self._worker.queue)
            for job in self._jobs:
                job.cancel()
            await asyncio.wait(self._jobs)
        return sum(verdicts.values())

    def stop(self, grace: float) -> None:
        self._stopping = self._settler.stopping = True
        self._grace_ends = min(self._grace_ends, _clock.now() + grace)
        for task in self._running:
            task.stopping = True
        self.handlers.stop()
        self._changed.set()

    def hurry(self) -> None:
        """Returns the tasks of running handlers. Threads can't be stopped, so theirs go on in vain."""
        if self._running and not self._hurried:
            log.warning("the worker of queue %s waits no longer for %d running %s back to the queue",
                        self._worker.queue or "default", len(self._running),
                        "task, which goes" if len(self._running) == 1 else "tasks, which go")
        self._hurried = True
        self.stop(0.0)
        for attempt in self._running.values():
            self.handlers.cancel(attempt)

    def _verdicts_can_wait(self) -> bool:
        """Not if that could leave a slot idle. A queue with a limit may deliver nothing until it has them."""
        return bool(self._prefetch_buffer) and not self.handlers.epilogues and not self._holding_groups

    def _group_to_wait_beside(self) -> Optional[str]:
        slow_group = self._slow_group.at(_clock.now())
        return self._prefetch_buffer.groups.with_backlog() if slow_group is None else slow_group

    def _may_take(self) -> bool:
        has_room = len(self._jobs) < UNSETTLED_MOST and self._settler.keeps_up
        return has_room and not self._stopping and not self._holding_groups and not self._returning

    def _busy_slots(self) -> int:
        return len(self._running) + len(self.handlers.epilogues)

    async def _change(self) -> None:
        self._changed.clear()
        await self._changed.wait()

    async def _take(self, wanted: int, prefetch: int) -> None:
        """Leases tasks, and begins them."""
        self._take_outdated, asked_at = False, _clock.now()
        request = queue_pb2.DequeueRequest(
            queue=self._worker.queue, max_tasks=wanted, prefetch=prefetch, wait=duration(WAIT_SECONDS),
            lease_duration=duration(self._own_lease or 0), worker_id=self._name, worker_info=self._info, request_id=new_id())
        call = asyncio.ensure_future(self._carry_out(self._calls.timed_call(request, is_held=self._settler.is_late)))
        call.add_done_callback(lambda _: self._changed.set())
        while not call.done() and not self._stopping:
            await self._change()
        if not call.done():
            call.cancel()
        try:
            response, since = await call
        except asyncio.CancelledError:
            return self._start_return(self._give_back_unseen(request))
        except Error as error:
            if not error.temporary:
                raise
            log.warning("no tasks from queue %s: %s", self._worker.queue, error)
            return self._start_return(self._give_back_unseen(request))
        tasks = self._hold(response.tasks, since)
        # Behind a blocked event loop, the answer may have waited until its leases were over.
        lasts = min([self.lease, *(task.time_limit for task in tasks if task.time_limit)])
        if _clock.now() > min(since + self.lease / 3, max(asked_at, self._awake_at) + lasts):
            await self._extend(tasks)
        now = _clock.now()
        self._return_late_tasks(now)
        if self._take_outdated:
            return self._give_back(tasks)
        patience = min(map(_policy.patience, response.tasks), default=math.inf)
        deadline = self._prefetch_buffer.add(tasks, wanted, patience, now, prefetch)
        self._begin(now)
        if self._prefetch_buffer:
            asyncio.get_running_loop().call_later(deadline - now, self._return_late_tasks, deadline)

    def _return_late_tasks(self, now: float) -> None:
        if now >= self._prefetch_buffer.deadline:
            self._take_outdated = True
            self._give_back(self._prefetch_buffer.clear())

    def _start_job(self, work: Awaitable[None]) -> None:
        job = asyncio.ensure_future(work)
        self._jobs.add(job)
        job.add_done_callback(self._end_job)

    def _end_job(self, job: "asyncio.Future[None]") -> None:
        self._jobs.discard(job)
        self._check(job)
        self._changed.set()

    def _check(self, job: "asyncio.Future[Any]") -> None:
        """Without this, a worker could go on with nobody to extend its leases or settle its tasks."""
        error = None if job.cancelled() else job.exception()
        if error:
            self._fail(error)

    def _hold(self, leased: Sequence[queue_pb2.LeasedTask], since: float) -> List[Task]:
        if not leased:
            return []
        self.lease, extend_after = _policy.lease_times(self._own_lease, leased[0])
        tasks = [task_of(task, since + self.lease) for task in leased]
        self._held.update(dict.fromkeys(tasks, since + extend_after))
        return tasks

    async def _give_back_unseen(self, request: queue_pb2.DequeueRequest) -> None:
        """The dequeue may have leased tasks. Repeating it shows which; if it leased none, this may lease one."""
        request.ClearField("wait")
        request.max_tasks, request.prefetch = 1, 0
        response = await self._settler.call(request)
        if response is not None:
            await self._settler.give_back([task_of(task, 0.0) for task in response.tasks])

    def _give_back(self, tasks: List[Task]) -> None:
        """Returns tasks that have not begun. The attempt does not count."""
        for task in tasks:
            self._held.pop(task, None)
        if tasks:
            self._start_return(self._settler.give_back(tasks))
        if not self._prefetch_buffer:  # its last tasks may have just begun or gone back
            self._settler.send_due()

    def _start_return(self, calls: Awaitable[None]) -> None:
        async def job() -> None:
            await calls
            self._returning -= 1

        self._returning += 1
        self._start_job(job())

    def _begin(self, now: float) -> None:
        self._return_late_tasks(now)  # its timer is late if a handler has blocked the loop
        if self._holding_groups:
            return
        starts, unbegun = Starts(self._prefetch_buffer.patience), []
        while self._prefetch_buffer and self._busy_slots() < self._worker.concurrency and not self._stopping:
            task = self._next_task(now)
            if task is None:
                break
            if _clock.now() >= min(task.leased_until, task.time_limit_at):
                unbegun.append(task)  # after an outage, the cluster may still keep its lease
                continue
            setattr(task, "_save", self._checkpoints.save)
            try:
                self._running[task] = self.handlers.begin(task, starts)
            except WorkerStuck as error:
                unbegun.append(task)
                self._fail(error)
            else:
                self._prefetch_buffer.groups.began(task.group)
                self._slow_group.began(task.group, now)
                self._start_job(self._finish(self._running[task], now))
        self._give_back(unbegun)

    def _next_task(self, now: float) -> Optional[Task]:
        buffer = self._prefetch_buffer
        deadline, task = buffer.deadline, buffer.next(now)
        if task is None and buffer.deadline < deadline:
            asyncio.get_running_loop().call_later(buffer.deadline - now, self._return_late_tasks, buffer.deadline)
        return task

    def _interrupt(self, task: Task) -> None:
        """The cluster has ended the attempt, and counted it."""
        task.leased_until = 0.0
        self._held.pop(task, None)
        attempt = self._running.get(task)  # otherwise it may have been settled meanwhile
        if attempt is None or attempt.interrupted:
            return
        if task.timed_out:
            log.warning("task %s timed out after %g s at attempt %d", task.id, task.time_limit, task.attempt)
        else:
            log.warning("the lease of task %s has ended; another worker may get it", task.id)
        self.handlers.interrupt(attempt)

    async def _finish(self, attempt: Attempt, began: float) -> None:
        """Waits for the handler, and settles its task."""
        task = attempt.task
        await attempt.ended
        if task.timed_out:
            self._interrupt(task)
        del self._running[task]
        value, error = attempt.take_outcome()
        sets_pace = self._prefetch_buffer.sets_pace(task.group)
        self._prefetch_buffer.groups.ended(task.group, None if value is UNBEGUN else attempt.seconds)
        self._slow_group.ended(task.group, 0.0 if value is UNBEGUN else attempt.seconds, _clock.now())
        if value is UNBEGUN:
            self._give_back([task])
            return self._begin(_clock.now())
        if keeps_place(task):
            self.handlers.epilogues.add(attempt)
        elif sets_pace:
            self._prefetch_buffer.handled(attempt.seconds, _clock.now() - began)
        if isinstance(error, Later) and error.whole_group and task.group:
            self._holding_groups.add(task)
        self._begin(_clock.now())
        self._changed.set()
        try:
            if error is not None and not attempt.interrupted and not self._hurried:
                await self._checkpoints.finish(task)
            if not attempt.interrupted or (error is None and _counts_late(task, value)):
                await self._settler.settle(task, self._settlement(task, value, error), attempt.seconds < SLOW_SECONDS)
            if task._epilogue:
                self._held.pop(task, None)
                if keeps_place(task) and sets_pace:  # so the wait for the node counts as work
                    self._prefetch_buffer.handled(_clock.now() - began, _clock.now() - began)
                await self.handlers.run_epilogue(attempt, error)
                self._begin(_clock.now())
        finally:
            if task in self._holding_groups:
                self._holding_groups.remove(task)
                self._give_back(self._prefetch_buffer.remove(lambda other: other.group == task.group))
                self._begin(_clock.now())
            forget_traceback(error)
            self._held.pop(task, None)

    def _settle_left_behind(self, task: Task, value: object) -> None:
        if _counts_late(task, value) and not self._has_ended:
            self._start_job(self._settler.settle(task, self._settlement(task, value, None)))

    def _settlement(self, task: Task, value: object, error: Optional[BaseException]) -> Settlement:
        if isinstance(error, asyncio.CancelledError):
            if self._hurried:
                return returned(task, "the worker was stopped")
            return returned(task, "the handler was cancelled", None, stack_trace_of(error))
        if error is None and task._warned:  # it may have left its work unfinished
            return returned(task, f"the worker {'was stopped' if self._hurried else 'could not extend the lease'}")
        if error is None:
            return logged(task, after_success(task, value))
        if isinstance(error, Reject):
            log.warning("task %s was rejected: %s", task.id, error)
        elif isinstance(error, Later):
            log.debug("task %s is snoozed: %s", task.id, error)
        elif isinstance(error, Retry):
            log.info("task %s is tried again after attempt %d: %s", task.id, task.attempt, error)
        else:
            warn_with_traceback(log, error, "task %s failed at attempt %d", task.id, task.attempt)
        return after_failure(task, error)

    async def _keep_leases(self) -> None:
        extension: "Optional[asyncio.Future[bool]]" = None
        try:
            while True:
                before = _clock.now()
                await _clock.sleep(TICK_SECONDS)
                self._awake_at, now, lease = before, _clock.now(), self.lease
                if now - before > lease * 2 / 3 and any(before < task.leased_until <= now for task in self._held):
                    log.error("the worker of queue %s stood still for %.1f s, so its leases of %g s have expired, and "
                              "other workers can get their tasks. Either C code held the GIL, or an `async def` blocked "
                              "the event loop. Give @fila.worker a longer lease=, or "
                              "move that work to another process",
                              self._worker.queue, now - before, lease)
                self._cancel_overdue(now)
                self._watch_time_limits(now)
                if (extension is None or extension.done()) and min(self._held.values(), default=math.inf) <= now:
                    extension = asyncio.ensure_future(self._extend(
                        [task for task, due in self._held.items() if due < now + lease / 6]))
                    extension.add_done_callback(self._check)
        finally:
            if extension:
                extension.cancel()

    def _watch_time_limits(self, now: float) -> None:
        """A task gets its timer only near its limit. One for every task would slow quick handlers by a tenth."""
        for task, attempt in self._running.items():
            if task.time_limit_at < now + 2 * TICK_SECONDS and not attempt.interrupted:
                attempt.unless_ended(task.time_limit_at - now + 0.001, self._interrupt, task)

    def _cancel_overdue(self, now: float) -> None:
        """Cancels coroutines whose leases ran out a third of a lease ago, and no node has answered since."""
        ticks = round(self.lease / 3 / TICK_SECONDS) + 1
        for task, attempt in self._running.items():
            attempt.overdue = attempt.overdue + 1 if now >= task.leased_until else 0
            if attempt.overdue == ticks and attempt.coroutine and not attempt.interrupted and not self._hurried:
                log.warning("the lease of task %s has run out; another worker may get it", task.id)
                attempt.cancel_coroutine()

    def _extend_with_checkpoint(self, task: Task, checkpoint: bytes) -> Awaitable[Any]:
        return self._settler.extend(_checkpoints.request_for(task, checkpoint, self.lease))

    async def _extend(self, tasks: Iterable[Task], lease: Callable[[Task], queue_pb2.LeaseRef] = lease_of) -> bool:
        """Returns whether all calls were answered. Tasks whose leases have ended are not extended again."""
        left, answered = list(tasks), True
        while left:
            part, left = left[:CALL_LEASES], left[CALL_LEASES:]
            began, seconds = _clock.now(), self.lease
            self._held.update((task, began + seconds / 3) for task in part if task in self._held)
            request = queue_pb2.ExtendLeaseRequest(
                queue=self._worker.queue, leases=[lease(task) for task in part],
                lease_duration=duration(seconds), worker_id=self._name, worker_info=self._info)
            try:
                response = await self._carry_out(self._calls.call(request, timeout=max(seconds / 3, CALL_SECONDS)))
            except Error as error:
                log.warning("%d leases were not extended: %s", len(part), error)
                answered = False
                continue
            for task, result in zip(part, response.results):
                if result.status != queue_pb2.ACK_STATUS_OK:
                    self._interrupt(task)
                elif task.leased_until:
                    task.leased_until = began + seconds
        return answered

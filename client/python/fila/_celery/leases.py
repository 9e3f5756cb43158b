"""The leases of one keeper: extends each until it is settled, and settles them in batches."""

from __future__ import annotations

import asyncio
import collections
import dataclasses
import math
import operator
from typing import Any, Awaitable, Callable, Counter, DefaultDict, Iterable, Iterator, List, Optional, Set, Tuple

from fila import aio
from fila._celery.broker import Broker
from fila._celery.link import ACK, FAIL, REJECT, REJECTED, REQUEUE, RETRY, SNOOZE, UNBEGUN, log
from fila._celery.revoke_keys import Standing
from fila._celery.tickets import Ticket, now
from fila._work import _policy
from fila._worker import USUAL_LEASE
from fila.errors import Error, UpgradeNeeded
from fila.tasks import duration
from fila.v1 import queue_pb2

ABANDON = "abandon"  # a verdict: let the lease expire at once
CALL_LEASES = 500  # their stack traces must fit into one request
GATHER_SECONDS = 0.01  # between two rounds of acks, so that a busy worker makes few calls
BEGIN_SECONDS = 0.005  # before the cluster hears that a task has begun; a quick one needs only its ack
RETRY_SECONDS = 0.5
FAILED = b"Celery has recorded a failure"  # a checkpoint
_SETTLED_ALIKE = operator.attrgetter("queue", "verdict", "delay")
_EXTENDED_ALIKE = operator.attrgetter("queue", "seconds", "no_retry")
_SETTLED = (queue_pb2.ACK_STATUS_OK, queue_pb2.ACK_STATUS_ALREADY_DONE)


@dataclasses.dataclass(eq=False)
class Lease:
    """The worker gets a copy with each task."""

    queue: str
    task_id: str
    token: int
    attempt: int
    extend_at: float  # by now()
    seconds: float = USUAL_LEASE
    time_limit: float = math.inf
    patience: float = math.inf
    last_attempt: bool = False
    rank: Tuple[int, int] = (0, 0)  # its queue usually delivers the lowest first
    taken_at: float = 0.0  # by the keeper's clock
    verdict: str = ""
    reason: str = ""
    lost: bool = False
    no_reserve: bool = False
    stack_trace: str = ""
    standing: Optional[Standing] = None
    ticket: Optional[Ticket] = None  # once a Celery worker has the task
    delay: float = 0.0  # of a snooze
    is_admitted: bool = False  # see Parking
    ends_at: float = math.inf  # at the earliest, by now()
    no_retry: bool = False  # Celery has acked it early, or it has failed for good
    has_failed: bool = False  # before a redrive

    @staticmethod
    def of(task: queue_pb2.LeasedTask, broker: Broker, asked_at: float) -> Lease:
        seconds, first = _policy.lease_times(broker.lease, task)
        limit = task.time_limit.ToMicroseconds() / 1e6 if task.HasField("time_limit") else math.inf
        return Lease(task.queue, task.task_id, task.lease_token, task.attempt, asked_at + first, seconds, limit,
                     _policy.patience(task), task.last_attempt, (-task.priority, task.enqueue_time.ToMicroseconds()),
                     no_reserve=task.no_reserve, standing=Standing.of(task), ends_at=asked_at + seconds,
                     has_failed=task.checkpoint == FAILED)

    @property
    def tag(self) -> str:
        return f"{self.queue}/{self.task_id}/{self.token}"

    def reference(self) -> queue_pb2.LeaseRef:
        checkpoint = FAILED if self.verdict == FAIL else None
        return queue_pb2.LeaseRef(task_id=self.task_id, lease_token=self.token, checkpoint=checkpoint)

    def has_begun(self) -> bool:
        """True if no ticket tracks the task, because it may have started."""
        return not self.ticket or self.ticket.is_used()

    def is_void(self) -> bool:
        return bool(self.ticket and not self.ticket.is_valid())

    def is_owed(self) -> bool:
        """Whether its verdict says more than its expiry would. An ack counts even after that."""
        return self.verdict == ACK or not self.lost and self.verdict in (FAIL, REJECT, REQUEUE, RETRY)

    def decide(self, verdict: str, reason: str = "", stack_trace: str = "", delay: float = 0.0) -> None:
        """Celery expects unlimited attempts, but tasks ask if they are `redelivered`. So the first requeue counts."""
        if verdict == REQUEUE and self.attempt > 1:
            verdict = SNOOZE if self.no_reserve else UNBEGUN  # it may have run, so no rate may get the delivery back
        self.verdict, self.reason, self.stack_trace, self.delay = verdict, reason, stack_trace, delay


class Leases:
    """For one event loop, on which run() must run."""

    def __init__(self, client: aio.Client, name: str, info: queue_pb2.WorkerInfo) -> None:
        self.held: Set[Lease] = set()  # until the cluster has confirmed their verdicts
        self._client = client
        self._name = name
        self._info = info
        self._extend_at = math.inf  # no lease is due before this
        self._look = asyncio.Event()
        self._decided: "asyncio.Queue[Lease]" = asyncio.Queue()
        self._begun: "asyncio.Queue[Lease]" = asyncio.Queue()
        self._fetchers: DefaultDict[str, Set["asyncio.Task[None]"]] = collections.defaultdict(set)  # cancelled
        self._returning: Counter[str] = collections.Counter()  # by queue
        self._confirmed = asyncio.Event()

    async def run(self) -> None:
        await asyncio.gather(self._keep_extending(), self._keep_settling(), self._keep_forbidding())

    def hold(self, lease: Lease) -> Lease:
        self.held.add(lease)
        if lease.extend_at < self._extend_at:
            self._look.set()
        return lease

    def settle(self, lease: Lease, verdict: str, reason: str = "", stack_trace: str = "", delay: float = 0.0) -> None:
        lease.decide(verdict, reason, stack_trace, delay)
        lease.no_retry = verdict in (REJECT, FAIL)
        self._decided.put_nowait(lease)
        self._returning[lease.queue] += lease.verdict == UNBEGUN

    def forbid_retry(self, lease: Lease) -> None:
        lease.no_retry = True
        self._begun.put_nowait(lease)

    async def returned(self, queue: str) -> None:
        """Until then, a dequeue would overtake the tasks that are on their way back."""
        while self._returning[queue]:
            self._confirmed.clear()
            await self._confirmed.wait()

    def is_late(self, queue: str) -> bool:
        """Whether an ack or a no_retry is on its way although its lease may be over. No dequeue must overtake it."""
        moment = now()
        return any(lease.ends_at <= moment and lease.queue == queue
                   and (lease.verdict == ACK or lease.no_retry and not lease.lost) for lease in self.held)

    def return_after(self, queue: str, fetcher: "asyncio.Task[None]") -> None:
        """Until its cancelled dequeue has ended, that could lease a task again as soon as it is returned."""
        self._fetchers[queue].add(fetcher)
        fetcher.add_done_callback(self._fetchers[queue].discard)

    async def all_settled(self) -> None:
        if fetchers := set().union(*self._fetchers.values()):  # they still look for tasks to give back
            await asyncio.wait(fetchers)
        await self._decided.join()

    async def _keep_settling(self) -> None:
        while True:
            await asyncio.gather(*map(self._settle, _batches(await _take_all(self._decided), _SETTLED_ALIKE)))
            await asyncio.sleep(GATHER_SECONDS)

    async def _keep_forbidding(self) -> None:
        while True:
            leases = await _take_all(self._begun)
            await asyncio.sleep(BEGIN_SECONDS)
            await self.extend_all(lease for lease in leases if not lease.verdict)

    async def _settle(self, batch: List[Lease]) -> None:
        await self._send_verdict(batch)
        for lease in batch:
            self.held.discard(lease)
            self._decided.task_done()
            self._returning[lease.queue] -= lease.verdict == UNBEGUN
        self._confirmed.set()

    async def _send_verdict(self, batch: List[Lease]) -> None:
        if batch[0].verdict != ACK and self._fetchers.get(batch[0].queue):
            await asyncio.wait(self._fetchers[batch[0].queue])
        what = f"{len(batch)} tasks of queue {batch[0].queue} are not settled"
        try:
            response = await insist(lambda: self._client.call(settlement(batch)), what)
        except Error as error:
            if len(batch) == 1 or error.reason not in ("UPGRADE_NEEDED", "REQUEST_TOO_LARGE"):
                return log.error("%s: %s", what, error)
            await asyncio.gather(*(self._send_verdict([lease]) for lease in batch))
            return
        for lease, result in zip(batch, response.results):
            if lease.verdict == ACK and result.status not in _SETTLED:
                _lose(lease)
            elif lease.verdict in (REQUEUE, RETRY) and result.dead and result.status in _SETTLED:
                log.error("task %s in queue %s is now a dead letter, because it has no attempts left",
                          lease.task_id, lease.queue)
        too_late = (lease for lease, result in zip(batch, response.results) if result.status not in _SETTLED)
        await self.extend_all(lease for lease in too_late if lease.no_retry)  # an expiry must not retry them

    async def _keep_extending(self) -> None:
        while True:
            self._look.clear()
            self._extend_at = min((lease.extend_at for lease in self._kept()), default=now() + USUAL_LEASE)
            timer = asyncio.get_running_loop().call_later(self._extend_at - now(), self._look.set)
            await self._look.wait()
            timer.cancel()
            if (moment := now()) >= self._extend_at:  # those that are due soon share the call
                await self.extend_all(lease for lease in self._kept() if lease.extend_at < moment + lease.seconds / 6)

    async def extend_all(self, leases: Iterable[Lease]) -> None:
        await asyncio.gather(*map(self._extend, _batches(leases, _EXTENDED_ALIKE)))

    def _kept(self) -> Iterator[Lease]:
        return (lease for lease in self.held if not lease.lost and lease.verdict != ABANDON)

    async def _extend(self, batch: List[Lease]) -> None:
        began, seconds = now(), batch[0].seconds
        try:
            response = await self._client.call(queue_pb2.ExtendLeaseRequest(
                queue=batch[0].queue, leases=map(Lease.reference, batch), lease_duration=duration(seconds),
                worker_id=self._name, worker_info=self._info, no_retry=batch[0].no_retry))
        except Error as error:
            for lease in batch:
                lease.extend_at = began + min(seconds / 6, RETRY_SECONDS)
                lease.no_retry &= not isinstance(error, UpgradeNeeded)  # or the lease would expire
            self._look.set()
            return log.warning("%d leases of queue %s were not extended: %s", len(batch), batch[0].queue, error)
        for lease, result in zip(batch, response.results):
            lease.extend_at = began + seconds / 3
            lease.ends_at = began + seconds if result.status == queue_pb2.ACK_STATUS_OK else began
            if lease.ticket:
                lease.ticket.renew(lease.ends_at)
            if result.status != queue_pb2.ACK_STATUS_OK and not lease.verdict:  # or its own verdict may have ended it
                _lose(lease)


def _lose(lease: Lease) -> None:
    if lease.ticket:
        lease.ticket.cancel()
    if not lease.lost:
        log.warning("the lease of task %s in queue %s has ended; unless it was cancelled, %s", lease.task_id,
                    lease.queue, "it is a dead letter until it is done" if lease.no_retry else "it may run again")
    lease.lost = True


async def insist(call: Callable[[], Awaitable[Any]], problem: str) -> Any:
    while True:
        try:
            return await call()
        except Error as error:
            if not error.temporary:
                raise
            log.warning("%s, trying again: %s", problem, error)
            await asyncio.sleep(RETRY_SECONDS)


async def _take_all(queue: "asyncio.Queue[Lease]") -> List[Lease]:
    return [await queue.get(), *(queue.get_nowait() for _ in range(queue.qsize()))]


def _batches(leases: Iterable[Lease], key: Callable[[Lease], object]) -> Iterator[List[Lease]]:
    """Leases that can share a call."""
    groups: DefaultDict[object, List[Lease]] = collections.defaultdict(list)
    for lease in leases:
        groups[key(lease)].append(lease)
    for group in groups.values():
        yield from (group[first:first + CALL_LEASES] for first in range(0, len(group), CALL_LEASES))


def settlement(batch: List[Lease]) -> Any:
    first, leases = batch[0], map(Lease.reference, batch)
    if first.verdict == ACK:
        return queue_pb2.AckRequest(queue=first.queue, leases=leases)
    if first.verdict == ABANDON:
        return queue_pb2.ExtendLeaseRequest(queue=first.queue, leases=leases,
                                            lease_duration=duration(_policy.SHORTEST_LEASE))
    if first.verdict == UNBEGUN:
        return queue_pb2.NackRequest(queue=first.queue, leases=leases, not_begun=True)
    request = queue_pb2.NackRequest(queue=first.queue, leases=leases, reject=first.verdict in (REJECT, FAIL),
                                    delay=duration(first.delay) if first.verdict in (REQUEUE, SNOOZE) else None,
                                    snooze=first.verdict == SNOOZE, reason=REJECTED)
    failures = [(lease.reason, lease.stack_trace) for lease in batch]
    places: Iterable[Any] = request.leases if len(set(failures)) > 1 else [request]
    for place, failure in zip(places, failures):
        place.reason, place.stack_trace = failure
    return request

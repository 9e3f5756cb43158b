"""The leases of one keeper: extends each until it is settled, and settles them in batches."""

from __future__ import annotations

import asyncio
import collections
import dataclasses
import math
from typing import Any, Counter, DefaultDict, Iterable, Iterator, List, Optional, Set, Tuple

from fila import _policy, aio
from fila._celery.broker import Broker
from fila._celery.link import ACK, REJECT, REQUEUE, SNOOZE, UNBEGUN, log
from fila._celery.revoke_keys import Standing, now
from fila._celery.tickets import Ticket
from fila.errors import Error
from fila.tasks import duration
from fila.v1 import queue_pb2

ABANDON = "abandon"  # a verdict: let the lease expire at once
CALL_LEASES = 1000
GATHER_SECONDS = 0.01  # between two rounds of acks, so that a busy worker makes few calls
RETRY_SECONDS = 0.5
_SETTLED = (queue_pb2.ACK_STATUS_OK, queue_pb2.ACK_STATUS_ALREADY_DONE)


@dataclasses.dataclass(eq=False)
class Lease:
    """The worker gets a copy with each task."""

    queue: str
    task_id: str
    token: int
    attempt: int
    extend_at: float  # by now()
    seconds: float = _policy.USUAL_LEASE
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
    is_gated: bool = False  # Celery has made a request of it, so the gate decides when it begins
    is_admitted: bool = False  # see Parking
    ends_at: float = math.inf  # at the earliest, by now()

    @staticmethod
    def of(task: queue_pb2.LeasedTask, broker: Broker, asked_at: float) -> Lease:
        seconds, first = _policy.lease_times(broker.lease, task)
        limit = task.time_limit.ToMicroseconds() / 1e6 if task.HasField("time_limit") else math.inf
        return Lease(task.queue, task.task_id, task.lease_token, task.attempt, asked_at + first, seconds, limit,
                     _policy.patience(task), task.last_attempt, (-task.priority, task.enqueue_time.ToMicroseconds()),
                     no_reserve=task.no_reserve, standing=Standing.of(task), ends_at=asked_at + seconds)

    @property
    def tag(self) -> str:
        return f"{self.queue}/{self.task_id}/{self.token}"

    def has_begun(self) -> bool:
        """Without a ticket, it may have."""
        return not self.ticket or self.ticket.is_used()

    def is_void(self) -> bool:
        return bool(self.ticket and not self.ticket.is_valid())

    def decide(self, verdict: str, reason: str, broker: Broker) -> None:
        """Celery expects unlimited attempts, but tasks ask if they are `redelivered`. So the first requeue counts."""
        is_free = verdict == REQUEUE and self.attempt > 1 and not broker.count_requeues
        if is_free and self.no_reserve:  # it may have run, so its rate must not get the delivery back
            self.verdict, self.reason = SNOOZE, reason
        else:
            self.verdict, self.reason = (UNBEGUN, "") if is_free else (verdict, reason)


class Leases:
    """For one event loop, on which run() must run."""

    def __init__(self, client: aio.Client, broker: Broker, name: str, info: queue_pb2.WorkerInfo) -> None:
        self.held: Set[Lease] = set()  # until the cluster has confirmed their verdicts
        self._client = client
        self._broker = broker
        self._name = name
        self._info = info
        self._extend_at = math.inf  # no lease is due before this
        self._look = asyncio.Event()
        self._decided: "asyncio.Queue[Lease]" = asyncio.Queue()
        self._fetchers: DefaultDict[str, Set["asyncio.Task[None]"]] = collections.defaultdict(set)  # cancelled
        self._returning: Counter[str] = collections.Counter()  # by queue
        self._confirmed = asyncio.Event()

    async def run(self) -> None:
        await asyncio.gather(self._keep_extending(), self._keep_settling())

    def hold(self, lease: Lease) -> Lease:
        self.held.add(lease)
        if lease.extend_at < self._extend_at:
            self._look.set()
        return lease

    def settle(self, lease: Lease, verdict: str, reason: str = "", stack_trace: str = "", delay: float = 0.0) -> None:
        lease.decide(verdict, reason, self._broker)
        lease.stack_trace, lease.delay = stack_trace, delay
        self._decided.put_nowait(lease)
        self._returning[lease.queue] += lease.verdict == UNBEGUN

    async def returned(self, queue: str) -> None:
        """Until then, a dequeue would overtake the tasks that are on their way back."""
        while self._returning[queue]:
            self._confirmed.clear()
            await self._confirmed.wait()

    def is_late(self, queue: str) -> bool:
        """Whether an ack is on its way although its lease may be over. It counts only if no dequeue overtakes it."""
        moment = now()
        return any(lease.verdict == ACK and lease.queue == queue and lease.ends_at <= moment for lease in self.held)

    def return_after(self, queue: str, fetcher: "asyncio.Task[None]") -> None:
        """Until its cancelled dequeue has ended, that could lease a task again as soon as it is returned."""
        self._fetchers[queue].add(fetcher)
        fetcher.add_done_callback(self._fetchers[queue].discard)

    async def all_settled(self) -> None:
        await self._decided.join()

    async def _keep_settling(self) -> None:
        while True:
            await self._settle_decided()
            await asyncio.sleep(GATHER_SECONDS)

    async def _settle_decided(self) -> None:
        leases = [await self._decided.get()]
        leases += [self._decided.get_nowait() for _ in range(self._decided.qsize())]
        await asyncio.gather(*map(self._settle, _batches(leases)))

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
        while True:
            try:
                response = await self._client.call(settlement(batch))
                break
            except Error as error:
                if not error.temporary:
                    return log.error("%d tasks of queue %s stay leased: %s", len(batch), batch[0].queue, error)
                log.warning("trying again to settle %d tasks of queue %s: %s", len(batch), batch[0].queue, error)
                await asyncio.sleep(RETRY_SECONDS)
        for lease, result in zip(batch, response.results):
            if lease.verdict == ACK and result.status not in _SETTLED:
                _lose(lease)
            elif lease.verdict == REQUEUE and result.dead and result.status in _SETTLED:
                log.error("task %s in queue %s is now a dead letter, because it has no attempts left",
                          lease.task_id, lease.queue)

    async def _keep_extending(self) -> None:
        while True:
            self._look.clear()
            self._extend_at = min((lease.extend_at for lease in self._kept()), default=now() + _policy.USUAL_LEASE)
            timer = asyncio.get_running_loop().call_later(self._extend_at - now(), self._look.set)
            await self._look.wait()
            timer.cancel()
            if (moment := now()) >= self._extend_at:  # those that are due soon share the call
                due = (lease for lease in self._kept() if lease.extend_at < moment + lease.seconds / 6)
                await asyncio.gather(*map(self._extend, _batches(due)))

    def _kept(self) -> Iterator[Lease]:
        return (lease for lease in self.held if not lease.lost and lease.verdict != ABANDON)

    async def _extend(self, batch: List[Lease]) -> None:
        began, seconds = now(), batch[0].seconds
        for lease in batch:  # in case the call fails
            lease.extend_at = began + min(seconds / 6, RETRY_SECONDS)
        try:
            response = await self._client.call(queue_pb2.ExtendLeaseRequest(
                queue=batch[0].queue, leases=_references(batch), lease_duration=duration(seconds),
                worker_id=self._name, worker_info=self._info))
        except Error as error:
            return log.warning("%d leases of queue %s were not extended: %s", len(batch), batch[0].queue, error)
        for lease, result in zip(batch, response.results):
            lease.extend_at = began + seconds / 3
            lease.ends_at = began + seconds if result.status == queue_pb2.ACK_STATUS_OK else began
            if result.status != queue_pb2.ACK_STATUS_OK and not lease.verdict:  # or its own verdict may have ended it
                _lose(lease)


def _lose(lease: Lease) -> None:
    if lease.ticket:
        lease.ticket.cancel()
    if not lease.lost:
        log.warning("the lease of task %s in queue %s has ended; unless it was cancelled, another worker may get it",
                    lease.task_id, lease.queue)
    lease.lost = True


def _batches(leases: Iterable[Lease]) -> Iterator[List[Lease]]:
    """Leases that can share a call."""
    groups: DefaultDict[Tuple[object, ...], List[Lease]] = collections.defaultdict(list)
    for lease in leases:
        groups[lease.queue, lease.seconds, lease.verdict, lease.reason, lease.stack_trace, lease.delay].append(lease)
    for group in groups.values():
        yield from (group[first:first + CALL_LEASES] for first in range(0, len(group), CALL_LEASES))


def _references(batch: List[Lease]) -> List[queue_pb2.LeaseRef]:
    return [queue_pb2.LeaseRef(task_id=lease.task_id, lease_token=lease.token) for lease in batch]


def settlement(batch: List[Lease]) -> Any:
    first, leases = batch[0], _references(batch)
    if first.verdict == ACK:
        return queue_pb2.AckRequest(queue=first.queue, leases=leases)
    if first.verdict == ABANDON:
        return queue_pb2.ExtendLeaseRequest(queue=first.queue, leases=leases,
                                            lease_duration=duration(_policy.SHORTEST_LEASE))
    if first.verdict in (REJECT, REQUEUE, SNOOZE):
        return queue_pb2.NackRequest(queue=first.queue, leases=leases, reason=first.reason,
                                     reject=first.verdict == REJECT, snooze=first.verdict == SNOOZE,
                                     stack_trace=first.stack_trace,
                                     delay=None if first.verdict == REJECT else duration(first.delay))
    return queue_pb2.NackRequest(queue=first.queue, leases=leases, not_begun=True)

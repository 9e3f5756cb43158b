"""Tasks that would wait for Celery's rate_limit for longer than their patience.

Such a task is parked: it keeps its lease and its place in the prefetch limit, so that the worker can reach the tasks
behind it. Shortly before its token is due, it goes back to the head of its queue, and comes again with all its time.
"""

from __future__ import annotations

import bisect
from typing import Any, List, Tuple

from fila._base import _clock
from fila._celery.leases import Lease

WAIT_SHARE, LEAD_SHARE = 0.8, 0.5  # of its patience: how long a task waits for a token, and how early it goes back
RETURN_SECONDS = 0.1  # if no task has come by then, another worker has probably taken the returned one
PAUSE_SECONDS_MOST = 5.0  # so that a new rate_limit or a task of higher priority takes effect


class Parking:
    """For the tasks of one name, on one channel."""

    def __init__(self, consumer: Any, channel: Any, name: str) -> None:
        self._consumer, self._channel, self._name = consumer, channel, name
        self._parked: List[Tuple[Tuple[int, int], str, Lease]] = []  # sorted by rank and tag
        self._expected: List[float] = []  # until when, for each returned task
        self._timers = 0  # only the newest counts; under gevent, cancelling one would kill its greenlet

    def admit(self, lease: Lease, bucket: Any) -> None:
        """Takes the newest task out of the bucket again, unless it is next and its token comes in time."""
        entry, seconds = bucket.contents.pop(), self._token_seconds(0)
        del self._expected[:1]
        if seconds <= WAIT_SHARE * lease.patience and (not self._parked or lease.rank <= self._parked[0][0]):
            bucket.add(entry)
        elif lease.last_attempt:  # a crash would use that up, so its queue waits instead
            self._channel.give_back(lease.tag, delay=min(seconds - LEAD_SHARE * lease.patience, PAUSE_SECONDS_MOST))
        elif lease.ticket:
            lease.ticket.park()
            place = bisect.bisect(self._parked, (lease.rank,))
            while place < len(self._parked) and self._parked[place][2].is_void():  # such as its own earlier copy
                self._channel.give_back(self._parked.pop(place)[1])
            bisect.insort(self._parked, (lease.rank, lease.tag, lease))
        self._return_due()

    def _return_due(self) -> None:
        self._expected = [until for until in self._expected if until > _clock.now()]
        while self._parked:
            lease = self._parked[0][2]
            if not lease.is_void():
                if (seconds := self._token_seconds(len(self._expected)) - LEAD_SHARE * lease.patience) > 0:
                    return self._look_in(min(seconds, RETURN_SECONDS))
                self._expected.append(_clock.now() + RETURN_SECONDS)
            self._channel.give_back(self._parked.pop(0)[1])

    def _look_in(self, seconds: float) -> None:
        self._timers = own = self._timers + 1
        self._consumer.timer.call_after(seconds, lambda: self._return_due() if own == self._timers else None)

    def _token_seconds(self, others: int) -> float:
        """For a task behind those in the bucket and so many others. Remote control can replace the bucket."""
        bucket = self._consumer.task_buckets[self._name]
        return float(bucket.expected_time() + (len(bucket.contents) + others) / bucket.fill_rate) if bucket else 0.0

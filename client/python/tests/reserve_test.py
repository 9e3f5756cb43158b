#!/usr/bin/python3
"""Tasks that must not wait in a reserve: the rule, and what workers and Celery's keeper do with it. Needs a build."""

import asyncio
import math
import sys
import time
import unittest
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster

import fila.aio
from fila._celery import leases, link
from fila._celery.window import RESERVE_LEAST, Window
from fila._short_reserve import FIRST_QUIET_TASKS, WAIT_SECONDS, WORK_SECONDS, ShortReserve
from fila.v1 import admin_pb2, queue_pb2


class Rule(unittest.TestCase):
    def test_limits_nothing_until_a_marked_task_comes(self) -> None:
        reserve = ShortReserve(8)
        reserve.handled(1.0)
        reserve.took(100, 0)
        self.assertEqual(reserve.limit(500), 500)
        reserve.took(100, 1)
        self.assertEqual(reserve.limit(500), 0)

    def test_holds_what_the_handlers_finish_soon(self) -> None:
        reserve = ShortReserve(8)
        reserve.took(1, 1)
        self.assertEqual(reserve.limit(500), 0)
        reserve.handled(WORK_SECONDS / 8)
        self.assertEqual((reserve.limit(500), reserve.limit(7)), (64, 7))
        reserve.returned()
        self.assertEqual(reserve.limit(500), 0)

    def test_has_the_deadline_of_the_oldest_batch_that_waits(self) -> None:
        reserve = ShortReserve(1)
        reserve.expect(2, 10.0)
        reserve.began()
        reserve.expect(2, 10.01)
        for deadline in (10.0 + WAIT_SECONDS, 10.01 + WAIT_SECONDS, math.inf):
            self.assertEqual(reserve.deadline, deadline)
            reserve.began()
        reserve.expect(1, 11.0)
        reserve.returned()
        self.assertEqual(reserve.deadline, math.inf)

    def test_lasts_twice_as_long_each_time_that_it_ended_too_early(self) -> None:
        reserve = ShortReserve(1)
        for times in (1, 2, 4):
            reserve.took(1, 1)
            reserve.took(1, 1)
            reserve.took(times * FIRST_QUIET_TASKS - 1, 0)
            self.assertEqual(reserve.limit(500), 0)
            reserve.took(5, 0)
            self.assertEqual(reserve.limit(500), 500)


class Workers(unittest.IsolatedAsyncioTestCase):
    async def test_return_their_reserve_for_a_task_with_a_key_and_keep_the_order(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,)))
        tasks = [fila.NewTask(number, priority=3, replace_key="page" if number == 2 else "") for number in range(5)]
        last = cluster.client.enqueue_many("pages", tasks)[-1]
        begun = []

        @fila.worker("pages", prefetch=20)
        def handle(task: fila.Task) -> None:
            begun.append((task.json(), task.attempt, task.priority))
            if len(begun) == 1:
                stats = admin_pb2.GetQueueStatsRequest(queue="pages")
                wait_until("the reserve is back", lambda: cluster.client.call(stats).ready == 4)

        async with fila.aio.Client(cluster.servers) as client:
            run = asyncio.create_task(client.run(handle, signals=False, stuck=None))
            await client.wait(last, 2 * PATIENCE_SECONDS)
            client.stop()
            await run
        self.assertEqual(begun, [(number, 1, 3) for number in range(5)])

    async def test_return_the_tasks_that_a_blocked_event_loop_has_held_up(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,)))
        _, _, last = cluster.client.enqueue_many("pages", ["block", fila.NewTask("old", replace_key="page"), "last"])
        begun = []

        @fila.worker("pages", concurrency=3)
        async def handle(task: fila.Task) -> None:
            begun.append((task.text, task.attempt))
            if task.text == "block":
                until = time.monotonic() + WAIT_SECONDS
                cluster.client.enqueue("pages", "new", replace_key="page")
                cluster.client.call(queue_pb2.DequeueRequest(queue="pages"))  # as another worker would
                wait_until("the others are late", lambda: time.monotonic() > until)

        async with fila.aio.Client(cluster.servers) as client:
            run = asyncio.create_task(client.run(handle, signals=False, stuck=None))
            await client.wait(last, 2 * PATIENCE_SECONDS)
            client.stop()
            await run
        self.assertEqual(begun, [("block", 1), ("last", 1)])


class Keepers(unittest.IsolatedAsyncioTestCase):
    async def test_take_nothing_beyond_the_prefetch_limit_after_a_marked_task(self) -> None:
        self.enterContext(mock.patch("fila._celery.window.time", monotonic=lambda: 1.0))
        window = Window(mock.Mock(settle=lambda lease, verdict, *_: setattr(lease, "verdict", verdict)), lambda _: None)
        window.set_limit(2)
        for number in range(RESERVE_LEAST):
            quick = leases.Lease("mail", f"quick-{number}", 1, 1, 0.0)
            window.add([(quick, b"")])
            window.settle(quick.tag, link.ACK, "")
        self.assertEqual(await window.room(), 2 + RESERVE_LEAST)
        marked = [leases.Lease("mail", f"marked-{number}", 1, 1, 0.0, no_reserve=True) for number in range(4)]
        window.add([(lease, b"") for lease in marked])
        self.assertEqual([lease.verdict for lease in marked], ["", "", link.UNBEGUN, link.UNBEGUN])
        window.settle(marked[0].tag, link.ACK, "")
        self.assertEqual(await window.room(), 1)

    def test_ask_for_no_refund_after_a_requeue(self) -> None:
        lease = leases.Lease("mail", "again", 1, 2, 0.0, no_reserve=True)
        lease.decide(link.REQUEUE, "requeued", mock.Mock(count_requeues=False))
        request = leases.settlement([lease])
        self.assertEqual((request.snooze, request.not_begun), (True, False))


if __name__ == "__main__":
    main()

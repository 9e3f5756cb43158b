#!/usr/bin/python3
"""Tasks that must not wait in a reserve: the rule, and what workers and Celery's keeper do with it. Needs a build."""

import asyncio
import math
import os
import sys
import time
import unittest
from typing import Any
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster

import fila.aio
from fila._celery import leases, link, tickets
from fila._celery.window import Window
from fila._work import _settle_line, _settler
from fila._work._group_speeds import SLOW_SECONDS
from fila._work._handlers import Starts
from fila._work._policy import URGENT_SECONDS
from fila._work._prefetch_buffer import FIRST_QUIET_TASKS, PrefetchBuffer
from fila.v1 import admin_pb2, queue_pb2


class Rule(unittest.TestCase):
    def setUp(self) -> None:
        self.reserve = PrefetchBuffer(fila.Worker(print, "mail", concurrency=8, prefetch=500))

    def size_after(self, count: int, patience: float, last_attempt: bool = False) -> int:
        """With all slots busy, once these tasks have begun."""
        self.reserve.add([mock.Mock(last_attempt=last_attempt)] * count, count, patience, 0.0)
        self.reserve.remove(lambda _: True)
        return self.reserve.wanted(8)[1]

    def test_shrinks_with_the_patience_of_its_tasks(self) -> None:
        self.reserve.handled(1.0, 1.0)
        self.assertEqual([self.size_after(100, each) for each in (math.inf, 600, 6, URGENT_SECONDS)], [500, 500, 16, 0])

    def test_holds_what_the_handlers_finish_soon(self) -> None:
        self.assertEqual(self.size_after(1, URGENT_SECONDS), 0)
        self.reserve.handled(0.0, 0.0025)
        self.assertEqual(self.size_after(1, URGENT_SECONDS), 64)
        self.reserve.clear()
        self.assertEqual(self.size_after(1, URGENT_SECONDS), 0)

    def test_waits_for_a_slot_after_a_last_attempt_or_an_empty_answer(self) -> None:
        self.assertEqual((self.size_after(1, math.inf, last_attempt=True), self.size_after(0, math.inf)), (0, 0))
        self.assertEqual(self.reserve.wanted(7), (501, 500))

    def test_has_the_first_deadline_of_the_tasks_that_wait(self) -> None:
        for patience, now in (6, 9.0), (URGENT_SECONDS, 10.0), (URGENT_SECONDS, 10.01), (math.inf, 11.0):
            self.reserve.add([mock.Mock()], 1, patience, now)
        for deadline in 10.0 + URGENT_SECONDS, 10.0 + URGENT_SECONDS, 10.01 + URGENT_SECONDS, 21.0:
            self.assertEqual(self.reserve.deadline, deadline)
            self.reserve.next(0.0)
        self.assertEqual(self.reserve.deadline, math.inf)

    def test_lasts_twice_as_long_each_time_that_it_ended_too_early(self) -> None:
        for times in (1, 2, 4):
            batches = (1, URGENT_SECONDS), (1, URGENT_SECONDS), (times * FIRST_QUIET_TASKS - 1, math.inf), (5, 6)
            self.assertEqual([self.size_after(*batch) for batch in batches], [0, 0, 0, 500])


class NewGroup(unittest.TestCase):
    """Eight tasks of a group that the worker hasn't seen come for eight free slots."""

    def begin(self, more: int, prefetch: int | None = None) -> int:
        """Returns how many can begin, if so many more have come with them."""
        self.reserve = PrefetchBuffer(fila.worker("mail", concurrency=8, prefetch=prefetch)(print))
        self.reserve.handled(0.001, 0.001)
        self.reserve.add([mock.Mock(group="new", last_attempt=False)] * (8 + more), 108, math.inf, 0.0, prefetch=100)
        for begun in range(8):
            if self.reserve.next(0.0) is None:
                return begun
            self.reserve.groups.began("new")
        return 8

    def test_is_on_trial_only_in_an_automatic_buffer(self) -> None:
        self.assertEqual([self.begin(more=1), self.begin(more=0), self.begin(more=1, prefetch=100)], [2, 8, 8])

    def test_goes_on_once_a_handler_was_quick(self) -> None:
        self.begin(more=100)
        self.reserve.groups.ended("new", 0.001)
        self.assertTrue(self.reserve.next(0.001))
        self.assertEqual(self.reserve.deadline, 0.5)

    def test_sends_the_buffer_back_otherwise_and_the_prefetch_goes_on(self) -> None:
        self.begin(more=100)
        self.assertEqual((self.reserve.next(0.05), self.reserve.deadline), (None, SLOW_SECONDS))
        self.reserve.clear()
        self.reserve.handled(0.001, 0.001)
        self.reserve.add([mock.Mock(group="quick", last_attempt=False)], 1, math.inf, 0.2)
        self.assertGreater(self.reserve.wanted(2)[1], 0)

    def test_ends_the_prefetch_as_soon_as_it_waits_for_more_than_half_of_the_slots(self) -> None:
        self.begin(more=100)
        self.reserve.groups.ended("new", 2.0)
        for _ in range(3):
            self.assertTrue(self.reserve.next(0.0))
            self.reserve.groups.began("new")
        self.assertTrue(self.reserve.groups.allows_prefetch())
        self.assertIsNone(self.reserve.next(0.0))
        self.reserve.remove(lambda _: True)
        self.assertEqual(self.reserve.wanted(4), (4, 0))


class QuickAcks(unittest.IsolatedAsyncioTestCase):
    """What a dequeue waits for while "big" is the slow group. The node answers only when a test says so."""

    async def asyncSetUp(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "CALLS_APART", 3600))
        self.enterContext(mock.patch.object(_settle_line, "BUSY_HOLD_SECONDS", 3600))
        self.enterContext(mock.patch.object(_settler, "ACK_WAIT_SECONDS", 3600))
        self.enterContext(mock.patch.object(_settler.Settler, "_send", self.call))
        self.answers: list[asyncio.Event] = []
        self.settler = _settler.Settler(lambda _: asyncio.Future(), mock.Mock(), "mail", (), can_wait=lambda: True)

    async def call(self, request: Any) -> queue_pb2.AckResponse:
        self.answers.append(asyncio.Event())
        await self.answers[-1].wait()
        return queue_pb2.AckResponse(results=[{"status": queue_pb2.ACK_STATUS_OK}] * len(request.leases))

    async def start(self, work: Any) -> asyncio.Task[None]:
        job = asyncio.create_task(work)
        self.addCleanup(job.cancel)
        for _ in range(10):
            await asyncio.sleep(0)
        return job

    async def end(self, group: str, is_quick: bool = True, request: Any = queue_pb2.AckRequest(leases=[{}])) -> None:
        await self.start(self.settler.settle(mock.Mock(group=group), request, is_quick))

    async def test_are_only_plain_acks_of_other_groups(self) -> None:
        await self.end("big")
        await self.end("ana", is_quick=False)
        await self.end("ana", request=queue_pb2.CompleteAndEnqueueRequest())
        await self.end("ana", request=queue_pb2.NackRequest(leases=[{}]))
        self.assertTrue((await self.start(self.settler.await_quick_acks("big"))).done())

    async def test_are_not_those_of_tasks_that_end_later(self) -> None:
        await self.end("ana")
        wait = await self.start(self.settler.await_quick_acks("big"))
        await self.end("ana")
        self.assertFalse(wait.done())
        self.answers[0].set()
        await asyncio.wait_for(wait, PATIENCE_SECONDS)

    async def test_do_not_wait_for_a_batch(self) -> None:
        await self.end("ana")
        self.answers[0].set()
        await self.end("ana")
        self.assertEqual(len(self.answers), 1)
        await self.start(self.settler.await_quick_acks("big"))
        self.assertEqual(len(self.answers), 2)

    async def test_hold_up_a_dequeue_only_for_a_moment(self) -> None:
        await self.end("ana")
        with mock.patch.object(_settler, "ACK_WAIT_SECONDS", 0.01):
            await asyncio.wait_for(self.settler.await_quick_acks("big"), PATIENCE_SECONDS)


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
                until = time.monotonic() + URGENT_SECONDS
                cluster.client.enqueue("pages", "new", id="new", replace_key="page")
                wait_until("the others are late", lambda: time.monotonic() > until)

        async with fila.aio.Client(cluster.servers) as client:
            run = asyncio.create_task(client.run(handle, signals=False, stuck=None))
            for receipt in last, fila.Receipt("pages", "new"):
                await client.wait(receipt, 2 * PATIENCE_SECONDS)
            client.stop()
            await run
        self.assertEqual(begun, [("block", 1), ("last", 1), ("new", 1)])

    async def test_leave_a_slow_group_half_of_the_slots_although_their_acks_lag(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,)))
        cluster.client.enqueue_many("mail", [fila.NewTask("slow", group="big")] * 20)
        begun, enough, call = [], asyncio.Event(), _settler.Settler._send

        async def lagging(settler: _settler.Settler, request: Any) -> Any:
            await asyncio.sleep(0.05)
            return await call(settler, request)

        @fila.worker("mail", concurrency=4, prefetch=0)
        async def handle(task: fila.Task) -> None:
            begun.append(task.text)
            if len(begun) == 4:
                await client.enqueue_many("mail", [fila.NewTask("quick", group="ana")] * 100)
            if begun.count("quick") == 12 or begun.count("slow") == 8:
                enough.set()
            if task.text == "slow":
                await (asyncio.sleep(2) if len(begun) <= 4 else enough.wait())

        with mock.patch.object(_settler.Settler, "_send", lagging), \
                mock.patch.object(_settler, "ACK_WAIT_SECONDS", 60):
            async with fila.aio.Client(cluster.servers) as client:
                run = asyncio.create_task(client.run(handle, signals=False, stuck=None))
                await asyncio.wait_for(enough.wait(), 2 * PATIENCE_SECONDS)
                client.stop()
                await run
        self.assertLessEqual(begun.count("slow"), 4 + 2, begun)

    async def test_take_no_more_tasks_while_their_results_pile_up(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,)))
        last = cluster.client.enqueue_many("pages", ["x"] * 100)[-1]
        leased = []

        @fila.worker("pages", concurrency=20, prefetch=1)
        async def handle(task: fila.Task) -> str:
            leased.append(cluster.client.get_queue("pages").leased)
            return "x" * 1000

        with mock.patch.object(_settle_line, "CALL_BYTES", 1000), \
                mock.patch.object(_settler, "UNSENT_BYTES_MOST", 10_000):
            async with fila.aio.Client(cluster.servers) as client:
                run = asyncio.create_task(client.run(handle, signals=False, stuck=None))
                await client.wait(last, 2 * PATIENCE_SECONDS)
                client.stop()
                await run
        self.assertLessEqual(max(leased), 21 + 10 + 2)  # in hand, unsent, and in calls

    def test_return_tasks_only_if_handlers_block_beyond_their_patience(self) -> None:
        for patience, step, late in (0.25, 0.1, 2), (6, 0.1, 0), (URGENT_SECONDS, 0.04, 0):
            with mock.patch("fila._work._handlers._clock") as clock:
                clock.now.side_effect = [step * number for number in range(5)]
                starts = Starts(patience)
                self.assertEqual(sum(starts.is_late() for _ in range(5)), late)

    async def test_skip_a_task_that_timed_out_while_the_event_loop_was_blocked(self) -> None:
        cluster = self.enterContext(Cluster(ids=(1,)))
        attempts = []
        handle = fila.worker("mail", lease=3600)(lambda task: attempts.append(task.attempt))
        async with fila.aio.Client(cluster.servers) as client:
            run = asyncio.create_task(client.run(handle, signals=False, stuck=None))
            await client.wait(await client.enqueue("mail", "first"), PATIENCE_SECONDS)
            late = cluster.client.enqueue("mail", "late", time_limit=3)
            look = admin_pb2.GetTaskRequest(queue="mail", task_id=late.task_id)
            wait_until("it times out", lambda: cluster.client.call(look).attempts)
            await client.wait(late, PATIENCE_SECONDS)
            client.stop()
            await run
        self.assertEqual(attempts, [1, 2])


class Keepers(unittest.IsolatedAsyncioTestCase):
    """With two slots, and a prefetch limit of eight."""

    def setUp(self) -> None:
        tickets.attach(tickets.file_of(os.getpid()))
        self.now, self.count, self.credit = 1.0, 0, 2
        self.enterContext(mock.patch("fila._celery.window._clock", now=lambda: self.now))
        self.window = Window(mock.Mock(settle=lambda lease, verdict, *_: setattr(lease, "verdict", verdict)), len)
        self.window.set_limit(8)
        self.window.set_credit(self.credit, 2)

    def take(self, queue: str, *limits: float) -> list:
        taken = [leases.Lease(queue, str(number), 1, 1, 0.0, time_limit=limit, patience=limit / 100)
                 for number, limit in enumerate(limits, self.count)]
        self.count += len(taken)
        self.window.add(queue, [(lease, b"") for lease in taken])
        return taken

    def work(self, queue: str, limit: float, rounds: int, seconds: float) -> None:
        for _ in range(rounds):
            taken = self.take(queue, limit, limit)
            self.now += seconds
            for lease in taken:
                self.credit += 1
                self.window.settle(lease.tag, link.ACK, "", credit=(self.credit, 2))

    def returned_after(self, seconds: float, taken: list) -> list:
        self.now += seconds
        self.window.return_late()
        return [place for place, lease in enumerate(taken) if lease.verdict == link.UNBEGUN]

    async def test_take_only_what_can_start_in_time(self) -> None:
        for limit, seconds, room in (math.inf, 0.015, 22), (600, 0.015, 22), (10, 0.015, 8), (10, 0.3, 2):
            self.work("mail", limit, 50, seconds)
            self.assertEqual(await self.window.room("mail"), room, (limit, seconds))

    async def test_do_not_mistake_slow_dequeues_for_slow_tasks(self) -> None:
        for _ in range(10):
            self.now += 0.1
            self.work("mail", 10, 1, 0.015)
        self.assertEqual(await self.window.room("mail"), 8)

    async def test_keep_a_reserve_that_they_asked_for_down_to_half_the_least_pace(self) -> None:
        # After these pauses, 8 and 4 tasks have ended in the last 0.1 s.
        for queue, pause, verdict in ("asked", 0.03, ""), ("asked", 0.07, link.UNBEGUN), ("idle", 0.03, link.UNBEGUN):
            self.setUp()
            self.work("mail", math.inf, 5, 0.02)
            self.take("mail", *8 * [math.inf])
            self.assertEqual(await self.window.room("asked"), 10)
            self.now += pause
            self.assertEqual(self.take(queue, math.inf)[0].verdict, verdict, (queue, pause))

    async def test_give_all_queues_the_same_room_until_the_urgent_one_is_idle(self) -> None:
        self.work("urgent", 5, 1, 0.3)
        self.assertEqual([await self.window.room(queue) for queue in ("urgent", "plain")], [2, 2])
        self.work("plain", math.inf, 4, 0.3)
        self.assertEqual([await self.window.room(queue) for queue in ("urgent", "plain")], [2, 8])

    async def test_return_a_late_task_and_those_behind_it_in_its_queue(self) -> None:
        taken = self.take("mail", 10, 10, math.inf, 10, math.inf) + self.take("other", 600)
        taken += self.take("mail", 600, 600, 600)
        for lease in taken[:2]:
            lease.ticket.use()
        self.assertEqual(self.returned_after(0.09, taken), [])
        self.assertEqual(self.returned_after(0.02, taken), [3, 4, 6, 7, 8])
        self.assertFalse(taken[3].ticket.use())
        self.assertEqual(self.take("mail", 600)[0].verdict, link.UNBEGUN, "its dequeue was already on its way")

    async def test_give_a_free_slot_longer_and_a_parked_task_half_its_limit(self) -> None:
        taken = self.take("mail", 10, 10)
        taken[1].ticket.park()
        self.assertEqual([self.returned_after(seconds, taken) for seconds in (0.9, 0.2, 4)], [[], [0], [0, 1]])

    def test_ask_for_no_refund_after_a_requeue(self) -> None:
        lease = leases.Lease("mail", "again", 1, 2, 0.0, no_reserve=True)
        lease.decide(link.REQUEUE, "requeued")
        request = leases.settlement([lease])
        self.assertEqual((request.snooze, request.not_begun), (True, False))


if __name__ == "__main__":
    main()

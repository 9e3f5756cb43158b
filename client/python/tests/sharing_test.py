#!/usr/bin/python3
"""Concurrent enqueues share requests, and each caller keeps its own outcome. Needs a build."""

import asyncio
import concurrent.futures
import functools
import itertools
import sys
import threading
import unittest
from typing import Any
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import main, wait_until
from harness.cluster import Cluster

import fila.aio
from fila import errors
from fila._base._steps import Answer, SharedTry
from fila._net import _sharing
from fila._net._wire import Wire
from fila.v1 import admin_pb2, queue_pb2


def gathering_for(seconds: float) -> Any:
    return mock.patch("fila._net._sharing.GATHER_SECONDS", seconds)


class Rules(unittest.IsolatedAsyncioTestCase):
    """The test is the wire, and the time stands still."""

    def setUp(self):
        self.sent, self.reports, self.cancelled, self.calls = [], {}, [], {}
        self.enterContext(gathering_for(3600))
        self.enterContext(mock.patch.dict(_sharing._lines, clear=True))

    def start(self, step, report):
        ids = "".join(task.task_id for task in getattr(step.request, "tasks", None) or [step.request.task])
        self.sent.append(ids)
        self.last_request = step.request
        self.reports[ids] = report
        return lambda: self.cancelled.append(ids)

    async def turns(self):
        for _ in range(5):
            await asyncio.sleep(0)

    async def add(self, ids, queue="mail", size=1):
        for each in ids:
            request = queue_pb2.EnqueueRequest(queue=queue, task={"task_id": each, "payload": bytes(size)})
            self.calls[each] = asyncio.ensure_future(_sharing.call_on_loop(self, SharedTry("a:1", request, 10)))
        await self.turns()

    async def answer(self, *requests, refused="", failure=None):
        for ids in requests:
            results = [{"error": {"code": 3}} if each in refused else {"receipt": {"task_id": each}} for each in ids]
            response = (queue_pb2.EnqueueBatchResponse(results=results) if len(ids) > 1
                        else queue_pb2.EnqueueResponse(**results[0]))
            self.reports[ids](failure or Answer(response, ""))
        await self.turns()

    async def cancel(self, each):
        self.calls[each].cancel()
        await self.turns()

    async def test_two_go_at_once_and_the_rest_together(self):
        await self.add("abcde")
        await self.add("f", queue="other")
        self.assertEqual(self.sent, ["a", "b", "f"])
        await self.answer("a", "b", "f")
        await self.answer("cde", refused="d")
        await self.answer("d")
        self.assertEqual([call.result().response.receipt.task_id for call in self.calls.values()], list("abcdef"))
        self.assertEqual(_sharing._lines, {})

    async def test_tasks_for_several_queues_go_together_and_queue_by_queue(self) -> None:
        for each, queue in zip("abcdef", ["mail", "sms", "sms", "", "mail", "sms"]):
            await self.add(each, queue)
        await self.answer("a", "b")
        self.assertEqual(self.sent, ["a", "b", "decf"])
        self.assertEqual([self.last_request.queue, *(task.queue for task in self.last_request.tasks)],
                         ["-", "default", "mail", "sms", "sms"])
        await self.answer("decf", refused="e")
        self.assertEqual((self.last_request.queue, self.last_request.task.queue), ("mail", ""))
        await self.answer("e")
        self.assertEqual([call.result().response.receipt.task_id for call in self.calls.values()], list("abcdef"))

    async def test_a_batch_for_one_queue_names_it_once(self) -> None:
        await self.add("abcd")
        await self.answer("a", "b")
        self.assertEqual([self.last_request.queue, *(task.queue for task in self.last_request.tasks)], ["mail", "", ""])

    async def test_full_batch_does_not_wait(self):
        await self.add("abcde", size=_sharing.BATCH_BYTES // 2)
        self.assertEqual(self.sent, ["a", "b", "cd"])

    async def test_coroutines_do_not_wait_for_slow_answers(self) -> None:
        with gathering_for(0):
            await self.add("abcd")
            await self.add("e")
        self.assertEqual(self.sent, ["a", "b", "cd", "e"])

    def test_threads_do_not_wait_for_slow_answers(self) -> None:
        self.call = functools.partial(Wire.call, self)
        with gathering_for(0.001):
            for each in "abcdef":
                step = SharedTry("a:1", queue_pb2.EnqueueRequest(task={"task_id": each}), 10)
                threading.Thread(target=_sharing.call, args=(self, step), daemon=True).start()
            wait_until("all are sent", lambda: sorted("".join(self.sent)) == list("abcdef"))

    async def test_cancel_drops_an_unsent_task_and_only_the_last_ends_a_request(self):
        await self.add("abcde")
        await self.cancel("d")
        await self.answer("a", "b")
        await self.cancel("c")
        self.assertEqual((self.sent[2:], self.cancelled), (["ce"], []))
        await self.cancel("e")
        self.assertEqual((self.cancelled, _sharing._lines), (["ce"], {}))

    async def test_lost_answer_leaves_only_sent_tasks_in_doubt(self):
        await self.add("abcd")
        await self.answer("a", "b")
        await self.add("ef")
        await self.answer("cd", failure=errors.no_answer("gone", maybe_done=True))
        self.assertEqual([self.calls[each].result().error.maybe_done for each in "cdef"], [True, True, False, False])
        self.assertEqual(_sharing._lines, {})


class OnANode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(ids=(1,), flags=("--max_payload_bytes", "2048")))
        cls.client = cls.cluster.client
        cls.enterClassContext(gathering_for(0.01))  # or the counts would depend on the machine's load

    def calls_during(self, work):
        before = self.cluster.metric(1, "fila_batch_calls_sum")
        work()
        return self.cluster.metric(1, "fila_batch_calls_sum") - before

    def together(self, queue, tasks):
        async def add():
            async with fila.aio.Client(self.cluster.servers, timeout=1) as client:
                await client.enqueue("warm", "")
                return await asyncio.gather(*(client.enqueue(queue, task) for task in tasks), return_exceptions=True)
        return asyncio.run(add())

    def test_coroutines_need_few_calls(self):
        async def add(client):
            for _ in range(50):
                await client.enqueue("coroutines", "x")

        async def add_all():
            async with fila.aio.Client(self.cluster.servers) as client:
                await asyncio.gather(*(add(client) for _ in range(20)))

        self.assertLess(self.calls_during(lambda: asyncio.run(add_all())), 150)
        self.assertEqual(self.client.get_queue("coroutines").ready, 1000)

    def test_threads_need_few_calls(self):
        def add_all():
            with concurrent.futures.ThreadPoolExecutor(20) as pool:
                ids = pool.map(lambda each: self.client.enqueue("threads", "x", id=each).task_id, range(1000))
            self.assertEqual(list(map(int, ids)), list(range(1000)))

        self.assertLess(self.calls_during(add_all), 400)

    def test_worker_on_rated_groups_needs_few_calls(self):
        self.client.configure_queue("rated", rate_per_group=2)
        self.client.enqueue_many("rated", [fila.NewTask("x", group=number) for number in range(3000)])
        count = itertools.count(1)
        handle = fila.worker("rated")(lambda _: self.client.stop() if next(count) == 3000 else None)
        self.assertLess(self.calls_during(lambda: self.client.run(handle, stuck=None)), 600)

    def test_each_caller_gets_what_it_would_get_alone(self):
        self.client.configure_queue("mixed", max_bytes=1500)
        twin, other = fila.NewTask("same", id="twin"), fila.NewTask("other", id="twin")
        *_, first, again, conflict, large, full, last = self.together(
            "mixed", ["a", "b", twin, twin, other, bytes(3000), bytes(1499), "fits"])
        self.assertEqual([each.duplicate for each in (first, again, last)], [False, True, False])
        self.assertEqual([each.reason for each in (conflict, large, full)],
                         ["TASK_ID_CONFLICT", "PAYLOAD_TOO_LARGE", "QUEUE_FULL"])
        self.assertEqual(large.metadata["field"], "task.payload")

    def test_many_queues_need_few_calls_and_one_that_refuses_fails_alone(self) -> None:
        async def add() -> None:
            async with fila.aio.Client(self.cluster.servers, timeout=1) as client:
                await client.enqueue("full", "")
                raw = [queue_pb2.EnqueueRequest(queue="No name"),
                       queue_pb2.EnqueueRequest(queue="many-0", task={"queue": "many-1"})]
                ends.extend(await asyncio.gather(*(client.enqueue(queue, "x") for queue in queues),
                                                 *map(client.call, raw), return_exceptions=True))

        ends, queues = [], [*(f"many-{number}" for number in range(100)), "full", "paused"]
        self.client.configure_queue("full", max_tasks=1)
        self.client.configure_queue("paused", max_attempts=1)
        self.client.call(admin_pb2.PauseQueueRequest(queue="paused", enqueues=True))
        self.assertLess(self.calls_during(lambda: asyncio.run(add())), 30)
        self.assertEqual([each.reason for each in ends[100:]],
                         ["QUEUE_FULL", "QUEUE_PAUSED", "QUEUE_INVALID", "TASK_QUEUE_NOT_ALLOWED"])
        self.assertEqual([self.client.status(each).state for each in ends[:100]], ["ready"] * 100)

    def test_nothing_is_lost_or_added_twice_when_the_node_restarts(self):
        def add():
            return [self.client.enqueue("restart", "x") for _ in iter(restarted.is_set, True)]

        self.client.configure_queue("restart", max_attempts=1)
        restarted = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            adding = [pool.submit(add) for _ in range(20)]
            try:
                wait_until("tasks come", lambda: self.client.get_queue("restart").ready > 100)
                self.cluster.kill(1)
                self.cluster.start_all()
            finally:
                restarted.set()
        self.assertEqual(self.client.get_queue("restart").ready, sum(len(each.result()) for each in adding))

    def test_last_task_with_a_key_stays(self):
        receipts = self.together("keyed", ["a", "b", *(fila.NewTask(number, replace_key="k") for number in range(9))])
        self.assertEqual([self.client.status(each).state for each in receipts[2:]], ["cancelled"] * 8 + ["ready"])


if __name__ == "__main__":
    main()

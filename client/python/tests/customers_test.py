#!/usr/bin/python3
"""What tests/behaviour does not cover of snoozes, replace keys and nested sets. Needs a build."""

import asyncio
import concurrent.futures
import contextlib
import multiprocessing
import pickle
import sys
import unittest
from datetime import timedelta

sys.path.append(f"{sys.path[0]}/../../../tests")

import logic_test
from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster

import fila.aio
from fila._work import _run, _settlement
from fila.v1 import admin_pb2, queue_pb2

HOUR = 3600


class Busy(fila.Later):
    def __init__(self):
        super().__init__(timedelta(hours=1), "HTTP 429", whole_group=True)


def call_customer(task):
    if task.text == "busy":
        raise Busy()
    if task.snoozes < 2:
        raise fila.Later(0)
    return [task.attempt, task.snoozes]


class Customers(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls):
        cls.servers = cls.enterClassContext(Cluster(ids=(1,))).servers
        cls.client = cls.enterClassContext(fila.Client(cls.servers))

    async def work_until(self, receipt, handler, hooks=(), **options):
        """Returns the result of that task."""
        async with fila.aio.Client(self.servers, hooks=hooks) as client:
            worker = fila.worker(receipt.queue, prefetch=0, **options)(handler)
            run = asyncio.create_task(client.run(worker, signals=False, stuck=None))
            try:
                return await client.wait(receipt, PATIENCE_SECONDS)
            finally:
                client.stop()
                await run

    def task(self, receipt):
        return self.client.call(admin_pb2.GetTaskRequest(queue=receipt.queue, task_id=receipt.task_id)).task

    async def test_a_snooze_from_a_process_pool_holds_only_its_group(self):
        busy, held, other = self.client.enqueue_many("pool", [
            fila.NewTask("busy", group="ana"), fila.NewTask("", group="ana"), fila.NewTask("", group="rui")])
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
            result = await self.work_until(other, lambda task: pool.submit(call_customer, task).result())
        self.assertEqual(result.json(), [1, 2])
        self.assertEqual((self.task(busy).snoozes, self.task(busy).snooze_reason), (1, "HTTP 429"))
        self.assertIn(admin_pb2.WAIT_KIND_GROUP_SNOOZE, [reason.kind for reason in self.task(held).waits_for])

    async def test_tasks_that_end_together_keep_their_own_verdicts(self):
        errors = fila.Later(HOUR, "no"), fila.Retry("no", delay=HOUR), fila.Later(HOUR, "no", whole_group=True), None
        receipts = self.client.enqueue_many("mixed", [fila.NewTask(number, group=number) for number in range(4)])
        together = asyncio.Barrier(4)

        async def handle(task):
            await together.wait()
            if errors[task.json()]:
                raise errors[task.json()]

        await self.work_until(receipts[-1], handle, concurrency=4)
        self.assertEqual([(task.attempt, task.snoozes) for task in map(self.task, receipts[:3])],
                         [(0, 1), (1, 0), (0, 1)])
        held = self.client.call(admin_pb2.ListGroupsRequest(queue="mixed", only_restricted=True)).groups
        self.assertEqual([each.group for each in held], ["2"])

    async def test_a_hook_can_snooze(self):
        class Gate(fila.Hook):
            def around_handler(self, task):
                return contextlib.nullcontext(call_customer(task))

        result = await self.work_until(self.client.enqueue("gate", ""), lambda task: task.snoozes, [Gate()])
        self.assertEqual(result.json(), 2)

    async def test_a_wait_leads_to_the_follow_up_that_has_replaced_its_task(self):
        async with fila.aio.Client(self.servers) as client:
            old = await client.enqueue("index", "old", replace_key=0, delay=HOUR)
        new = fila.NewTask("new", replace_key=0, delay=HOUR, max_delay=0.001)
        await self.work_until(self.client.enqueue("edits", ""), lambda _: fila.Done(then=[("index", new)]))
        with self.assertRaisesRegex(fila.TaskFailed, "was replaced by task") as raised:
            self.client.wait(old, 0)
        successor = fila.Receipt("index", pickle.loads(pickle.dumps(raised.exception)).replaced_by)
        self.assertEqual((await self.work_until(successor, lambda task: task.text)).text, "new")

    def test_wrong_options_are_named(self):
        for name, options in (("replace_key", {"replace_key": "a\n"}), ("max_delay", {"max_delay": 1}),
                              ("max_delay", {"replace_key": "a", "max_delay": -1}),
                              ("replace_key", {"replace_key": "a", "set": "b"})):
            self.assertRaisesRegex(fila.Invalid, name, self.client.enqueue, "wrong", "", **options)
        self.assertRaisesRegex(fila.Invalid, "parent", self.client.open_set, "a", "q", fila.NewTask("", set="b"),
                               parent="c")
        self.assertRaises(fila.SetNotOpen, self.client.open_set, "a", "q", parent="missing")

    async def test_a_set_is_a_member_of_its_parent(self):
        self.client.open_set("year", "next")
        async with fila.aio.Client(self.servers) as client:
            may = await client.open_set("may", "next", parent="year", count_redriven=True)
        self.assertEqual((may.parent, may.count_redriven, self.client.close_set("year").pending), ("year", True, 1))
        self.assertEqual(self.client.open_set("may", "next", parent="year", count_redriven=True), may)

    def test_a_full_group_holds_up_no_other_and_keeps_its_order(self) -> None:
        self.assertEqual(self.client.configure_queue("full", max_tasks_per_group=2).max_tasks_per_group, 2)
        tasks = [fila.NewTask("", id=str(number), group=group) for number, group in enumerate(["ana"] * 2500 + ["bob"])]
        with fila.Client(self.servers, timeout=2 * PATIENCE_SECONDS) as client, \
                concurrent.futures.ThreadPoolExecutor() as pool:
            added = pool.submit(client.enqueue_many, "full", tasks)
            try:
                wait_until("the other group's task is added", lambda: self.client.get_queue("full").ready == 3)
            finally:
                self.client.configure_queue("full", max_tasks_per_group=0)
            self.assertEqual(len(added.result()), len(tasks))
        listed = self.client.call(admin_pb2.ListTasksRequest(queue="full", filter={"group": "ana"}, page_size=1000))
        ids = [int(one.task.task_id) for one in listed.tasks]
        self.assertEqual(ids, sorted(ids))


class CustomersWithoutNodes(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.cluster = logic_test.Cluster()
        self.calls = logic_test.calls_to(logic_test.NODES)

    def test_a_refused_task_is_repeated_before_a_newer_one_with_its_key_is_sent(self):
        full = queue_pb2.EnqueueResult(error=logic_test.status("RESOURCE_EXHAUSTED", "QUEUE_FULL", retry_after=0.5))
        added = queue_pb2.EnqueueResult(receipt=queue_pb2.Receipt(task_id="x"))
        self.cluster.answers = [queue_pb2.EnqueueBatchResponse(results=[full, added])]
        tasks = [fila.NewTask("", id=name, replace_key=name[:-1]) for name in ("a1", "b1", "a2", "b2", "1", "2")]
        self.cluster.carry_out(self.calls.enqueue_many("index", tasks))
        self.assertEqual([[task.task_id for task in request.tasks] for _, request in self.cluster.asked],
                         [["a1", "b1"], ["a1"], ["a2", "b2", "1", "2"]])

    def limit_groups(self, room):
        """Lets the groups in `room` take only so many more tasks. Returns the list of the ids that are added."""
        added = []

        def result(task):
            if room.get(task.group) == 0:
                return queue_pb2.EnqueueResult(
                    error=logic_test.status("RESOURCE_EXHAUSTED", "QUEUE_FULL", retry_after=0.5, group=task.group))
            if task.group in room:
                room[task.group] -= 1
            added.append(task.task_id)
            return queue_pb2.EnqueueResult(receipt=queue_pb2.Receipt(task_id=task.task_id))

        self.cluster.receipts = lambda request: queue_pb2.EnqueueBatchResponse(results=map(result, request.tasks))
        return added

    def test_a_full_group_is_retried_while_an_iterator_goes_on(self):
        room = {"ana": 0, "stuck": 0}
        added, seen = self.limit_groups(room), []

        def tasks():
            for number in range(10_000):
                if number % 1000 == 500:
                    self.cluster.now += 20  # in all, the stuck group waits longer than the timeout
                    room["ana"] = 100
                    seen.append(sum(one.startswith("ana") for one in added))
                group = ("ana", "stuck", "bob", "bob")[number % 4]
                yield fila.NewTask("", id=f"{group}-{number:05}", group=group)
            sent = [task.group for _, request in self.cluster.asked for task in request.tasks]
            self.assertLess(sent.count("stuck"), 250 + 10)  # the first batch, and one task for each retry
            self.assertLess(sent.count("ana"), 2 * 1000)
            room.clear()

        self.assertEqual(len(self.cluster.carry_out(self.calls.enqueue_many("q", tasks()))), 10_000)
        self.assertEqual(seen[2:], list(range(200, 1000, 100)))
        for group in "ana", "stuck":
            ids = [one for one in added if one.startswith(group)]
            self.assertEqual((ids, len(ids)), (sorted(set(ids)), 2500))

    def test_a_retry_waits_for_its_pause_and_for_older_tasks_with_its_key(self):
        room = {"zoe": 0}
        added = self.limit_groups(room)

        def tasks():
            yield fila.NewTask("", id="old", group="zoe", replace_key="k")
            yield fila.NewTask("", id="new", group="ana", replace_key="k")
            for step, tries in enumerate((1, 2, 3)):
                yield from [""] * 3000
                sent = [task.task_id for _, request in self.cluster.asked for task in request.tasks]
                self.assertEqual((sent.count("old"), sent.count("new")), (tries, step // 2))
                self.cluster.now += 1
                room["zoe"] = step

        self.cluster.carry_out(self.calls.enqueue_many("q", tasks()))
        self.assertEqual([one for one in added if one in ("old", "new")], ["old", "new"])

    async def test_a_groups_snooze_is_sent_before_the_next_dequeue(self):
        async def carry_out(steps):
            if len(self.cluster.asked) == 2:
                run.stop()
            if steps.gi_frame.f_locals["request"].DESCRIPTOR.name == "NackRequest":
                for _ in range(20):  # a dequeue could overtake it
                    await asyncio.sleep(0)
            return self.cluster.carry_out(steps)

        task = queue_pb2.LeasedTask(task_id="1", payload=b"busy", group="a", lease_duration={"seconds": 30})
        self.cluster.answers = [
            queue_pb2.DequeueResponse(tasks=[task]),
            queue_pb2.NackResponse(results=[queue_pb2.NackResult(status=queue_pb2.ACK_STATUS_OK)]),
            *[queue_pb2.DequeueResponse()] * 3]
        self.cluster.now = asyncio.get_running_loop().time()
        run = _run.Run(carry_out, self.calls, [fila.worker("q", prefetch=0)(call_customer)], None, False, None)
        await asyncio.wait_for(run.until_stopped(), PATIENCE_SECONDS)
        _, nack = self.cluster.asked[1]
        self.assertEqual((nack.snooze, nack.whole_group, nack.delay.seconds, nack.reason),
                         (True, True, HOUR, "HTTP 429"))

    def test_a_snooze_checks_its_delay_and_can_be_pickled(self):
        self.assertRaisesRegex(TypeError, "delay must be seconds", fila.Later, "HTTP 429")
        for delay in float("nan"), timedelta(days=367):
            self.assertRaisesRegex(fila.Invalid, "delay", fila.Later, delay)
        for error, expected in (fila.Later(-5), (0, "", False)), (Busy(), (HOUR, "HTTP 429", True)):
            nack = _settlement.after_failure(fila.Task("q", "1", b""), pickle.loads(pickle.dumps(error)))
            self.assertEqual((nack.delay.seconds, nack.reason, nack.whole_group), expected)


if __name__ == "__main__":
    main()

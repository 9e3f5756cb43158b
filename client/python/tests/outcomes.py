"""Cases of cluster_test.py: what people and producers can learn about a task's outcome."""

import asyncio
import concurrent.futures
import dataclasses
import multiprocessing
import unittest
from datetime import datetime, timedelta, timezone
from typing import Any, Callable, List

from harness import PATIENCE_SECONDS
from harness.cluster import Cluster, caller

import fila.aio
from fila._work import _settlement
from fila.v1 import admin_pb2, queue_pb2

TOKEN, PRODUCER_TOKEN = "token-of-an-operator", "token-of-a-producer"
HOUR = timedelta(hours=1)


class Unprintable(Exception):
    def __getattr__(self, name: str) -> Any:
        raise KeyError(name)  # the module traceback asks for __notes__

    def __str__(self) -> str:
        raise RuntimeError("no text")


def look_up(task: fila.Task) -> None:
    raise KeyError(f"key of {task.id}")


def fail(task: fila.Task) -> None:
    """The task's id says how."""
    if task.id == "long":
        raise ValueError(f"first \udc80 {TOKEN} {'€' * 5000} last")
    if task.id == "unprintable":
        raise Unprintable()
    if task.id == "cancelled":
        raise asyncio.CancelledError()
    try:
        look_up(task)
    except KeyError as error:
        raise {"retry": fila.Retry, "reject": fila.Reject}.get(task.id, ValueError)("no address") from error


async def fail_on_loop(task: fila.Task) -> None:
    fail(task)


class WithNode(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(ids=(1,)).guard(
            TOKEN, caller("operator", TOKEN, admin=["*"], enqueue=["*"], dequeue=["*"], status=["*"]),
            caller("producer", PRODUCER_TOKEN, enqueue=["*"], status=["open"])))
        cls.token_file = cls.cluster.folder / "token"
        cls.client = cls.enterClassContext(fila.Client(cls.cluster.servers, token_file=cls.token_file))


class StackTraces(WithNode):
    async def attempts(self, queue: str, handler: Callable[..., object], *ids: str) -> List[admin_pb2.Attempt]:
        """The only attempt of each task."""
        self.client.call(admin_pb2.CreateQueueRequest(queue=queue, settings={"max_attempts": 1}))
        receipts = self.client.enqueue_many(queue, [fila.NewTask("", id=id) for id in ids])
        async with fila.aio.Client(self.cluster.servers, token_file=self.token_file) as client:
            worker = fila.worker(queue, concurrency=len(ids))(handler)
            run = asyncio.create_task(client.run(worker, signals=False, stuck=None))
            try:
                for receipt in receipts:
                    with self.assertRaises(fila.TaskFailed):
                        await client.wait(receipt, PATIENCE_SECONDS)
            finally:
                client.stop()
                await run
        return [self.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=id)).attempts[0] for id in ids]

    async def test_each_task_keeps_its_own_with_its_causes(self) -> None:
        ids = "one", "other", "retry", "reject"
        for handler in fail, fail_on_loop:
            for id, attempt in zip(ids, await self.attempts(handler.__name__, handler, *ids)):
                self.assertRegex(attempt.stack_trace, rf"(?s)in look_up\n.*KeyError: 'key of {id}'\n.*direct cause.*"
                                                      rf"last\):\n[^\n]*in {handler.__name__}\n.*: no address\n$")
                self.assertRegex(attempt.reason, r"^no address$|^ValueError: no address; at outcomes.py:\d+ in fail")

    async def test_include_the_frames_of_a_child_process(self) -> None:
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
            attempt, = await self.attempts("pool", lambda task: pool.submit(fail, task).result(), "child")
        self.assertIn("in look_up\n", attempt.stack_trace)

    async def test_odd_exceptions_do_not_lose_the_nack(self) -> None:
        for attempt in await self.attempts("odd", fail, "long", "unprintable", "cancelled"):
            self.assertEqual(attempt.end, admin_pb2.ATTEMPT_END_NACKED)
            self.assertIn("in fail\n", attempt.stack_trace)

    def test_the_worker_sends_the_start_and_the_end_without_its_token(self) -> None:
        self.client.list_sets()  # has read the token
        task = fila.Task("q", "long", b"")
        try:
            fail(task)
        except ValueError as error:
            trace = _settlement.after_failure(task, error).stack_trace
        self.assertIn(len(trace.encode()), range(4090, 4097))
        self.assertRegex(trace, r"(?s)^Traceback.*first \\udc80 \(token\) €+\n\[\.\.\.\]\n€+ last\n$")


class Statuses(WithNode):
    def lease(self, queue: str) -> queue_pb2.LeaseRef:
        task, = self.client.call(queue_pb2.DequeueRequest(queue=queue, max_tasks=1, worker_id="test")).tasks
        return queue_pb2.LeaseRef(task_id=task.task_id, lease_token=task.lease_token)

    async def test_follow_a_task_to_its_result(self) -> None:
        self.client.call(admin_pb2.CreateQueueRequest(queue="life", settings={"keep_done": {"seconds": 3600}}))
        receipt = self.client.enqueue("life", "", id=7)
        ready = self.client.status("life", 7)
        self.assertEqual(ready, fila.TaskStatus("ready", 0, ready.enqueued_at))
        self.assertLess(abs(ready.enqueued_at - datetime.now(timezone.utc)), HOUR / 6)
        lease = self.lease("life")
        lease.progress.done, lease.progress.total, lease.progress.note = 3, 10, "pages"
        self.client.call(queue_pb2.ExtendLeaseRequest(queue="life", leases=[lease], lease_duration={"seconds": 600}))
        self.assertEqual(self.client.status(receipt),
                         dataclasses.replace(ready, state="leased", attempt=1, progress=fila.Progress(3, 10, "pages")))
        lease.ClearField("progress")
        lease.result = b'{"pages": 10}'
        self.client.call(queue_pb2.AckRequest(queue="life", leases=[lease]))
        async with fila.aio.Client(self.cluster.servers, token_file=self.token_file) as client:
            done = await client.status("life", "7")
        self.assertEqual((done.state, done.result.json()), ("done", {"pages": 10}))
        self.assertEqual(done.result, self.client.wait(receipt))
        self.assertGreaterEqual(done.ended_at, done.enqueued_at)

    def test_say_why_there_is_no_result(self) -> None:
        old, new = (self.client.enqueue("why", "", replace_key="page", delay=HOUR) for _ in range(2))
        replaced, delayed = self.client.status(old), self.client.status(new)
        self.assertEqual((replaced.state, replaced.replaced_by, delayed.state), ("cancelled", new.task_id, "delayed"))
        self.assertLess(abs(delayed.due_at - delayed.enqueued_at - HOUR), HOUR / 6)
        doomed, large = self.client.enqueue_many("why", ["", ""])
        lease = self.lease("why")
        self.client.call(queue_pb2.NackRequest(queue="why", leases=[lease], reject=True, reason="no address"))
        dead = self.client.status(doomed)
        self.assertEqual((dead.state, dead.reason, dead.result), ("dead", "no address", None))
        lease = self.lease("why")
        lease.result_problem = "too large"
        self.client.call(queue_pb2.AckRequest(queue="why", leases=[lease]))
        self.assertEqual(self.client.status(large).result, fila.Result(b"", "too large"))

    def test_need_a_task_and_the_permission(self) -> None:
        token_file = self.cluster.folder / "producer"
        token_file.write_text(PRODUCER_TOKEN)
        with fila.Client(self.cluster.servers, token_file=token_file) as producer:
            receipt = producer.enqueue("open", "")
            self.assertEqual(producer.status(receipt).state, "ready")
            self.assertRaises(fila.NotFound, producer.status, "open", "unknown")
            self.assertRaises(fila.Denied, producer.status, producer.enqueue("closed", ""))
            self.assertRaisesRegex(TypeError, "task_id", producer.status, "open")
            self.assertRaisesRegex(TypeError, "task_id", producer.status, receipt, "another")

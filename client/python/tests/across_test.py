#!/usr/bin/python3
"""Tasks for several queues in one call, on a real node. Needs a build."""

import asyncio
import concurrent.futures
import contextlib
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster, caller

import fila.aio
from fila.v1 import admin_pb2


class Across(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        rights = caller("ana", "secret", enqueue=["ok-*", "default"], admin=["*"])
        cls.cluster = cls.enterClassContext(Cluster(ids=(1,)).guard("secret", rights))
        cls.admin = cls.enterClassContext(cls.connect())

    @classmethod
    def connect(cls, kind=fila.Client, **options):
        return kind(cls.cluster.servers, token_file=cls.cluster.folder / "token", **options)

    def ids(self, queue):
        with contextlib.suppress(fila.NotFound):
            listed = self.admin.call(admin_pb2.ListTasksRequest(queue=queue, page_size=1000))
            return [each.task.task_id for each in listed.tasks]
        return []

    def test_one_entry_has_the_tasks_of_all_queues_and_each_keeps_its_order(self):
        pairs = [(f"ok-many-{n % 50}", fila.NewTask(n, id=n)) for n in range(1000)]
        before = self.cluster.status()["commit_index"]
        receipts = self.admin.enqueue_across(iter(pairs + [("", "last")]))
        self.assertLess(int(self.cluster.status()["commit_index"]) - int(before), 10)
        self.assertEqual([(receipt.queue, receipt.task_id) for receipt in receipts[:-1]],
                         [(queue, str(task.id)) for queue, task in pairs])
        self.assertEqual(self.ids("ok-many-7"), [str(n) for n in range(7, 1000, 50)])
        self.assertEqual(self.ids("default"), [receipts[-1].task_id])

    def test_a_full_queue_holds_up_no_other_and_goes_on_in_order(self):
        self.cluster.fila("queue", "create", "ok-full", "--max-tasks", "1")
        pairs = [("ok-full", fila.NewTask("", id=n)) for n in range(2)] + [("ok-beside", n) for n in range(2500)]
        pairs += [("ok-full", fila.NewTask("", id=2)), ("ok-end", fila.NewTask("", id="end"))]
        with concurrent.futures.ThreadPoolExecutor() as pool, self.connect(timeout=PATIENCE_SECONDS) as client:
            call = pool.submit(client.enqueue_across, pairs)
            wait_until("the last task is added", lambda: self.ids("ok-end"))
            self.assertEqual(self.ids("ok-full"), ["0"])
            self.cluster.fila("queue", "update", "ok-full", "--max-tasks", "3")
            self.assertEqual(len(call.result()), len(pairs))
        self.assertEqual(self.ids("ok-full"), ["0", "1", "2"])

    def test_tasks_of_a_forbidden_paused_or_lastingly_full_queue_fail_alone(self):
        self.cluster.fila("queue", "create", "ok-tiny", "--max-bytes", "1")
        self.cluster.fila("queue", "create", "ok-paused")
        self.admin.call(admin_pb2.PauseQueueRequest(queue="ok-paused", enqueues=True))
        with self.connect(timeout=3) as client, self.assertRaises(fila.BatchFailed) as caught:
            client.enqueue_across([(queue, fila.NewTask("hello", id=n)) for n, queue in enumerate(
                ["secret", "ok-open", "ok-paused", "ok-tiny", "ok-open", "Not a name"])])
        self.assertEqual({n: error.reason for n, error in caught.exception.errors.items()},
                         {0: "PERMISSION_DENIED", 2: "QUEUE_PAUSED", 3: "QUEUE_FULL", 5: "QUEUE_INVALID"})
        self.assertRegex(str(caught.exception.errors[3]), r"^tasks\[3\], for the queue ok-tiny: ")
        self.assertEqual((self.ids("ok-open"), self.ids("secret")), (["1", "4"], []))

    def test_an_atomic_call_adds_all_or_nothing(self):
        first = ("ok-first", fila.NewTask("", id="a"))
        self.admin.enqueue("ok-second", "", id="taken")
        for kind, pair in ((fila.Conflict, ("ok-second", fila.NewTask("other", id="taken"))),
                           (fila.Denied, ("secret", "")),
                           (fila.Invalid, ("ok-second", fila.NewTask("", priority=10)))):
            with self.subTest(kind), self.assertRaises(kind):
                self.admin.enqueue_across([first, pair], atomic=True)
        with self.assertRaises(fila.Conflict):
            self.admin.enqueue_across([first, ("ok-second", ""), ("ok-first", fila.NewTask("b", id="a"))], atomic=True)
        self.cluster.fila("queue", "create", "ok-small", "--max-bytes", "1")
        with self.connect(timeout=3) as client, self.assertRaisesRegex(fila.Error, r'tasks\[1\] .* queue "ok-small"'):
            client.enqueue_across([first, ("ok-small", "hello")], atomic=True)
        with self.assertRaisesRegex(fila.Invalid, "up to 1,000"):
            self.admin.enqueue_across([first] * 1001, atomic=True)
        self.assertEqual((self.ids("ok-first"), self.ids("ok-second")), ([], ["taken"]))

        async def add():
            async with self.connect(fila.aio.Client) as client:
                return await client.enqueue_across([first, ("ok-second", first[1]), first], atomic=True)

        self.assertEqual(asyncio.run(add()), [fila.Receipt("ok-first", "a"), fila.Receipt("ok-second", "a"),
                                              fila.Receipt("ok-first", "a", duplicate=True)])
        self.assertEqual((self.ids("ok-first"), self.ids("ok-second")), (["a"], ["taken", "a"]))

    def test_each_task_passes_the_hooks_of_its_queue(self):
        class Naming(fila.Hook):
            @contextlib.contextmanager
            def around_enqueue(self, call):
                yield lambda task: setattr(task, "task_id", f"{call.queue} {task.task_id}")

        with self.connect(hooks=[Naming()]) as client:
            receipts = client.enqueue_across([(f"ok-hook-{n % 2}", fila.NewTask("", id=n)) for n in range(3)])
        self.assertEqual([receipt.task_id for receipt in receipts], ["ok-hook-0 0", "ok-hook-1 1", "ok-hook-0 2"])

    def test_wrong_arguments_are_named_before_anything_is_sent(self):
        with self.assertRaisesRegex(TypeError, r"tasks\[1\] must be a pair"):
            self.admin.enqueue_across([("ok-unsent", ""), "ab"])
        with self.assertRaisesRegex(fila.Invalid, r"tasks\[1\]: queue"):
            self.admin.enqueue_across([("ok-unsent", ""), ("-", "")], atomic=True)
        self.assertEqual(self.ids("ok-unsent"), [])
        self.assertEqual(self.admin.enqueue_across([]) + self.admin.enqueue_across([], atomic=True), [])


if __name__ == "__main__":
    main()

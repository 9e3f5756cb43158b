"""What a worker reports beside a task's outcome, and what one task leaves to the next. cluster_test.py runs these."""

import asyncio
import contextvars
import os
import subprocess
import threading
import unittest
from collections import UserDict
from typing import Any, Callable, Iterator, Optional, Tuple
from unittest import mock

import fila
import fila.testing
from fila._work import _settlement
from fila.v1 import admin_pb2, queue_pb2
from harness import FILAD, PATIENCE_SECONDS


class Unprintable:
    def __str__(self) -> str:
        raise RuntimeError


def chained(error: Exception, cause: Optional[Exception]) -> Exception:
    error.__cause__ = cause
    return error


def as_requests(size: int, cause: Exception) -> Exception:
    inner = OSError(f"<urllib3.connection.HTTPSConnection object at 0x7f3a{size}>: Failed to establish a new "
                    f"connection: {cause}")
    return chained(ConnectionError(f"HTTPSConnectionPool(host='shop.test', port=443): Max retries exceeded with url: "
                                   f"/orders/{'7' * size} (Caused by {inner!r})"), chained(inner, cause))


def group(size: int, *kinds: type) -> Exception:
    members = [kind(f"no order {number}") for number in range(size) for kind in kinds]
    return ExceptionGroup(f"{size} failed", members if size % 2 else [ExceptionGroup("inner", members[::-1])])


FAULTS = [
    lambda size: as_requests(size, ConnectionRefusedError(111, "Connection refused")),
    lambda size: as_requests(size, OSError(-2, "Name or service not known")),
    lambda size: fila.Reject(str(as_requests(size, OSError(113, "No route to host")))),
    lambda size: fila.Reject(str(as_requests(size, TimeoutError("timed out")))),
    lambda size: chained(ValueError("failed"), chained(OSError("failed"), group(size, BrokenPipeError))),
    lambda size: chained(ValueError("failed"), chained(OSError("failed"), group(size, TimeoutError))),
    lambda size: group(size, KeyError),
    lambda size: group(size, KeyError, OSError),
    lambda size: group(size, KeyError, ValueError),
    lambda size: subprocess.CalledProcessError(1, ["convert", f"a{'7' * size}", *["-quiet"] * 40]),
    lambda size: subprocess.CalledProcessError(137, ["convert", f"a{'7' * size}", *["-quiet"] * 40]),
]


class Reports(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(fila.testing.Cluster(filad=FILAD, flags=["--max_attempts", "1"]))
        cls.client = cls.cluster.client

    def results(self, queue: str, handler: Callable[[fila.Task], object], count: int = 1) -> Any:
        async def work() -> Any:
            async with fila.aio.Client(self.cluster.servers) as client:
                receipts = await client.enqueue_many(queue, [""] * count)
                waits = asyncio.gather(*(client.wait(each, PATIENCE_SECONDS) for each in receipts))
                waits.add_done_callback(lambda _: client.stop())
                await client.run(fila.worker(queue)(handler), signals=False, stuck=None)
                return [result.text for result in await waits]
        return asyncio.run(work())

    def test_each_fault_has_one_cause(self) -> None:
        @fila.worker("faults")
        def fail(task: fila.Task) -> None:
            raise FAULTS[int(task.group)](task.json())

        tasks = [fila.NewTask(size, group=fault) for fault in range(len(FAULTS)) for size in (1, 2, 9, 40, 300)]
        for _ in self.client.enqueue_many("faults", tasks):
            self.assertRaises(Exception, self.cluster.run_tasks, fail)
        causes = [self.client.call(admin_pb2.ListCausesRequest(queue="faults", filter={"group": str(fault)})).causes
                  for fault in range(len(FAULTS))]
        self.assertEqual([len(each) for each in causes], [1] * len(FAULTS), causes)
        self.assertEqual(len({each[0].kind for each in causes}), len(FAULTS), causes)

    def test_a_long_stack_trace_keeps_the_frames_of_the_program(self) -> None:
        try:
            raise ValueError("outer " * 900) from OSError("inner " * 900)
        except ValueError as error:
            trace = _settlement.after_failure(fila.Task("q", "1", b""), error).stack_trace
        self.assertRegex(trace, r"(?s)^OSError: inner.*in test_a_long_stack.*raise ValueError.*outer \n$")
        self.assertLessEqual(len(trace.encode()), 4096)

    def test_progress_takes_anything(self) -> None:
        task = fila.Task("q", "1", b"")
        for given, sent in (((2.5, -1, None), (2, 0, "")), ((float("nan"), float("inf"), 7), (0, 0, "7")),
                            ((1 << 70, None, "\udc80"), (2 ** 64 - 1, 0, "?")), (({}, "9", Unprintable()), (0, 9, ""))):
            task.progress(*given)
            report = _settlement.lease_with_progress(task).progress
            self.assertEqual((report.done, report.total, report.note), sent)

    def test_an_invalid_trace_context_of_a_next_task_is_dropped(self) -> None:
        then = [("next", fila.NewTask("", traceparent="junk")), ("next", fila.NewTask("", tracestate="a=b"))]
        with self.assertLogs("fila", "WARNING"):
            self.assertEqual(self.results("traced", lambda task: fila.Done("done", then)), ["done"])
        self.assertEqual(self.client.get_queue("next").ready, 2)

    def test_a_result_is_safe_from_later_changes(self) -> None:
        async def on_loop(task: fila.Task) -> object:
            result = ["right"]
            asyncio.get_running_loop().call_soon(result.clear)
            return result

        class ThreadsOwn(UserDict):
            def __getitem__(self, key: str) -> bool:
                return self.data[key] == threading.get_ident()

        self.assertEqual(self.results("changed", on_loop), ['["right"]'])
        self.assertEqual(self.results("threads", lambda _: ThreadsOwn(own=threading.get_ident())), ['{"own":true}'])

    def test_a_generator_of_tasks_can_reuse_its_objects(self) -> None:
        def pairs(queue: str) -> Iterator[Tuple[str, object]]:
            row = {}
            for row["n"] in "12":
                yield queue, fila.NewTask(row, headers=row)

        self.client.enqueue_many("many", (task for _, task in pairs("")))
        self.client.enqueue_across(pairs("across"))
        self.results("first", lambda _: fila.Done(then=pairs("then")))
        for queue in "many", "across", "then":
            tasks = self.client.call(queue_pb2.DequeueRequest(queue=queue, max_tasks=2)).tasks
            self.assertEqual([(each.payload, each.headers["n"]) for each in tasks],
                             [(b'{"n":"1"}', "1"), (b'{"n":"2"}', "2")], queue)

    def test_any_host_name_gives_an_id_that_tells_workers_apart(self) -> None:
        def own_id(task: fila.Task) -> str:
            return self.client.call(admin_pb2.GetTaskRequest(queue=task.queue, task_id=task.id)).task.worker_id

        with mock.patch("socket.gethostname", return_value="\udc80\n" + "é" * 200 + "-x7k2p"):
            self.assertRegex(self.results("hosts", own_id)[0], f"-x7k2p-{os.getpid()}$")

    def test_no_task_sees_the_context_variables_of_another(self) -> None:
        tenant = contextvars.ContextVar("tenant", default="nobody")

        def plain(task: fila.Task) -> str:
            before = tenant.get()
            tenant.set(task.id)
            return before

        async def on_loop(task: fila.Task) -> str:
            return plain(task)

        for handler in plain, on_loop:
            self.assertEqual(self.results(handler.__name__, handler, 2), ["nobody"] * 2)
        self.client.enqueue("tested", "")
        self.cluster.run_tasks(fila.worker("tested")(plain))
        self.assertEqual(tenant.get(), "nobody")

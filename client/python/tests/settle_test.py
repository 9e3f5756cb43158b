#!/usr/bin/python3
"""A worker's verdicts and checkpoints share calls, and each task keeps its own outcome. Needs a build."""

import asyncio
import sys
import unittest
from typing import Any, Awaitable, Callable
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

import logic_test
from harness import PATIENCE_SECONDS, main
from harness.cluster import Cluster
from logic_test import status

import fila.aio
from fila import errors
from fila._calls import _calls, _warnings
from fila._net import _roster
from fila._work import _run, _settle_line, _settlement, _settler
from fila.v1 import admin_pb2, queue_pb2

OK = {"status": queue_pb2.ACK_STATUS_OK}
FULL = status("RESOURCE_EXHAUSTED", "QUEUE_FULL", 0.0)
INVALID = status("INVALID_ARGUMENT", "REQUEST_TOO_LARGE")
DENIED = status("PERMISSION_DENIED", "PERMISSION_DENIED")
FIELDS = _settle_line._FIELDS


def parts_of(request: Any) -> list[Any]:
    if not isinstance(request, queue_pb2.SettleRequest):
        return [request]
    return [getattr(part, part.WhichOneof("verdict")) for part in request.parts]


def leases_of(part: Any) -> list[queue_pb2.LeaseRef]:
    return [part.lease] if isinstance(part, queue_pb2.CompleteAndEnqueueRequest) else list(part.leases)


def ids_of(part: Any) -> str:
    return "".join(lease.task_id for lease in leases_of(part))


class Rules(unittest.IsolatedAsyncioTestCase):
    """The test is the node, and no pause between calls ever ends. A task's id is one letter."""

    async def asyncSetUp(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "CALLS_APART", 3600))
        self.enterContext(mock.patch.object(_settle_line, "HOLD_SECONDS", 3600))
        self.enterContext(mock.patch.object(_settle_line, "BUSY_HOLD_SECONDS", 3600))
        self.enterContext(mock.patch.object(_calls, "PAUSE_FIRST", 0))
        self.enterContext(mock.patch.object(_settler.Settler, "_send", self.call))
        self.is_busy = False
        self.tasks: dict[str, fila.Task] = {}
        self.jobs: dict[str, asyncio.Future[Any]] = {}
        self.sent: list[str] = []  # such as "ack ab, nack c"
        self.open: dict[str, tuple[Any, asyncio.Future[Any]]] = {}
        self.on_room = mock.Mock()
        self.settler = _settler.Settler(mock.Mock(), mock.Mock(), "mail", self.tasks.values(), lambda: self.is_busy,
                                        self.on_room)
        self.addCleanup(self.settler.close)
        self.called = asyncio.Event()

    def call(self, request: Any) -> Awaitable[Any]:
        self.sent.append(", ".join(f"{FIELDS[type(part)]} {ids_of(part)}" for part in parts_of(request)))
        self.open[self.sent[-1]] = request, asyncio.Future()
        self.called.set()
        return self.open[self.sent[-1]][1]

    async def until_open(self, call: str) -> None:
        while call not in self.open:
            self.called.clear()
            await asyncio.wait_for(self.called.wait(), PATIENCE_SECONDS)

    async def turns(self) -> None:
        for _ in range(20):
            await asyncio.sleep(0)

    async def end(self, *, quick: bool = False, **outcomes: object) -> None:
        """Each handler has returned or raised this."""
        for name, outcome in outcomes.items():
            task = self.tasks[name] = fila.Task("mail", name, b"")
            request = (_settlement.after_failure(task, outcome) if isinstance(outcome, Exception)
                       else _settlement.after_success(task, outcome))
            self.jobs[name] = asyncio.ensure_future(self.settler.settle(task, request, quick))
        await self.turns()

    async def save(self, names: str) -> None:
        for name in names:
            request = queue_pb2.ExtendLeaseRequest(leases=[{"task_id": name, "checkpoint": b"1"}])
            self.jobs[name] = asyncio.ensure_future(self.settler.extend(request))
        await self.turns()

    async def answer(self, call: str, whole: Any = None, **refused: Any) -> None:
        """`whole` is a status for the call, and `refused` has those of parts, by their tasks."""
        request, response = self.open.pop(call)
        results = [queue_pb2.SettleResult(error=refused[ids_of(part)]) if ids_of(part) in refused
                   else queue_pb2.SettleResult(complete=OK) if FIELDS[type(part)] == "complete"
                   else queue_pb2.SettleResult(**{FIELDS[type(part)]: {"results": [OK] * len(part.leases)}})
                   for part in parts_of(request)]
        if whole:
            response.set_exception(errors.failure_of(whole).error)
        elif isinstance(request, queue_pb2.SettleRequest):
            response.set_result(queue_pb2.SettleResponse(results=results))
        else:
            response.set_result(getattr(results[0], FIELDS[type(request)]))
        await self.turns()

    def accepted(self) -> str:
        return "".join(name for name, task in self.tasks.items() if task._accepted)

    def then(self, count: int = 1, size: int = 1) -> fila.Done:
        return fila.Done(then=[("next", bytes(size))] * count)

    async def test_two_go_at_once_as_plain_calls_and_the_rest_together(self) -> None:
        await self.end(a=self.then())
        await self.end(b=KeyError())
        await self.end(c=None, d=self.then(), e=KeyError("one"), f=fila.Reject("no"), g=None, h=OSError("other"))
        self.assertEqual([type(request).__name__ for request, _ in self.open.values()],
                         ["CompleteAndEnqueueRequest", "NackRequest"])
        await self.answer("nack b")
        self.assertEqual(self.sent[2:], ["ack cg, complete d, nack eh, nack f"])
        merged = self.open[self.sent[2]][0].parts[2].nack
        self.assertEqual([merged.reason, *(lease.reason for lease in merged.leases)],
                         ["", "KeyError: 'one'", "OSError: other"])
        await self.answer(self.sent[2])
        self.assertEqual(self.accepted(), "bcdefgh")

    async def test_the_last_one_is_sent_although_both_calls_have_just_ended(self) -> None:
        await self.end(a=None)
        await self.end(b=None)
        await asyncio.gather(self.answer("ack a"), self.answer("ack b"), self.end(c=None))
        self.assertEqual(self.sent, ["ack a", "ack b", "ack c"])

    async def test_a_pause_lasts_only_while_the_worker_is_busy(self) -> None:
        self.is_busy = True
        await self.end(a=None)
        await self.answer("ack a")
        await self.end(b=None, c=self.then())
        self.assertEqual(self.sent, ["ack a"])
        self.is_busy = False
        self.settler.send_due()
        await self.turns()
        await self.end(d=None)
        self.assertEqual(self.sent, ["ack a", "ack b, complete c", "ack d"])

    async def test_a_full_call_leaves_at_once(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "CALL_BYTES", 5000))
        await self.end(a=None)
        await self.end(b=None)
        await self.end(c=bytes(2000), d=bytes(2000), e=bytes(2000))
        self.is_busy = True
        await self.end(f=bytes(4000))
        self.assertEqual(self.sent, ["ack a", "ack b", "ack cd", "ack e"])

    async def test_a_call_has_at_most_a_thousand_next_tasks(self) -> None:
        await self.end(a=self.then(600), b=self.then(400), c=self.then())
        self.assertCountEqual(", ".join(self.sent).split(", "), ["complete a", "complete b", "complete c"])
        self.assertIn("complete c", self.sent)

    async def test_large_verdicts_go_alone_and_hold_up_nothing(self) -> None:
        self.is_busy = True
        await self.end(a=self.then(size=200_000), b=self.then(size=200_000))
        await self.end(d=None)
        self.assertEqual(self.sent, ["complete a", "complete b", "ack d"])

    async def test_small_verdicts_stay_out_of_uploads(self) -> None:
        await self.end(a=self.then(size=50_000), b=None, c=bytes(50_000), d=KeyError(), e=self.then())
        await self.end(f=self.then(size=10_000), g=None, h=self.then(size=10_000))
        self.assertEqual(self.sent, ["complete a, ack c", "ack b", "nack d, complete e",
                                     "complete f, complete h", "ack g"])

    async def test_unanswered_calls_hold_up_the_next_one_only_for_a_moment(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "HOLD_SECONDS", 0.004))
        for name in "abcd":
            await self.save(name)
            await self.until_open(f"extend {name}")
        for name, outcome, call in ("e", None, "ack"), ("f", None, "ack"), ("g", self.then(), "complete"), \
                                   ("h", KeyError(), "nack"):
            await self.end(**{name: outcome})
            await self.until_open(f"{call} {name}")
        self.assertEqual(len(self.open), 8)

    async def test_a_busy_worker_waits_for_the_answer_to_its_last_call(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "CALLS_APART", 0))
        self.is_busy = True
        for name in "abc":
            await self.end(**{name: None})
        await self.answer("ack a")
        self.assertEqual(self.sent, ["ack a", "ack bc"])

    async def test_a_busy_worker_waits_for_an_upload_only_for_a_moment(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "BUSY_HOLD_SECONDS", 0.01))
        self.is_busy = True
        await self.end(a=self.then(size=50_000))
        await self.end(b=None)
        await self.until_open("ack b")
        self.assertEqual(list(self.open), ["complete a", "ack b"])

    async def test_a_call_has_at_most_a_thousand_leases(self) -> None:
        await self.end(**{chr(0x4e00 + number): None for number in range(1001)})
        self.assertEqual([len(request.leases) for request, _ in self.open.values()], [1000, 1])

    async def test_checkpoints_wait_for_no_pause_and_no_verdict(self) -> None:
        self.is_busy = True
        await self.end(a=None)
        for names in "b", "c", "de":
            await self.save(names)
        await self.answer("extend b")
        self.assertEqual(self.sent, ["ack a", "extend b", "extend c", "extend de"])
        await self.answer("extend de", DENIED)
        for name in "de":
            await self.answer(f"extend {name}", DENIED)
        self.assertEqual([type(self.jobs[name].exception()) for name in "de"], [fila.Denied] * 2)

    async def test_a_checkpoint_that_nobody_awaits_any_more_disturbs_no_other(self) -> None:
        await self.save("ab")
        await self.save("c")
        await self.save("de")
        for name in "ad":
            self.jobs[name].cancel()
        await self.answer("extend ab")
        self.assertEqual((self.jobs["b"].result().status, self.sent[2:]), (queue_pb2.ACK_STATUS_OK, ["extend e"]))
        await self.save("f")
        self.settler.close()
        await self.turns()
        self.assertEqual([self.jobs[name].cancelled() for name in "cef"], [True] * 3)

    async def test_each_part_has_its_own_fate(self) -> None:
        await self.end(a=self.then(), b=self.then(), c=self.then(), d=KeyError(), e=None)
        conflict = status("ALREADY_EXISTS", "TASK_ID_CONFLICT")
        await self.answer(self.sent[0], a=FULL, b=conflict, d=status("ABORTED"))
        with self.assertLogs("fila", "ERROR"):
            await self.answer("complete b", conflict)
        self.assertEqual(self.accepted(), "ce")
        self.assertCountEqual(self.sent[1:], ["complete a", "complete b", "nack b", "nack d"])
        nacks = [part for request, _ in self.open.values() for part in parts_of(request) if ids_of(part) in "bd"]
        self.assertEqual({ids_of(nack): nack.reject for nack in nacks}, {"b": True, "d": False})

    async def test_tasks_that_wait_for_room_share_calls_and_hold_up_nothing(self) -> None:
        await self.end(a=self.then(), b=self.then())
        await self.answer("complete a, complete b", a=FULL, b=FULL)
        await self.end(c=self.then())
        await self.answer("complete c", FULL)
        await self.end(d=None)
        self.assertEqual(list(self.open), ["complete a, complete b", "complete c", "ack d"])

    async def test_a_refused_call_is_sent_verdict_by_verdict(self) -> None:
        await self.end(a=None, b=None, c=self.then())
        await self.answer("ack ab, complete c", INVALID)
        for call in "complete c", "ack a", "ack b":
            await self.answer(call)
        self.assertEqual((self.accepted(), len(self.sent)), ("abc", 4))

    async def test_merged_nacks_that_are_refused_go_in_their_original_form(self) -> None:
        await self.end(a=OSError("one"), b=OSError("other"))
        await self.answer("nack ab", status("FAILED_PRECONDITION", "UPGRADE_NEEDED"))
        self.assertEqual([(nack.reason, nack.leases[0].reason) for nack, _ in self.open.values()],
                         [("OSError: one", ""), ("OSError: other", "")])

    async def test_each_refused_part_gets_a_plain_call(self) -> None:
        """Only that call renews a token, or drops an invalid trace context."""
        await self.end(a=None, b=None, c=self.then(), d=self.then(), e=KeyError())
        await self.answer(self.sent[0], ab=DENIED, c=DENIED, d=status("INVALID_ARGUMENT", "TRACEPARENT_INVALID"))
        self.assertEqual(list(self.open), ["ack a", "ack b", "complete c", "complete d"])
        for call in "ack a", "complete c", "complete d":
            await self.answer(call)
        with self.assertLogs("fila", "ERROR"):
            await self.answer("ack b", DENIED)
        self.assertEqual((self.accepted(), self.open, self.settler.unconfirmed), ("acde", {}, {}))

    async def test_a_failure_of_many_acks_is_logged_once(self) -> None:
        self.enterContext(mock.patch.object(_settler, "CALL_SECONDS", 0))
        await self.end(a=None, b=None)
        with self.assertLogs("fila", "WARNING") as logs:
            await self.answer("ack ab", status("UNAVAILABLE"))
        self.assertEqual((len(logs.output), list(self.open)), (1, ["ack ab"]))

    async def test_each_lease_of_a_shared_call_has_its_own_trace_and_result(self) -> None:
        self.enterContext(mock.patch.object(_settlement, "stack_trace_of", str))
        await self.end(a=OSError("one"), b=OSError("two"), c=OSError("three"))
        request, response = self.open["nack abc"]
        self.assertEqual([lease.stack_trace for lease in request.leases], ["one", "two", "three"])
        stale = {"status": queue_pb2.ACK_STATUS_STALE_LEASE}
        with self.assertLogs("fila", "WARNING"):
            response.set_result(queue_pb2.NackResponse(results=[OK, stale, OK | {"dead": True}]))
            await self.turns()
        self.assertEqual((self.accepted(), [task._dead for task in self.tasks.values()]), ("ac", [False, False, True]))

    async def test_a_long_pause_gives_way_to_a_short_one(self) -> None:
        self.enterContext(mock.patch.object(_settle_line, "CALLS_APART", 0.05))
        self.is_busy = True
        await self.end(a=None)
        await self.end(b=None)
        await self.answer("ack a")
        await self.until_open("ack b")

    async def test_a_dequeue_that_waits_for_quick_acks_ends_only_their_pause(self) -> None:
        self.enterContext(mock.patch.object(_settler, "ACK_WAIT_SECONDS", 3600))
        self.is_busy = True
        await self.end(a=None)
        await self.answer("ack a")
        await self.end(b=None, quick=True)
        dequeue = asyncio.ensure_future(self.settler.await_quick_acks("slow"))
        await self.turns()
        self.assertEqual((list(self.open), dequeue.done()), (["ack b"], False))
        await self.answer("ack b")
        await self.end(c=None)
        self.assertEqual((self.open, dequeue.done(), self.settler._quick_acks), ({}, True, {}))

    async def test_a_fault_of_the_package_reaches_each_task_of_the_call(self) -> None:
        await self.end(a=None, b=self.then())
        self.open["ack a, complete b"][1].set_exception(ZeroDivisionError())
        await self.turns()
        self.assertEqual([type(job.exception()) for job in self.jobs.values()], [ZeroDivisionError] * 2)

    async def test_next_tasks_that_may_have_been_added_are_repeated_after_the_time_limit(self) -> None:
        self.enterContext(mock.patch.object(_settler, "CALL_SECONDS", 0))
        await self.end(a=self.then())
        self.tasks["a"].time_limit_at = 0
        with self.assertLogs("fila", "WARNING"):
            await self.answer("complete a", status("DEADLINE_EXCEEDED"))
        await self.answer("complete a")
        self.assertEqual(self.accepted(), "a")

    async def test_verdicts_count_as_unsent_until_they_are_confirmed(self) -> None:
        self.enterContext(mock.patch.object(_settler, "UNSENT_BYTES_MOST", 1000))
        self.enterContext(mock.patch.object(_settler, "PAUSE_SECONDS_MOST", 3600))
        self.enterContext(mock.patch.object(_settler, "CALL_SECONDS", 7200))
        await self.end(a=self.then(size=200_000))
        self.assertFalse(self.settler.keeps_up)
        await self.answer("complete a")
        self.assertTrue(self.settler.keeps_up)
        await self.end(b=bytes(1000))
        await self.answer("ack b", status("RESOURCE_EXHAUSTED", "DISK_LOW", 3600))
        self.assertFalse(self.settler.keeps_up)

    async def test_refused_next_tasks_no_longer_count_as_unsent(self) -> None:
        self.enterContext(mock.patch.object(_settler, "UNSENT_BYTES_MOST", 1000))
        await self.end(a=self.then(size=2000))
        await self.answer("complete a", FULL)
        self.assertEqual((list(self.open), self.settler.keeps_up, self.on_room.call_count), (["complete a"], True, 1))


class Calls(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster, self.calls = logic_test.Cluster(), logic_test.calls_to(logic_test.NODES)
        self.addCleanup(_roster._shared.clear)

    def settle(self, answer: Any) -> None:
        self.cluster.answers = [answer]
        self.cluster.carry_out(self.calls.settle(queue_pb2.SettleRequest(), 5))

    def test_do_not_wait_for_room(self) -> None:
        self.assertRaisesRegex(fila.Refused, "^RESOURCE_EXHAUSTED QUEUE_FULL$", self.settle, FULL)

    def test_log_the_warnings_about_next_tasks(self) -> None:
        warned = {"warning": {"reason": "ODD"}}
        with mock.patch.dict(_warnings._first, clear=True), self.assertLogs("fila") as logs:
            self.settle(queue_pb2.SettleResponse(results=[{"complete": {"receipts": [warned]}}]))
        self.assertIn("ODD", logs.output[0])


class OnANode(unittest.IsolatedAsyncioTestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(ids=(1,)))
        cls.client = cls.cluster.client

    async def asyncSetUp(self) -> None:
        asyncio.get_running_loop().set_debug(False)
        self.aio = await self.enterAsyncContext(fila.aio.Client(self.cluster.servers))

    def start(self, queue: str, handler: Callable[..., object], **options: Any) -> None:
        async def stop() -> None:
            self.aio.stop()
            await run

        run = asyncio.create_task(self.aio.run(fila.worker(queue, **options)(handler), signals=False, stuck=None))
        self.addAsyncCleanup(stop)

    async def ends(self, receipts: list[fila.Receipt]) -> list[Any]:
        waits = (self.aio.wait(each, PATIENCE_SECONDS) for each in receipts)
        return await asyncio.gather(*waits, return_exceptions=True)

    async def test_all_verdicts_need_few_calls_and_keep_their_details(self) -> None:
        async def handle(task: fila.Task) -> object:
            await task.save_checkpoint(task.json())
            if task.json() % 2:
                raise KeyError(f"key {task.json()}")
            return fila.Done(task.json(), then=[("mixed-next", task.payload)])

        self.client.configure_queue("mixed", max_attempts=1)
        receipts = self.client.enqueue_many("mixed", range(300))
        with mock.patch.object(self.aio._calls, "settle", wraps=self.aio._calls.settle) as settle, \
                self.assertLogs("fila", "WARNING"):
            self.start("mixed", handle, concurrency=100)
            ends = await self.ends(receipts)
        self.assertLess(settle.call_count, 100)
        self.assertEqual([each.json() for each in ends[::2]], list(range(0, 300, 2)))
        self.assertEqual(self.client.get_queue("mixed-next").ready, 150)
        for number in range(1, 300, 2):
            dead = self.client.call(admin_pb2.GetTaskRequest(queue="mixed", task_id=receipts[number].task_id))
            self.assertEqual(dead.checkpoint, b"%d" % number)
            for text in dead.attempts[0].reason, dead.attempts[0].stack_trace:
                self.assertIn(f"KeyError: 'key {number}'", text)

    async def test_a_full_next_queue_holds_up_only_its_own_tasks(self) -> None:
        async def handle(task: fila.Task) -> object:
            attempts.append(task.attempt)
            return fila.Done(then=[(task.text, "")])

        attempts: list[int] = []
        self.client.configure_queue("narrow", max_tasks=1)
        self.client.enqueue("narrow", "")
        receipts = self.client.enqueue_many("forks", ["narrow", "wide"] * 20)
        self.start("forks", handle, concurrency=4)
        await self.ends(receipts[1::2])
        self.assertEqual([self.client.get_queue(each).ready for each in ("narrow", "wide")], [1, 20])
        self.client.configure_queue("narrow", max_tasks=None)
        await self.ends(receipts)
        self.assertEqual(self.client.get_queue("narrow").ready, 21)
        self.assertEqual(attempts, [1] * 40)

    async def test_large_next_tasks_that_wait_for_room_do_not_stop_the_worker(self) -> None:
        async def handle(task: fila.Task) -> object:
            return fila.Done(then=[("tight", bytes(200_000))]) if task.text == "large" else None

        self.enterContext(mock.patch.object(_settler, "UNSENT_BYTES_MOST", 1000))
        self.client.configure_queue("tight", max_tasks=1)
        self.client.enqueue("tight", "")
        receipts = self.client.enqueue_many("bulky", ["large", "plain", "plain", "plain"])
        self.start("bulky", handle, concurrency=1, prefetch=0)
        self.assertEqual([type(each) for each in await self.ends(receipts[1:])], [fila.Result] * 3)
        self.client.configure_queue("tight", max_tasks=None)

    async def test_no_task_is_taken_while_verdicts_pile_up(self) -> None:
        def take(shift: _run._Shift, wanted: int, prefetch: int) -> Awaitable[None]:
            kept_up.append(shift._settler.keeps_up)
            return real_take(shift, wanted, prefetch)

        kept_up: list[bool] = []
        real_take = _run._Shift._take
        self.enterContext(mock.patch.object(_run._Shift, "_take", take))
        self.enterContext(mock.patch.object(_settler, "UNSENT_BYTES_MOST", 1000))
        receipts = self.client.enqueue_many("heavy", range(3))
        self.start("heavy", lambda _: bytes(2000), concurrency=1, prefetch=0)
        await self.ends(receipts)
        self.assertEqual(kept_up[:3], [True] * 3)

    async def test_an_invalid_trace_context_is_dropped(self) -> None:
        async def handle(task: fila.Task) -> object:
            return fila.Done(then=[("traced-next", fila.NewTask("", traceparent="junk"))])

        receipts = self.client.enqueue_many("traced", range(4))
        with self.assertLogs("fila", "WARNING"):
            self.start("traced", handle, concurrency=4)
            await self.ends(receipts)
        self.assertEqual(self.client.get_queue("traced-next").ready, 4)

    async def test_no_verdict_waits_once_the_prefetched_tasks_have_gone_back(self) -> None:
        async def handle(task: fila.Task) -> None:
            if task.text in awaited:
                await self.aio.wait(awaited[task.text], PATIENCE_SECONDS)

        self.enterContext(mock.patch.object(_settle_line, "CALLS_APART", 3600))
        self.enterContext(mock.patch("fila._work._policy.wait_seconds", return_value=1.0))
        first, second, third, _ = self.client.enqueue_many("calm", ["first", "second", "third", "prefetched"])
        awaited = {"second": first, "third": second}  # so the second one ends during a pause
        self.start("calm", handle, concurrency=1, prefetch=10)
        self.assertIsInstance((await self.ends([third]))[0], fila.Result)

    async def test_a_snooze_of_a_group_waits_for_no_pause(self) -> None:
        async def handle(task: fila.Task) -> None:
            if task.text == "snooze":
                await self.aio.wait(first, PATIENCE_SECONDS)  # so a pause has begun
                raise fila.Later(3600, whole_group=True)

        self.enterContext(mock.patch.object(_settle_line, "CALLS_APART", 3600))
        self.enterContext(mock.patch("fila._work._policy.wait_seconds", return_value=3600))
        tasks = [fila.NewTask(text, group=text, priority=9 - at) for at, text in enumerate(["first", "snooze", "last"])]
        first, _, last = self.client.enqueue_many("groups", tasks)
        self.start("groups", handle, concurrency=1, prefetch=10)
        self.assertIsInstance((await self.ends([last]))[0], fila.Result)


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Cancelling, queues, schedules, warnings, pydantic and fila.testing's run_tasks, on a real node. Needs a build."""

import asyncio
import collections
import dataclasses
import decimal
import http
import sys
import threading
import unittest
import zoneinfo
from datetime import datetime, timedelta
from typing import Callable
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import FILAD, main, output_of
from harness.cluster import Cluster  # noqa: F401 (puts the package on the path)
from pydantic_checks import Models  # noqa: F401 (main() runs it)

import fila.aio
import fila.testing
from fila._calls import _status_call, _warnings
from fila.v1 import admin_pb2, queue_pb2

cluster = client = None


def setUpModule():
    global cluster, client
    cluster = unittest.enterModuleContext(fila.testing.Cluster(filad=FILAD))
    client = cluster.client


class Case(unittest.TestCase):
    def setUp(self):
        cluster.clear()


class Cancelling(Case):
    def test_says_whether_the_task_is_cancelled(self):
        done, waiting = client.enqueue("mail", ""), client.enqueue("mail", "", id=17, delay=3600)
        cluster.run_tasks(fila.worker("mail")(lambda task: None))
        self.assertEqual([client.cancel(done), client.cancel("mail", 17), client.cancel(waiting)], [False, True, True])
        self.assertEqual([client.status(each).state for each in (done, waiting)], ["done", "cancelled"])
        for queue, task_id, kind in (("mail", "none", fila.NotFound), ("none", "a", fila.NotFound),
                                     ("mail", "", fila.Invalid)):
            with self.assertRaises(kind):
                client.cancel(queue, task_id)
        with self.assertRaisesRegex(TypeError, r"cancel\(queue, task_id\)"):
            client.cancel("mail")

    def test_reaches_a_task_that_is_added_between_its_calls(self):
        def call(request):
            if isinstance(request, admin_pb2.GetTaskRequest):
                client.enqueue("mail", "", id="late")
            return client._calls.call(request)

        client.configure_queue("mail")
        self.assertTrue(client._carry_out(_status_call.cancel(call, "mail", "late")))
        self.assertEqual(client.status("mail", "late").state, "cancelled")


class Warnings(Case):
    def logged(self, add) -> str:
        """By a new process that calls `add` twice."""
        with mock.patch.dict(_warnings._first, clear=True), mock.patch.object(_warnings, "log") as log:
            add()
            add()
        return "\n".join(call.args[0] % call.args[1:] for call in log.warning.call_args_list)

    def test_are_logged_once_for_a_next_task_that_expires_before_it_is_due(self):
        def follow():
            client.enqueue("first", "")
            late = fila.NewTask("", "next", delay=3600, ttl=3600)
            cluster.run_tasks(fila.worker("first")(lambda task: fila.Done(then=[("mail", late)])))

        self.assertRegex(self.logged(follow), "^task next: .*expire before it is due.*EXPIRES_BEFORE_DUE.*$")

    def test_are_in_the_receipt_of_a_repeat_with_other_options(self):
        client.enqueue("mail", "", id="ranked")
        self.assertRegex(self.logged(lambda: client.enqueue("mail", "", id="ranked", priority=5)),
                         "^task ranked: .*OPTIONS_IGNORED.*$")
        self.assertEqual(client.enqueue("mail", "", id="ranked", priority=5).warning, "OPTIONS_IGNORED")

    def test_are_not_for_tasks_that_will_run(self):
        soon = datetime.now() + timedelta(hours=1)
        client.cancel(client.enqueue("mail", "", id="gone"))
        tasks = [fila.NewTask("", **options) for options in (
            dict(id="gone"), dict(at=soon, ttl=7200), dict(delay=60), dict(ttl=1),
            dict(delay=60, ttl=9, replace_key="a", max_delay=5))]
        self.assertEqual(self.logged(lambda: client.enqueue_many("mail", tasks)), "")
        receipts = client.enqueue_many("mail", tasks)
        self.assertEqual([each.warning for each in receipts], [""] * 5)
        self.assertEqual((receipts[0], receipts[0].first_state), (fila.Receipt("mail", "gone", True), "ready"))


def ways_to_add(task: fila.NewTask) -> dict[str, Callable[[], object]]:
    async def share() -> None:
        async with fila.aio.Client(cluster.servers) as own:
            await asyncio.gather(*(own.enqueue("mail", each) for each in [""] * 20 + [task]))

    request = queue_pb2.EnqueueRequest(queue="mail", task=task.message())
    return {"one": lambda: client.enqueue("mail", task), "shared": lambda: asyncio.run(share()),
            "listed": lambda: client.enqueue_many("mail", ["", task]), "call": lambda: client.call(request),
            "across": lambda: client.enqueue_across([("other", ""), ("mail", task)]),
            "atomic": lambda: client.enqueue_across([("other", ""), ("mail", task)], atomic=True)}


class EveryWayToAdd(Case):
    def test_brings_back_a_cancelled_task_each_time(self):
        for name, add in ways_to_add(fila.NewTask("", id="again")).items():
            for _ in range(3):
                add()
                self.assertEqual(client.status("mail", "again").state, "ready", name)
                client.cancel("mail", "again")

    def test_refuses_a_task_that_expires_before_it_is_due(self):
        late = fila.NewTask("", delay=3600, ttl=3600)
        for name, add in {**ways_to_add(late), "set": lambda: client.open_set("all", "mail", late),
                          "schedule": lambda: client.set_schedule("daily", "mail", late, every=86400)}.items():
            with self.assertRaises(fila.Error, msg=name) as raised:
                add()
            error = raised.exception
            self.assertEqual((error.code, error.reason), ("INVALID_ARGUMENT", "EXPIRES_BEFORE_DUE"), name)


class Checkpoints(unittest.TestCase):
    def test_of_plain_values_come_back_as_they_were(self):
        task = fila.Task("mail", "7", b"")
        for value in None, "", "é", 0, 1 << 70, 0.1, False, [], {"page": [1, None, {"done": True}]}:
            task.save_checkpoint(value)
            self.assertEqual(repr(task.checkpoint), repr(value))

    def test_that_would_change_are_refused_with_advice(self):
        task = fila.Task("mail", "7", b"", checkpoint="old")
        for value, said in (
                ({"since": [datetime(2027, 1, 1)]}, r"\(datetime\) at \['since'\]\[0\].*isoformat"),
                ((1, 2), r"\(1, 2\) \(tuple\).*a list"), ({3}, "set.*a list"), ({7: "done"}, "key 7.*str keys"),
                (decimal.Decimal("1.5"), "Decimal.*a str"), (http.HTTPStatus.OK, "HTTPStatus.*its value"),
                (collections.Counter(), "Counter.*plain dict"), (fila.Progress(1), "Progress.*a dict"),
                (b"x", "bytes.*hex"), ([float("nan")], r"nan.* at \[0\].*None")):
            self.assertRaisesRegex((TypeError, fila.Invalid), said, task.save_checkpoint, value)
        cycle = []
        cycle.append(cycle)
        self.assertRaisesRegex(fila.Invalid, "Circular", task.save_checkpoint, cycle)
        self.assertEqual(task.checkpoint, "old")


class Queues(Case):
    def test_have_every_setting_of_the_api(self):
        wanted = fila.QueueSettings(5.0, 3, 0.25, 60.0, 120.0, 3600.0, True, True, 7200.0, 1 << 40, 1 << 41, 9,
                                    fila.Rate(0.5, 2), 30.0, 4, fila.Rate(100.0), 86400.0, 1 << 33)
        self.assertEqual(len(vars(wanted)), len(admin_pb2.QueueSettings.DESCRIPTOR.fields))
        defaults = client.configure_queue("plain")
        self.assertEqual(client.configure_queue("mail", **vars(wanted)), wanted)
        self.assertEqual(client.configure_queue("mail", rate=7, keep_done=timedelta(hours=1), max_attempts=0),
                         dataclasses.replace(wanted, rate=fila.Rate(7), keep_done=3600, max_attempts=0))
        self.assertEqual(client.configure_queue("mail", **dict.fromkeys(vars(wanted))), defaults)
        self.assertEqual(client.configure_queue("copy", **vars(defaults)), defaults)

    def test_are_counted(self):
        client.enqueue_many("", ["a", "b", fila.NewTask("c", delay=60)])
        client.call(admin_pb2.PauseQueueRequest(deliveries=True))
        self.assertEqual(client.get_queue(""), fila.Queue("default", 2, 0, 1, 0, client.configure_queue(""), True))

    def test_are_not_created_by_wrong_settings(self):
        for settings, kind in (({"max_atempts": 1}, TypeError), ({"max_attempts": "5"}, TypeError),
                               ({"ordered_groups": "false"}, TypeError), ({"rate": "5/s"}, TypeError),
                               ({"max_leased": -1}, fila.Invalid), ({"max_attempts": 1 << 32}, fila.Invalid),
                               ({"max_attempts": 5000}, fila.Invalid), ({"retry_delay": float("inf")}, fila.Invalid)):
            with self.assertRaisesRegex(kind, next(iter(settings))):
                client.configure_queue("mail", **settings)
        with self.assertRaises(fila.NotFound):
            client.get_queue("mail")


class Schedules(Case):
    def test_are_set_changed_paused_run_and_deleted(self):
        task = fila.NewTask(b"x", headers={"a": "b"}, delay=1, priority=2, ttl=60, group="g", time_limit=5,
                            replace_key="k", max_delay=9)
        options = {"cron": "30 6 1 1 *", "missed": "all", "overlap": "skip"}
        tick = client.set_schedule("report", "mail", task, time_zone=zoneinfo.ZoneInfo("Asia/Tokyo"), **options)
        self.assertEqual(f"{tick:%m-%d %H:%M %Z}", "12-31 21:30 UTC")
        self.assertEqual(client.list_schedules(),
                         [fila.Schedule("report", "mail", task, time_zone="Asia/Tokyo", next_at=tick, **options)])
        client.pause_schedule("report")
        self.assertIsNone(client.set_schedule("report", "mail", {"a": 1}, every=timedelta(days=1)))
        self.assertEqual(client.list_schedules(),
                         [fila.Schedule("report", "mail", fila.NewTask(b'{"a":1}'), every=86400, paused=True)])
        self.assertEqual(client.status("mail", client.run_schedule("report")).state, "ready")
        client.resume_schedule("report")
        self.assertIsNotNone(client.list_schedules()[0].next_at)
        client.delete_schedule("report")
        with self.assertRaises(fila.NotFound):
            client.delete_schedule("report")

    def test_are_refused_with_the_wrong_argument(self):
        for options, kind, text in (({}, TypeError, "cron or every"),
                                    ({"cron": "@daily", "every": 1}, TypeError, "cron"),
                                    ({"cron": "often"}, fila.Invalid, "cron"),
                                    ({"every": 60, "missed": "some"}, fila.Invalid, "skip, latest, all")):
            with self.assertRaisesRegex(kind, text):
                client.set_schedule("report", "mail", **options)

    def test_work_with_asyncio_and_in_pages(self):
        async def steps():
            async with fila.aio.Client(cluster.servers) as other:
                await asyncio.gather(*(other.set_schedule(f"s{n:04}", "mail", bytes(60_000), every=3600)
                                       for n in range(50)))
                await other.pause_schedule("s0001")
                await other.resume_schedule("s0001")
                await other.delete_schedule("s0000")
                self.assertTrue(await other.cancel("mail", await other.run_schedule("s0001")))
                self.assertEqual(await other.configure_queue("mail", max_tasks=5),
                                 (await other.get_queue("mail")).settings)
                return await other.list_schedules()

        self.assertEqual([each.name for each in asyncio.run(steps())], [f"s{n:04}" for n in range(1, 50)])


class RunTasks(Case):
    def test_runs_all_kinds_of_handlers_and_their_next_tasks_in_the_calling_thread(self):
        threads = []

        @fila.worker("first")
        def first(task):
            threads.append(threading.current_thread())
            return fila.Done(task.enqueued_at, then=[("second", task.text)])

        @fila.worker("second")
        async def second(task):
            threads.append(threading.current_thread())

        receipts = client.enqueue_many("first", ["a", "b", fila.NewTask("later", delay=3600)])
        self.assertEqual((cluster.run_tasks(second, first), cluster.run_tasks(first, second, delayed=True)), (4, 2))
        self.assertEqual(threads, [threading.current_thread()] * 6)
        self.assertEqual(client.wait(receipts[0]).json(), client.status(receipts[0]).enqueued_at.isoformat())

    def test_raises_what_the_handler_has_raised_and_settles_its_task(self):
        for error, state, attempt in ((KeyError("a"), "delayed", 1), (fila.Later(0), "delayed", 0),
                                      (fila.Reject("no"), "dead", 1), (AssertionError(), "delayed", 1)):
            def handler(task, error=error):
                raise error

            receipt = client.enqueue("mail", "")
            with self.assertRaises(type(error)) as caught:
                cluster.run_tasks(fila.worker("mail")(handler))
            self.assertIs(caught.exception, error)
            self.assertEqual((client.status(receipt).state, client.status(receipt).attempt), (state, attempt))
        client.enqueue("mail", "")
        with self.assertRaisesRegex(ValueError, "follow-up"):
            cluster.run_tasks(fila.worker("mail")(lambda task: fila.Done(then=[("No Name", "")])))
        with self.assertRaisesRegex(TypeError, "@fila.worker"):
            cluster.run_tasks()


class Package(unittest.TestCase):
    def test_imports_neither_django_nor_pydantic(self):
        program = "import sys, fila.testing, fila.aio, fila.django; print({'django', 'pydantic'} & set(sys.modules))"
        self.assertEqual(output_of(sys.executable, "-c", program, cwd=f"{fila.__path__[0]}/.."), "set()\n")


if __name__ == "__main__":
    main()

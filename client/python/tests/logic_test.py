#!/usr/bin/python3
"""The logic of the package, without a server and without real time."""

import asyncio
import dataclasses
import decimal
import enum
import json
import os
import pathlib
import pickle
import signal
import sys
import tempfile
import time
import traceback
import unittest
import uuid
from datetime import date, datetime, timedelta, timezone
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))

import fila
from fila import _settings, _worker, errors, tasks
from fila._base import _steps
from fila._calls import _calls, _wait_limit
from fila._net import _process, _roster, _route
from fila._net._connection import Connection
from fila._work import _run, _settlement, _signals
from fila.rpc import error_details_pb2, status_pb2
from fila.v1 import admin_pb2, cluster_pb2, queue_pb2, schedule_pb2
from harness import main
from tracebacks import Tracebacks  # noqa: F401 (main() runs them)

NODES = ("a:1", "b:1", "c:1")
CODES = {name: number for number, name in enumerate(errors._CODES)}


def calls_to(servers):
    return _calls.Calls(servers, timeout=30.0, may_call=lambda _: True)


def status(code, reason="", retry_after=None, **metadata):
    """As a node, or without a reason as the network, ends a call."""
    made = status_pb2.Status(code=CODES[code], message=f"{code} {reason}")
    if reason:
        info = error_details_pb2.ErrorInfo(domain="fila", reason=reason, metadata=metadata)
        made.details.add(type_url="type.googleapis.com/google.rpc.ErrorInfo", value=info.SerializeToString())
    if retry_after is not None:
        info = error_details_pb2.RetryInfo(retry_delay=tasks.duration(retry_after))
        made.details.add(type_url="type.googleapis.com/google.rpc.RetryInfo", value=info.SerializeToString())
    return made


class Cluster:
    """Carries out steps against nodes that exist only here. Time passes when a step says so."""

    def __init__(self, leader="c:1"):
        self.leader, self.dead, self.now = leader, set(), 100.0
        self.cut_off = set()  # nodes that the others can't hear
        self.bytes_per_second = 1e9
        self.ids = {}  # of nodes that belong to other clusters
        self.index = 0  # of the last change to the members
        self.views = {}  # (index, voters) of nodes that report others
        self.asked = []  # (node, request) of every try but those that ask for the status
        self.answers = []  # statuses or responses for the next tries; then receipts

    def carry_out(self, steps):
        with mock.patch("fila._base._clock.now", lambda: self.now):
            try:
                step = next(steps)
                while True:
                    try:
                        outcome = self.perform(step)
                    except errors.Failure as failure:
                        step = steps.throw(failure)
                    else:
                        step = steps.send(outcome)
            except StopIteration as end:
                return end.value

    def perform(self, step):
        if isinstance(step, _steps.Pause):
            self.now += step.seconds
            return None
        if step.node in self.dead:
            raise errors.failure_of(status("UNAVAILABLE"))
        if isinstance(step.request, cluster_pb2.GetClusterStatusRequest):
            index, voters = self.views.get(step.node, (self.index, NODES))
            members = [cluster_pb2.Member(node_id=NODES.index(node) + 1, address=node) for node in voters]
            leader = "" if step.node in self.cut_off else voters[0] if len(voters) == 1 else self.leader
            return _steps.Answer(cluster_pb2.GetClusterStatusResponse(
                cluster_id=self.ids.get(step.node, "ours"), leader_id=NODES.index(leader) + 1 if leader else 0,
                members=members, node_id=NODES.index(step.node) + 1, configuration_index=index), leader)
        if step.cluster not in ("", self.ids.get(step.node, "ours")):
            raise errors.wrong_cluster(step.node)
        self.now += 0.001 + step.request.ByteSize() / self.bytes_per_second
        self.asked.append((step.node, type(step.request).FromString(step.request.SerializeToString())))
        if step.node in self.cut_off:
            raise errors.failure_of(status("UNAVAILABLE", "NO_LEADER"))
        answer = self.answers.pop(0) if self.answers else self.receipts(step.request)
        if isinstance(answer, status_pb2.Status):
            raise errors.failure_of(answer)
        return _steps.Answer(answer, self.leader)

    @staticmethod
    def receipts(request):
        if isinstance(request, queue_pb2.EnqueueRequest):
            return queue_pb2.EnqueueResponse(receipt=queue_pb2.Receipt(task_id=request.task.task_id))
        return queue_pb2.EnqueueBatchResponse(results=[
            queue_pb2.EnqueueResult(receipt=queue_pb2.Receipt(task_id=task.task_id)) for task in request.tasks])

    @property
    def nodes_asked(self):
        return [node for node, _ in self.asked]


class Calls(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster()
        self.calls = calls_to(NODES[:1])
        self.addCleanup(_roster._shared.clear)

    def enqueue(self, payload="x"):
        return self.cluster.carry_out(self.calls.enqueue("mail", fila.NewTask(payload)))

    def test_go_to_the_leader_that_the_first_node_names(self):
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1"])

    def test_a_raw_request_has_time_for_its_wait_beside_the_clients_timeout(self):
        for request, seconds in ((queue_pb2.DequeueRequest(wait={"seconds": 25}), 35),
                                 (queue_pb2.WaitTaskRequest(wait={"seconds": 60}), 70),
                                 (queue_pb2.DequeueRequest(wait={"seconds": 61}), 10),
                                 (queue_pb2.DequeueRequest(), 10)):
            self.cluster.answers = [queue_pb2.DequeueResponse()]
            with fila.Client(NODES[0]) as client, \
                    mock.patch.object(client, "_carry_out", self.cluster.carry_out), \
                    mock.patch.object(self.cluster, "perform", wraps=self.cluster.perform) as perform:
                client.call(request)
            self.assertAlmostEqual(perform.call_args.args[0].timeout, seconds)

    def test_follow_the_leader_when_it_changes(self):
        self.enqueue()
        self.cluster.leader = "b:1"
        self.enqueue()  # c answers, and says that b leads
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1", "c:1", "b:1"])

    def test_survive_the_death_of_the_only_node_that_was_given(self):
        self.enqueue()
        self.cluster.dead, self.cluster.leader = {"a:1", "c:1"}, "b:1"
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked[-1], "b:1")

    def test_go_through_another_node_while_the_leader_cant_be_reached(self):
        self.cluster.dead = {"c:1"}
        self.enqueue()
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["a:1", "a:1"])
        self.cluster.dead = set()
        self.cluster.now += _route.LOOK_SECONDS
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked[-1], "c:1")

    def test_leave_a_node_that_is_cut_off_from_the_others(self):
        self.calls = calls_to(NODES)
        self.cluster.cut_off = {"a:1"}
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1"])
        self.cluster.cut_off, self.cluster.leader = {"c:1"}, "b:1"
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1", "c:1", "b:1"])

    def test_never_go_to_an_advertised_address_of_another_cluster(self):
        self.cluster.ids = {"b:1": "local", "c:1": "local"}
        for _ in range(3):
            self.enqueue()
            self.cluster.now += _route.LOOK_SECONDS
        self.cluster.dead = {"a:1"}
        with self.assertLogs("fila", "WARNING"), self.assertRaises(fila.Unavailable):
            self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["a:1"] * 3)

    def test_follow_the_given_address_to_a_restored_cluster(self):
        self.enqueue()
        self.cluster.ids = dict.fromkeys(NODES, "restored")
        with self.assertLogs("fila", "WARNING"):
            self.enqueue()
        self.cluster.now += _route.LOOK_SECONDS
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1", "a:1", "c:1"])

    def test_follow_the_given_address_although_the_old_cluster_still_runs(self):
        self.enqueue()
        self.cluster.ids = {"a:1": "new"}
        self.cluster.now += _route.LOOK_SECONDS
        with self.assertLogs("fila", "WARNING"):
            self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1", "a:1"])

    def test_stay_with_their_cluster_while_a_given_address_has_it(self):
        self.calls = calls_to(NODES[:2])
        self.enqueue()
        self.cluster.ids, self.cluster.dead, self.cluster.leader = {"a:1": "stranger"}, {"c:1"}, "b:1"
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1", "b:1"])

    def test_avoid_a_founder_that_leads_alone_with_a_wiped_or_old_disk(self):
        self.cluster.index = 7
        self.enqueue()
        for cluster in "wiped", "ours":
            self.cluster.ids, self.cluster.views = {"a:1": cluster}, {"a:1": (0, NODES[:1])}
            self.cluster.now += _route.LOOK_SECONDS
            self.cluster.answers = [status("UNAVAILABLE")]
            self.enqueue()
        self.assertNotIn("a:1", self.cluster.nodes_asked)

    def test_follow_a_restored_cluster_after_the_members_have_changed(self):
        self.cluster.index = 7
        self.enqueue()
        self.cluster.index, self.cluster.ids = 0, {"a:1": "restored", "b:1": "restored"}
        self.cluster.now += _route.LOOK_SECONDS
        with self.assertLogs("fila", "WARNING"):
            self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1", "a:1"])

    def test_leave_a_removed_node_once_a_voter_answers_in_the_background(self):
        self.cluster.views, self.cluster.dead = dict.fromkeys(NODES, (7, NODES[1:])), set(NODES[1:])
        self.enqueue()
        self.cluster.dead, route = {"c:1"}, self.calls._route
        any(route.refreshed(step.node, self.cluster.perform(step).response) for step in route.questions())
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["a:1", "b:1"])

    def test_go_to_a_leader_whose_release_reports_no_index(self):
        self.cluster.index, self.cluster.views = 7, {"c:1": (0, NODES)}
        self.enqueue()
        self.assertEqual(self.cluster.nodes_asked, ["c:1"])

    def test_name_the_same_voters_in_all_tries_of_a_member_change(self):
        def perform(step, real=self.cluster.perform):
            self.cluster.index = 7 + len(self.cluster.asked)
            self.cluster.cut_off = set(NODES) if self.cluster.now < led_from else set()
            return real(step)

        self.cluster.perform = perform
        for kind in cluster_pb2.AddMemberRequest, cluster_pb2.RemoveMemberRequest, cluster_pb2.ReplaceMemberRequest:
            self.cluster.asked, self.cluster.answers = [], [status("UNAVAILABLE"), "done", "done", "done"]
            reused, led_from = kind(node_id=2), self.cluster.now + 0.1
            for request in reused, reused, kind(node_id=2, seen_configuration_index=0):
                self.cluster.carry_out(self.calls.call(request))
            self.assertEqual([request.seen_configuration_index for _, request in self.cluster.asked], [7, 7, 9, 0])

    def test_name_a_wrong_argument_before_they_send_anything(self):
        wrong = {"id": (1.5, "x" * 129, "a\nb", True), "group": ([], "\ud800"), "priority": ("3", -1, 10, 1.5),
                 "delay": ("60", -1, float("nan"), float("inf"), datetime.now()), "at": (5, date.today()),
                 "ttl": (0, "1h"), "time_limit": (0.5, -1, "1"), "headers": ({"n": 1}, {1: "a"}, ["a"]),
                 "payload": (object(), {"x": float("nan")}, bytes(9 << 20), [fila.NewTask("x")], "\ud800")}
        for name, values in wrong.items():
            for value in values:
                with self.subTest(name), self.assertRaisesRegex((TypeError, fila.Invalid), rf"\b{name}\b"):
                    self.cluster.carry_out(self.calls.enqueue("mail", fila.NewTask(**{"payload": "x", name: value})))
        for name, steps in (("delay", lambda: self.calls.enqueue("mail", fila.NewTask("x", delay=1, at=datetime.now()))),
                            ("queue", lambda: self.calls.enqueue({"to": "ana"}, fila.NewTask("mail"))),
                            ("queue", lambda: self.calls.enqueue_many("Mail", ["x"])),
                            ("tasks", lambda: self.calls.enqueue_many("mail", "hello")),
                            ("tasks", lambda: self.calls.enqueue_many("mail", {"to": "ana"})),
                            (r"tasks\[1500\]", lambda: self.calls.enqueue_many("mail", [1] * 1500 + [object()])),
                            ("receipt", lambda: self.calls.wait("7", 1)),
                            ("timeout", lambda: self.calls.wait(fila.Receipt("mail", "7"), "1")),
                            ("request", lambda: self.calls.call(queue_pb2.AckRequest))):
            with self.subTest(name), self.assertRaisesRegex((TypeError, fila.Invalid), f"^{name}"):
                self.cluster.carry_out(steps())
        self.assertEqual(self.cluster.asked, [])

    def test_are_no_duplicates_of_their_own_lost_tries(self):
        receipt = {"receipt": {"task_id": "new", "duplicate": True}}
        self.cluster.answers = [status("UNAVAILABLE"), queue_pb2.EnqueueResponse(**receipt),
                                status("UNAVAILABLE"), queue_pb2.EnqueueBatchResponse(results=[receipt])]
        with mock.patch("fila._calls._calls.new_id", lambda: "new"), \
                mock.patch("fila._calls._batches.new_id", lambda: "new"):
            receipts = [self.enqueue(), *self.cluster.carry_out(self.calls.enqueue_many("mail", ["x"]))]
        self.assertEqual(receipts, [fila.Receipt("mail", "new", duplicate=False)] * 2)

    def test_say_what_became_of_the_first_task(self):
        receipt = queue_pb2.Receipt(task_id="7", duplicate=True, first_state=queue_pb2.FIRST_TASK_STATE_CANCELLED)
        self.cluster.answers = [queue_pb2.EnqueueResponse(receipt=receipt)]
        first, second = self.enqueue(), self.enqueue()
        self.assertEqual((first, first.first_state, second.first_state), (fila.Receipt("mail", "7", True), "cancelled", ""))

    def test_are_repeated_with_the_same_ids(self):
        for code in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "ABORTED", "CANCELLED", "UNKNOWN", "INTERNAL"):
            self.cluster.asked, self.cluster.answers = [], [status(code)]
            receipt = self.enqueue()
            ids = [request.task.task_id for _, request in self.cluster.asked]
            self.assertEqual(ids, [receipt.task_id] * 2, code)
            first, second = (request.task.request_id for _, request in self.cluster.asked)
            self.assertTrue(first and first == second, code)
        for request, field in ((queue_pb2.DequeueRequest(), "request_id"), (schedule_pb2.RunScheduleRequest(), "task_id"),
                               (schedule_pb2.RunScheduleRequest(), "request_id"),
                               (admin_pb2.RerunTaskRequest(), "new_task_id")):
            self.assertTrue(getattr(_calls._identified(request), field))
            self.assertFalse(getattr(request, field), "the caller can use it again, for another call")

    def test_are_not_repeated_if_the_request_is_wrong(self):
        kinds = {"INVALID_ARGUMENT": fila.Invalid, "ALREADY_EXISTS": fila.Conflict, "NOT_FOUND": fila.NotFound,
                 "PERMISSION_DENIED": fila.Denied, "UNAUTHENTICATED": fila.Denied, "FAILED_PRECONDITION": fila.Refused,
                 "RESOURCE_EXHAUSTED": fila.Refused}
        for code, kind in kinds.items():
            self.cluster.asked, self.cluster.answers = [], [status(code, "WHY", queue="mail")]
            with self.assertRaises(kind) as raised:
                self.enqueue()
            error = raised.exception
            self.assertEqual((len(self.cluster.asked), error.code, error.reason, error.metadata, error.maybe_done),
                             (1, code, "WHY", {"queue": "mail"}, False))

    def test_wait_as_long_as_a_refusal_says(self):
        self.cluster.answers = [status("RESOURCE_EXHAUSTED", "OVERLOADED", retry_after=3.0)]
        before = self.cluster.now
        self.enqueue()
        self.assertGreaterEqual(self.cluster.now - before, 3.0)
        self.cluster.answers = [status("RESOURCE_EXHAUSTED", "QUEUE_FULL", retry_after=60.0)]  # later than the timeout
        with self.assertRaises(fila.Refused) as raised:
            self.enqueue()
        self.assertEqual(raised.exception.retry_after, 60.0)

    def test_give_up_in_time_and_say_whom_they_asked(self):
        self.cluster.dead = set(NODES)
        before = self.cluster.now
        with self.assertLogs("fila", "WARNING"), self.assertRaises(fila.Unavailable) as raised:
            self.enqueue()
        self.assertLessEqual(self.cluster.now - before, 30.0)
        self.assertRegex(str(raised.exception), r"gave up after [23]\d\.\d s: .*a:1")
        self.assertFalse(raised.exception.maybe_done)

    def test_take_only_requests_with_one_response(self):
        self.assertEqual(_steps.method_of(queue_pb2.AckRequest()), ("/fila.v1.QueueService/Ack", queue_pb2.AckResponse))
        with self.assertRaises(TypeError):
            _steps.method_of(queue_pb2.ConsumeRequest())

    def test_share_one_warning_while_they_have_to_wait(self):
        with self.assertLogs("fila", "WARNING") as logs:
            for _ in range(2):
                self.cluster.answers = [status("UNAVAILABLE", "NO_LEADER", retry_after=1)] * 3
                self.enqueue()
        self.assertEqual(len(logs.output), 1)

    def test_know_that_a_wait_has_no_effect(self):
        self.cluster.answers = [status("UNAVAILABLE")] * 1000
        with self.assertRaises(fila.Unavailable) as raised:
            self.cluster.carry_out(self.calls.wait(fila.Receipt("mail", "a"), 5))
        self.assertNotIn("taken effect", str(raised.exception))

    def test_know_that_a_lost_answer_may_mean_success(self):
        self.cluster.answers = [status("UNAVAILABLE")] + [status("UNAVAILABLE", "NO_LEADER")] * 1000
        with self.assertLogs("fila", "WARNING"), self.assertRaises(fila.Unavailable) as raised:
            self.enqueue()
        self.assertTrue(raised.exception.maybe_done)
        self.assertRegex(str(raised.exception), "may have taken effect.* NO_LEADER")
        self.cluster.answers = [status("UNAVAILABLE"), status("INVALID_ARGUMENT", "X")]
        with self.assertRaises(fila.Invalid) as raised:
            self.enqueue()
        self.assertFalse(raised.exception.maybe_done)

    def test_do_not_use_a_connection_that_its_node_is_about_to_close(self):
        for reason, usable in ("NO_LEADER", False), ("SET_ASIDE", False), ("RESTORING", True):
            failure = errors.failure_of(status("UNAVAILABLE", reason))
            with mock.patch("grpc.secure_channel") as dial, mock.patch("fila._settings.failure_of", lambda *_: failure):
                del dial.return_value._channel  # gRPC notices nothing
                connection = Connection(mock.Mock(), "a:1", 10)
                connection._failure(mock.Mock(), 0, ())
                self.assertEqual(connection.usable, usable, reason)


class Batches(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster()
        self.calls = calls_to(NODES)

    def enqueue_many(self, payloads):
        return self.cluster.carry_out(self.calls.enqueue_many("mail", payloads))

    def test_fit_into_requests(self):
        receipts = self.enqueue_many([b"x"] * 1500 + [bytes(1 << 20)] * 4)
        self.assertEqual([len(request.tasks) for _, request in self.cluster.asked], [1000, 500, 1, 2, 1])
        sent = [task.task_id for _, request in self.cluster.asked for task in request.tasks]
        self.assertEqual([receipt.task_id for receipt in receipts], sent)

    def test_send_again_only_what_was_refused_for_the_moment(self):
        full = queue_pb2.EnqueueResult(error=status("RESOURCE_EXHAUSTED", "OVERLOADED", retry_after=0.5))
        wrong = queue_pb2.EnqueueResult(error=status("INVALID_ARGUMENT", "X"))
        added = queue_pb2.EnqueueResult(receipt=queue_pb2.Receipt(task_id="1"))
        self.cluster.answers = [queue_pb2.EnqueueBatchResponse(results=[full, added, wrong])]
        with self.assertRaises(fila.BatchFailed) as raised:
            self.enqueue_many([fila.NewTask("x", id=str(number)) for number in range(3)])
        self.assertEqual([task.task_id for task in self.cluster.asked[1][1].tasks], ["0"])
        self.assertEqual([receipt and receipt.task_id for receipt in raised.exception.receipts], ["0", "1", None])
        self.assertEqual(list(raised.exception.errors), [2])
        self.assertIsInstance(pickle.loads(pickle.dumps(raised.exception)).errors[2], fila.Invalid)

    def test_fit_the_speed_of_the_uplink(self):
        self.cluster.bytes_per_second = 20_000
        self.assertEqual(len(self.enqueue_many([bytes(10_000)] * 100)), 100)
        self.assertEqual([len(request.tasks) for _, request in self.cluster.asked][:4], [13, 7, 7, 7])

    def test_are_split_for_nodes_that_take_less(self):
        self.cluster.answers = [status("INVALID_ARGUMENT", "REQUEST_TOO_LARGE")] * 2
        with self.assertRaises(fila.BatchFailed) as raised:
            self.enqueue_many(["too large", "b", "c"])
        self.assertEqual(list(raised.exception.errors), [0])

    def fail_after_one_batch(self, payloads, kind):
        added = [queue_pb2.EnqueueResult(receipt=queue_pb2.Receipt(task_id="x"))] * 1000
        self.cluster.answers = [queue_pb2.EnqueueBatchResponse(results=added), status("FAILED_PRECONDITION", "QUEUE_PAUSED")]
        with self.assertRaises(kind) as raised:
            self.enqueue_many(payloads)
        self.assertEqual([position for position, receipt in enumerate(raised.exception.receipts) if receipt], list(range(1000)))
        return raised.exception

    def test_say_what_was_added_before_a_call_failed(self):
        error = pickle.loads(pickle.dumps(self.fail_after_one_batch(range(2500), fila.Refused)))
        self.assertIsInstance(error, fila.BatchFailed)
        self.assertEqual((list(error.errors), error.reason), (list(range(1000, 2500)), "QUEUE_PAUSED"))
        error = self.fail_after_one_batch(iter(range(2500)), fila.Refused)
        self.assertNotIsInstance(error, fila.BatchFailed, "that would claim that the tasks it never read were added")
        self.assertIn("1000 tasks were added", str(error))
        self.fail_after_one_batch((1 / (1200 - number) for number in range(2500)), ZeroDivisionError)

    def test_add_the_others_if_one_task_is_wrong(self):
        for payloads in iter([1] * 1200 + [object(), 2]), [1] * 1200 + [fila.NewTask(1, priority=10), 2]:
            with self.assertRaisesRegex(fila.BatchFailed, "and 1201 were") as raised:
                self.enqueue_many(payloads)
            self.assertEqual(list(raised.exception.errors), [1200])


class Results(unittest.TestCase):
    def wait(self, *responses, seconds=60.0):
        cluster = Cluster()
        cluster.answers = [queue_pb2.WaitTaskResponse(**response) for response in responses]
        return cluster.carry_out(calls_to(NODES).wait(fila.Receipt("mail", "7"), seconds))

    def test_are_what_the_handler_returned(self):
        self.assertEqual(self.wait({}, {"end": queue_pb2.TASK_END_DONE, "result": b'{"a":1}'}).json(), {"a": 1})

    def test_say_why_they_are_missing(self):
        with self.assertLogs("fila", "WARNING"):
            result = self.wait({"end": queue_pb2.TASK_END_DONE, "result_problem": "too large"})
            cut = self.wait({"end": queue_pb2.TASK_END_DONE, "result": b"12", "result_problem": "too large"})
        self.assertEqual(result.problem, "too large")
        for each in result, cut:
            for read in each.json, lambda: each.text, lambda: each.payload:
                self.assertRaisesRegex(fila.ResultLost, "too large", read)

    def test_are_polled_once_too_many_calls_wait(self):
        cluster, calls = Cluster(), calls_to(NODES)
        calls._waits._at_nodes.update(range(_wait_limit.WAITS_MOST))
        cluster.answers = [queue_pb2.WaitTaskResponse(), queue_pb2.WaitTaskResponse(end=queue_pb2.TASK_END_DONE)]
        cluster.carry_out(calls.wait(fila.Receipt("mail", "7"), 60))
        self.assertEqual([request.HasField("wait") for _, request in cluster.asked], [False, False])

    def test_are_awaited_only_for_the_rest_of_the_time_after_a_refusal(self):
        cluster = Cluster()
        cluster.answers = [status("RESOURCE_EXHAUSTED", "OVERLOADED", 1.0)] * 2 + [queue_pb2.WaitTaskResponse()]
        with self.assertRaises(fila.NotDone):
            cluster.carry_out(calls_to(NODES).wait(fila.Receipt("mail", "7"), 1.5))
        self.assertEqual([round(request.wait.ToMilliseconds(), -2) for _, request in cluster.asked], [1500, 500, 0])

    def test_are_awaited_no_longer_during_an_outage(self):
        cluster, calls = Cluster(), calls_to(NODES)
        cluster.dead = set(NODES)
        for steps in calls.wait(fila.Receipt("mail", "7"), 2), calls.sets.wait("report", 2):
            began = cluster.now
            with self.assertRaises(fila.NotDone) as caught:
                cluster.carry_out(steps)
            self.assertIsInstance(caught.exception, fila.Unavailable)
            self.assertAlmostEqual(cluster.now - began, 2.5, delta=0.5)

    def test_are_found_although_a_crowd_of_waits_delays_the_answer(self) -> None:
        def behind_a_crowd(step: object) -> object:
            while len(crowd) < 2000:
                crowd.append(calls.wait(fila.Receipt("mail", "other"), 1))
                next(crowd[-1])
                self.addCleanup(crowd[-1].close)
            return Cluster.perform(cluster, step)

        cluster, calls, crowd = Cluster(), calls_to(NODES), []
        cluster.carry_out(calls.enqueue("mail", fila.NewTask("")))
        cluster.perform = behind_a_crowd
        cluster.answers = [status("UNAVAILABLE", "NO_LEADER", 1.0)] * 3
        cluster.answers.append(queue_pb2.WaitTaskResponse(end=queue_pb2.TASK_END_DONE, result=b"found"))
        self.assertEqual(cluster.carry_out(calls.wait(fila.Receipt("mail", "7"), 1)).text, "found")

    def test_of_failed_tasks_are_exceptions(self):
        for response, words_ in (({"end": queue_pb2.TASK_END_DEAD, "reason": "down"}, "down"),
                                 ({"end": queue_pb2.TASK_END_CANCELLED}, "cancelled$"),
                                 ({"end": queue_pb2.TASK_END_CANCELLED, "reason": "late"}, "cancelled: late")):
            with self.assertRaisesRegex(fila.TaskFailed, words_):
                self.wait(response)
        with self.assertRaises(fila.NotDone):
            self.wait({}, seconds=0.0)


class Tasks(unittest.TestCase):
    def test_carry_bytes_text_or_json(self):
        for value, expected in ((b"\xff", b"\xff"), ("é", "é".encode()), (None, b""), ({"é": [1, None]}, '{"é":[1,null]}'.encode()),
                                (0, b"0"), (bytearray(b"x"), b"x")):
            self.assertEqual(tasks.encode(value), expected)
        self.assertEqual(fila.Task("mail", "7", b'{"a":1}').json(), {"a": 1})
        with self.assertRaises(TypeError):
            tasks.encode(object())

    def test_carry_the_usual_types_as_json(self):
        @dataclasses.dataclass
        class Order:
            day: date
            prices: dict

        key, colour = uuid.UUID(int=1), enum.Enum("Colour", {"RED": "red"}).RED
        value = [Order(date(2026, 1, 2), {key: decimal.Decimal("9.90")}), datetime(2026, 1, 2, 3, tzinfo=timezone.utc),
                 timedelta(minutes=1), {3, 1, 2}, {colour: pathlib.Path("/a"), date(2026, 1, 2): colour}]
        self.assertEqual(json.loads(tasks.encode(value)), [
            {"day": "2026-01-02", "prices": {str(key): "9.90"}}, "2026-01-02T03:00:00+00:00", 60, [1, 2, 3],
            {"red": "/a", "2026-01-02": "red"}])
        circle = []
        circle.append(circle)
        for wrong in [float("inf")], {float("nan"): 1}, circle, {key: circle}, {key: 1, str(key): 2}, ["\udc80"]:
            self.assertRaises(fila.Invalid, tasks.encode, wrong)
        message = fila.NewTask("x", id=key, group=0, time_limit=timedelta(minutes=2)).message()
        self.assertEqual((message.task_id, message.group, message.time_limit.seconds), (str(key), "0", 120))

    def test_get_ids_that_sort_by_time_whatever_the_clock_does(self):
        now = time.time_ns()
        ids = [_calls.new_id() for _ in range(5000)]
        with mock.patch("time.time_ns", lambda: 0):
            ids += [_calls.new_id() for _ in range(5000)]
        self.assertEqual(ids, sorted(set(ids)))
        self.assertEqual({uuid.UUID(each).version for each in ids}, {7})
        self.assertAlmostEqual(uuid.UUID(ids[0]).int >> 80, now / 1e6, delta=60_000)

    def test_carry_every_option(self):
        message = fila.NewTask("x", "7", {"a": "b"}, 1.5, None, 9, timedelta(hours=1), "customer-17").message()
        self.assertEqual((message.task_id, dict(message.headers), message.delay.ToMilliseconds(), message.priority,
                          message.ttl.seconds, message.group), ("7", {"a": "b"}, 1500, 9, 3600, "customer-17"))
        moment = datetime(2026, 12, 24, 18, 30, tzinfo=timezone(timedelta(hours=2)))
        self.assertEqual(fila.NewTask("x", at=moment).message().deliver_at.ToJsonString(), "2026-12-24T16:30:00Z")

    def test_have_copies_that_do_not_take_an_old_deadline_for_a_lost_lease(self):
        task = _settlement.task_of(queue_pb2.LeasedTask(task_id="7", lease_token=9), leased_until=0.0)
        self.assertFalse(pickle.loads(pickle.dumps(task)).lease_lost or dataclasses.replace(task, id="8").lease_lost)
        with mock.patch("os.getpid", return_value=-1):  # as in a forked child
            self.assertFalse(task.lease_lost)
        self.assertTrue(task.lease_lost)
        self.assertTrue(pickle.loads(pickle.dumps(fila.Task("mail", "7", b"x", time_limit_at=0.0))).lease_lost)

    def test_that_a_test_has_made_keep_their_deadline(self):
        self.assertTrue(fila.Task("mail", "7", b"x", lease_token=9, leased_until=0.0).lease_lost)

    def test_can_be_pickled(self):
        task = pickle.loads(pickle.dumps(fila.Task("mail", "7", b"x", attempt=2)))
        self.assertEqual((task.id, task.payload, task.attempt, task.lease_lost), ("7", b"x", 2, False))


class Workers(unittest.TestCase):
    task = fila.Task("mail", "7", b"x", {"a": "b"}, attempt=3, lease_token=9)

    def test_can_be_called_as_functions(self):
        @fila.worker("mail", concurrency=8)
        def send(task):
            return task.text + "!"

        self.assertEqual((send(self.task), send.queue, send.concurrency, send.lease), ("x!", "mail", 8, 30.0))
        with self.assertRaises(ValueError):
            fila.worker("mail", concurrency=0)

    def test_acknowledge_with_the_result(self):
        request = _settlement.after_success(self.task, {"sent": True})
        self.assertEqual((request.leases[0].task_id, request.leases[0].lease_token, request.leases[0].result),
                         ("7", 9, b'{"sent":true}'))

    def test_acknowledge_without_a_result_that_cant_be_kept(self):
        for value, problem in (bytes(_settlement.RESULT_BYTES + 1), "65537"), (object(), "object"), (float("nan"), "NaN"):
            lease, = _settlement.after_success(self.task, value).leases
            self.assertEqual(lease.result, b"")
            self.assertIn(problem, lease.result_problem)

    def test_reject_a_task_whose_next_tasks_can_never_be_added(self):
        for then, reason in (([("next", 1)] * 1001, "1001"), ([("next", object())], "object"), ([("Next", 1)], "queue"),
                             (("next", 1), "pair"), ([("next", bytes(1 << 20))] * 9, "too large")):
            request = _settlement.after_success(self.task, fila.Done(then=then))
            self.assertTrue(request.reject)
            self.assertIn(reason, request.reason[:256])

    def test_record_where_a_handler_failed_in_the_part_that_is_kept(self):
        def parse():
            try:
                json.loads("{")
            except ValueError as error:
                raise KeyError("é" * 500) from error

        try:
            parse()
        except KeyError as error:
            reason = _settlement.after_failure(self.task, error).reason
            line = error.__traceback__.tb_next.tb_lineno
        self.assertRegex(reason.encode()[:256].decode(errors="ignore"),
                         rf"^KeyError: 'é+\.\.\.; at logic_test.py:{line} in parse, from logic_test.py:\d+ in test_record")
        self.assertIn("; after JSONDecodeError", reason)

    def test_that_cant_work_are_refused(self):
        def yields(task):
            yield task

        for wrong, problem in ((lambda: fila.worker(print), "queue is missing"), (lambda: fila.worker("mail")(yields), "yield"),
                               (lambda: fila.worker("mail", concurrency=2.5), "concurrency"),
                               (lambda: _worker.worker_of(fila.worker("mail")(lambda: None)), "one argument"),
                               (lambda: fila.Retry(delay="60"), "delay")):
            self.assertRaisesRegex(TypeError, problem, wrong)

    def test_keep_a_reserve_only_while_handlers_are_fast_and_tasks_plenty(self):
        def size(seconds, got, **options):
            reserve = _run.PrefetchBuffer(fila.worker("mail", concurrency=8, **options)(print))
            reserve.handled(seconds, seconds)
            reserve.add([self.task] * got, 200, float("inf"), 0.0)
            reserve.remove(lambda _: True)
            return reserve.wanted(0)[1]

        self.assertEqual([size(0.0, 200), size(0.011, 200), size(0.03, 200), size(0.0, 0), size(0.0, 200, prefetch=0),
                          size(0.0, 1), size(9.0, 1, prefetch=7)], [500, 32, 0, 0, 0, 4, 7])

    def test_add_the_next_tasks_with_the_ack(self):
        request = _settlement.after_success(self.task, fila.Done("ok", then=[("next", fila.NewTask("y", priority=3))]))
        self.assertEqual((request.lease.result, request.follow_ups[0].queue, request.follow_ups[0].task.priority),
                         (b"ok", "next", 3))

    def test_return_failed_tasks_with_the_reason_and_the_backoff(self):
        request = _settlement.after_failure(self.task, KeyError("é" * 2000))
        self.assertEqual((request.backoff, request.HasField("delay"), request.not_begun), (True, False, False))
        self.assertLessEqual(len(request.reason.encode()), 1024)
        for attempt, least in (1, 0.1), (2, 0.2), (5, 1.6), (13, 409.6), (14, 420), (999, 420):
            delays = sorted(_settlement.retry_delay(attempt) / least for _ in range(500))
            self.assertTrue(1 <= delays[0] < 1.05 and 1.2 < delays[-1] <= 1.25, (attempt, delays[0], delays[-1]))
        request = _settlement.after_failure(self.task, fila.Retry("busy", delay=60))
        self.assertEqual((request.delay.seconds, request.reason), (60, "busy"))
        for past in (-0.5, timedelta(seconds=-1)):
            request = _settlement.after_failure(self.task, fila.Retry("the limit has just ended", delay=past))
            self.assertEqual((request.HasField("delay"), request.delay.ToMilliseconds()), (True, 0))

    def test_reject_tasks_that_can_never_succeed(self):
        request = _settlement.after_failure(self.task, fila.Reject("no address"))
        self.assertEqual((request.reject, request.reason, request.HasField("delay")), (True, "no address", False))


class Signals(unittest.TestCase):
    def test_stop_every_run_of_the_process(self):
        def heard():
            return [run.on_signal.call_count for run in runs]
        before = signal.getsignal(signal.SIGTERM)
        runs = [mock.Mock(), mock.Mock()]
        for run in runs:
            _signals.listen(run.on_signal)
        signal.raise_signal(signal.SIGTERM)
        self.assertEqual(heard(), [1, 1])
        _signals.stop_listening(runs[0].on_signal)
        signal.raise_signal(signal.SIGTERM)
        self.assertEqual(heard(), [1, 2])
        _signals.stop_listening(runs[1].on_signal)
        self.assertEqual(signal.getsignal(signal.SIGTERM), before)


class Forks(unittest.TestCase):
    def test_leave_a_descriptor_alone_that_grpc_has_just_reopened(self):
        with tempfile.TemporaryFile() as file:
            before = os.fstat(file.fileno())
            with mock.patch.object(_process, "_open_before_fork", [file.fileno()]), \
                    mock.patch("os.fstat", side_effect=OSError("closed a moment ago")):
                _process._reserve_closed_descriptors()
            self.assertTrue(os.path.samestat(os.fstat(file.fileno()), before))


class Runs(unittest.IsolatedAsyncioTestCase):
    async def test_take_a_ctrl_c_that_arrives_twice_for_one(self):
        run = _run.Run(None, calls_to(NODES), [fila.worker("mail")(lambda task: None)], None, signals=False)
        for at, hurried in ((100.0, False), (100.01, False), (101.0, True), (101.01, True)):
            with mock.patch("fila._base._clock.now", lambda at=at: at):
                run.on_signal(signal.SIGINT)
            await asyncio.sleep(0.01)
            self.assertEqual((run._stopping, run._shifts[0]._hurried), (True, hurried))


class Settings(unittest.TestCase):
    @staticmethod
    def servers(given=None, **environment):
        with mock.patch.dict("os.environ", environment, clear=True):
            return _settings.Settings.of(given, 30.0, None, None, None, None).servers

    def test_come_from_arguments_then_the_environment_then_the_local_nodes(self):
        self.assertEqual(self.servers("x:1, [::1]:2", FILA_SERVERS="y:1"), ("x:1", "[::1]:2"))
        self.assertEqual(self.servers(["x:1"]), ("x:1",))
        self.assertEqual(self.servers(FILA_SERVERS="y:1"), ("y:1",))
        self.assertEqual(self.servers()[2], "127.0.0.1:50053")

    def test_accept_the_addresses_that_the_other_clients_do(self):
        table = pathlib.Path(__file__).resolve().parents[3] / "tests/support/addresses.txt"
        rows = [line[1:].split('" -> ') for line in table.read_text("utf-8").splitlines() if line.startswith('"')]
        self.assertGreater(len(rows), 20)
        for given, meant in rows:
            with self.subTest(given):
                if meant.startswith("refused "):
                    self.assertRaisesRegex(ValueError, meant[len("refused "):], self.servers, given)
                else:
                    self.assertEqual(" ".join(self.servers(given.replace("<CR>", "\r"))), meant)

    def test_read_a_token_file_only_if_it_is_one_line_of_utf_8(self):
        with tempfile.TemporaryDirectory() as folder:
            for encoding in ("utf-8", "utf-8-sig"):
                file = pathlib.Path(folder, encoding)
                file.write_bytes("secret\r\n".encode(encoding))
                self.assertEqual(fila.Client(":1", token_file=file)._settings.metadata()[0][1], "Bearer secret")
            file = pathlib.Path(folder, "wrong")
            for data, cause in (("a".encode("utf-16"), "not UTF-8"), ("a".encode("utf-16-le"), "not UTF-8"),
                                (b"caf\xe9", "not UTF-8"), (b"a\nb", "one line"), (b"a" * (5 << 20), "4MiB")):
                file.write_bytes(data)
                self.assertRaisesRegex(ValueError, cause, fila.Client, "x:1", token_file=file)

    def test_pass_on_a_pem_file_with_any_bytes_around_its_blocks(self):
        block = b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----"
        named = b"friendlyName: caf\xe9\n" + block
        with tempfile.TemporaryDirectory() as folder, mock.patch("grpc.ssl_channel_credentials") as credentials:
            file = pathlib.Path(folder, "ca.pem")
            file.write_bytes(block.decode().encode("utf-16"))
            self.assertRaisesRegex(ValueError, "not UTF-8", fila.Client, "x:1", tls_ca=file)
            for data, passed in ((named, named), (b"\xef\xbb\xbf" + block, block)):
                file.write_bytes(data)
                fila.Client("x:1", tls_ca=file)._settings.credentials(None)
                credentials.assert_called_with(passed)

    def test_follow_a_token_file_that_is_replaced(self):
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, "token")
            with self.assertRaisesRegex(ValueError, "token"):
                fila.Client("x:1", token_file=file)
            file.write_text("old\n")
            settings = fila.Client(":1", token_file=file)._settings
            for written, sent in (("", "old"), ("new", "new")):
                file.write_text(written)
                self.assertEqual(settings.metadata(), (("authorization", f"Bearer {sent}"),))

    def test_send_a_token_without_tls_only_to_loopback(self):
        with tempfile.NamedTemporaryFile("w") as file:
            print("secret", file=file, flush=True)
            local = fila.Client("LocalHost:1,127.9.8.7:1,[::1]:1,[::ffff:127.0.0.1]:1,ipv4:127.0.0.1:1",
                                token_file=file.name)
            for server in ("x:1", "128.0.0.1:1", "0.0.0.0:1", "[::]:1", "[::ffff:10.0.0.1]:1", "localhost.test:1",
                           "127.0.0.1.test:1", "dns:///x:1", "unix:1"):
                self.assertRaisesRegex(ValueError, "in plain text", fila.Client, [":1", server], token_file=file.name)
                fila.Client(server, token_file=file.name, tls_ca=file.name)
            settings = pickle.loads(pickle.dumps(local))._settings
            for advertised in "x:1", "::1:80", "ipv4:10.0.0.1:1,127.0.0.1:1", "localhost:1,x:1":
                self.assertFalse(settings.may_call(advertised), advertised)

    def test_keep_tokens_out_of_errors(self):
        token = "k7Qz/" + "9d2Fx" * 6
        for arguments in ({"token_file": token}, {"servers": f"https://ana:{token}@host:1"}, {"servers": f"x:1/?token={token}"},
                          {"servers": token}, {"tls_ca": f"-----BEGIN\n{token}"}, {"token_file": [token]}):
            with self.assertRaises((TypeError, ValueError)) as raised:
                fila.Client(**arguments)
            self.assertNotIn(token, "".join(traceback.format_exception(None, raised.exception, None)))
        self.assertRaisesRegex(ValueError, "/no/such/token", fila.Client, token_file="/no/such/token")
        with tempfile.NamedTemporaryFile("w") as file:
            print(token, file=file, flush=True)
            fila.Client(":1", token_file=file.name)
        echoed = _settings.failure_of(_settings.grpc.StatusCode.UNAUTHENTICATED, f"bad header: Bearer {token}", ())
        self.assertEqual(str(echoed.error), "bad header: Bearer (token)")

    def test_keep_the_module_names_that_stored_pickles_contain(self):
        self.assertIn(b"fila._settings", pickle.dumps(fila.Client("x:1")))
        self.assertIn(b"fila._worker", pickle.dumps(fila.worker("mail")(print)))

    def test_can_be_pickled_with_their_client(self):
        client = pickle.loads(pickle.dumps(fila.Client("x:1", timeout=5)))
        self.assertEqual((client._settings.servers, client._settings.timeout), (("x:1",), 5))


if __name__ == "__main__":
    main()

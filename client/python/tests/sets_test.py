#!/usr/bin/python3
"""fila.testing, the album example, and what tests/behaviour does not cover of sets and progress. Needs a build."""

import asyncio
import os
import pathlib
import pickle
import socket
import subprocess
import sys
import tempfile
import unittest
import urllib.parse
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

import logic_test
from harness import FILAD, PATIENCE_SECONDS, TOP, main

sys.path.insert(0, str(TOP / "examples/album"))
os.environ["FILAD"] = str(FILAD)

import fila.aio
import fila.testing
from album_test import Album  # noqa: F401
from fila._base._steps import Try
from fila._calls import _set_calls, _wait_limit, _warnings
from fila._net import _wire
from fila.v1 import queue_pb2, schedule_pb2, set_pb2

PROGRAMS = os.environ | {"PYTHONPATH": str(TOP / "client/python"), "PYTHONDONTWRITEBYTECODE": "1"}


def listens(address):
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


class Fixture(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="fila-fixture-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        patch = mock.patch("tempfile.tempdir", self.folder)
        patch.start()
        self.addCleanup(patch.stop)

    def test_keeps_the_data_of_a_killed_node_and_leaves_nothing(self):
        with mock.patch.dict(os.environ, FILA_AUTH_FILE="/missing", FILA_CLIENT_TOKEN_FILE="/missing"):
            cluster = fila.testing.Cluster()
        with cluster:
            cluster.client.enqueue("mail", "x", id="one")
            cluster.kill(1)
            self.assertFalse(listens(cluster.servers))
            cluster.restart(1)
            self.assertTrue(cluster.client.enqueue("mail", "x", id="one").duplicate)
            self.assertTrue(listens(urllib.parse.urlsplit(cluster.url()).netloc))
        self.assertFalse(listens(cluster.servers))
        self.assertEqual(os.listdir(self.folder), [])

    def test_cleans_up_when_the_program_ends(self):
        program = "import fila.testing; print(fila.testing.Cluster().servers, end='')"
        address = subprocess.check_output([sys.executable, "-c", program], env=PROGRAMS | {"TMPDIR": self.folder},
                                          text=True, timeout=PATIENCE_SECONDS)
        self.assertFalse(listens(address))
        self.assertEqual(os.listdir(self.folder), [])

    def test_says_why_it_cannot_start(self):
        with mock.patch.dict(os.environ, FILAD="", PATH=self.folder):
            self.assertRaisesRegex(FileNotFoundError, "can't find the program filad.*set FILAD", fila.testing.Cluster)
        self.assertRaisesRegex(RuntimeError, "code 2.*no.such", fila.testing.Cluster, 3, flags=["--no_such", "1"])
        self.assertEqual(os.listdir(self.folder), [])

    def test_takes_other_ports_if_one_is_taken_meanwhile(self):
        with socket.create_server(("127.0.0.1", 0)) as rival:
            taken = [rival.getsockname()[1], *fila.testing._free_ports(1)]
            with mock.patch("fila.testing._free_ports", side_effect=[taken, fila.testing._free_ports(2)]):
                with fila.testing.Cluster() as cluster:
                    self.assertNotEqual(cluster.servers, f"127.0.0.1:{taken[0]}")


class Sets(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = fila.testing.Cluster()
        cls.addClassCleanup(cls.cluster.close)
        cls.client = cls.cluster.client

    def test_errors_have_their_types(self):
        self.client.open_set("taken", "next", "a")
        self.assertRaises(fila.Conflict, self.client.open_set, "taken", "next", "b")
        self.assertRaises(fila.Invalid, self.client.open_set, "No name", "next")
        self.assertRaises(fila.Invalid, self.client.open_set, "soon", "next", abandon_after=0.001)
        self.assertRaises(fila.Invalid, self.client.open_set, "named", "next", fila.NewTask("a", id="mine"))
        self.assertRaises(fila.NotFound, self.client.wait_set, "missing")
        self.assertRaises(fila.SetNotOpen, self.client.enqueue, "work", "x", set="missing")
        self.assertRaisesRegex(fila.NotDone, "it is open", self.client.wait_set, "taken", timeout=0.05)

    def test_a_task_of_a_batch_can_name_its_own_set(self):
        self.client.open_set("batch", "next")
        with self.assertRaises(fila.BatchFailed) as failed:
            self.client.enqueue_many("work", ["a", fila.NewTask("b", set="missing"), "c"], set="batch")
        self.assertEqual({at: type(error) for at, error in failed.exception.errors.items()}, {1: fila.SetNotOpen})
        self.assertEqual(self.client.get_set("batch").pending, 2)

    def test_a_list_has_all_pages(self):
        names = [self.client.open_set(f"page-{number}", "next").name for number in range(5)]
        with mock.patch.object(_set_calls, "PAGE_SETS", 2):
            self.assertEqual([each.name for each in self.client.list_sets() if each.name.startswith("page-")], names)

    def test_a_follow_up_reads_the_results_of_its_members_like_those_of_a_wait(self) -> None:
        def work(task: fila.Task) -> object:
            if task.id == "dead":
                raise fila.Reject("no")
            return b"x" * (1 << 20) if task.id == "large" else {"id": task.id}

        self.client.open_set("read", "read-end")
        self.client.enqueue_many("read", [fila.NewTask("", id) for id in ("good", "large", "dead", "gone")], set="read")
        self.assertRaises(fila.NotDone, getattr, next(self.client.set_members("read")), "result")
        self.client.cancel("read", "gone")
        self.client.close_set("read")
        self.assertRaises(fila.Reject, self.cluster.run_tasks, fila.worker("read")(work))
        members: list[fila.SetMember] = []
        with mock.patch.object(_set_calls, "PAGE_MEMBERS", 1):
            self.cluster.run_tasks(
                fila.worker("read-end")(lambda task: members.extend(self.client.set_members(task.finished_set))))
        good, large, dead, gone = members
        self.assertEqual([each.state for each in members], ["done", "done", "dead", "cancelled"])
        self.assertEqual((good.queue, good.task_id, good.result.json()), ("read", "good", {"id": "good"}))
        self.assertRaises(fila.ResultLost, large.result.json)
        self.assertRaises(fila.TaskFailed, getattr, dead, "result")
        self.assertEqual(list(self.client.set_members("read", state="failed")), [dead, gone])
        self.assertRaisesRegex(fila.Invalid, "^state", list, self.client.set_members("read", state="lost"))

    def test_an_object_never_stands_for_a_newer_set_with_its_name(self) -> None:
        old = self.client.open_set("reused", "next")
        self.client.delete_set(old)
        self.client.open_set("reused", "next")
        for gone in old, fila.FinishedSet("reused", 0, 0, old.follow_up.task_id):
            self.assertRaises(fila.NotFound, list, self.client.set_members(gone))
        self.assertEqual(list(self.client.set_members(fila.FinishedSet("reused", 0, 0, "a-rerun"))), [])

    def test_a_set_that_requires_success_fails_its_wait_and_recovers(self) -> None:
        async def recover() -> None:
            async with fila.aio.Client(self.cluster.servers) as client:
                strict = await client.open_set("strict", "next", require_success=True)
                await client.enqueue_many("strict", range(1001), set="strict")
                await client.close_set(strict)
                while leased := (await client.call(queue_pb2.DequeueRequest(queue="strict", max_tasks=1000))).tasks:
                    leases = [{"task_id": task.task_id, "lease_token": task.lease_token} for task in leased]
                    await client.call(queue_pb2.NackRequest(queue="strict", leases=leases, reject=True))
                with self.assertRaisesRegex(fila.SetFailed, "set strict requires success, but 1001 of its members"):
                    await client.wait_set(strict)
                self.assertEqual(await client.redrive_set_members(strict), 1001)
                self.assertEqual([each.state async for each in client.set_members(strict)], ["pending"] * 1001)

        asyncio.run(recover())
        self.assertEqual(self.client.cancel_set_members("strict"), 1001)
        found = self.client.get_set("strict")
        self.assertEqual((found.state, found.require_success), ("failed", True))
        self.client.close_set("strict", accept_failures=True)
        self.assertEqual(self.client.wait_set("strict").failed, 1001)

    def test_the_set_of_an_outbox_needs_force_and_an_empty_one_is_logged(self) -> None:
        self.client.call(set_pb2.OpenSetRequest(name="relayed", queue="next", task={}, from_outbox=True))
        self.assertRaisesRegex(fila.Refused, "outbox", self.client.close_set, "relayed")
        with mock.patch.dict(_warnings._first, clear=True), self.assertLogs("fila") as logs:
            self.assertEqual(self.client.close_set("relayed", force=True).state, "finished")
        self.assertRegex(logs.output[0], "set relayed: .*SET_EMPTY")

    def test_call_passes_the_overlap_of_a_schedule(self):
        schedule = schedule_pb2.Schedule(name="report", cron="@daily", overlap=schedule_pb2.OVERLAP_SKIP,
                                         task=queue_pb2.NewTask(payload=b"x"))
        self.client.call(schedule_pb2.CreateScheduleRequest(schedule=schedule))
        listed, = self.client.call(schedule_pb2.ListSchedulesRequest()).schedules
        self.assertEqual(listed.schedule.overlap, schedule_pb2.OVERLAP_SKIP)

    def test_the_album_runs_from_the_command_line(self):
        album, environment = [sys.executable, TOP / "examples/album/album.py"], PROGRAMS | {
            "FILA_SERVERS": self.cluster.servers}
        with tempfile.TemporaryDirectory() as folder, subprocess.Popen([*album, "work"], env=environment) as worker:
            try:
                said = subprocess.check_output([*album, "add", f"{folder}/holiday", "ana@example.com"], env=environment,
                                               text=True, timeout=PATIENCE_SECONDS)
            finally:
                worker.terminate()
        self.assertEqual(said, f"200 thumbnails are in {pathlib.Path(folder).resolve()}/holiday/album.zip\n")


class SetsWithoutNodes(unittest.TestCase):
    def setUp(self):
        self.cluster = logic_test.Cluster()
        self.calls = logic_test.calls_to(logic_test.NODES)

    def asked(self):
        return [type(request).__name__ for _, request in self.cluster.asked]

    def test_a_delete_whose_answer_was_lost_succeeds(self):
        self.cluster.answers = [logic_test.status("UNAVAILABLE"), logic_test.status("NOT_FOUND", "SET_NOT_FOUND")]
        self.cluster.carry_out(self.calls.sets.delete("album"))
        self.assertEqual(self.asked(), ["DeleteSetRequest"] * 2)

    def wait(self, *states: str, name: object = "album") -> list[int]:
        """Returns how many seconds each call has asked the node to wait."""
        self.cluster.answers = [set_pb2.GetSetResponse(set={"state": f"SET_STATE_{each}"}) for each in states]
        self.assertEqual(self.cluster.carry_out(self.calls.sets.wait(name, None)).state, "finished")
        return [request.wait.seconds for _, request in self.cluster.asked]

    def test_a_wait_is_at_the_node_and_has_time_for_that(self) -> None:
        with mock.patch.object(self.cluster, "perform", wraps=self.cluster.perform) as perform:
            self.assertEqual(self.wait("FINISHED"), [_wait_limit.WAIT_SECONDS])
        self.assertGreater(perform.call_args.args[0].timeout, _wait_limit.WAIT_SECONDS)

    def test_a_wait_does_not_spin_if_the_node_answers_early(self) -> None:
        began = self.cluster.now
        self.wait(*["CLOSED"] * 20, "FINISHED")
        self.assertGreater(self.cluster.now - began, 10)

    def test_a_wait_counts_towards_the_limit_of_all_waits(self) -> None:
        task_wait = self.calls.wait(fila.Receipt("mail", "7"), None)
        self.addCleanup(task_wait.close)
        next(task_wait)
        with mock.patch.object(_wait_limit, "WAITS_MOST", 1):
            self.assertEqual(self.wait("FINISHED"), [0])

    def test_a_wait_first_looks_whether_the_set_of_an_outbox_has_come(self) -> None:
        with mock.patch("fila._base._outbox_memory.sets.queues_of", return_value=["next"]):
            self.assertEqual(self.wait("OPEN", "FINISHED"), [0, _wait_limit.WAIT_SECONDS])

    def test_only_a_wait_takes_a_connection_for_waits(self) -> None:
        requests = set_pb2.GetSetRequest(), set_pb2.GetSetRequest(wait={"seconds": 1})
        self.assertEqual([_wire._lane_of(Try("a:1", each, 1)) for each in requests], [_wire.SMALL, _wire.WAITING])

    def test_a_handler_can_report_without_a_worker(self):
        task = fila.Task("q", "1", b"")
        task.progress(1, 2, "half")
        self.assertIsNone(pickle.loads(pickle.dumps(task)).finished_set)


if __name__ == "__main__":
    main()

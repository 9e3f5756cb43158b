#!/usr/bin/python3
"""fila.testing, the album example, and what tests/behaviour does not cover of sets and progress. Needs a build."""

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

import fila.testing
from album_test import Album  # noqa: F401
from fila._calls import _set_calls
from fila.v1 import queue_pb2, schedule_pb2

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

    def test_a_handler_can_report_without_a_worker(self):
        task = fila.Task("q", "1", b"")
        task.progress(1, 2, "half")
        self.assertIsNone(pickle.loads(pickle.dumps(task)).finished_set)


if __name__ == "__main__":
    main()

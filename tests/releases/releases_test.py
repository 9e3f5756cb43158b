#!/usr/bin/python3
"""This build opens what each release stored, and then runs today's rules. It keeps the last release's protos.

usage: tests/releases/releases_test.py [TEST]

Protos needs buf, so it runs only if it is named.
"""

import collections
import json
import lzma
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest

sys.path.append(f"{sys.path[0]}/..")

import grpc

import releases
from contents import LAST_QUEUE, encoded
from formats import Formats, Guard  # noqa: F401
from harness import PROGRAMS, main, wait_until
from nodes import IDS, Nodes, shifted_clock
from recorded import checks_of
from releases import RELEASES, TOP
from resized import ResizedChecks

YEAR = 366 * 86400
OPEN_STATES = ("ready", "leased", "delayed", "dead")
BACKUP_FORMAT_AT = 18  # after the magic, the head of a frame, and the tag of SnapshotHeader.format


def known_part(found, expected):
    """Leaves out the fields that were added after the release."""
    if isinstance(found, dict) and isinstance(expected, dict):
        return {name: known_part(value, expected[name]) for name, value in found.items() if name in expected}
    if isinstance(found, list) and isinstance(expected, list) and len(found) == len(expected):
        return [known_part(*pair) for pair in zip(found, expected)]
    return found


def with_reason(stored):
    """Releases up to 0.2.0 showed no reason for an expired lease."""
    return stored | {"reason": "lease expired"} if stored.get("end") == "ATTEMPT_END_EXPIRED" else stored


def state_of(found):
    return found["task"]["state"].removeprefix("TASK_STATE_").lower()


class StoredData:
    """The tests of one release. The nodes' clocks are set back to the day on which the data was made."""

    release = None
    maxDiff = None

    def setUp(self):
        expected = lzma.decompress(releases.stored(self.release, releases.EXPECTED).read_bytes())
        self.expected = json.loads(expected, object_hook=with_reason)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="fila-releases-")))

    def clock(self, seconds_later):
        return shifted_clock(PROGRAMS, self.expected["made_at"] + seconds_later - int(time.time()))

    def start(self, flags=(), seconds_later=60):
        self.nodes = self.enterContext(Nodes(PROGRAMS, self.folder, flags, self.clock(seconds_later)))

    def start_without_node_1(self):
        """The two can't learn which rules it knows. They wait for it only briefly."""
        self.nodes = Nodes(PROGRAMS, self.folder, ("--heartbeat_timeout", "1s"), self.clock(120))
        self.addCleanup(self.nodes.close)
        self.nodes.start_only(2, 3)

    def unpack(self, name=releases.NODES):
        subprocess.run(["tar", "-xJf", releases.stored(self.release, name)], cwd=self.folder, check=True)

    def test_its_data_directories_open_whole(self):
        self.unpack()
        self.start()
        self.check_everything()

    def test_its_data_directories_run_todays_rules_with_a_node_down(self):
        self.unpack()
        self.start_without_node_1()
        self.check_todays_rules("two-nodes")

    def test_its_leases_and_delays_end_in_time(self):
        self.unpack()
        self.start(seconds_later=2 * YEAR)
        self.check_time_has_passed()
        self.nodes.fila("cluster", "verify")

    def check_time_has_passed(self):
        for queue in ("stored", "journal"):
            waiting = {found["task"]["task_id"] for found in self.tasks_of(queue)
                       if state_of(found) in ("ready", "leased", "delayed")}
            wait_until(f"all leases and delays of {queue} have ended",
                       lambda: int(self.nodes.call("GetQueueStats", queue=queue)["ready"]) == len(waiting))
            self.assertCountEqual(self.nodes.drain(queue), waiting)

    def check_backup(self):
        backup = lzma.decompress(releases.stored(self.release, releases.BACKUP).read_bytes())
        self.assertEqual(backup[BACKUP_FORMAT_AT], self.release["formats"]["backup"])
        (self.folder / "backup").write_bytes(backup)
        del self.expected["queues"][LAST_QUEUE]
        for name, part in (("tasks", "task"), ("enqueues", "request")):
            self.expected[name] = [one for one in self.expected[name] if one[part]["queue"] != LAST_QUEUE]
        self.start(["--restore", self.folder / "backup"])
        self.check_everything()
        self.nodes.end(signal.SIGKILL)
        self.start_without_node_1()
        self.check_todays_rules("two-nodes")

    def tasks_of(self, queue):
        return [found for found in self.expected["tasks"] if found["task"]["queue"] == queue]

    def assert_has(self, found, expected):
        self.assertEqual(known_part(found, expected), expected)

    def check_everything(self):
        for node in IDS:
            self.check_reads(node)
        self.nodes.fila("cluster", "verify")
        self.check_repeats()
        self.check_retries()
        self.check_work_goes_on()
        self.check_todays_rules("three-nodes")
        self.nodes.fila("cluster", "verify")

    def check_todays_rules(self, queue):
        """A time limit, a debounce key and a checkpoint, none of which the oldest rules have."""
        def take():
            [task] = self.nodes.call("Dequeue", queue=queue, lease_duration="600s")["tasks"]
            return task

        self.nodes.call("CreateQueue", queue=queue, settings={"max_attempts": 1})
        self.nodes.call("Enqueue", queue=queue, task={"task_id": "slow", "time_limit": "1s"})
        self.assertEqual(take().get("time_limit"), "1s")

        for task_id in ("draft", "final"):
            self.nodes.call("Enqueue", queue=queue, task={"task_id": task_id, "replace_key": "page"})
        final = take()
        self.assertEqual(final["task_id"], "final")

        saved = {"task_id": "final", "lease_token": final["lease_token"], "checkpoint": encoded(b"page 7")}
        self.nodes.call("Nack", queue=queue, leases=[saved], snooze=True)
        self.assertEqual(take()["checkpoint"], saved["checkpoint"])

        [attempt] = wait_until("the time limit has passed", lambda: self.nodes.task(queue, "slow")["attempts"])
        self.assertEqual(attempt["end"], "ATTEMPT_END_TIMED_OUT")

    def check_retries(self):
        """If the release did not count them, this build does."""
        wait_until("they are counted",
                   lambda: all("retrying" in one for one in self.nodes.call("ListQueues")["queues"]))
        for queue in ("stored", "journal"):
            retries = [one["task"]["task_id"] for one in self.tasks_of(queue)
                       if self.nodes.task(queue, one["task"]["task_id"], 1)["task"]["retrying"]]
            listed = self.nodes.call("ListTasks", queue=queue, filter={"states": ["TASK_STATE_RETRYING"]})["tasks"]
            self.assertTrue(retries)
            self.assertCountEqual([one["task"]["task_id"] for one in listed], retries)
            self.assertEqual(self.nodes.call("GetQueueStats", queue=queue)["retrying"], str(len(retries)))

    def check_reads(self, node):
        for expected in self.expected["tasks"]:
            found = self.nodes.task(expected["task"]["queue"], expected["task"]["task_id"], node)
            self.assert_has(found, expected)
            self.assertEqual(found["headers"], expected["headers"])
        queues = {found["queue"]: found for found in self.nodes.call("ListQueues", node)["queues"]}
        self.assertCountEqual(queues, self.expected["queues"])
        for queue, expected in self.expected["queues"].items():
            counts = collections.Counter(map(state_of, self.tasks_of(queue)))
            self.assert_has(queues[queue], {"deliveries_paused": False, "enqueues_paused": False, **expected,
                                            **{state: str(counts[state]) for state in OPEN_STATES}})
        self.assert_has(self.nodes.call("ListSchedules", node)["schedules"], self.expected["schedules"])

    def check_repeats(self):
        """Calls from before the upgrade are recognised."""
        for queue in self.expected["queues"]:
            self.nodes.call("ResumeQueue", queue=queue)
        for enqueue in self.expected["enqueues"]:
            first = {name: enqueue["receipt"][name] for name in ("task_id", "epoch", "index")}
            found = self.nodes.task(enqueue["request"]["queue"], first["task_id"], 1)
            if state_of(found) in ("dead", "cancelled") and not found["task"].get("replaced_by"):
                with self.assertRaises(grpc.RpcError) as refusal:
                    self.nodes.call("Enqueue", **enqueue["request"])
                self.assertIn("nothing was added", refusal.exception.details())
            else:
                receipt = self.nodes.call("Enqueue", **enqueue["request"])["receipt"]
                self.assert_has(receipt, {**first, "duplicate": True})
            with self.assertRaises(grpc.RpcError) as refusal:
                self.nodes.call("Enqueue", queue=enqueue["request"]["queue"],
                                task={**enqueue["request"]["task"], "payload": "b3RoZXI="})
            self.assertEqual(refusal.exception.code(), grpc.StatusCode.ALREADY_EXISTS)
        for dequeue in self.expected["dequeues"]:
            self.assert_has(self.nodes.call("Dequeue", **dequeue["request"])["tasks"], dequeue["tasks"])
        for acked in self.expected["acks"]:
            self.assertEqual(self.nodes.settle("Ack", acked), "ACK_STATUS_ALREADY_DONE")

    def check_work_goes_on(self):
        """Every task can be finished, and then nothing is left."""
        for queue in self.expected["queues"]:
            ready = [found["task"] for found in self.tasks_of(queue) if state_of(found) == "ready"]
            ready.sort(key=lambda task: -task["priority"])
            self.assertEqual(self.nodes.drain(queue), [task["task_id"] for task in ready])
        for leased in self.expected["leases"]:
            self.assertEqual(self.nodes.settle("Ack", leased), "ACK_STATUS_OK")
        for queue in self.expected["queues"]:
            self.nodes.call("RunTasks", queue=queue, selection={"filter": {}})
            self.nodes.call("RedriveTasks", queue=queue, max_tasks=1000)
            self.assertCountEqual(self.nodes.drain(queue), [found["task"]["task_id"] for found in self.tasks_of(queue)
                                                            if state_of(found) in ("delayed", "dead")])
            self.assert_has(self.nodes.call("GetQueueStats", queue=queue),
                            {name: "0" for name in (*OPEN_STATES, "bytes")})


def add_tests_of(release):
    members = {"release": release}
    if release["formats"]["backup"]:
        members["test_its_backup_restores_whole"] = StoredData.check_backup
    name = f"Release_{release['name']}"
    resized = [ResizedChecks] if releases.can_resize(release) else []
    globals()[name] = type(name, (*resized, *checks_of(release), StoredData, unittest.TestCase), members)


for listed in RELEASES:
    add_tests_of(listed)


class Releases(unittest.TestCase):
    def test_each_has_its_files_and_no_others_are_stored(self):
        wanted = [releases.stored(release, name) for release in RELEASES
                  for name in (releases.NODES, releases.EXPECTED, releases.BACKUP)
                  if name != releases.BACKUP or release["formats"]["backup"]]
        wanted += [releases.stored(release, releases.RESIZED) for release in RELEASES if releases.can_resize(release)]
        self.assertCountEqual(releases.HERE.glob("data/*/*"), wanted, "run tests/releases/make-data.py")


class Protos(unittest.TestCase):
    def test_those_of_the_last_release_are_not_broken(self):
        buf = releases.find_buf() or self.skipTest("buf is missing; ./run-tests.sh installs it if Go is there")
        # buf compares an image only with an image, because we have two modules.
        image = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "protos.binpb"
        subprocess.run([buf, "build", "-o", image], cwd=TOP, check=True)
        done = subprocess.run([buf, "breaking", image, "--against", releases.LAST_PROTOS],
                              cwd=TOP, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


class Version(unittest.TestCase):
    def setUp(self):
        self.version = re.search(r"project\(fila VERSION ([\d.]+)", (TOP / "CMakeLists.txt").read_text())[1]

    def test_each_library_has_that_of_the_project(self):
        for path, line in (("python/fila/_work/_worker_info.py", "VERSION = "),
                           ("go/worker_info.go", "libraryVersion = "),
                           ("typescript/package.json", '"version": ')):
            self.assertIn(f'{line}"{self.version}"', (TOP / "client" / path).read_text(), f"client/{path}")

    def test_is_higher_than_that_of_the_last_release(self):
        self.assertGreater(*([int(part) for part in one.split(".")] for one in (self.version, releases.LAST["name"])),
                           "raise the version in CMakeLists.txt")

    def test_filad_fila_and_the_status_agree(self):
        said = {program: subprocess.check_output([PROGRAMS / program, "--version"], text=True).split()[-1]
                for program in ("filad", "fila")}
        self.assertRegex(said["filad"], r"^\d+\.\d+\.\d+")
        self.assertEqual(said["fila"], said["filad"])
        with tempfile.TemporaryDirectory() as folder, Nodes(PROGRAMS, pathlib.Path(folder)) as nodes:
            def versions():
                return [member["version"] for member in json.loads(nodes.fila("status", "--json"))["members"]]

            wait_until("every node was heard", lambda: all(versions()))
            self.assertEqual(versions(), [said["filad"]] * len(IDS))


if __name__ == "__main__":
    main(jobs=3, default=[name for name, kind in globals().items()
                          if isinstance(kind, type) and issubclass(kind, unittest.TestCase) and kind is not Protos])

"""A cluster with short ways to call it, and the base class of the tests of this folder."""

import datetime
import json
import subprocess
import unittest
import uuid

import harness.cluster
from harness import FILA, wait_until

LONG_LEASE = "3600s"


def reason_of(status):
    return status["details"][0]["reason"]


def lease_of(task):
    return {"task_id": task["task_id"], "lease_token": task["lease_token"]}


def seconds_between(earlier: str, later: str) -> float:
    return (datetime.datetime.fromisoformat(later) - datetime.datetime.fromisoformat(earlier)).total_seconds()


class Cluster(harness.cluster.Cluster):
    def add(self, queue, task_id, **fields):
        return self.call(f"queues/{queue}/tasks", {"task_id": task_id, **fields})["receipt"]

    def fill(self, queue, **sizes):
        tasks = [{"task_id": f"{group}-{number}", "group": "" if group == "none" else group}
                 for group, size in sizes.items() for number in range(size)]
        self.call(f"queues/{queue}/tasks:batch", {"tasks": tasks, "atomic": True})

    def lease(self, queue, most=100, wait=0):
        request = {"max_tasks": most, "wait": f"{wait}s", "lease_duration": LONG_LEASE,
                   "request_id": str(uuid.uuid4())}
        return self.call(f"queues/{queue}/tasks:dequeue?payloads=text", request)["tasks"]

    def settle(self, action, *tasks, **fields):
        """Acknowledges or returns tasks of one queue."""
        request = {"leases": [lease_of(task) for task in tasks], **fields}
        for result in self.call(f"queues/{tasks[0]['queue']}/tasks:{action}", request)["results"]:
            assert result["status"] in ("ACK_STATUS_OK", "ACK_STATUS_ALREADY_DONE"), result

    def task(self, queue, task_id):
        return self.call(f"queues/{queue}/tasks/{task_id}")["task"]

    def counts(self, name):
        """A set's state, and how many members are pending, done and failed."""
        found = self.call(f"sets/{name}")["set"]
        return (found["state"].removeprefix("SET_STATE_"), *(int(found[key]) for key in ("pending", "done", "failed")))

    def kill_leader(self):
        """Returns its id, once another node leads."""
        leader = wait_until("a leader", self.leader)
        self.kill(leader)
        wait_until("another leader", lambda: self.leader() not in (None, 0, leader))
        return leader


class Case(unittest.TestCase):
    """The tests of a class share three nodes. Each test has its own queues."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        cls.cluster.wait_ready()
        # Until then, the leader takes a node for one of an older version.
        wait_until("all features are known", cls.opens_a_set)
        cls.cluster.fila("set", "delete", "probe")

    @classmethod
    def opens_a_set(cls):
        done = cls.cluster.run("set", "open", "probe", "--require-success")
        assert done.returncode == 0 or "need version" in done.stderr, done.stderr
        return done.returncode == 0

    def said(self, words, code=0):
        """Runs `fila`, and returns its stderr."""
        done = self.cluster.run(*words.split())
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def assert_refused(self, reason, *call):
        with self.assertRaises(harness.cluster.Refused) as raised:
            self.cluster.call(*call)
        self.assertEqual(reason_of(json.loads(str(raised.exception))), reason, raised.exception)

    def start(self, *arguments, **options):
        """Starts `fila`, which runs until the test ends at most."""
        process = subprocess.Popen([FILA, *arguments], env=self.cluster.environment, cwd=self.cluster.folder,
                                   stdout=subprocess.PIPE, text=True, **options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

#!/usr/bin/python3
"""Warnings, and the corrected rules for sets, batches, retries, redrives and drops, at each step of an upgrade."""

import datetime
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILAD, TOP, main, wait_until
from harness.cluster import Cluster, Refused

import fila
from fila import _waiting


class Upgrade(unittest.TestCase):
    def answer(self, path, body):
        try:
            return str(self.cluster.call(path, body, node=1))
        except Refused as refusal:
            return str(refusal)

    def upgraded_nodes(self, name):
        """Upgrades a cluster of this release, and yields after each node."""
        release = subprocess.check_output([TOP / "tests/releases/build-release.sh", name], text=True).strip()
        self.cluster = c = Cluster(flags=["--preempt=false"])
        c._command[0] = f"{release}/filad"
        self.enterContext(c)
        c._command[0] = FILAD
        for node, leader in (1, 3), (2, 2), (3, 3):
            c.stop(node)
            c.start(node)
            c.wait_ready()
            c.call("cluster:transfer", {"node_id": leader}, repeat=(400, 503))
            wait_until("node 1 follows it", lambda: c.view(1)["leader_id"] == leader)
            c.fila("cluster", "verify")
            yield node


class RulesFrom0_4(Upgrade):
    def try_rules(self, name):
        """Returns whether the nodes warn, and for each corrected rule whether it holds."""
        c, tasks = self.cluster, f"queues/{name}/tasks"
        c.fila("queue", "create", name, "--max-tasks", "3")
        late = {"delay": "7200s", "ttl": "3600s"}
        warned = {"EXPIRES_BEFORE_DUE" in self.answer(*call) for call in (
            (tasks, {"task_id": "late"} | late), ("sets", {"name": name, "task": late}),
            ("schedules", {"name": name, "every": "86400s", "task": late}))}
        rules = ["ID_OUTSIDE_SET" in self.answer(tasks, {"task_id": "late", "set": name})]
        c.call(tasks, {"task_id": "snoozer"})
        for how in "snooze", "snooze", "reject":
            [task] = c.call(f"{tasks}:dequeue", {"wait": "20s"})["tasks"]
            c.call(f"{tasks}:nack", {"leases": [{"task_id": "snoozer", "lease_token": task["lease_token"]}], how: True})
        c.fila("dlq", "redrive", name)
        batch = [{"queue": queue, "task_id": name} for queue in (name, "other", name)]
        rules.append("receipt" in self.answer("queues/-/tasks:batch", {"tasks": batch, "atomic": True}))
        c.fila("cluster", "verify")
        c.call(f"queues/{name}:purge", {})
        c.fila("cluster", "verify")
        return warned, set(rules)

    def test_rules_wait_for_the_last_node_and_warnings_do_not(self):
        for node in self.upgraded_nodes("0.4.0"):
            self.assertEqual(self.try_rules(f"step-{node}"), ({node > 1}, {node == 3}))
        self.assertRegex(self.cluster.fila("task", "get", "--queue", "step-3", "late"), "why +its queue was purged")


class RulesFrom0_5(Upgrade):
    def first_backoff(self, queue):
        """In seconds of cluster time, until the task is leased again."""
        c, tasks = self.cluster, f"queues/{queue}/tasks"
        c.fila("queue", "create", queue, "--retry-delay", "1ms")
        c.call(tasks, {"task_id": "flaky"})
        for _ in range(2):
            [task] = c.call(f"{tasks}:dequeue", {"wait": "20s"})["tasks"]
            c.call(f"{tasks}:nack", {"leases": [{"task_id": "flaky", "lease_token": task["lease_token"]}],
                                     "backoff": True})
        first, second = c.call(f"{tasks}/flaky")["attempts"]
        failed, leased = map(datetime.datetime.fromisoformat, (first["end_time"], second["lease_time"]))
        return (leased - failed).total_seconds()

    def check_retries(self, queue, upgraded):
        """New nodes choose just the retries, and old ones refuse. The counts wait for the last node."""
        c = self.cluster
        c.fila("queue", "update", queue, "--retry-delay", "1h")
        c.run("work", "--queue", queue, "--count", "1", "--exec", "false")
        c.call(f"queues/{queue}/tasks", {"delay": "86400s"})
        run = f"queues/{queue}/tasks:run", {"selection": {"filter": {"states": [8]}}}
        if upgraded < 3:
            self.assertRaises(Refused, c.call, *run, node=3)
            self.assertNotIn("retrying", c.call(f"queues/{queue}", node=1))
        else:
            wait_until("old retries are counted", lambda: c.call("queues/step-1", node=1).get("retrying") == "1")
        self.assertEqual(c.call("failures", node=1)["retrying"], str(upgraded))
        self.assertEqual(c.call(*run, node=1)["started"], "1")

    def check_checkpoints(self, queue, upgraded):
        """An old leader ignores a checkpoint, and a new one refuses it. The handler learns of both."""
        @fila.worker(queue)
        def save(task):
            try:
                task.save_checkpoint(7)
            except fila.UpgradeNeeded:
                return "refused"
            return c.call(f"queues/{queue}/tasks/{task.id}?payloads=text")["checkpoint_text"]

        c = self.cluster
        with fila.Client(c.address(1)) as client:
            receipt = client.enqueue(queue, "")
            _waiting.run_ready(client, [save])
            self.assertEqual(client.wait(receipt).text, "7" if upgraded == 3 else "refused")
        c.call(f"queues/{queue}/tasks", {})
        log = c.run("work", "--queue", queue, "--exec", "echo 7 >$FILA_CHECKPOINT; exit 65").stderr
        self.assertEqual("its checkpoint was refused" in log, upgraded < 3, log)

    def test_sets_and_retries_change_with_the_last_node(self):
        for node in self.upgraded_nodes("0.5.0"):
            name = f"step-{node}"
            self.assertGreaterEqual(self.first_backoff(name), 0.1 if node == 3 else 0.001)
            self.cluster.call("sets", {"name": name, "task": {}})
            self.assertIn("ID_OUTSIDE_SET" if node == 3 else "TASK_OUTSIDE_SET",
                          self.answer(f"queues/{name}/tasks", {"task_id": "flaky", "set": name}))
            self.assertIn("'lag': '0s'" if node == 3 else "UPGRADE_NEEDED", self.answer("cluster:catchUpClock", {}))
            self.assertEqual("0.6.0" in self.cluster.run("cluster", "catch-up").stderr, node != 3)
            self.check_retries(name, node)
            self.check_checkpoints(f"export-{node}", node)
            self.cluster.fila("cluster", "verify")


if __name__ == "__main__":
    main()

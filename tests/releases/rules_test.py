#!/usr/bin/python3
"""Warnings, and the corrected rules for sets, batches, redrives and drops, at each step of an upgrade from 0.4.0."""

import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILAD, TOP, main, wait_until
from harness.cluster import Cluster, Refused


class RulesFrom40540e68(unittest.TestCase):
    def answer(self, path, body):
        try:
            return str(self.cluster.call(path, body, node=1))
        except Refused as refusal:
            return str(refusal)

    def try_rules(self, name):
        """Returns whether the nodes warn, and for each corrected rule whether it holds."""
        c, tasks = self.cluster, f"queues/{name}/tasks"
        c.fila("queue", "create", name, "--max-tasks", "3")
        late = {"delay": "7200s", "ttl": "3600s"}
        warned = {"EXPIRES_BEFORE_DUE" in self.answer(*call) for call in (
            (tasks, {"task_id": "late"} | late), ("sets", {"name": name, "task": late}),
            ("schedules", {"name": name, "every": "86400s", "task": late}))}
        rules = ["TASK_OUTSIDE_SET" in self.answer(tasks, {"task_id": "late", "set": name})]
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
        release = subprocess.check_output([TOP / "tests/releases/build-release.sh", "40540e68"], text=True).strip()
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
            self.assertEqual(self.try_rules(f"step-{node}"), ({node > 1}, {node == 3}))
        self.assertRegex(c.fila("task", "get", "--queue", "step-3", "late"), "why +its queue was purged")


if __name__ == "__main__":
    main()

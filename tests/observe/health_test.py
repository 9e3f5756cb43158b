#!/usr/bin/python3
"""The judgement of health on real nodes: over HTTP, in `fila status` and in the metrics."""

import json
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.cluster import Cluster, caller


def until(cluster: Cluster, *kinds: str) -> None:
    """Ignores the disk of the machine that runs the test."""
    wait_until(f"the problems are {kinds}", lambda: kinds == tuple(
        each["kind"] for each in cluster.call("health")["problems"] if each["kind"] != "disk_low"))


def fail(cluster: Cluster, queue: str, tasks: int, attempts: int = 1) -> None:
    """Leaves the tasks in a backoff of an hour."""
    for _ in range(tasks):
        cluster.call(f"queues/{queue}/tasks", {})
    for delay in ["0s"] * (attempts - 1) + ["3600s"]:
        taken = cluster.call(f"queues/{queue}/tasks:dequeue", {"max_tasks": tasks})["tasks"]
        leases = [{key: task[key] for key in ("task_id", "lease_token")} for task in taken]
        cluster.call(f"queues/{queue}/tasks:nack", {"leases": leases, "delay": delay, "reason": "a secret"})


class Health(unittest.TestCase):
    def test_an_outage_outlasts_a_restart_and_ends_with_the_repair(self) -> None:
        node = self.enterContext(Cluster((1,)))
        fail(node, "payments", 5)
        fail(node, "report", 1, attempts=3)
        fail(node, "once", 1)
        for counted in 5, 0:
            until(node, "failing", "few_failing", "retrying")
            self.assertIn("health: critical\n  Tasks are failing in payments\n", node.fila("status"))
            self.assertIn("\n  A task keeps failing in report\n", node.fila("status"))
            self.assertNotIn("secret", str(node.status()["health"]))
            self.assertEqual(node.metric(1, 'fila_queue_problem{queue="payments",kind="failing"}'), 5)
            self.assertEqual(node.metric(1, 'fila_problem_queues{kind="failing"}'), 1)
            self.assertEqual(node.metric(1, 'fila_queue_retrying_tasks{queue="payments"}'), 5)
            self.assertEqual(node.metric(1, 'fila_queue_attempts_failed_total{queue="payments"}'), counted)
            node.kill(1)
            node.start_all()
        for queue in "payments", "report":
            node.call(f"queues/{queue}/tasks", {})
            node.fila("work", "--queue", queue)
        until(node, "retrying")
        self.assertIn("try: fila task run --queue payments --retrying\n", node.fila("status"))

    def test_refused_and_expired_tasks_count_but_dropped_dead_letters_do_not(self) -> None:
        node = self.enterContext(Cluster((1,)))
        node.fila("queue", "create", "full", "--max-tasks", "1")
        node.fila("queue", "create", "late", "--dead-retention", "1s")
        node.fila("enqueue", "--queue", "late", "--ttl", "1s", "x")
        for _ in range(2):
            node.run("enqueue", "--queue", "full", "--timeout", "1s", "x")
        node.fila("schedule", "create", "tick", "--queue", "full", "--every", "1s", "--payload", "x")
        until(node, "refusing", "expiring", "no_worker", "schedule_stuck")
        self.assertGreater(node.metric(1, 'fila_queue_tasks_refused_total{queue="full"}'), 0)
        self.assertEqual(node.metric(1, 'fila_queue_tasks_expired_total{queue="late"}'), 1)
        self.assertEqual(node.metric(1, 'fila_queue_tasks_dead_total{queue="late"}'), 1)

    def test_the_last_of_many_queues_comes_first(self) -> None:
        node = self.enterContext(Cluster((1,)))
        for number in range(1200):
            node.call(f"queues/a{number}/tasks", {})
        fail(node, "payments", 5)
        until(node, "failing", "no_worker")
        self.assertRegex(node.fila("status"), r"retrying\npayments .* 5\n")
        self.assertEqual(node.metric(1, 'fila_queue_problem{queue="payments",kind="failing"}'), 5)
        self.assertEqual(node.get(1, "/metrics").count("\nfila_queue_problem{"), 101)

    def test_a_failing_customer_is_named_and_repaired_alone(self) -> None:
        name = "-a 'b' $(c) \u202e"
        node = self.enterContext(Cluster((1,)))

        def settle(queue: str, verb: str, groups: list[str], **fields: object) -> None:
            node.call(f"queues/{queue}/tasks:batch", {"tasks": [{"group": group} for group in groups]})
            taken = node.call(f"queues/{queue}/tasks:dequeue", {"max_tasks": len(groups)})["tasks"]
            leases = [{key: task[key] for key in ("task_id", "lease_token")} for task in taken]
            node.call(f"queues/{queue}/tasks:{verb}", {"leases": leases, **fields})

        def failed(group: str) -> list[tuple[str, int, int]]:
            rows = json.loads(node.fila("status", "--json", f"--group={group}"))["queues"]
            return [(row["queue"], row["retrying"], row["dead"]) for row in rows]

        for _ in range(15):
            settle("mail", "ack", [str(number) for number in range(200)])
            settle("mail", "nack", [name] * 8 + ["bob"], reject=True, reason="no such account")
        settle("push", "ack", [str(number) for number in range(200)])
        settle("push", "nack", [name, name, "bob"], delay="3600s", reason="no such account")
        until(node, "group_failing", "few_dead", "retrying")
        status = node.fila("status")
        self.assertIn("has 120 dead letters.", status)
        listed = node.shell(status.split("try: ")[1].split("\n")[0])
        self.assertRegex(listed, r" 2 +120 .* mail and 1 more +-a 'b' \$\(c\) \S+ \(122\) +no such account\n")
        self.assertNotIn("\u202e", status + listed + node.fila("status", f"--group={name}"))
        self.assertRegex(node.fila("failures", "mail"), r"\(120\), bob \(15\) ")
        self.assertEqual(failed(name), [("mail", 0, 120), ("push", 2, 0)])
        self.assertIn("no retries or dead letters", node.fila("failures", "--group", "bo"))
        cause = json.loads(node.fila("failures", "--json"))["kind"]
        self.assertIn("redriven: 120\n", node.fila("failure", "redrive", cause, f"--group={name}"))
        self.assertIn("made ready: 2\n", node.fila("failure", "run", cause, f"--group={name}"))
        self.assertEqual(failed("bob"), [("mail", 0, 15), ("push", 1, 0)])

    def test_status_works_without_a_leader(self) -> None:
        cluster = self.enterContext(Cluster())
        cluster.kill(2)
        cluster.kill(3)
        until(cluster, "no_leader", "node_down", "incomplete")
        self.assertIn("Nodes 2 and 3 are down", cluster.fila("status"))

    def test_status_works_without_the_permission(self) -> None:
        token = "a-token-of-a-producer-0123456789"
        node = self.enterContext(Cluster((1,)).guard(token, caller("ana", token, enqueue=["*"])))
        self.assertIn("health: unknown; that needs the permission monitor", node.fila("status"))
        self.assertIsNone(node.status()["health"])


if __name__ == "__main__":
    main(jobs=3)

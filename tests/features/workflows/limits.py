"""The limit per group, and schedules that skip a tick while their task is unfinished."""

import collections
import json
import socket

from harness import PATIENCE_SECONDS, free_ports, wait_until
from stage import Case


def by_group(tasks):
    """The ids are GROUP-NUMBER."""
    return collections.Counter(task["task_id"].split("-")[0] for task in tasks)


class Limits(Case):
    def test_a_group_at_its_limit_holds_up_no_other_also_after_a_failover(self):
        c = self.cluster
        self.assertRegex(c.fila("queue", "create", "jobs", "--max-leased-per-group", "2"), r"max leased +2 per group\n")
        c.fill("jobs", ana=50, bob=3, none=4)
        held = c.lease("jobs")
        self.assertEqual(by_group(held), {"ana": 2, "bob": 2, "none": 4})
        killed = c.kill_leader()
        self.assertEqual(c.lease("jobs"), [])
        c.fill("jobs", eva=3)
        c.settle("ack", next(task for task in held if task["task_id"] == "ana-0"))
        self.assertEqual(by_group(c.lease("jobs")), {"ana": 1, "eva": 2})
        c.start(killed)
        c.wait_ready()

    def test_a_new_limit_counts_the_tasks_that_are_leased_already(self):
        c = self.cluster
        c.fill("late", ana=10)
        held = c.lease("late", most=3)
        c.fila("queue", "update", "late", "--max-leased-per-group", "3")
        self.assertEqual(c.json("queue", "stats", "late")[0]["settings"]["max_leased_per_group"], 3)
        self.assertEqual(c.lease("late"), [])
        c.settle("nack", held[0], delay="0s")
        self.assertEqual(by_group(c.lease("late")), {"ana": 1})
        c.fila("queue", "update", "late", "--max-leased-per-group", "0")
        self.assertEqual(by_group(c.lease("late")), {"ana": 7})

    def test_a_higher_limit_frees_more_groups_than_one_command_can_wake(self):
        c = self.cluster
        c.fila("queue", "create", "many", "--max-leased-per-group", "1")
        for part in range(3):
            c.fill("many", **{f"g{part}x{number}": 2 for number in range(400)})
        for limit in ("1", "2"):
            c.fila("queue", "update", "many", "--max-leased-per-group", limit)
            held = by_group(c.lease("many", most=600) + c.lease("many", most=600))
            self.assertEqual((len(held), set(held.values())), (1200, {1}))
            self.assertEqual(c.lease("many"), [])

    def test_a_legacy_worker_passes_over_binary_tasks_and_keeps_the_limit(self):
        c = self.cluster
        port = free_ports(1)
        c.stop(1)
        c.start(1, "--json_port", port)
        c.wait_ready()
        c.fila("queue", "create", "default", "--max-leased-per-group", "1")
        c.call("queues/default/tasks:batch", {"tasks": [{"payload": "/w==", "priority": 9}] * 150, "atomic": True})
        c.fill("default", ana=2, bob=1)
        line = {"type": "dequeue", "source": 7, "target": None, "lamport_ts": 1, "payload": {}}

        def next_task():
            # A dequeue that finds nothing in its time has no reply, but the connection closes.
            with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as worker:
                worker.sendall(json.dumps(line).encode() + b"\n")
                worker.shutdown(socket.SHUT_WR)
                return json.loads(worker.makefile().readline() or "{}").get("payload", {}).get("task_id")

        self.assertEqual({wait_until("a text task", next_task) for _ in range(2)}, {"ana-0", "bob-0"})

    def test_a_schedule_skips_ticks_until_its_task_has_ended(self):
        c = self.cluster

        def listed(name):
            return next(one for one in c.json("schedule", "list") if one["schedule"]["name"] == name)

        c.fila("schedule", "create", "careful", "--every", "1s", "--queue", "careful", "--overlap", "skip")
        c.fila("schedule", "create", "eager", "--every", "1s", "--queue", "eager")
        wait_until("a tick is skipped", lambda: listed("careful")["skipped"] > 0)
        [task] = c.lease("careful")
        skipped = listed("careful")["skipped"]
        wait_until("another tick is skipped", lambda: listed("careful")["skipped"] > skipped)
        self.assertEqual((listed("careful")["tasks"], listed("careful")["schedule"]["overlap"]), (1, "OVERLAP_SKIP"))
        self.assertRegex(c.fila("schedule", "list"), r"careful .* 1 \(\d+ skipped\)")
        c.settle("ack", task)
        wait_until("the next tick adds its task", lambda: listed("careful")["tasks"] == 2)
        wait_until("the other schedule overlaps", lambda: listed("eager")["tasks"] > 1)
        self.assertEqual(listed("eager")["skipped"], 0)
        self.assertEqual(c.run("schedule", "create", "bad", "--every", "1s", "--overlap", "wait").returncode, 2)

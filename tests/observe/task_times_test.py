#!/usr/bin/python3
"""The histograms of how long tasks waited and ran, on real nodes. They must match the tasks' own timestamps."""

import datetime
import re
import sys
import unittest
import uuid
from typing import Any

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.cluster import Cluster

WAIT, RUN = "fila_queue_task_wait_seconds", "fila_queue_task_run_seconds"
HOUR = 3600
Task = dict[str, Any]


def seconds(timestamp: str) -> float:
    return datetime.datetime.fromisoformat(timestamp).timestamp()


class Timed(Cluster):
    """Its calls have ids, so that a repeat after an election changes nothing."""

    def add(self, queue: str, **task: str) -> None:
        self.call(f"queues/{queue}/tasks", {"task_id": str(uuid.uuid4())} | task)

    def lease(self, queue: str, duration: int = HOUR) -> Task:
        request = {"lease_duration": f"{duration}s", "wait": "1s", "worker_id": "test", "request_id": str(uuid.uuid4())}
        return dict(wait_until("a task comes", lambda: self.call(f"queues/{queue}/tasks:dequeue", request)["tasks"])[0])

    def end(self, queue: str, how: str, task: Task, **fields: object) -> None:
        self.call(f"queues/{queue}/tasks:{how}", {"leases": [{name: task[name] for name in ("task_id", "lease_token")}],
                                                  **fields})

    def series(self, node: int, queue: str) -> dict[str, float]:
        """By name and bound, such as "fila_queue_task_run_seconds_bucket 2.5"."""
        line = rf'(?m)^(fila_queue_task_\w+){{queue="{queue}"(?:,le="(.+)")?}} (\S+)$'
        found = re.findall(line, self.get(node, "/metrics"))
        return {f"{name} {bound}".strip(): float(value) for name, bound, value in found}

    def counted(self, node: int, queue: str, waits: int, runs: int) -> dict[str, float]:
        """Waits until the node shows at least these counts, and returns its series. It must not show more."""
        def reached() -> dict[str, float]:
            found = self.series(node, queue)
            return found if found and found[f"{WAIT}_count"] >= waits and found[f"{RUN}_count"] >= runs else {}
        found: dict[str, float] = wait_until(f"node {node} counts {waits} waits and {runs} runs in {queue}", reached)
        assert (found[f"{WAIT}_count"], found[f"{RUN}_count"]) == (waits, runs), found
        return found


class TaskTimes(unittest.TestCase):
    def test_every_node_shows_the_same_times_without_delays(self) -> None:
        cluster = self.enterContext(Timed())
        cluster.add("mail", delay="1s")
        first = cluster.lease("mail")
        cluster.end("mail", "nack", first, delay="1s", reason="later")
        second = cluster.lease("mail")
        [attempt] = cluster.call(f"queues/mail/tasks/{first['task_id']}")["attempts"]
        began, failed = seconds(attempt["lease_time"]), seconds(attempt["end_time"])
        waited = began - seconds(first["enqueue_time"]) - 1 + seconds(second["lease_deadline"]) - HOUR - failed - 1
        shown = [cluster.counted(node, "mail", waits=2, runs=1) for node in cluster.ids]
        self.assertAlmostEqual(shown[0][f"{WAIT}_sum"], waited, delta=0.002)
        self.assertAlmostEqual(shown[0][f"{RUN}_sum"], failed - began, delta=0.002)
        self.assertEqual(shown[1:], shown[:1] * 2)

    def test_a_snooze_is_no_run_and_no_failure_and_its_group_needs_no_worker(self) -> None:
        cluster = self.enterContext(Timed((1,)))
        for key in "aaab":
            cluster.add("mail", group="ana", replace_key=key)
        cluster.end("mail", "nack", cluster.lease("mail"), snooze=True, whole_group=True, delay=f"{HOUR}s")
        cluster.counted(1, "mail", waits=1, runs=0)
        expected = {"fila_tasks_snoozed_total": 1, 'fila_tasks_requeued_total{cause="nacked"}': 0,
                    "fila_tasks_replaced_total": 2, "fila_tasks_cancelled_total": 0,
                    'fila_queue_tasks{queue="mail",state="ready"}': 1, 'fila_queue_demand{queue="mail"}': 0}
        self.assertEqual({name: cluster.metric(1, name) for name in expected}, expected)

    def test_an_attempt_counts_however_it_ends_unless_an_operator_ends_it(self) -> None:
        cluster = self.enterContext(Timed((1,)))
        cluster.add("mail", task_id="one", group="ana")
        cluster.lease("mail", duration=1)
        found = cluster.counted(1, "mail", waits=1, runs=1)
        self.assertEqual((found[f"{RUN}_bucket 0.25"], found[f"{RUN}_bucket 300"]), (0, 1), "it ran until it expired")
        cluster.lease("mail")
        cluster.call("queues/mail/tasks:release", {"selection": {"task_ids": ["one"]}})
        cluster.end("mail", "ack", cluster.lease("mail"))
        cluster.add("mail", task_id="two")
        cluster.lease("mail")
        cluster.call("queues/mail/tasks:cancel", {"selection": {"task_ids": ["two"]}})
        cluster.add("mail")
        cluster.lease("mail")
        cluster.counted(1, "mail", waits=5, runs=2)

    def test_a_restart_does_not_count_the_replayed_log_again(self) -> None:
        cluster = self.enterContext(Timed((1,)))
        cluster.fila("enqueue", "--queue", "mail", text="hello\n" * 20)
        cluster.fila("work", "--queue", "mail", "--count", "20")
        cluster.counted(1, "mail", waits=20, runs=20)
        cluster.kill(1)
        cluster.start_all()
        cluster.add("mail")
        cluster.end("mail", "ack", cluster.lease("mail"))
        cluster.counted(1, "mail", waits=1, runs=1)

    def test_temporary_and_deleted_queues_have_no_series(self) -> None:
        cluster = self.enterContext(Timed((1,)))
        cluster.call("queues/reply/tasks?temporary_queue=true", {"payload": "aGk="})
        cluster.lease("reply")
        cluster.add("mail")
        cluster.end("mail", "ack", cluster.lease("mail"))
        cluster.counted(1, "mail", waits=1, runs=1)
        self.assertIn('fila_queue_tasks{queue="reply",state="leased"} 1', cluster.get(1, "/metrics"))
        self.assertEqual(cluster.series(1, "reply"), {})
        cluster.call("queues/mail", method="DELETE")
        wait_until("its series are gone", lambda: not cluster.series(1, "mail"))
        cluster.fila("queue", "create", "mail")
        cluster.counted(1, "mail", waits=0, runs=0)


if __name__ == "__main__":
    main(jobs=4)

#!/usr/bin/python3
"""No field of a task is lost in a redrive, a schedule, a set's follow-up or a backup. A new field of NewTask fails
these tests until it has a value in TASKS, and fields_of() finds it."""

import sys
import unittest
from datetime import datetime, timedelta, timezone
from typing import Any, Collection

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.cluster import Cluster, Refused

from fila.v1.queue_pb2 import NewTask

Json = dict[str, Any]

HOUR = timedelta(hours=1)
BEGAN = datetime.now(timezone.utc)
COMMON = {"payload": "aGVsbG8=", "headers": {"to": "ana"}, "priority": 3, "ttl": "360000s", "group": "shop/ü:1",
          "time_limit": "70s", "traceparent": f"00-{'1' * 32}-{'2' * 16}-01", "tracestate": "shop=1"}
# Several, because some fields exclude each other.
TASKS = [COMMON | {"task_id": "member", "set": "album", "delay": "3600s"},
         COMMON | {"task_id": "debounced", "replace_key": "cart/ü", "delay": "36000s", "max_delay": "7200s"},
         COMMON | {"task_id": "dated", "deliver_at": (BEGAN + 3 * HOUR).isoformat(), "webhook_id": "msg_1"}]

CHECKPOINT = "AP8="  # a worker saves it

# These are about the first delivery, and a redrive ends them on purpose.
OVER_AFTER_REDRIVE = {"delay", "deliver_at", "max_delay", "ttl"}
REFUSED_IN_FOLLOW_UP = {"task_id", "deliver_at", "webhook_id"}
REFUSED_IN_SCHEDULE = REFUSED_IN_FOLLOW_UP | {"set", "traceparent", "tracestate"}


def without(fields: Json, names: Collection[str]) -> Json:
    return {name: value for name, value in fields.items() if name not in names}


def fields_of(answer: Json) -> Json:
    """What GetTask shows, by the names of NewTask. Times are rounded to hours, because a restore shifts them."""
    def until(name: str) -> timedelta:
        return round((datetime.fromisoformat(answer["task"].get(name, BEGAN.isoformat())) - BEGAN) / HOUR) * HOUR

    delay, ttl = (f"{until(name).total_seconds():.0f}s" for name in ("due_time", "expire_time"))
    return answer | answer["task"] | {
        "headers": without(answer["headers"], {"fila-set", "fila-set-done", "fila-set-failed"}),
        "delay": delay, "max_delay": delay, "deliver_at": (BEGAN + until("due_time")).isoformat(), "ttl": ttl}


class Fields(unittest.TestCase):
    maxDiff = None

    def start(self) -> None:
        self.cluster = self.enterContext(Cluster((1,)))
        self.call = self.cluster.call
        self.call("sets", {"name": "album"})

    def restore(self) -> None:
        """Goes on with a new cluster, made from a backup."""
        backup = self.cluster.folder / "backup"
        self.cluster.fila("cluster", "snapshot", backup)
        self.cluster = self.enterContext(Cluster((1,), ("--restore", backup)))
        self.cluster.wait_ready()
        self.call = self.cluster.call

    def get(self, queue: str, task_id: str) -> Json:
        return fields_of(self.call(f"queues/{queue}/tasks/{task_id}"))

    def assert_has(self, queue: str, task_id: str, task: Json) -> None:
        expected = task | ({"delay": task["max_delay"]} if "max_delay" in task else {})
        found = self.get(queue, task_id)
        self.assertEqual({name: found.get(name) for name in expected}, expected)

    def assert_refused(self, names: Collection[str], path: str, request: Json) -> None:
        for name in names:
            with self.assertRaisesRegex(Refused, "_NOT_ALLOWED"):
                self.call(path, request | {"task": next({name: task[name]} for task in TASKS if name in task)})

    def enqueue_all(self, queue: str) -> None:
        for task in TASKS:
            self.call(f"queues/{queue}/tasks", task)

    def nack_all(self, queue: str, **how: Any) -> None:
        self.call(f"queues/{queue}/tasks:run", {"selection": {"filter": {}}})
        tasks = self.call(f"queues/{queue}/tasks:dequeue", {"max_tasks": len(TASKS), "wait": "20s"})["tasks"]
        self.assertEqual(len(tasks), len(TASKS))
        leases = [{"task_id": task["task_id"], "lease_token": task["lease_token"], "checkpoint": CHECKPOINT}
                  for task in tasks]
        self.call(f"queues/{queue}/tasks:nack", {"leases": leases, **how})

    def make_dead_letters(self) -> None:
        self.start()
        self.enqueue_all("mail")
        self.nack_all("mail", snooze=True, reason="too early")
        self.nack_all("mail", reject=True)

    def assert_redriven(self, queue: str, **request: str) -> None:
        self.call("queues/mail/tasks:redrive", request | {"filter": {}})
        for task in TASKS:
            self.assert_has(queue, task["task_id"],
                            without(task, OVER_AFTER_REDRIVE) | {"state": "TASK_STATE_READY", "checkpoint": CHECKPOINT})

    def test_every_field_has_a_value(self) -> None:
        about_the_call = {"queue", "request_id"}
        self.assertEqual({name for task in TASKS for name, value in task.items() if value},
                         set(NewTask.DESCRIPTOR.fields_by_name) - about_the_call)

    def test_a_redrive_keeps_them(self) -> None:
        self.make_dead_letters()
        self.assert_redriven("mail")
        self.assert_has("mail", "member", {"snoozes": 1, "snooze_reason": "too early"})

    def test_a_redrive_to_another_queue_keeps_them_also_after_a_restore(self) -> None:
        self.make_dead_letters()
        self.restore()
        self.assert_redriven("other", to_queue="other")
        self.assert_has("other", "member", {"attempt": 0, "snoozes": 0})  # it is a new task there

    def test_a_schedule_keeps_them(self) -> None:
        self.start()
        self.assert_refused(REFUSED_IN_SCHEDULE, "schedules", {"name": "bad", "every": "1s"})
        tasks = {task["task_id"]: without(task, REFUSED_IN_SCHEDULE) for task in TASKS}
        for name, task in tasks.items():
            self.call("schedules", {"name": name, "queue": name, "every": "1s", "task": task})
        listed = {one["schedule"]["name"]: one["schedule"]["task"] for one in self.call("schedules")["schedules"]}
        wait_until("all have ticked", lambda: all(int(one["tasks"]) for one in self.call("schedules")["schedules"]))
        for name, task in tasks.items():
            self.assertEqual({field: value for field, value in listed[name].items() if value}, task)
            self.call(f"schedules/{name}:pause", {})
            self.assert_has(name, self.call(f"queues/{name}/tasks")["tasks"][0]["task"]["task_id"], task)
        self.restore()
        for name, task in tasks.items():
            self.assert_has(name, self.call(f"schedules/{name}:run", {})["receipt"]["task_id"], task)

    def test_a_follow_up_keeps_them_also_after_a_restore(self) -> None:
        self.start()
        self.assert_refused(REFUSED_IN_FOLLOW_UP, "sets", {"name": "bad"})
        tasks = {task["task_id"]: without(task, REFUSED_IN_FOLLOW_UP) for task in TASKS}
        for name, task in tasks.items():
            self.call("sets", {"name": name, "queue": "mail", "task": task})
        self.restore()
        for name, task in tasks.items():
            self.assert_has("mail", self.call(f"sets/{name}:close", {})["set"]["task_id"], task)

    def test_a_backup_keeps_them_and_a_restored_key_replaces(self) -> None:
        self.start()
        self.enqueue_all("mail")
        self.restore()
        for task in TASKS:
            self.assert_has("mail", task["task_id"], task)
        newer = TASKS[1] | {"task_id": "newer"}
        self.call("queues/mail/tasks", newer)
        self.assert_has("mail", "newer", newer)
        self.restore()
        end = self.call("queues/mail/tasks:wait", {"task_id": "debounced"})
        self.assertEqual((end["end"], end["replaced_by"], end["reason"]),
                         ("TASK_END_CANCELLED", "newer", "replaced by task newer"))

    def test_a_backup_keeps_snoozes_and_what_holds_a_group(self) -> None:
        self.start()
        rate = {"per_second": 0.001, "burst": len(TASKS), "default_burst": False}
        own = {"rate": {"per_second": 2, "burst": 5, "default_burst": False}, "max_leased": 4, "paused": True}
        self.call("queues", {"queue": "mail", "settings": {"rate_per_group": rate}})
        self.call("queues/mail/groups/no%20tasks/a:b", own, "PATCH")
        self.enqueue_all("mail")
        self.nack_all("mail", snooze=True, whole_group=True, delay="18000s", reason="429")
        self.restore()
        self.assert_has("mail", "member", {"snoozes": 1, "snooze_reason": "429", "attempt": 0, "delay": "18000s"})
        self.assertEqual(self.call("queues/mail")["settings"]["rate_per_group"], rate)
        groups = [(group["group"], group.get("settings"), {reason["kind"] for reason in group["waits_for"]})
                  for group in self.call("queues/mail/groups")["groups"]]
        self.assertEqual(groups, [(COMMON["group"], None, {"WAIT_KIND_GROUP_SNOOZE"}),
                                  ("no tasks/a:b", own, {"WAIT_KIND_GROUP_PAUSE"})])
        for group in (COMMON["group"], "no tasks/a:b", "free"):
            self.call("queues/mail/tasks", {"task_id": group, "group": group})
        tasks = self.call("queues/mail/tasks:dequeue", {"max_tasks": 9, "wait": "20s"})["tasks"]
        self.assertEqual([task["task_id"] for task in tasks], ["free"])
        self.call("queues/mail/groups/shop/%C3%BC:1", {"paused": False}, "PATCH")
        [reason] = self.call("queues/mail/groups")["groups"][0]["waits_for"]
        self.assertEqual(reason["kind"], "WAIT_KIND_GROUP_RATE", "its burst is still used up")


if __name__ == "__main__":
    main(jobs=4)

#!/usr/bin/python3
"""Real nodes whose clocks are stepped, as after a pause: the times that users see, and `fila cluster catch-up`."""

import datetime
import os
import subprocess
import sys
import time
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PROGRAMS, main, wait_until
from harness.cluster import Cluster, Refused
from harness.manual import commands

HOUR = 3600
NIGHT = 14 * HOUR


def hours_from_now(text: str) -> int:
    return round((datetime.datetime.fromisoformat(text).timestamp() - time.time()) / HOUR)


def in_hours(hours: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + hours * HOUR))


class ClocksCluster(Cluster):
    """Each node reads from a file of its own how far its wall clock is off."""

    def __init__(self, seconds: int, **settings: object) -> None:
        super().__init__(**settings)
        self.set_clocks(seconds)

    def set_clocks(self, seconds: int, *nodes: int) -> None:
        for node in nodes or self.ids:
            (self.folder / "shift").write_text(str(seconds))
            (self.folder / "shift").replace(self.folder / f"{node}.shift")

    def start(self, node: int) -> None:
        self.node_environment = {"LD_PRELOAD": str(PROGRAMS / "libshifted_clock.so"),
                                 "CLOCK_SHIFT_FILE": str(self.folder / f"{node}.shift")}
        super().start(node)

    def crash_and_start(self) -> None:
        for node in self.ids:
            self.kill(node)
        self.start_all().wait_ready()

    def await_lag(self, hours: int) -> None:
        def lags() -> set[int]:
            return {round(self.metric(node, "fila_cluster_time_lag_seconds") / HOUR) for node in self.ids}
        wait_until(f"all nodes report a lag of {hours} h", lambda: lags() == {hours})

    def add(self, name: str, queue: str = "q", node: int | None = None, **fields: str) -> None:
        self.call(f"queues/{queue}/tasks", {"task_id": name, **fields}, node=node)

    def task(self, name: str, queue: str = "q", node: int | None = None) -> dict:
        return self.call(f"queues/{queue}/tasks/{name}", node=node)["task"]

    def lease(self, queue: str) -> dict:
        return self.call(f"queues/{queue}/tasks:dequeue", {"wait": "20s", "lease_duration": "3600s"})["tasks"][0]

    def update(self, verb: str, task: dict, **fields: object) -> dict:
        lease = {"task_id": task["task_id"], "lease_token": task["lease_token"]}
        return self.call(f"queues/{task['queue']}/tasks:{verb}", {"leases": [lease], **fields})["results"][0]

    def listed(self, *words: str) -> set[str]:
        return {task["task_id"] for task in self.json("task", "list", *words)}


class Dates(unittest.TestCase):
    def sleep_for_a_night(self, **settings: object) -> ClocksCluster:
        """Each queue gets a task named evening before the clocks are stepped, and one named morning after that."""
        c = self.enterContext(ClocksCluster(-NIGHT, **settings))
        c.shell("fila queue create done --keep-done 2h && fila queue create dead --dead-retention 2h")
        for name in "evening", "morning":
            c.add(name, delay="3600s")
            c.add(name, "ttl", ttl="3600s")
            c.add(name, "done")
            c.update("ack", c.lease("done"))
            c.add(name, "dead")
            c.update("nack", c.lease("dead"), reject=True)
            c.set_clocks(0)
        c.await_lag(14)
        return c

    def dates(self, c: ClocksCluster) -> tuple[str, ...]:
        [same] = {tuple(c.task(name, node=node)["enqueue_time"] for name in ("evening", "morning")) for node in c.ids}
        self.assertEqual(list(map(hours_from_now, same)), [-14, 0])
        return same

    def test_times_that_users_give_and_see_follow_the_clocks(self) -> None:
        c = self.sleep_for_a_night(ids=(1,))
        self.assertEqual(hours_from_now(c.task("evening")["due_time"]), 1)
        self.assertEqual(hours_from_now(c.task("morning", "ttl")["expire_time"]), 1)
        self.assertEqual(hours_from_now(c.task("morning", "dead")["last_attempt"]["end_time"]), 0)
        self.assertEqual(hours_from_now(c.view(1)["last_write_time"]), 0)
        [moved] = wait_until("its event", lambda: [event for event in c.json("cluster", "events")
                                                   if event["name"] == "clocks_moved"])
        self.assertEqual(hours_from_now(moved["cluster_time"]), 0)
        for moment in "1h", in_hours(-1):
            self.assertEqual(c.listed("done", "--state", "done", "--since", moment), {"morning"})
            self.assertEqual(c.listed("done", "--state", "done", "--until", moment), {"evening"})
        c.shell("fila queue create copy && fila task list ttl --json --payload | fila task import --queue copy")
        self.assertEqual(hours_from_now(c.task("morning", "copy")["expire_time"]), 1)
        [cause] = c.json("dlq", "causes", "dead")
        c.add("later", "dead")
        c.update("nack", c.lease("dead"), reject=True)
        c.fila("dlq", "redrive", "dead", "--cause", cause["id"])
        self.assertEqual(c.listed("dead", "--state", "dead"), {"later"})
        c.fila("task", "run", "--queue", "q", "morning")
        self.assertEqual(hours_from_now(c.lease("q")["enqueue_time"]), 0)
        c.call("scopes/app:revoke", {"keys": ["k"]})
        checked = c.call("queues/q/tasks:checkRevoked", {"scope": "app", "tasks": [{"task_id": "morning", "key": "k"}]})
        self.assertEqual(hours_from_now(checked["revoke_times"]["morning"]), 0)

        c.shell("fila cluster snapshot backup")
        restored = self.enterContext(ClocksCluster(0, ids=(1,), flags=("--restore", c.folder / "backup")))
        restored.wait_ready()
        self.assertEqual(self.dates(restored), self.dates(c))
        restored.await_lag(0)

    def test_a_catch_up_does_what_it_says_and_keeps_dates_and_leases(self) -> None:
        c = self.sleep_for_a_night()
        dates = self.dates(c)
        c.add("running", "work", time_limit="7200s")
        running = c.lease("work")
        self.assertEqual(hours_from_now(running["lease_deadline"]), 1)
        self.assertIn("fila cluster catch-up", c.fila("status"))
        effects = {effect.pop("queue"): {what: int(count) for what, count in effect.items() if int(count)}
                   for effect in c.json("cluster", "catch-up", "--dry-run")[0]["queues"]}
        self.assertEqual(effects, {"q": {"due": 2, "due_early": 1}, "ttl": {"expired": 2, "expired_early": 1},
                                   "dead": {"dead_dropped": 2}, "done": {"history_dropped": 2, "ids_forgotten": 2}})
        refused = c.run("cluster", "catch-up")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("tasks whose ttl ends: 2 (1 too early", refused.stdout)
        self.assertRaisesRegex(Refused, "CLOCK_STEP_TOO_LARGE", c.call, "cluster:catchUpClock", {"max_step": "60s"})
        self.assertEqual(c.listed("q", "--state", "ready"), set())

        for command in commands("docs/operate/recovery.md", "Cluster time is behind"):
            c.shell(command)
        for crash in False, True:
            if crash:
                c.crash_and_start()
            self.assertIn("nothing to do", c.fila("cluster", "catch-up", "--force"))
            c.await_lag(0)
            self.assertEqual(self.dates(c), dates)
            self.assertEqual(hours_from_now(c.update("extend", running, lease_duration="3600s")["lease_deadline"]), 1)
        self.assertNotIn("cluster time", c.fila("status"))
        self.assertEqual(c.listed("q", "--state", "ready", "--older-than", "1h"), {"evening"})
        young = c.call("queues/q/tasks?filter.max_age=3600s")["tasks"]
        self.assertEqual([listed["task"]["task_id"] for listed in young], ["morning"])
        self.assertEqual(c.listed("ttl", "--state", "dead"), {"evening", "morning"})
        self.assertEqual(c.listed("dead") | c.listed("done", "--state", "done"), set())
        c.add("noon")
        self.assertEqual(hours_from_now(c.task("noon")["enqueue_time"]), 0)
        c.fila("cluster", "verify")

    def test_a_terminal_is_asked(self) -> None:
        c = self.sleep_for_a_night(ids=(1,))
        keyboard, terminal = os.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        for answer, state in (b"\n", "TASK_STATE_DELAYED"), (b"y\n", "TASK_STATE_READY"):
            os.write(keyboard, answer)
            subprocess.run([PROGRAMS / "fila", "cluster", "catch-up"], stdin=terminal, stdout=terminal, stderr=terminal,
                           env=c.environment, timeout=60, check=False)
            self.assertEqual(c.task("evening")["state"], state)

    def test_a_leader_with_a_wrong_clock_is_outvoted(self) -> None:
        c = self.enterContext(ClocksCluster(0))
        wait_until("node 3 leads", lambda: c.leader() == 3)

        def is_due_as_asked() -> bool:
            c.add(name := str(time.monotonic_ns()), node=3, deliver_at=in_hours(20))
            task = c.task(name, node=3)
            self.assertEqual(hours_from_now(task["enqueue_time"]), 0)
            return hours_from_now(task["due_time"]) == 20

        for wrong in NIGHT, -NIGHT:
            c.set_clocks(wrong, 3)
            wait_until("node 3 goes by the others' clocks", is_due_as_asked)
            self.assertIn("agrees", c.fila("cluster", "catch-up", "--force"))
        c.stop(1)
        self.assertRaisesRegex(Refused, "CLOCKS_DISAGREE", c.call, "cluster:catchUpClock", {})
        self.assertNotIn("clocks_moved", "".join(map(c.log, c.ids)))

    def test_deliver_at_is_right_just_after_all_clocks_step(self) -> None:
        c = self.enterContext(ClocksCluster(0))
        for night in 1, 2, 3:
            c.set_clocks(night * NIGHT)
            names, until = [], time.monotonic() + 0.6  # each node looks at its clock three times
            while time.monotonic() < until:
                names.append(f"{night}-{len(names)}")
                c.add(names[-1], node=len(names) % 3 + 1, deliver_at=in_hours(14 * night + 1))
            c.await_lag(14 * night)
            self.assertEqual({hours_from_now(c.task(name)["due_time"]) for name in names}, {14 * night + 1})

    def test_a_delivery_keeps_its_enqueue_time_and_can_be_revoked(self) -> None:
        c = self.enterContext(ClocksCluster(NIGHT, ids=(1,)))
        c.add("t")
        first = c.lease("q")
        c.update("nack", first, delay="0.001s")
        c.set_clocks(0)
        c.await_lag(-14)
        self.assertEqual(c.lease("q")["enqueue_time"], first["enqueue_time"])
        c.call("scopes/app:revoke", {"keys": ["k"]})
        checked = c.call("queues/q/tasks:checkRevoked", {"scope": "app", "tasks": [{"task_id": "t", "key": "k"}]})
        self.assertEqual(hours_from_now(checked["revoke_times"]["t"]), hours_from_now(first["enqueue_time"]))

    def test_the_preview_warns_of_deliver_at_and_open_sets(self) -> None:
        c = self.sleep_for_a_night(ids=(1,))
        c.fila("set", "open", "s", "zip", "--queue", "z", "--abandon-after", "1h")
        preview = c.fila("cluster", "catch-up", "--dry-run")
        self.assertIn("before its deliver_at", preview)
        self.assertIn("abandoned or forgotten: 1 (an open set loses its follow-up", preview)

    def test_clocks_that_were_ahead_are_set_back(self) -> None:
        c = self.enterContext(ClocksCluster(NIGHT, ids=(1,)))
        c.add("before", delay="3600s")
        c.set_clocks(0)
        c.await_lag(-14)
        c.add("after", deliver_at=in_hours(1))
        c.crash_and_start()
        self.assertIn("ahead", c.fila("status"))
        self.assertIn("never goes back", c.fila("cluster", "catch-up", "--force"))
        for task in c.task("before"), c.task("after"):
            self.assertEqual([hours_from_now(task[field]) for field in ("enqueue_time", "due_time")], [0, 1])


if __name__ == "__main__":
    main(jobs=3)

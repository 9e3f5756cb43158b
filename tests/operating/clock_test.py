#!/usr/bin/python3
"""Real nodes whose wall clocks were wrong once: delays, ttls, leases and ages keep their length."""

import json
import sys
import time
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PROGRAMS, main, wait_until
from harness.cluster import Cluster
from harness.manual import commands

HOUR = 3600
SLACK_SECONDS = 3
TASKS = {"delayed": "TASK_STATE_DELAYED", "ttl": "TASK_STATE_READY", "leased": "TASK_STATE_LEASED"}


class ShiftedCluster(Cluster):
    """Its nodes read from a file how far their wall clocks are off."""

    def __init__(self, seconds, **settings):
        super().__init__(**settings)
        self.shift_file = self.folder / "shift"
        self.set_clocks(seconds)
        library = PROGRAMS / "libshifted_clock.so"
        assert library.exists(), f"{library} is missing: build the target shifted_clock"
        self.node_environment = {"LD_PRELOAD": str(library), "CLOCK_SHIFT_FILE": str(self.shift_file)}

    def set_clocks(self, seconds):
        written = self.shift_file.with_suffix(".new")
        written.write_text(str(seconds))
        written.replace(self.shift_file)

    def start_all(self):
        super().start_all().wait_ready()
        return self

    def stop_all(self):
        for node in self.ids:
            self.stop(node)

    def task(self, queue):
        return json.loads(self.fila("task", "get", "--json", "--queue", queue, "it"))["task"]


class WrongClock(unittest.TestCase):
    def start_with_tasks(self, seconds):
        """Each task has something that ends in an hour."""
        cluster = self.enterContext(ShiftedCluster(seconds))
        self.before_enqueue = time.monotonic()
        cluster.shell("fila enqueue --queue delayed --task-id it --delay 1h x && "
                      "fila enqueue --queue ttl --task-id it --ttl 1h x && "
                      "fila enqueue --queue leased --task-id it x && fila work --queue leased --no-ack --lease 1h")
        self.after_enqueue = time.monotonic()
        return cluster

    def check_tasks(self, cluster, skipped=0):
        """`skipped`: seconds that have only passed for the cluster or, if negative, that it may have missed."""
        cluster.fila("enqueue", "--queue", "other", "an entry handles what is due")
        for queue, state in TASKS.items():
            least = time.monotonic() - self.after_enqueue + skipped - SLACK_SECONDS
            task = cluster.task(queue)
            most = time.monotonic() - self.before_enqueue + max(skipped, 0) + SLACK_SECONDS
            age = float(task["age"].removesuffix("s"))
            self.assertEqual(task["state"], state)
            self.assertTrue(least <= age <= most, f"{queue}: {age} s old, not {least:.1f} to {most:.1f}")

    def check_tasks_end(self, cluster):
        ended = {"delayed": "TASK_STATE_READY", "ttl": "TASK_STATE_DEAD", "leased": "TASK_STATE_READY"}
        wait_until("all three have ended", lambda: {queue: cluster.task(queue)["state"] for queue in TASKS} == ended)

    def test_clocks_are_corrected_as_the_manual_says_and_then_all_nodes_crash(self):
        cluster = self.start_with_tasks(-3 * HOUR)
        cluster.set_clocks(0)
        status = commands("docs/operate/recovery.md", "A clock was wrong")[-1]

        def offsets():
            members = json.loads(cluster.shell(f"{status} --json").splitlines()[0])["members"]
            return [round(float(member.get("clock_offset", "0s").removesuffix("s")) / 60) for member in members]

        wait_until("all nodes have the same offset", lambda: offsets() == [-180] * 3)
        self.check_tasks(cluster)
        for node in cluster.ids:
            cluster.kill(node)
        cluster.start_all()
        self.check_tasks(cluster)

    def test_time_follows_the_wall_clock_while_all_nodes_are_stopped_but_never_back(self):
        cluster = self.start_with_tasks(3 * HOUR)
        stopped_at = time.monotonic()
        cluster.stop_all()
        cluster.set_clocks(0)
        cluster.start_all()
        missed = time.monotonic() - stopped_at
        self.check_tasks(cluster, -missed)
        cluster.stop_all()
        cluster.set_clocks(HOUR + int(missed) + SLACK_SECONDS)
        cluster.start_all()
        self.check_tasks_end(cluster)

    def test_a_backup_brings_its_time_along(self):
        for wrong, source in ((-3 * HOUR, ""), (3 * HOUR, "--data-dir 3")):
            with self.subTest(wrong=wrong):
                old = self.start_with_tasks(wrong)
                old.set_clocks(0)
                if source:
                    old.stop_all()
                old.shell(f"fila cluster snapshot {source} backup")
                flags = ("--restore", f"{old.folder}/backup")
                new = self.enterContext(ShiftedCluster(HOUR // 2, ids=(1,), flags=flags))
                self.check_tasks(new, HOUR // 2)
                new.stop_all()
                new.set_clocks(HOUR)
                new.start_all()
                self.check_tasks_end(new)


if __name__ == "__main__":
    main(jobs=3)

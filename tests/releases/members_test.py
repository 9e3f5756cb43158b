#!/usr/bin/python3
"""Adds and removes nodes during and after an upgrade from 0.2.0. Builds that release first."""

import functools
import shutil
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILAD, PATIENCE_SECONDS, TOP, Skipped, main, wait_until
from harness.cluster import Cluster, Refused

RELEASE = "0.2.0"
BUILD_RELEASE = TOP / "tests/releases/build-release.sh"


@functools.cache
def old_filad() -> str:
    if subprocess.run([BUILD_RELEASE, "--check", RELEASE], capture_output=True, check=False).returncode:
        raise Skipped("the releases are not in this git history")
    return subprocess.check_output([BUILD_RELEASE, RELEASE], text=True).strip() + "/filad"


class Mixed(Cluster):
    def start_old(self, node: int, peers: tuple[int, ...] = (1, 2, 3)) -> None:
        self._command[0] = old_filad()
        self.start(node, peers=peers)
        self._command[0] = FILAD

    def upgrade(self, node: int) -> None:
        self.stop(node)
        self.start(node)
        self.wait_ready(1, 2, 3)

    def lead(self, node: int) -> None:
        self.call("cluster:transfer", {"node_id": node}, repeat=(400, 503))


class MembersFrom0_2(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = cluster = Mixed()
        self.addCleanup(cluster.close)
        for node in cluster.ids:
            cluster.start_old(node)
        cluster.wait_ready()
        cluster.fila("enqueue", "--queue", "mail", "--task-id", "old", "x")

    def assert_intact(self) -> None:
        self.cluster.fila("cluster", "verify")
        self.assertEqual(self.cluster.task_ids("mail"), {"old"})

    def assert_release_refuses(self, *nodes: int) -> None:
        for node in nodes:
            self.cluster.kill(node)
        for node in nodes:
            self.cluster.start_old(node, (1, 2, 3) if node <= 3 else self.cluster.ids)
            self.assertEqual(self.cluster.processes[node].wait(PATIENCE_SECONDS), 2)
            self.assertIn("metadata has format 3", self.cluster.log(node))
            self.cluster.start(node)

    def test_lists_can_grow_early_but_changes_wait_for_the_last_node(self) -> None:
        cluster = self.cluster
        cluster.set_ids(1, 2, 3, 4, 5)
        for node in 1, 2:
            cluster.upgrade(node)
            cluster.start(node + 3)
            for leader in 3, 1:
                cluster.lead(leader)
                for verb, subject in ("addMember", 4), ("removeMember", 2), ("removeMember", 3):
                    with self.assertRaisesRegex(Refused, "UPGRADE_NEEDED"):
                        cluster.call(f"cluster:{verb}", {"node_id": subject}, node=1, repeat=(503,))
        cluster.stop(2)
        cluster.start_old(2)  # the way back is still open
        cluster.wait_ready(2)
        cluster.upgrade(2)
        cluster.upgrade(3)
        cluster.fila("cluster", "add-member", "4", "5")
        cluster.wait_ready()
        self.assert_intact()
        self.assert_release_refuses(*cluster.ids)
        cluster.wait_ready()
        self.assert_intact()

    def test_either_version_admits_a_new_disk_of_either_version(self) -> None:
        cluster = self.cluster
        cluster.upgrade(1)
        for leader, start in (3, cluster.start), (1, cluster.start_old), (3, cluster.start_old), (1, cluster.start):
            cluster.lead(leader)
            cluster.kill(2)
            shutil.rmtree(cluster.folder / "2")
            start(2)
            wait_until("node 2 follows", lambda: cluster.view(2)["leader_id"])
            cluster.fila("cluster", "replace-member", "--node", "2")
            cluster.wait_ready()
            cluster.kill(leader)  # so the new disk must vote
            cluster.fila("enqueue", "--queue", "other", "x")
            (cluster.start if leader == 1 else cluster.start_old)(leader)
            cluster.wait_ready()
            self.assert_intact()
        for node in 1, 2:  # a replaced disk does not close the way back
            cluster.stop(node)
            cluster.start_old(node)
            cluster.wait_ready()
        self.assert_intact()

    def test_a_dead_old_node_is_removed_and_stays_out(self) -> None:
        cluster = self.cluster
        cluster.upgrade(1)
        cluster.upgrade(2)
        cluster.kill(3)
        wait_until("node 3 is missed", lambda: not any(cluster.view(n)["members"][2]["reachable"] for n in (1, 2)))
        cluster.fila("cluster", "remove-member", "3")
        self.assert_release_refuses(2)
        cluster.wait_ready(1, 2)
        cluster.start_old(3)
        wait_until("node 3 is refused", lambda: "configured with members 1,2," in cluster.log(3))
        cluster.kill(3)
        cluster.start(3)
        cluster.fila("cluster", "add-member", "3")
        cluster.wait_ready()
        self.assert_intact()
        cluster.kill(3)
        shutil.rmtree(cluster.folder / "3")
        cluster.start_old(3)  # its list equals the voters again
        for node in 1, 2:  # only one of them has restarted since the first change
            wait_until("node 3 is refused", lambda: "needs version 0.3.0: upgrade node 3" in cluster.log(node))


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Disks disagree: they have run elsewhere, or come from snapshots. The operator does what `fila status` says."""

import sys

sys.path.append(f"{sys.path[0]}/..")

from adviser import Operator
from harness import main, wait_until
from harness.cluster import Cluster, Refused
from harness.manual import commands
from mistakes_test import ALL, Mistakes, add, lose, start_alone, wait_for_status


def wait_for_sides(cluster, *wanted):
    """Each is (nodes, state, tasks)."""
    def sides():
        return tuple((side["nodes"], side["state"], side.get("tasks")) for side in cluster.status()["sides"])
    wait_until(f"the sides are {wanted}", lambda: sides() == wanted)


def stop_all(cluster):
    cluster.fila("cluster", "verify")
    for node in ALL:
        cluster.stop(node)


class TwoHistories(Mistakes):
    def copied(self):
        cluster = self.three()
        stop_all(cluster)
        cluster.shell("for node in 1 2 3; do cp -a --sparse=always $node image$node; done")
        cluster.start_all().wait_ready()
        return cluster

    def assert_keeps(self, cluster, node, tasks, saved):
        operator = Operator(cluster, keep=node)
        done = operator.heal()
        self.assertEqual(cluster.task_ids("default"), tasks, done)
        with Cluster((1,), ("--restore", operator.saved[0])) as spare:
            spare.wait_ready()
            cluster.shell(f"fila --server {spare.servers} task list --json --payload | fila task import")
        self.assertEqual(cluster.task_ids("default"), tasks | saved)

    def test_a_disk_from_staging_is_set_aside_even_if_all_nodes_start_together(self):
        cluster, staging = self.copied(), Cluster()
        self.addCleanup(staging.close)
        cluster.shell(f"for node in 1 2 3; do mv image$node {staging.folder}/$node; done")
        for task in "abc":
            add(staging.start_all(), task)
            stop_all(staging)
        add(cluster, "production")
        stop_all(cluster)
        cluster.shell(f"rm -r 3 && mv {staging.folder}/3 3")
        cluster.start_all()
        wait_for_sides(cluster, ([1, 2], "serves", 2), ([3], "set aside", 4))
        self.assertTrue(all("last_write_time" in side for side in cluster.status()["sides"]))
        self.assertIn("different histories", cluster.run("cluster", "snapshot", "--local", "/dev/null").stderr)
        self.assertIn("more than one history", cluster.run("cluster", "recover").stderr)
        with self.assertRaisesRegex(Refused, "CANNOT_RECOVER"):
            cluster.call("cluster:replace", {"node_id": 3, "recover": True}, node=3)
        self.assert_keeps(cluster, 1, {"kept", "production"}, saved=set("abc"))

    def test_an_idle_cluster_sets_aside_a_disk_that_ran_in_a_smaller_staging(self):
        cluster, staging = self.three(), Cluster()
        self.addCleanup(staging.close)
        wait_until("node 3 leads", lambda: cluster.view(3)["leader_id"] == 3)
        cluster.fila("cluster", "verify")
        cluster.shell(f"cp -a --sparse=always 2 3 {staging.folder}")
        for node in 2, 3:
            staging.start(node)
        add(staging, "staged", node=2)
        for node in 2, 3:
            staging.stop(node)
        cluster.stop(2)
        cluster.shell(f"rm -r 2 && mv {staging.folder}/2 2")
        cluster.start(2)
        wait_for_sides(cluster, ([1, 3], "serves", 1), ([2], "set aside", 2))
        for node in ALL:
            cluster.kill(node)
        cluster.start_all()
        wait_for_sides(cluster, ([1, 3], "serves", 1), ([2], "set aside", 2))
        self.assert_keeps(cluster, 1, {"kept"}, saved={"staged"})

    def test_the_operator_can_choose_the_node_that_two_rolled_back_ones_have_set_aside(self):
        cluster = self.copied()
        add(cluster, "newer", "newest")
        stop_all(cluster)
        cluster.shell("rm -r 1 2 && mv image1 1 && mv image2 2")
        cluster.start(1)
        cluster.start(2)
        add(cluster, "meanwhile")
        cluster.start(3)
        wait_for_sides(cluster, ([1, 2], "serves", 2), ([3], "set aside", 3))
        self.assert_keeps(cluster, 3, {"kept", "newer", "newest"}, saved={"meanwhile"})

    def test_volumes_that_were_not_mounted_come_back_one_by_one(self):
        cluster = self.copied()
        lose(cluster, *ALL)
        cluster.start_all().wait_ready()
        for node in ALL:
            cluster.stop(node)
            cluster.shell(f"rm -r {node} && mv image{node} {node}")
            cluster.start(node)
            if node == 1:
                cluster.wait_ready(2, 3)
                wait_for_sides(cluster, ([1], "set aside", 1), ([2, 3], "serves", 0))
        cluster.wait_ready()
        self.assertEqual(self.assert_heals(cluster, {"kept"}), [])

    def test_a_voter_that_restores_alone_takes_no_clients_and_is_set_aside(self):
        cluster = self.three()
        cluster.shell("fila cluster snapshot backup")
        lose(cluster, 1)
        restore = ("--restore", cluster.folder / "backup")
        cluster.start(1, *restore, peers=())
        cluster.wait_ready()
        add(cluster, "stray", node=1)
        add(cluster, *"abc")
        wait_for_sides(cluster, ([1], "serves", 2), ([2, 3], "serves", 4))
        self.assertEqual(cluster.view(2)["members"][0]["data_verdict"], "DATA_VERDICT_MAY_LEAD_ALONE")
        for words in ("snapshot /dev/null", "verify", "can-stop --node 2", "add-member 4", "remove-member 1",
                      "replace-member --node 1"):
            done = cluster.run("cluster", *words.split())
            self.assertEqual((done.returncode, "both serve" in done.stderr), (1, True), (words, done.stderr))
        real = f"{cluster.address(2)},{cluster.address(3)}"
        self.assertIn("saved 4 tasks", cluster.fila("--server", real, "cluster", "snapshot", "/dev/null"))
        cluster.stop(1)
        cluster.start(1, *restore)
        wait_for_sides(cluster, ([1], "set aside", 2), ([2, 3], "serves", 4))
        self.assertEqual(cluster.view(1)["members"][0]["data_verdict"], "DATA_VERDICT_SET_ASIDE")
        self.assert_keeps(cluster, 2, {"kept", *"abc"}, saved={"stray"})

    def test_no_recovery_drops_what_was_confirmed_just_before_a_power_failure(self):
        cluster, staging = self.three(), Cluster()
        self.addCleanup(staging.close)
        cluster.shell(f"cp -a --sparse=always 1 2 3 {staging.folder}")
        for task in "abc":
            add(staging.start_all(), task)
            stop_all(staging)
        add(cluster, "production")
        for node in ALL:
            cluster.kill(node)
        cluster.shell(f"rm -r 1 && mv {staging.folder}/1 1")
        for node in ALL:
            cluster.start(node)  # they may or may not find a leader
        wait_for_status(cluster, "sides, and each may have tasks")
        self.assertEqual(cluster.run("cluster", "recover").returncode, 1)
        with self.assertRaisesRegex(Refused, "CANNOT_RECOVER"):
            cluster.call("cluster:replace", {"node_id": 1, "recover": True}, node=1)
        self.assert_keeps(cluster, cluster.status()["sides"][1]["nodes"][0], {"kept", "production"}, saved=set("abc"))


class OneHistory(Mistakes):
    def test_the_manual_brings_snapshots_of_all_machines_back(self):
        cluster = self.three()
        for node in 3, 2, 1:
            add(cluster, f"before-{node}")
            cluster.fila("cluster", "verify")
            cluster.stop(node)
            cluster.shell(f"cp -a --sparse=always {node} image{node}")
            cluster.start_all().wait_ready()
        lose(cluster, *ALL)
        cluster.shell("for node in 1 2 3; do mv image$node $node; done")
        cluster.start(1)
        cluster.start(2)
        wait_until("node 2 is an older copy", lambda: "older copy" in str(cluster.view(2)))
        self.assertIn("needs all voters", cluster.run("cluster", "recover").stderr)
        cluster.start(3)
        wait_for_status(cluster, "node 1 has all that the others have")
        cluster.shell(" && ".join(commands("docs/operate/backups.md", "Snapshots of machines")))
        self.assertIn("needs no recovery", cluster.fila("cluster", "recover"))
        cluster.kill(1)
        self.assertEqual(cluster.task_ids("default"), {"kept", "before-1", "before-2", "before-3"})

    def test_a_cluster_grows_again_from_old_images(self):
        cluster = self.three()
        for node in 2, 3:
            add(cluster, f"before-{node}")
            cluster.stop(node)
            cluster.shell(f"cp -a --sparse=always {node} image{node}")
            cluster.start_all().wait_ready()
        cluster.fila("cluster", "remove-member", "2", "3")
        lose(cluster, 2, 3)
        cluster.stop(1)
        start_alone(cluster, 1)
        for node in 2, 3:
            cluster.shell(f"mv image{node} {node}")
            cluster.start(node)
            cluster.fila("--server", cluster.address(1), "cluster", "add-member", f"{cluster.address(node)}:{node}")
        cluster.wait_ready()
        self.assertEqual(self.assert_heals(cluster, {"kept", "before-2", "before-3"}), [])

    def test_a_node_moves_away_and_back(self):
        cluster = self.three()
        cluster.stop(3)
        cluster.set_ids(*ALL, 4)
        cluster.set_ids(*ALL)
        cluster.shell("mv 3 4")
        cluster.start(4, "--id", 3, peers=(1, 2))
        cluster.fila("cluster", "replace-member", "--node", "3", "--address", cluster.address(4))
        cluster.wait_ready(4)
        cluster.stop(4)
        cluster.shell("mv 4 3")
        cluster.start(3)
        wait_for_status(cluster, f"does not answer at {cluster.address(4)}")
        self.assertEqual(len(self.assert_heals(cluster, {"kept"})), 1)


if __name__ == "__main__":
    main(jobs=4)

"""The data of a cluster whose members have changed: how a release makes it, and what this build must find in it.

Nodes 1, 2 and 3 founded the cluster. Then 4 took the place of 1, which is in the stores, and 5 that of 2, which is
only in the journals. So a build that forgets either change counts the wrong votes.

Node 5 joins by its address, which the nodes store (but not in the data of 0.3.0).
The tests' `peers` must override that address.
"""

import signal

import releases
from harness import wait_until
from harness.cluster import Cluster

IDS = (1, 2, 3, 4, 5)
VOTERS = [3, 4, 5]
QUEUE = "mail"
TASKS = {"founded", "added-4", "removed-1", "added-5", "removed-2"}


def enqueue(cluster, task_id):
    cluster.fila("enqueue", "--queue", QUEUE, "--task-id", task_id, "x")


def exchange(cluster, old, new, address=None):
    cluster.fila("cluster", "add-member", f"{address}:{new}" if address else str(new))
    enqueue(cluster, f"added-{new}")
    cluster.fila("cluster", "remove-member", str(old))
    enqueue(cluster, f"removed-{old}")


def fill(programs, folder):
    """Leaves the data directories of all five nodes, which were killed, and the file `backup`."""
    with Cluster(programs=programs, folder=folder) as cluster:
        enqueue(cluster, "founded")
        cluster.join(4)
        exchange(cluster, old=1, new=4)
        cluster.relist(*cluster.ids)  # a node that stops flushes its store
        (folder / "restarted").touch()
        cluster.set_ids(*IDS)
        cluster.start(5)
        exchange(cluster, old=2, new=5, address=cluster.address(5))
        cluster.fila("cluster", "transfer", "--to", "5")
        cluster.fila("--server", cluster.address(5), "cluster", "snapshot", folder / "backup")  # flushes its store
        for node in IDS:  # so that none sees the others die
            cluster.kill(node, signal.SIGSTOP)


class ResizedChecks:
    """More tests for StoredData in releases_test.py."""

    def resized_cluster(self, ids, folder, flags=()):
        self.unpack(releases.RESIZED)
        cluster = Cluster(ids, flags, folder=folder)
        cluster.node_environment = self.clock(seconds_later=3600)
        self.addCleanup(cluster.close)
        return cluster

    def test_its_changed_members_stay_and_can_change_again(self):
        cluster = self.resized_cluster(IDS, self.folder)
        for node in 4, 5:  # a majority without any founder
            cluster.start(node)
        cluster.wait_ready(4, 5)
        enqueue(cluster, "upgraded")
        cluster.start_all().wait_ready(*VOTERS)
        self.assertEqual([cluster.voters(node) for node in VOTERS], [VOTERS] * 3)
        wait_until("nodes 1 and 2 are shown as removed",
                   lambda: [one["membership"] for one in cluster.view(5)["non_voters"]] == ["MEMBERSHIP_REMOVED"] * 2)
        exchange(cluster, old=3, new=1)
        wait_until("node 1 knows the new voters", lambda: cluster.voters(1) == [1, 4, 5])
        self.assertEqual(cluster.task_ids(QUEUE), TASKS | {"upgraded", "added-1", "removed-3"})
        cluster.fila("cluster", "verify")

    def test_its_backup_after_changed_members_restores_on_other_nodes(self):
        cluster = self.resized_cluster((1, 2, 3), None, ("--restore", self.folder / "backup"))
        cluster.start_all().wait_ready()
        self.assertEqual(cluster.voters(1), [1, 2, 3])
        self.assertEqual(cluster.task_ids(QUEUE), TASKS)
        cluster.fila("cluster", "verify")

#!/usr/bin/python3
"""A real node returns: far behind, with an older copy of its data, or with a torn journal."""

import shutil
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.cluster import Cluster
from harness.manual import commands

CONDITION = "wiped: came back with an older copy of its data"


def conditions(cluster):
    return [member.get("condition", "")[:len(CONDITION)] for member in cluster.status()["members"]]


class Return(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster())
        self.cluster.wait_ready()
        self.data, self.copy = self.cluster.folder / "2", self.cluster.folder / "copy"

    def copy_and_confirm_more(self):
        """Node 1 is down, so that node 2 must confirm the task."""
        self.cluster.stop(2)
        shutil.copytree(self.data, self.copy)
        self.cluster.start(2)
        self.cluster.wait_ready(2)
        self.cluster.stop(1)
        self.cluster.fila("enqueue", "--queue", "mail", "--task-id", "newer", "the last record")

    def put_copy_back(self):
        shutil.rmtree(self.data)
        shutil.copytree(self.copy, self.data)

    def test_an_older_copy_votes_again_only_after_the_steps_of_the_manual(self):
        cluster = self.cluster
        self.copy_and_confirm_more()
        cluster.kill(2)
        self.put_copy_back()
        cluster.start(2)
        wait_until("its log says why", lambda: "old_copy_wiped" in cluster.log(2))
        wait_until("so does the leader's", lambda: "peer_has_old_copy node=2" in cluster.log(3))
        wait_until("two nodes are no majority", lambda: "knows no leader" in cluster.get(3, "/readyz"))
        cluster.stop(2)
        cluster.start(2)
        cluster.start(1)
        wait_until("it only lacks its vote", lambda: "can't vote" in cluster.get(2, "/readyz"))
        status, replace, verify = commands("docs/operate/recovery.md", "A node came back with old data")
        wait_until("the status says why", lambda: CONDITION in cluster.shell(status))
        cluster.shell(replace.replace("ID", "2"))
        cluster.wait_ready()
        cluster.shell(verify)
        self.assertEqual(conditions(cluster), [""] * 3)
        cluster.kill(3)
        self.assertEqual(cluster.task_ids("mail"), {"newer"})

    def test_an_older_copy_is_noticed_after_all_nodes_were_stopped(self):
        cluster = self.cluster
        self.copy_and_confirm_more()
        cluster.stop(3)
        cluster.stop(2)
        self.put_copy_back()
        for node in (3, 2):
            cluster.start(node)
        wait_until("node 2 notices", lambda: "old_copy witness=3" in cluster.log(2))
        cluster.start(1)
        cluster.wait_ready(1, 3)
        wait_until("the status says why", lambda: conditions(cluster) == ["", CONDITION, ""])
        self.assertEqual(cluster.task_ids("mail"), {"newer"})

    def test_a_confirmed_record_that_is_torn_is_no_older_copy(self):
        cluster = self.cluster
        self.copy_and_confirm_more()
        cluster.kill(2)
        segment = self.data / "journal/0000000001.seg"
        written = segment.read_bytes()
        segment.write_bytes(written[:written.index(b"the last record")].ljust(len(written), b"\0"))
        cluster.start(2)
        cluster.wait_ready(2, 3)
        self.assertNotIn("old_copy", cluster.log(2))
        self.assertEqual(cluster.task_ids("mail"), {"newer"})

    def test_a_node_is_ready_only_when_it_has_caught_up(self):
        cluster = self.cluster
        cluster.stop(1)
        cluster.fila("bench", "--queue", "many", "--messages", "3000", "--concurrency", "8", "--payload-bytes", "8192")
        committed = int(cluster.status()["commit_index"])
        cluster.start(1)

        def is_ready():
            health = cluster.fila("--server", cluster.address(1), "health", "--ready", check=False)
            return health.split()[1:] == ["ready"] or cluster.get(1, "/readyz") == "ok\n"

        wait_until("node 1 is ready", is_ready)
        self.assertGreaterEqual(cluster.metric(1, "fila_applied_index"), committed)


if __name__ == "__main__":
    main(jobs=3)

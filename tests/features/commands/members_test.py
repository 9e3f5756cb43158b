#!/usr/bin/python3
"""`fila cluster add-member` and `remove-member`, and how other commands and run-local.sh treat nodes without a vote."""

import signal
import subprocess
import sys
import tempfile
import unittest

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, PATIENCE_SECONDS, TOP, free_address, free_ports, main, output_of, wait_until
from harness.cluster import Cluster, own_environment


def roles(cluster, node=1):
    """By id, as `fila status` prints them."""
    rows = map(str.split, cluster.fila("--server", cluster.address(node), "status").splitlines())
    return {int(row[0]): row[2] for row in rows if row and row[0].isdigit()}


class Members(unittest.TestCase):
    def check(self, cluster, words, code=0, says=""):
        ran = cluster.run("cluster", *words.split())
        self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
        self.assertIn(says, ran.stderr if code else ran.stdout)
        return ran

    def begin(self, cluster, words):
        """Returns the running command, and a function that waits for a text in its output."""
        path = cluster.folder / f"{words}.txt"
        with path.open("w") as output:
            process = self.enterContext(subprocess.Popen([FILA, "cluster", *words.split()], env=cluster.environment,
                                                         stdout=output, stderr=output))
        self.addCleanup(process.kill)
        return process, lambda text: wait_until(f"{words} says {text!r}", lambda: text in path.read_text())

    def one_that_lists_three(self):
        cluster = self.enterContext(Cluster((1,)))
        cluster.relist(1, 2, 3)
        return cluster

    def test_a_mistyped_address_adds_nobody(self):
        cluster = self.one_that_lists_three()
        cluster.stop(1)
        for node in (1, 2):
            cluster.start(node, peers={1: cluster.address(1), 2: cluster.address(2), 3: free_address()})
        cluster.start(3)
        cluster.wait_ready(1)
        ran = self.check(cluster, "add-member 2 3", 1, "can't reach node 3")
        self.assertIn("nothing was changed", ran.stderr)
        self.check(cluster, "add-member 2 33", 3, "Node 33 is not in the leader's `peers`")
        self.assertEqual(cluster.voters(1), [1])

    def test_commands_name_an_outdated_list_as_the_reason_for_no_leader(self):
        cluster = self.enterContext(Cluster((1,)))
        cluster.join(2, 3)
        wait_until("the status advises it", lambda: "`fila cluster add-member 2 3`" in cluster.fila("status"))
        self.check(cluster, "add-member 2 3")
        wait_until("node 1 knows the voters", lambda: cluster.voters(1) == [1, 2, 3])
        cluster.kill(2)
        cluster.stop(1)
        cluster.start(1, peers=(1, 2))
        cluster.view(1)
        for words in "cluster remove-member 3 --wait 0s", "cluster can-stop --node 1 --wait 0s", "enqueue --queue q x":
            ran = cluster.run("--server", cluster.address(1), "--direct", "--timeout", "3s", *words.split())
            self.assertIn("the `peers` of node 1 lack voter 3", ran.stderr, words)

    def test_a_relay_does_not_hide_a_mistyped_address(self):
        cluster = self.one_that_lists_three()
        cluster.stop(1)
        cluster.start(1, peers={2: free_address(), 3: cluster.address(3)})
        cluster.start(2)
        cluster.start(3)
        cluster.wait_ready(1)
        wait_until("node 3 relays", lambda: any(node.get("relay_id") for node in cluster.view(1)["non_voters"]))
        self.check(cluster, "add-member 2 3 --wait 1s", 1, "Node 2 has no direct link to node 1")
        self.assertEqual(cluster.voters(1), [1])

    def test_a_node_that_is_not_ready_gets_more_time_than_an_unreachable_one(self):
        cluster = self.one_that_lists_three()
        cluster.start(2, "--min_free_disk", "1024TiB")
        patient, says = self.begin(cluster, "add-member 2")
        says("waiting: Node 2 is catching up")
        self.check(cluster, "add-member 2 --wait 1s", 1, "Node 2 is catching up")
        self.check(cluster, "add-member 2 3", 1, "can't reach node 3")
        self.assertIsNone(patient.poll())

    def test_newcomers_need_a_direct_link_and_waiting_can_be_interrupted(self):
        cluster = self.one_that_lists_three()
        cluster.start(2, peers={1: cluster.address(1), 3: free_address()})
        cluster.start(3)
        wait_until("node 1 relays", lambda: any(node.get("relay_id") for node in cluster.view(2).get("non_voters", ())))
        first, says = self.begin(cluster, "add-member 2 3 --wait 1h")
        says("Node 2 has no direct link to node 3")
        first.send_signal(signal.SIGINT)
        self.assertEqual(first.wait(PATIENCE_SECONDS), 130)
        says("stopped; nothing was changed")
        self.assertEqual(cluster.voters(1), [1])
        cluster.stop(2)
        second, says = self.begin(cluster, "add-member 2,3 --wait 1h")
        says("can't reach node 2")
        cluster.start(2)
        self.assertEqual(second.wait(PATIENCE_SECONDS), 0)
        says("node 2 is now a voter\nnode 3 is now a voter\nvoters: 1, 2, 3\n")

    def test_a_change_that_ended_halfway_can_be_repeated(self):
        cluster = self.enterContext(Cluster((1,)))
        cluster.join(2, 3)
        self.assertIn("if either of the 2 fails", self.check(cluster, "add-member --node 2").stderr)
        self.assertIn("warning: the number of voters is even", cluster.fila("status"))
        self.check(cluster, "can-stop --node 1 --wait 1h", 1, "Add a third voter")
        steps = cluster.json("cluster", "add-member", "2,", "3", "2")
        self.assertEqual([(step["node_id"], step["already_member"], step["voters"]) for step in steps],
                         [(2, True, [1, 2]), (3, False, [1, 2, 3])])
        self.assertIn("is even", self.check(cluster, "remove-member 3", 0, "addresses, and stop it").stderr)
        ran = self.check(cluster, "remove-member --node 3 --node 2", 0,
                         "node 3 was not a voter; nothing to remove\nnode 2 is no longer a voter\nvoters: 1\n")
        self.assertNotIn("warning", ran.stderr)
        self.assertNotIn("delete", self.check(cluster, "remove-member 9", 0, "node 9 was not a voter").stdout)
        wait_until("both are shown", lambda: roles(cluster) == {1: "leader", 2: "removed", 3: "removed"})
        for wrong in ("", "0", ",", "2,x", "host:50051"):
            self.check(cluster, f"add-member {wrong}", 2)

    def test_a_removal_is_planned_as_a_whole(self):
        cluster = self.enterContext(Cluster((1, 2, 3, 4, 5)))
        cluster.wait_ready()
        cluster.kill(2)
        wait_until("node 5 leads without node 2",
                   lambda: list(roles(cluster, 5).values()) == ["follower", "-", "follower", "follower", "leader"])
        self.check(cluster, "remove-member 1 2 3 4 5 --wait 1h", 1, "no voter would be left")
        self.check(cluster, "remove-member 3 4 5 --wait 0s", 1, "First bring back or remove node 2")
        self.assertEqual(cluster.voters(5), [1, 2, 3, 4, 5])
        steps = cluster.json("cluster", "remove-member", "5", "4", "2")
        self.assertEqual([step["voters"] for step in steps], [[1, 3, 4, 5], [1, 3, 5], [1, 3]])
        cluster.kill(3)
        wait_until("nobody leads", lambda: not any(cluster.view(node).get("leader_id") for node in (1, 4, 5)))
        self.check(cluster, "remove-member 3 --wait 0s", 1, "there is no leader")

    def test_other_commands_know_nodes_without_a_vote(self):
        cluster = self.one_that_lists_three()
        _, says = self.begin(cluster, "events --follow")
        says("election_win")
        cluster.start(2)
        says("node_joining")
        for node in (1, 2):
            wait_until("all are shown", lambda: roles(cluster, node) == {1: "leader", 2: "joining", 3: "absent"})
        self.assertIn("node 2: not voting yet; wait for another node", cluster.fila("status"))
        self.assertEqual(self.check(cluster, "events", 0, "node_joining").stderr, "")
        for node in (2, 3):
            self.check(cluster, f"can-stop --node {node}", 0, "it is not a voter")
        self.check(cluster, "can-stop --node 1", 1, "It is the only voter")
        cluster.fila("--server", cluster.address(2), "bench", "--messages", "5", "--mode", "unary")
        # A joining node can have the last copy, which is better than the empty disk that is named first.
        cluster.fila("--direct", "--server", cluster.address(2), "queue", "list")
        cluster.kill(1)
        cluster.start(3, peers=(1, 3))
        cluster.view(3)
        saved = cluster.json("--server", f"{cluster.address(3)},{cluster.address(2)}", "cluster", "snapshot", "--local",
                             cluster.folder / "saved")
        self.assertEqual(saved[0]["source"], cluster.address(2))

    def test_a_local_cluster_grows_shrinks_and_restarts(self):
        folder, port = self.enterContext(tempfile.TemporaryDirectory()), free_ports(3)

        def local(*words, code=0):
            ran = subprocess.run([TOP / "run-local.sh", "--no-build", f"--base-port={port}", "--data-dir", folder,
                                  *words, "--", "--json_port=0", "--http_port=0"], env=own_environment(),
                                 capture_output=True, text=True, check=False)
            self.assertEqual(ran.returncode, code, ran.stdout + ran.stderr)
            return ran.stdout + ran.stderr

        def fila(*words):
            return output_of(FILA, "--server", f"127.0.0.1:{port}", *words, env=own_environment())

        self.addCleanup(local, "--stop")
        local("--detach", "--nodes=1")
        fila("enqueue", "kept")
        self.assertIn("cluster add-member 2 3", local("--detach", "--nodes=3"))
        fila("cluster", "add-member", "2", "3")
        local("--stop")
        self.assertIn("remove-member 2 3", local("--detach", "--nodes=1", code=2))
        self.assertEqual(local("--detach").count("listens"), 3)
        fila("cluster", "remove-member", "2", "3")
        self.assertRegex(local("--detach", "--nodes=1"), "^stopped 2 nodes\nrestarted node 1 ")
        local("--stop")
        self.assertEqual(local("--detach").count("listens"), 1)
        self.assertIn("kept", fila("work"))


if __name__ == "__main__":
    main(jobs=4)

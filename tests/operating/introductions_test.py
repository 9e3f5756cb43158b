#!/usr/bin/python3
"""Nodes that join at an address that the others' `peers` lack."""

import shutil
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, free_address, main, wait_until
from harness.cluster import Cluster, Refused, caller

OLD = (1, 2, 3)
MOVED, MOVED_AGAIN = 7, 8  # further machines


class Introductions(unittest.TestCase):
    def cluster(self, *ids, flags=()):
        cluster = self.enterContext(Cluster(ids, flags))
        cluster.set_ids(*range(1, 9))  # reserves their ports
        cluster.set_ids(*ids)
        cluster.shell("fila enqueue --task-id kept x && fila cluster verify")
        return cluster

    def introduce(self, cluster, node, address):
        return cluster.call("cluster:introduceNode", {"node_id": node, "address": address})

    def listed(self, cluster, node):
        view = cluster.view(node)
        return [member["node_id"] for member in view["members"] + view["non_voters"]]

    def wait_for_link(self, cluster, node, other):
        def is_direct():
            link = next((member for member in cluster.view(node)["members"] if member["node_id"] == other), {})
            return link.get("reachable") and not link.get("relay_id")
        wait_until(f"node {node} reaches node {other} directly", is_direct)

    def restart(self, cluster, node, **options):
        cluster.stop(node)
        cluster.start(node, **options)

    def test_a_single_node_grows_without_a_restart_and_remembers_the_others(self):
        cluster = self.cluster(1)
        for node in (2, 3):
            cluster.start(node, peers=OLD)
        advice = f"run `fila cluster add-member {cluster.address(2)}:2`"
        wait_until("the newcomer says what it waits for", lambda: advice in str(cluster.view(2)))
        self.assertEqual((cluster.view(2)["cluster_id"], self.listed(cluster, 1)), ("", [1]))
        forwarded = cluster.run("--server", cluster.address(2), "--timeout", "1s", "enqueue", "x")
        self.assertNotEqual(forwarded.returncode, 0)
        cluster.shell(f"fila cluster add-member {cluster.address(2)}:2 {cluster.address(3)}:3 && fila cluster verify")
        cluster.kill(3)
        self.restart(cluster, 1)
        cluster.shell("fila enqueue --task-id new x && fila cluster snapshot backup")
        self.assertEqual((cluster.task_ids("default"), cluster.voters(1)), ({"kept", "new"}, [*OLD]))
        with Cluster((1,), ("--restore", cluster.folder / "backup")) as restored:
            restored.wait_ready()
            self.assertEqual((restored.task_ids("default"), self.listed(restored, 1)), ({"kept", "new"}, [1]))

    def test_a_node_that_was_down_learns_the_address_and_a_removal_forgets_it(self):
        cluster = self.cluster(*OLD)
        cluster.stop(2)
        cluster.start(4, peers=(*OLD, 4))
        cluster.fila("cluster", "add-member", f"{cluster.address(4)}:4")
        cluster.start(2)
        self.wait_for_link(cluster, 2, 4)
        cluster.fila("cluster", "remove-member", "4")
        wait_until("it hears of its removal", lambda: cluster.voters(4) == [*OLD])
        self.restart(cluster, 4, peers=(*OLD, 4))
        self.restart(cluster, 1)
        for node in OLD:
            wait_until("it is forgotten", lambda: self.listed(cluster, node) == [*OLD])
        self.assertEqual(cluster.run("cluster", "add-member", "4").returncode, 3)

    def test_a_later_edit_of_peers_corrects_the_address(self):
        cluster = self.cluster(*OLD)
        cluster.kill(3)
        cluster.start(MOVED, "--id", 3, peers=(1, 2))
        advice = f"fila cluster replace-member --node 3 --address {cluster.address(MOVED)}"
        wait_until("the newcomer says what it waits for", lambda: advice in str(cluster.view(MOVED)))
        self.assertEqual(cluster.view(MOVED)["cluster_id"], "")
        cluster.shell(f"{advice} && fila cluster verify")
        cluster.stop(MOVED)
        shutil.move(cluster.folder / str(MOVED), cluster.folder / str(MOVED_AGAIN))
        cluster.start(MOVED_AGAIN, "--id", 3, peers=(1, 2))
        self.restart(cluster, 1, peers={2: cluster.address(2), 3: cluster.address(MOVED_AGAIN)})
        self.wait_for_link(cluster, 1, 3)

    def test_a_wrong_address_changes_nothing(self):
        cluster = self.cluster(*OLD)
        cluster.start(4, peers=(*OLD, 4))
        cluster.start(5, peers=())
        cluster.start(6, peers=(7,))
        cluster.start(MOVED, "--id", 2, peers=(1, 3))
        cluster.wait_ready(5)
        self.restart(cluster, 5, peers=(*OLD, 5))
        for node in (4, 5, 6, MOVED):
            cluster.view(node)
        for node, address, refusal in ((4, free_address(), "NODE_NOT_REACHABLE"),
                                       (2, free_address(), "NODE_NOT_REACHABLE"),
                                       (4, "nowhere", "ADDRESS_INVALID"),
                                       (4, "a" * 120 + ":1", "ADDRESS_INVALID"),
                                       (8, cluster.address(4), "node 4 answers at its address"),
                                       (5, cluster.address(5), "another cluster. Stop it, save its tasks"),
                                       (6, cluster.address(6), "`peers` lack node 1"),
                                       (2, cluster.address(MOVED), "NODE_ID_IN_USE")):
            with self.subTest(refusal), self.assertRaisesRegex(Refused, refusal):
                self.introduce(cluster, node, address)
        self.assertEqual([self.listed(cluster, node) for node in OLD], [[*OLD]] * 3)
        self.assertNotIn("node_introduced", "".join(map(cluster.log, OLD)))
        cluster.fila("cluster", "verify")

    def test_a_newcomer_needs_a_certificate_of_the_cluster(self):
        cluster, script = Cluster((1,)), TOP / "scripts/make-certificates.sh"
        self.addCleanup(cluster.close)
        cluster.set_ids(1, 2)
        cluster.set_ids(1)
        cluster.shell(f"{script} ca pki && for id in 1 2; do {script} node pki $id 127.0.0.1; done")

        def files(node):
            return ("--peer_tls_ca", cluster.folder / "pki/ca.pem",
                    "--peer_tls_cert", cluster.folder / f"pki/node-{node}.pem",
                    "--peer_tls_key", cluster.folder / f"pki/node-{node}.key")

        cluster.start(1, *files(1))
        cluster.start(2, peers=(1, 2))
        cluster.view(2)
        cluster.wait_ready(1)
        with self.assertRaisesRegex(Refused, "NODE_NOT_REACHABLE"):
            self.introduce(cluster, 2, cluster.address(2))
        cluster.stop(2)
        cluster.start(2, *files(2), peers=(1, 2))
        cluster.fila("cluster", "add-member", f"{cluster.address(2)}:2")
        cluster.stop(1)
        cluster.guard("secret", caller("ops", "secret", admin=["*"])).start(1)
        self.assertEqual(cluster.processes[1].wait(), 2)
        self.assertIn("remembers peers", cluster.log(1))

    def test_a_node_that_checks_its_callers_takes_no_peer_that_it_could_not_check(self):
        cluster = self.enterContext(Cluster((1,)).guard("secret", caller("ops", "secret", admin=["*"])))
        with self.assertRaisesRegex(Refused, "auth_file needs --peer_tls_cert"):
            self.introduce(cluster, 2, free_address())


if __name__ == "__main__":
    main(jobs=3)

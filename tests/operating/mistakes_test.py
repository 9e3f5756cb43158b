#!/usr/bin/python3
"""Makes an operator's mistakes, and then does what `fila status` advises. No confirmed task may be lost."""

import json
import shutil
import signal
import socket
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from adviser import Operator
from harness import TOP, main, wait_until
from harness.cluster import Cluster, Refused, caller
from harness.manual import steps
from servers import Servers

ALL = (1, 2, 3)
TWIN = 9  # a further machine


def add(cluster, *tasks, node=None):
    for task in tasks:
        cluster.fila(*(["--server", cluster.address(node)] if node else []), "enqueue", "--task-id", task, "x")


def lose(cluster, *nodes):
    for node in nodes:
        cluster.kill(node)
    for node in nodes:
        shutil.rmtree(cluster.folder / str(node))


def start_alone(cluster, node):
    cluster.start(node, peers=())
    cluster.wait_ready(node)


def wait_for_status(cluster, text):
    wait_until(f"the status says {text!r}", lambda: text in cluster.run("status").stdout)


class Mistakes(unittest.TestCase):
    def three(self):
        cluster = self.enterContext(Cluster())
        add(cluster, "kept")
        cluster.fila("cluster", "verify")
        return cluster

    def grown(self):
        """`image` is node 1's disk from before the growth."""
        cluster = self.enterContext(Cluster((1,)))
        add(cluster, "single")
        cluster.stop(1)
        cluster.shell("cp -a 1 image")
        cluster.start_all().join(2, 3)
        cluster.shell("fila cluster add-member 2 3 && fila cluster verify")
        lose(cluster, 1)
        cluster.shell("mv image 1")
        add(cluster, "grown")
        return cluster

    def assert_heals(self, cluster, tasks, stray=None, own=None):
        """`stray`: what the wrong node has must be in the file that the operator saves."""
        operator = Operator(cluster, own)
        done = operator.heal()
        self.assertEqual(cluster.task_ids("default"), tasks, done)
        if stray is not None:
            with Cluster((1,), ("--restore", operator.saved[0])) as separate:
                separate.wait_ready()
                self.assertEqual(separate.task_ids("default"), stray)
        return done


class WrongDisk(Mistakes):
    def reinstall(self, node):
        cluster = self.three()
        lose(cluster, node)
        start_alone(cluster, node)
        add(cluster, "stray", node=node)
        return cluster

    def assert_is_set_aside(self, cluster, node):
        wait_until("it is set aside", lambda: cluster.view(node).get("set_aside"))
        refused = cluster.run("--server", cluster.address(node), "--direct", "--timeout", "1s", "enqueue", "x")
        self.assertEqual((refused.returncode != 0, cluster.is_ready(node)), (True, False))
        self.assertIn("set aside", cluster.get(node, "/readyz"))
        for verb, body in ("", {}), (":dequeue", {"wait": "60s"}), (":wait", {"task_id": "a", "wait": "60s"}):
            with self.assertRaisesRegex(Refused, "SET_ASIDE"):
                cluster.call(f"queues/default/tasks{verb}", body, node=node, repeat=())

    def test_a_reinstalled_node_stays_aside_while_the_others_are_down(self):
        cluster = self.reinstall(1)
        cluster.stop(1)
        cluster.start(1)
        self.assert_is_set_aside(cluster, 1)
        for node in ALL:
            cluster.stop(node)
        cluster.start(1)
        self.assert_is_set_aside(cluster, 1)
        cluster.start_all()
        add(cluster, "later")
        self.assertIn("must not stop", cluster.run("cluster", "can-stop", "--node", "2", "--wait", "0s").stderr)
        self.assert_heals(cluster, {"kept", "later"}, stray={"stray"})

    def test_a_reinstalled_node_without_peers_is_brought_back(self):
        cluster = self.reinstall(3)
        wait_for_status(cluster, "it may lead alone")
        add(cluster, "later")
        self.assert_heals(cluster, {"kept", "later"}, stray={"stray"})

    def test_a_node_that_got_the_peers_of_another_cluster_serves_again_without_them(self):
        cluster = self.reinstall(2)
        cluster.stop(2)
        cluster.start(2)
        self.assert_is_set_aside(cluster, 2)
        cluster.stop(2)
        start_alone(cluster, 2)
        self.assertEqual(cluster.task_ids("default", "--server", cluster.address(2)), {"stray"})

    def test_the_manual_brings_a_reinstalled_node_back(self):
        servers = self.enterContext(Servers(*ALL))
        add(servers, "kept")
        lose(servers, 1)
        del servers.settings[1]["peers"]
        servers.install(1)
        servers.on([1], ["sudo systemctl restart fila"])
        self.assert_is_set_aside(servers, 1)
        servers.on([1], sum(steps("docs/operate/recovery.md", "A node is set aside"), []))
        wait_until("all know that it votes", lambda: "wiped" not in str([servers.view(node) for node in ALL]))
        self.assertEqual(self.assert_heals(servers, {"kept"}), [])

    def test_an_image_from_before_the_growth_erases_nothing_although_its_epoch_is_higher(self):
        cluster = self.grown()
        rounds = int(cluster.view(2)["epoch"].split(".")[0])
        cluster.kill(2)
        cluster.kill(3)
        for _ in range(rounds + 1):
            start_alone(cluster, 1)
            add(cluster, "stray", node=1)
            cluster.stop(1)
        cluster.start(3)
        cluster.start(1)
        self.assert_is_set_aside(cluster, 1)
        cluster.start_all()
        wait_for_status(cluster, "node 1: set aside")
        self.assertIn("another history", cluster.run("cluster", "replace-member", "--node", "1", "--wait", "0s").stderr)
        self.assert_heals(cluster, {"single", "grown"}, stray={"single", "stray"})

    def test_an_image_that_has_not_led_only_needs_to_be_admitted(self):
        cluster = self.grown()
        cluster.start(1, "--heartbeat_timeout", "20s")  # it would lead after that time without word from the others
        wait_for_status(cluster, "node 1: wiped")
        self.assertEqual(len(self.assert_heals(cluster, {"single", "grown"})), 1)


class LostMajority(Mistakes):
    def lost(self):
        cluster = self.three()
        lose(cluster, 1, 2)
        wait_for_status(cluster, "There is no majority")
        cluster.shell("fila cluster snapshot --local backup")
        return cluster

    def test_a_restore_on_one_server_after_the_other_waits_for_the_survivor(self):
        cluster = self.lost()
        restore = ("--restore", cluster.folder / "backup")
        for node in (1, 2):
            cluster.start(node, *restore)
            wait_until("it says why it waits", lambda: "restore waits for node 3" in str(cluster.view(node)))
        wait_for_status(cluster, "node 2: waits to restore its backup")
        lose(cluster, 3)
        self.assertEqual(cluster.run("cluster", "snapshot", "--local", restore[1]).returncode, 1)
        cluster.start(3, *restore)
        cluster.wait_ready()
        self.assertEqual(self.assert_heals(cluster, {"kept"}), [])

    def test_two_wiped_nodes_get_no_advice_that_needs_a_majority(self):
        cluster = self.lost()
        cluster.start(1)
        cluster.start(2)
        wait_until("both are wiped", lambda: cluster.run("status").stdout.count("too few voters are left") == 2)
        self.assertEqual(self.assert_heals(cluster, {"kept"}), ["run `fila cluster recover`"])

    def test_wiped_nodes_do_not_deny_the_tasks_of_the_survivor(self):
        cluster = self.lost()
        cluster.start(1)
        cluster.start(2)
        wait_for_status(cluster, "fila cluster recover")
        status = cluster.status()
        self.assertEqual((status["node_id"], [queue["queue"] for queue in status["queues"]]), (3, ["default"]))
        self.assertIn("Too few nodes can vote", str(status["health"]))
        self.assertIn("has no data yet", cluster.fila("--server", cluster.address(1), "status"))
        with self.assertRaisesRegex(Refused, "NO_LEADER"):
            cluster.call("queues/default/tasks/kept?consistency=READ_CONSISTENCY_LOCAL", node=1, repeat=())

    def test_if_all_nodes_are_wiped_the_backup_is_kept_and_restored(self):
        cluster = self.lost()
        for node in ALL:
            if node == 3:
                lose(cluster, 3)
            cluster.start(node)
            wait_until("it has joined", lambda: cluster.view(node).get("cluster_id"))
        wait_until("all are wiped", lambda: cluster.run("status").stdout.count("too few voters are left") == 3)
        self.assertEqual(cluster.run("cluster", "snapshot", "--local", cluster.folder / "backup").returncode, 1)
        self.assert_heals(cluster, {"kept"})


class Backups(Mistakes):
    def test_a_nightly_backup_replaces_only_one_of_its_own_cluster(self):
        cluster = self.enterContext(Cluster((1,)))
        add(cluster, "first")
        cluster.shell("fila cluster snapshot nightly && fila queue purge default && fila cluster snapshot nightly")
        self.assertEqual(list(cluster.folder.glob("nightly.*")), [])
        add(cluster, "second")
        cluster.shell("fila cluster snapshot nightly && cp nightly before")
        lose(cluster, 1)
        cluster.start_all()
        add(cluster, *"abcdefghij")  # its log is the longer one
        cluster.shell("fila cluster snapshot nightly && fila cluster snapshot nightly && cmp before nightly.kept-1")
        self.assertEqual(len(list(cluster.folder.glob("nightly.*"))), 1)


class WrongSettings(Mistakes):
    def assert_twin_does_no_harm(self, cluster, node, same_settings=False):
        """The cluster needs the node, because another one is down."""
        cluster.kill(2)
        cluster.set_ids(*ALL, TWIN)
        cluster.set_ids(*ALL)
        cluster.start(TWIN, "--id", node, *(["--advertise", cluster.address(node)] if same_settings else []),
                      peers=[other for other in ALL if other != node])
        advice = f"two nodes have id {node}: the one at {cluster.address(node)} is in use. Stop the one "
        which = "that has a copy of its settings, on 127.0.0.1" if same_settings else f"at {cluster.address(TWIN)}"
        for asked, text in {1: which, 3: which, TWIN: "that shows this status" if same_settings else which}.items():
            wait_until(f"node {asked} warns", lambda: advice + text in cluster.view(asked)["warnings"])
        add(cluster, "beside")
        self.assertTrue(cluster.is_ready(node))
        cluster.kill(TWIN)
        cluster.start(2)
        self.assertEqual(self.assert_heals(cluster, {"kept", "beside"}), [])

    def test_an_empty_twin_of_the_lowest_node(self):
        self.assert_twin_does_no_harm(self.three(), 1)

    def test_a_copy_of_the_highest_node(self):
        cluster = self.three()
        cluster.stop(3)
        cluster.shell(f"cp -a 3 {TWIN}")
        cluster.start_all().wait_ready()
        self.assert_twin_does_no_harm(cluster, 3, same_settings=True)

    def test_a_node_without_the_auth_file_of_the_others(self):
        cluster = Cluster()
        cluster.guard("secret", caller("ops", "secret", admin=["*"], enqueue=["*"], monitor=True))
        guarded, pki, script = cluster.flags, cluster.folder / "pki", TOP / "scripts/make-certificates.sh"
        self.addCleanup(cluster.close)
        cluster.shell(f"{script} ca pki && for id in 1 2 3; do {script} node pki $id 127.0.0.1; done")

        def start(node, flags=guarded):
            if cluster.runs(node):
                cluster.stop(node)
            cluster.flags = flags
            cluster.start(node, "--peer_tls_ca", pki / "ca.pem", "--peer_tls_cert", pki / f"node-{node}.pem",
                          "--peer_tls_key", pki / f"node-{node}.key")

        start(1)
        start(2, flags=())
        start(3)
        add(cluster, "kept")
        wait_for_status(cluster, "warning: node 2 lacks the auth file")
        advice = r"node (\d) lacks the auth file.*Set its `auth_file`, and restart it"
        self.assertEqual(len(self.assert_heals(cluster, {"kept"}, own={advice: lambda node: start(int(node))})), 1)


class LateCopies(Mistakes):
    def test_a_removal_that_names_older_voters_does_nothing(self):
        cluster = self.three()
        removal = {"node_id": 1, "seen_configuration_index": 0}
        cluster.call("cluster:removeMember", removal, node=2)
        self.assertTrue(cluster.call("cluster:removeMember", removal, node=2)["not_member"])
        cluster.fila("cluster", "add-member", "1")
        with self.assertRaisesRegex(Refused, "MEMBERS_CHANGED"):
            cluster.call("cluster:removeMember", removal, node=2)
        self.assertEqual(self.assert_heals(cluster, {"kept"}), [])

    def test_a_removal_that_waited_in_the_socket_of_a_frozen_node_does_nothing(self):
        cluster = self.enterContext(Cluster((1, 2, 3, 4, 5), ("--preempt=false",)))
        cluster.wait_ready()
        cluster.kill(5, signal.SIGSTOP)
        body = json.dumps({"node_id": 1})
        late = self.enterContext(socket.create_connection(("127.0.0.1", cluster.http_port(5))))
        late.sendall(f"POST /v1/cluster:removeMember HTTP/1.0\r\nContent-Type: application/json\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        cluster.shell(f"export FILA_SERVERS={cluster.address(2)}; fila cluster remove-member 1 && "
                      "fila cluster add-member 1")
        cluster.kill(5, signal.SIGCONT)
        self.assertIn("MEMBERS_CHANGED", late.makefile().read())
        self.assertEqual(cluster.voters(2), [1, 2, 3, 4, 5])


if __name__ == "__main__":
    main(jobs=4)

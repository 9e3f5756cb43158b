#!/usr/bin/python3
"""Follows docs/operate/standby.md on real nodes, with its commands and settings, and watches a standby's lag."""

import contextlib
import math
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import TOP, main, wait_until
from harness.cluster import Cluster
from harness.manual import section, steps
from resize_test import START, listing, prepare
from servers import Servers

sys.path.append(str(TOP / "client"))

from sandbox.proxy import Proxy

GUIDE = "docs/operate/standby.md"
MAIN, OTHER, STANDBY = (1, 2, 3), (4, 5, 6), 4
LAG = 'fila_standby_lag_seconds{node="4"}'


def procedure(heading: str) -> list[list[str]]:
    return steps(GUIDE, heading, start=r"sudo |fila |export |\w+ = ")


def lag(cluster: Cluster, node: int) -> float:
    """NaN if the node reports none."""
    seconds = cluster.metric(node, LAG)
    return math.nan if seconds is None else seconds


def findings(cluster: Cluster, node: int) -> set[str]:
    """The machine's disk may be almost full."""
    return {problem["kind"] for problem in cluster.call("health", node=node)["problems"]} - {"disk_low"}


class Guide(unittest.TestCase):
    def set_up(self, servers: Servers) -> None:
        _, settings, restart, start = procedure("Set it up")
        prepare(servers, *OTHER)
        servers.on([*MAIN, STANDBY], settings)
        servers.on(MAIN, restart)
        servers.on([STANDBY], start)

    def fail_over(self, servers: Servers) -> None:
        fence, save, retire, restore, wait, _ = procedure("Fail over")
        servers.on(MAIN, fence)
        servers.on([STANDBY], START)  # only now, so that it lacks the last task
        servers.on([STANDBY], save + retire)
        servers.on(OTHER, restore)
        servers.on([STANDBY], wait[:1])
        wait_until("the new cluster is ready", lambda: servers.run(*wait[1].split()[1:]).returncode == 0)

    def come_back(self, servers: Servers) -> None:
        save, start, add, remove = procedure("Come back")
        servers.on(MAIN, save)
        servers.on(MAIN, listing(*MAIN, *OTHER) + start)
        servers.on([STANDBY], add + remove)

    def test_a_standby_takes_over_and_the_cluster_comes_back(self) -> None:
        servers = self.enterContext(Servers(*MAIN))
        self.set_up(servers)
        servers.fila("enqueue", "--queue", "mail", "--task-id", "copied", "x")
        self.assertIn(f"`{LAG.partition('{')[0]}`", section(GUIDE, "Watch it"))
        written = int(servers.status()["commit_index"])
        wait_until("the standby has the task", lambda: (servers.metric(STANDBY, "fila_prepared_index") or 0) >= written)
        wait_until("it has no lag", lambda: lag(servers, STANDBY) == 0)
        servers.fila("cluster", "verify")
        status = servers.fila("status")
        self.assertRegex(status, r"(?m)^4 +\S+ +standby ")
        self.assertNotIn("add-member", status)

        servers.kill(STANDBY)
        servers.fila("enqueue", "--queue", "mail", "--task-id", "lost", "x")
        self.fail_over(servers)
        servers.fila("enqueue", "--queue", "mail", "--task-id", "later", "x")
        self.assertEqual(servers.task_ids("mail"), {"copied", "later"})

        self.come_back(servers)
        for node in OTHER:
            servers.kill(node)
        servers.set_ids(*MAIN)
        self.assertEqual(servers.task_ids("mail"), {"copied", "later"})
        with Cluster((1,), ("--restore", servers.folder / "stray-tasks")) as spare:
            spare.wait_ready()
            self.assertEqual(spare.task_ids("mail"), {"copied", "lost"})


class LostMajority(unittest.TestCase):
    def test_the_status_names_a_standby_that_has_more_than_the_survivor(self) -> None:
        cluster = self.enterContext(Cluster(MAIN, ("--standby", STANDBY)))
        cluster.join(STANDBY)
        cluster.kill(1)
        cluster.fila("enqueue", "--task-id", "late", "x")
        written = int(cluster.status()["commit_index"])
        wait_until("the standby has the task", lambda: (cluster.metric(STANDBY, "fila_prepared_index") or 0) >= written)
        for node in 2, 3:
            cluster.kill(node)
        cluster.shell("rm -r 2 3")
        for node in MAIN:
            cluster.start(node)
        voters = ",".join(map(cluster.address, MAIN))
        save = f"fila cluster snapshot --local --server {cluster.address(STANDBY)} FILE"
        wait_until("the status says so", lambda: save in cluster.run("--server", voters, "status").stdout)
        self.assertIn("only node 4 may have", cluster.run("--server", voters, "cluster", "recover").stderr)
        self.assertIn("saved 1 task, as it was", cluster.shell(save))


class Lag(unittest.TestCase):
    def test_it_is_zero_while_idle_and_grows_on_both_sides_of_a_cut(self) -> None:
        cluster = self.enterContext(Cluster((1,), ("--standby", STANDBY)))
        cluster.stop(1)
        cluster.set_ids(1, STANDBY)
        links = {node: self.enterContext(contextlib.closing(Proxy(cluster.address(node)))) for node in cluster.ids}
        peers = {node: link.listen("127.0.0.1:0") for node, link in links.items()}
        cluster.start(1, peers=peers)
        wait_until("nothing is known to be copied", lambda: lag(cluster, 1) == math.inf)
        cluster.start(STANDBY, peers=peers)
        wait_until("there is no lag", lambda: lag(cluster, 1) == lag(cluster, STANDBY) == 0)
        for node in cluster.ids:
            wait_until("nothing is found", lambda: not findings(cluster, node))
            self.assertEqual(cluster.metric(node, 'fila_non_voter{node="4",state="standby"}'), 1)

        for link in links.values():
            link.lead_to(None)
        wait_until("the lag grows", lambda: all(2 < lag(cluster, node) < math.inf for node in cluster.ids))
        self.assertEqual(findings(cluster, 1), {"standby_down"})
        self.assertNotIn("fila_peer_reachable{", cluster.get(STANDBY, "/metrics"))
        for node, link in links.items():
            link.lead_to(cluster.address(node))
        wait_until("the lag is gone", lambda: lag(cluster, 1) == lag(cluster, STANDBY) == 0)

    def test_other_nodes_still_join_and_a_standby_that_votes_is_none(self) -> None:
        cluster = self.enterContext(Cluster((1,), ("--standby", STANDBY)))
        cluster.join(2, STANDBY)
        wait_until("only node 2 is asked to join", lambda: ["cluster", "add-member", "2"] in [
            problem["command"] for problem in cluster.call("health")["problems"]])
        wait_until("node 2 is joining", lambda: cluster.metric(1, 'fila_non_voter{node="2",state="joining"}'))
        self.assertIsNone(cluster.metric(2, LAG), "a follower reports no lag")
        cluster.fila("cluster", "add-member", "2", "4")
        wait_until("node 4 reports its links", lambda: cluster.metric(STANDBY, 'fila_peer_reachable{peer="1"}'))
        wait_until("no lag is reported", lambda: all(cluster.metric(node, LAG) is None for node in cluster.ids))


if __name__ == "__main__":
    main(jobs=3)

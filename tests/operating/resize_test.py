#!/usr/bin/python3
"""Follows docs/operate/membership.md on real nodes, with its commands and settings."""

import contextlib
import json
import sys
import unittest
from collections.abc import Iterator

sys.path.append(f"{sys.path[0]}/..")

from harness import FILA, free_address, main, wait_until
from harness.cluster import Cluster
from harness.manual import Producer, steps
from servers import Servers

OLD = (1, 2, 3)
RESTART = ["fila cluster can-stop --node ID && sudo systemctl restart fila"]
START = ["sudo systemctl start fila"]


def procedure(heading: str) -> list[list[str]]:
    return steps("docs/operate/membership.md", heading, start=r"sudo |fila |scripts/|peers = |id = ")


def listing(*ids: int) -> list[str]:
    return ["peers = " + json.dumps([f"10.0.0.{node}:50051:{node}" for node in ids])]


def prepare(servers: Servers, *ids: int) -> None:
    _, wipe = procedure("Prepare a new server")
    servers.install(*ids)
    servers.on(ids, wipe)


def use_tls(servers: Servers, *ids: int) -> None:
    create, _ = procedure("Certificates for new nodes")
    for node in ids:
        files = {"cert": f"node-{node}.pem", "key": f"node-{node}.key", "ca": "ca.pem"}
        servers.on([node], create + [f'peer_tls_{kind} = "{servers.folder}/pki/{files[kind]}"' for kind in files])


class Checks(unittest.TestCase):
    @contextlib.contextmanager
    def serving(self, servers: Servers, *ids: int) -> Iterator[None]:
        """A producer that is given these nodes sees no error and loses no task."""
        addresses = ",".join(map(servers.address, ids))
        with Producer([FILA, "--server", addresses, "--timeout", "1m"], "mail", pause_seconds=0.25) as producer:
            producer.wait_for_more()
            yield
            producer.wait_for_more()
        self.assertEqual((producer.errors, servers.task_ids("mail")), ([], set(producer.confirmed)))

    def assert_cluster_of(self, servers: Cluster, *ids: int) -> None:
        """These vote, list no others, and have the same tasks."""
        def is_settled(node: int) -> bool:
            view = servers.view(node)
            return servers.voters(node) == list(ids) and not view["non_voters"] and not view["warnings"]
        servers.set_ids(*ids)
        wait_until(f"the cluster consists of {ids}", lambda: all(map(is_settled, ids)))
        servers.wait_ready()
        servers.fila("cluster", "verify")


class Resize(Checks):
    def grow_to_three(self, servers: Servers) -> None:
        _, restart, start, add, check = procedure("Grow from one node to three")
        prepare(servers, 2, 3)
        servers.configure(1)
        servers.on([1], restart)
        servers.fila("enqueue", "it serves alone")
        servers.on([2, 3], start)
        servers.on([1], add + check)
        self.assert_cluster_of(servers, *OLD)

    def shrink_to_three(self, servers: Servers) -> None:
        remove, retire, peers, restart = procedure("Shrink")
        servers.on([1], remove)
        servers.on([4, 5], retire)
        servers.on(OLD, peers + restart)
        self.assert_cluster_of(servers, *OLD)

    def test_a_default_node_grows_to_three_which_survive_its_loss(self) -> None:
        servers = self.enterContext(Servers(1))
        servers.shell("fila enqueue --queue later --delay 1h --task-id delayed x && fila enqueue --queue held x && "
                      "fila work --queue held --no-ack --lease 1h && fila schedule create nightly --every 24h x")
        with self.serving(servers, 1):
            self.grow_to_three(servers)
        servers.kill(1)
        self.assertEqual((servers.task_ids("later"), servers.call("queues/held")["leased"]), ({"delayed"}, "1"))
        self.assertIn("nightly", servers.fila("schedule", "list"))

    def test_three_nodes_with_certificates_grow_to_five_and_shrink_again(self) -> None:
        start, add = procedure("Grow from three nodes to five")
        servers = Servers(*OLD)
        servers.on([1], ["scripts/make-certificates.sh ca pki"])
        use_tls(servers, *OLD)
        with servers, self.serving(servers, *OLD):
            prepare(servers, 4, 5)
            use_tls(servers, 4, 5)
            servers.on([4, 5], start)
            servers.on([1], add)
            self.assert_cluster_of(servers, *OLD, 4, 5)
            wait_until("node 5 leads", lambda: servers.leader() == 5)
            self.shrink_to_three(servers)

    def test_a_half_done_join_with_a_mistyped_address_is_cancelled(self) -> None:
        mistyped = [listing(*OLD, 4, 5)[0].replace("10.0.0.5:50051", free_address())]
        with Servers(*OLD) as servers, self.serving(servers, *OLD):
            prepare(servers, 4, 5)
            servers.on(OLD, mistyped + RESTART)
            servers.on([4, 5], mistyped + START)
            servers.shell("! fila cluster add-member 4 5 --wait 1s && fila cluster add-member 4")
            wait_until("only node 4 was added", lambda: servers.voters(1) == [*OLD, 4])
            self.shrink_to_three(servers)

    def test_a_machine_that_is_gone_is_replaced_in_two_steps(self) -> None:
        start, replace = procedure("A machine is gone for good")
        with Servers(*OLD) as servers, self.serving(servers, *OLD):
            servers.wait_ready()
            servers.kill(3)
            prepare(servers, 4)
            servers.on([4], start + replace)
            servers.wait_ready(1, 2, 4)
            servers.fila("cluster", "verify")
            self.assertEqual([servers.log(node).count("node_started") for node in (1, 2)], [1, 1])
            servers.on([1], RESTART)  # only possible if the new machine votes
            servers.wait_ready(1)
            servers.kill(2)

    def test_a_machine_that_is_gone_is_replaced_by_editing_all_peers(self) -> None:
        with Servers(*OLD) as servers, self.serving(servers, *OLD):
            servers.wait_ready()
            servers.kill(3)
            servers.fila("cluster", "remove-member", "3")
            self.assertIn("must not stop", servers.run("cluster", "can-stop", "--node", "1").stderr)
            prepare(servers, 4)
            for node in (1, 2):
                servers.on([node], listing(1, 2, 4) + ["sudo systemctl restart fila"])
                servers.wait_ready(node)
            servers.on([4], listing(1, 2, 4) + START + ["fila cluster add-member 4"])
            self.assert_cluster_of(servers, 1, 2, 4)

    def test_a_cluster_moves_to_other_machines(self) -> None:
        _, add, remove, peers = procedure("Move to other machines")
        _, retire, _, restart_again = procedure("Shrink")
        new = (4, 5, 6)
        with Servers(*OLD) as servers:
            with self.serving(servers, *OLD):
                prepare(servers, *new)
                servers.on(new, listing(*OLD, *new) + START)
                servers.on([1], add)
                servers.set_ids(*new)
                servers.on([4], remove)
            confirmed = servers.task_ids("mail")
            servers.on(OLD, retire)
            servers.on(new, peers + restart_again)
            self.assert_cluster_of(servers, *new)
            self.assertEqual(servers.task_ids("mail"), confirmed)


class RareResize(Checks):
    def test_three_nodes_shrink_to_one_without_peers(self) -> None:
        with Servers(*OLD) as servers, self.serving(servers, 1):
            servers.fila("cluster", "remove-member", "2", "3")
            servers.on([2, 3], procedure("Shrink")[1])
            del servers.settings[1]["peers"]
            servers.on([1], ["sudo systemctl restart fila"])
            self.assert_cluster_of(servers, 1)

    def test_a_disk_from_before_the_growth_leads_alone_and_is_replaced(self) -> None:
        cluster = self.enterContext(Cluster((1,)))
        cluster.stop(1)
        cluster.shell("cp -a 1 image")
        cluster.start_all().join(2, 3)
        cluster.shell("fila cluster add-member 2 3 && fila enqueue --task-id kept x && fila cluster verify")
        cluster.stop(1)
        cluster.shell("rm -r 1 && mv image 1")
        cluster.start(1, peers=())
        cluster.fila("--server", cluster.address(1), "enqueue", "--task-id", "stray", "x")
        cluster.discard(1)
        cluster.set_ids(*OLD)
        cluster.start(1)
        wait_until("the leader sees the new disk",
                   lambda: all("wiped" in cluster.view(node)["members"][0]["condition"] for node in (2, 3)))
        cluster.fila("cluster", "replace-member", "--node", "1")
        self.assert_cluster_of(cluster, *OLD)
        self.assertEqual(cluster.task_ids("default"), {"kept"})

    def test_a_backup_of_five_nodes_is_restored_to_one_which_grows_beside_an_old_member(self) -> None:
        cluster = self.enterContext(Cluster((1,)))
        cluster.join(2, 3, 4, 5)  # so that the backup's state has a configuration
        cluster.shell("fila cluster add-member 2 3 4 5 && fila enqueue --task-id saved x && "
                      "fila cluster snapshot backup && fila enqueue --task-id unsaved x && fila cluster verify")
        old_id = cluster.view(5)["cluster_id"]
        cluster.kill(5)
        cluster.discard(1, 2, 3, 4)
        cluster.set_ids(1)
        cluster.start(1, "--restore", cluster.folder / "backup")
        self.assert_cluster_of(cluster, 1)
        cluster.set_ids(1, 5)
        cluster.join(2, 3)
        cluster.start(5, peers=(1, 2, 3, 4, 5))
        cluster.set_ids(*OLD)
        cluster.shell("fila cluster add-member 2 3 && fila enqueue --task-id new x && fila cluster verify")
        wait_until("the old member is refused", lambda: "another cluster" in cluster.log(3))
        cluster.shell("! fila cluster add-member 5 --wait 0s")
        self.assertEqual((cluster.view(5)["cluster_id"], cluster.view(5)["leader_id"]), (old_id, 0))
        cluster.kill(1)
        self.assertEqual((cluster.task_ids("default"), cluster.voters(3)), ({"saved", "new"}, [*OLD]))


if __name__ == "__main__":
    main(jobs=6)

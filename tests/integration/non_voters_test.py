#!/usr/bin/python3
"""What a node does around the protocol while nodes join and leave: answers, probes, metrics, starts. Needs a build."""

import socket
import sys
import unittest

import grpc

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, TOP, main, output_of, wait_until
from harness.cluster import Cluster, Refused

from fila.v1 import broadcast_pb2, broadcast_pb2_grpc


class NonVoters(unittest.TestCase):
    def one_voter_and(self, *joining: int) -> Cluster:
        cluster = self.enterContext(Cluster((1,)))
        cluster.join(*joining)
        return cluster

    def assert_start_refused(self, cluster: Cluster, node: int, text: str, *flags: str) -> None:
        cluster.start(node, *flags)
        self.assertEqual(cluster.processes[node].wait(PATIENCE_SECONDS), 2)
        self.assertIn(text, cluster.log(node).splitlines()[-1])

    def test_http_adds_and_removes_and_repeats_do_nothing(self) -> None:
        cluster, two = self.one_voter_and(2), {"node_id": 2}
        for verb, node, text in [("addMember", 0, "NODE_ID_MISSING"), ("addMember", 9, "NO_SUCH_NODE"),
                                 ("removeMember", 1, "LAST_VOTER"), ("replace", 2, "add-member 2")]:
            with self.assertRaisesRegex(Refused, text):
                cluster.call(f"cluster:{verb}", {"node_id": node}, node=2)
        self.assertEqual(cluster.call("cluster:addMember", two | {"validate_only": True}, repeat=(400, 503)),
                         {"already_member": False, "index": "0", "voters": [1]})
        for verb, repeat, voters in ("addMember", "already_member", [1, 2]), ("removeMember", "not_member", [1]):
            answer = cluster.call(f"cluster:{verb}", two, node=2)
            self.assertEqual(answer["voters"], voters)
            self.assertEqual(cluster.call(f"cluster:{verb}", two), {repeat: True, "index": "0", "voters": voters})
        wait_until("the changes are audited", lambda: "audit method=RemoveMember" in cluster.log(1))
        self.assertNotIn("validate_only", cluster.log(1))

    def test_probes_metrics_and_systemd_follow_a_node_in_and_out(self) -> None:
        cluster = self.enterContext(Cluster((1,)))
        cluster.relist(1, 2)
        self.assertEqual(cluster.metric(1, 'fila_non_voter{node="2",state="absent"}'), 1)
        self.assertIsNone(cluster.metric(1, 'fila_peer_reachable{peer="2"}'))
        systemd = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        systemd.bind(f"{cluster.folder}/notify")
        systemd.settimeout(PATIENCE_SECONDS)
        cluster.node_environment = {"NOTIFY_SOCKET": systemd.getsockname()}
        cluster.start(2)

        def all_say(state: str) -> None:
            wait_until(f"systemd hears {state}", lambda: state in systemd.recv(4096).decode())
            wait_until(f"/readyz says {state}", lambda: state in cluster.get(2, "/readyz"))
            series = f'fila_non_voter{{node="2",state="{state}"}}'
            wait_until(series, lambda: cluster.metric(1, series) and cluster.metric(2, series))

        all_say("joining")
        cluster.fila("cluster", "add-member", "2")
        cluster.wait_ready()
        wait_until("two vote", lambda: cluster.metric(1, "fila_voters") == 2)
        cluster.fila("cluster", "remove-member", "2")
        all_say("removed")

    def test_workers_and_listeners_of_a_joining_node_count_and_an_absent_one_is_not_missed(self) -> None:
        cluster = self.enterContext(Cluster((1,)))
        cluster.relist(1, 2, 3)
        cluster.start(2)
        wait_until("node 2 follows", lambda: cluster.view(2)["leader_id"])
        cluster.call("queues/mail/tasks:dequeue", {"worker_id": "ana"}, node=2)
        page = wait_until("ana is listed", lambda: (page := cluster.call("workers", node=1))["workers"] and page)
        self.assertEqual(page["missing_nodes"], [])
        one, two = (broadcast_pb2_grpc.BroadcastServiceStub(self.enterContext(grpc.insecure_channel(address)))
                    for address in map(cluster.address, (1, 2)))
        stream = two.Listen(broadcast_pb2.ListenRequest(channel="news"), PATIENCE_SECONDS)
        next(stream)
        published = one.Publish(broadcast_pb2.PublishRequest(channel="news", messages=[{}]), PATIENCE_SECONDS)
        self.assertEqual(published.listeners, [1])
        verified = cluster.call("cluster:verify", {}, node=2)["replicas"]
        self.assertEqual([(node["node_id"], node["condition"]) for node in verified], [(1, "REPLICA_CONDITION_SAME")])

    def test_a_sole_voter_does_not_rely_on_a_joining_node(self) -> None:
        cluster = self.one_voter_and(2)
        cluster.fila("enqueue", "--payload", "precious")
        cluster.stop(1)
        self.assertNotIn("lead_kept", cluster.log(1), "it has waited for a successor")
        for file in cluster.folder.glob("1/journal/*"):
            file.write_bytes(file.read_bytes().replace(b"precious", b"prec1ous"))
        self.assert_start_refused(cluster, 1, "is damaged")

    def test_a_change_marks_every_disk_and_only_a_sole_voter_starts_alone(self) -> None:
        def formats() -> list[int]:
            return [(cluster.folder / f"{node}/metadata").read_bytes()[25] for node in cluster.ids]

        cluster = self.one_voter_and(2, 3)
        self.assertEqual(formats(), [2, 2, 2])
        cluster.fila("cluster", "add-member", "2")
        wait_until("release 0.2.0 would refuse all disks", lambda: formats() == [3, 3, 3])
        cluster.kill(1)
        self.assert_start_refused(cluster, 1, "members 1,2, but --peers names no other node", "--peers=")
        cluster.start(1)
        cluster.wait_ready(1, 2)
        cluster.fila("cluster", "remove-member", "1")
        cluster.discard(1, 3)
        cluster.relist(2)
        cluster.fila("enqueue", "--payload", "alone")
        self.assertEqual(formats(), [3])

    def test_the_backup_of_a_grown_cluster_makes_one_node_that_grows_with_tls(self) -> None:
        source = self.one_voter_and(4)
        source.fila("cluster", "add-member", "4")
        source.fila("enqueue", "--queue", "mail", "--task-id", "saved", "x")
        source.fila("cluster", "snapshot", source.folder / "backup")
        cluster = self.enterContext(Cluster((1,), ("--restore", source.folder / "backup")))
        cluster.wait_ready()
        cluster.fila("enqueue", "--queue", "mail", "--task-id", "later", "x")
        cluster.stop(1)
        cluster.set_ids(1, 2, 3)
        pki = cluster.folder / "pki"
        output_of(TOP / "scripts/make-certificates.sh", "ca", pki)
        for node, file in (3, "missing"), (2, "backup"), (1, "backup"):
            output_of(TOP / "scripts/make-certificates.sh", "node", pki, str(node), "127.0.0.1")
            cluster.flags = ("--restore", source.folder / file, "--peer_tls_ca", pki / "ca.pem")
            cluster.start(node, "--peer_tls_cert", pki / f"node-{node}.pem", "--peer_tls_key", pki / f"node-{node}.key")
        cluster.wait_ready(1)
        cluster.fila("cluster", "add-member", "2", "3")
        cluster.wait_ready()
        cluster.fila("cluster", "verify")
        cluster.kill(1)
        self.assertEqual(cluster.task_ids("mail"), {"saved", "later"})


if __name__ == "__main__":
    main(jobs=3)

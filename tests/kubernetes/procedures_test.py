#!/usr/bin/python3
"""Follows docker/kubernetes/README.md on containers (see pods.py), while a client works. Needs a build."""

import json
import os
import re
import sys
import tempfile
import unittest

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../compose"]

import cluster
from guide import FIVE_NODES, GUIDE, Guide, peers_of
from harness import TOP, main, wait_until
from harness.cluster import Cluster
from harness.manual import Producer, block
from pods import Pods


class Kubernetes(unittest.TestCase):
    def setUp(self):
        cluster.need_engine(whole_image=False)
        name = f"fila-pods-{os.getpid()}"
        self.images = cluster.Images(name)
        self.addCleanup(self.images.remove)
        self.images.build_around(TOP / "build/release/bin")
        self.pods = Pods(name)
        self.addCleanup(self.pods.remove)
        self.guide = Guide(self.pods)

    def producer(self) -> Producer:
        client = cluster.docker("run", "-d", "--label", self.pods.label, "--network", self.pods.name,
                                "--no-healthcheck", "--entrypoint", "sleep", self.images.now, "1h").strip()
        return Producer(["docker", "exec", client, "fila", "--server", "fila:50051"], "mail")

    def assert_nothing_failed(self, producer: Producer) -> None:
        self.assertEqual(producer.errors, [])
        listed = self.guide.shell("kubectl exec fila-2 -- fila task list --queue mail --limit 0 --json")
        self.assertEqual([json.loads(line)["task_id"] for line in listed.splitlines()], producer.confirmed)

    def test_start_upgrade_and_a_lost_volume_cost_no_task_and_no_call(self):
        status = self.guide.follow("Fila in Kubernetes", self.images.now)
        self.assertEqual(len(re.findall(r"^\d .* yes ", status, re.M)), 3, status)
        ports = {port["name"]: port["port"] for port in self.pods.services["fila"]["ports"]}
        self.assertEqual(ports, {"grpc": 50051, "http": 8080})
        with self.producer() as producer:
            producer.wait_for_more()
            self.guide.follow("Upgrade, or change settings", self.images.next)
            for pod in self.pods.names:
                image = cluster.docker("inspect", "-f", "{{.Config.Image}}", self.pods.container(pod))
                self.assertEqual(image.strip(), self.images.next)
            producer.wait_for_more()
            cluster.docker("kill", self.pods.container("fila-2"))
            self.pods.lost_machines["MACHINE"] = "fila-2"
            self.guide.follow("A machine is gone", self.images.next)
            self.guide.follow("Replace a lost volume", self.images.next)
            self.assertEqual(self.pods.deleted_claims, set())
            # Now the node with the new volume must be part of the majority.
            cluster.docker("kill", self.pods.container("fila-3"))
            producer.wait_for_more()
        self.assert_nothing_failed(producer)

    def set_node_2_aside(self) -> None:
        """It begins a cluster of its own on a new volume, takes the task "stray", and then gets its peers back."""
        peers = peers_of(self.pods.set["spec"]["template"])
        listed, peers["value"] = peers["value"], ""
        self.guide.shell("kubectl delete pvc data-fila-2 --wait=false; kubectl delete pod fila-2")
        self.pods.step()
        self.guide.shell("kubectl exec fila-2 -- fila --timeout 1m enqueue --queue mail --task-id stray x")
        peers["value"] = listed
        self.pods.delete("fila-2")
        self.pods.step()
        wait_until("it is set aside", lambda: "set aside" in self.pods.execute("fila-2", ["fila", "status"]).stdout)

    def test_a_node_that_is_set_aside_is_saved_and_comes_back(self) -> None:
        self.guide.follow("Fila in Kubernetes", self.images.now)
        self.set_node_2_aside()
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.guide.shell(f"cd {folder}\n{block(GUIDE, 'A node is set aside')}")
        self.guide.follow("Replace a lost volume", self.images.now)
        self.guide.shell("kubectl exec fila-2 -- fila cluster verify")
        with Cluster((1,), ("--restore", f"{folder}/stray-tasks")) as separate:
            separate.wait_ready()
            self.assertEqual(separate.task_ids("mail"), {"stray"})

    def test_growing_upgrading_and_shrinking_cost_no_task_and_no_call(self) -> None:
        self.guide.follow("Fila in Kubernetes", self.images.now)
        with self.producer() as producer:
            producer.wait_for_more()
            self.guide.follow("Add nodes", self.images.now, FIVE_NODES)
            self.assertEqual(self.guide.voters(), [1, 2, 3, 4, 5])
            self.guide.follow("Upgrade, or change settings", self.images.next, FIVE_NODES)
            self.guide.follow("Remove nodes", self.images.next)
            self.assertEqual(self.guide.voters(), [1, 2, 3])
            cluster.docker("kill", self.pods.container("fila-3"))
            producer.wait_for_more()
        self.assert_nothing_failed(producer)


if __name__ == "__main__":
    main()

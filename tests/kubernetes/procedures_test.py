#!/usr/bin/python3
"""Follows docker/kubernetes/README.md on containers (see pods.py), while a client works. Needs a build."""

import json
import os
import pathlib
import re
import ssl
import subprocess
import sys
import tempfile
import unittest

sys.path += [f"{sys.path[0]}/..", f"{sys.path[0]}/../compose"]

import cluster
import yaml
from guide import FILE, FIVE_NODES, GUIDE, MANIFEST, Guide, peers_of, without_tls
from harness import PATIENCE_SECONDS, TOP, Skipped, main, output_of, wait_until
from harness.cluster import Cluster
from harness.manual import Producer, block
from pods import Pods
from secret_store import NAMESPACE

RELEASE_060 = "5f0090015eb675cf931c6743200f37c1e92ce7e9"  # its manifest has no TLS
ROLL_OUT = "docker/kubernetes/roll-out.sh"
KEDA = (TOP / "docker/kubernetes/keda.yaml").read_text()
WORKER, PLAIN_WORKER = (next(yaml.safe_load_all(text))["spec"]["template"]["spec"]
                        for text in (KEDA, without_tls(KEDA)))


def manifest_of_060() -> str:
    if text := output_of("git", "-C", TOP, "show", f"{RELEASE_060}:{FILE}", check=False):
        return text
    raise Skipped("git does not have 0.6.0; try git fetch --unshallow")


def attempt(*command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)


class Kubernetes(unittest.TestCase):
    def setUp(self):
        cluster.need_engine(whole_image=False)
        name = f"fila-pods-{os.getpid()}"
        self.images = cluster.Images(name)
        self.addCleanup(self.images.remove)
        self.images.build_around(TOP / "build/release/bin")
        self.pods = Pods(name)
        self.addCleanup(self.pods.remove)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.guide = Guide(self.pods, self.folder)

    def producer(self) -> Producer:
        return Producer([*self.pods.start_client(WORKER), "fila"], "mail")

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
        self.guide.shell(f"cd {self.folder}\n{block(GUIDE, 'A node is set aside')}")
        self.guide.follow("Replace a lost volume", self.images.now)
        self.guide.shell("kubectl exec fila-2 -- fila cluster verify")
        with Cluster((1,), ("--restore", f"{self.folder}/stray-tasks")) as separate:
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

    def assert_strangers_are_refused(self) -> None:
        """Also one that has the CA's certificate, which is no secret."""
        plain, app = map(self.pods.start_client, (PLAIN_WORKER, WORKER))
        self.assertIn("TLS", attempt(*plain, "fila", "--timeout", "5s", "enqueue", "x").stderr)
        without_token = attempt(*app, "env", "-u", "FILA_CLIENT_TOKEN_FILE", "fila", "enqueue", "x")
        self.assertIn("UNAUTHENTICATED", without_token.stderr)
        self.assertIn("PERMISSION_DENIED", attempt(*app, "fila", "task", "list", "--queue", "mail").stderr)

    def assert_prometheus_scrapes(self) -> None:
        text = (TOP / "docker/kubernetes/prometheus.yml").read_text().replace(".default.", f".{NAMESPACE}.")
        job, = yaml.safe_load(text)["scrape_configs"]
        files = {f"/etc/fila/{name}": data.decode() for name, data in self.pods.secrets["fila-prometheus"].items()}
        tls = ssl.create_default_context(cadata=files[job["tls_config"]["ca_file"]])
        token = files[job["authorization"]["credentials_file"]].strip()
        for pod, target in zip(self.pods.names, job["static_configs"][0]["targets"], strict=True):
            url = f"{job['scheme']}://{target}"
            self.assertIn("\nfila_has_leader ", self.pods.get(pod, f"{url}/metrics", tls, token)[1])
            self.assertEqual(self.pods.get(pod, f"{url}/metrics", tls)[0], 401)
            self.assertEqual(self.pods.get(pod, f"{url}/v1/queues/mail/tasks", tls, token)[0], 403)

    def serves_newest_certificate(self, pod: str) -> bool:
        served = ssl.get_server_certificate((self.pods.addresses[pod], 8080))
        return served == (self.guide.pki / f"node-{pod[-1]}.pem").read_text()

    def test_each_pod_can_do_only_what_its_secret_allows(self) -> None:
        self.guide.follow("Fila in Kubernetes", self.images.now)
        app = self.pods.start_client(WORKER)
        output_of(*app, "fila", "enqueue", "--queue", "mail", "hello")
        self.assert_strangers_are_refused()
        self.assert_prometheus_scrapes()
        self.assertEqual(output_of(*app, "fila", "work", "--queue", "mail", "--exec", "cat"), "hello")
        self.assertEqual(yaml.safe_load(block(GUIDE, "Connect", "yaml")), WORKER["containers"][0]["env"])

        self.guide.follow("Add a caller", self.images.now)
        billing = self.pods.start_client(json.loads(json.dumps(WORKER).replace("fila-app", "fila-billing")))
        wait_until("the nodes know it", lambda: not attempt(*billing, "fila", "queue", "create", "invoices").returncode)

        old = (self.guide.pki / "node-1.pem").read_text()
        with self.producer() as producer:
            self.guide.follow("Renew the certificates", self.images.now)
            self.assertNotEqual((self.guide.pki / "node-1.pem").read_text(), old)
            wait_until("the nodes take them", lambda: all(map(self.serves_newest_certificate, self.pods.names)))
            producer.wait_for_more()
        self.assert_nothing_failed(producer)
        self.assertEqual(self.pods.deleted, [])

    def apply(self, manifest: str) -> None:
        self.pods.apply(manifest.replace("image: fila\n", f"image: {self.images.now}\n"))

    def task_ids(self) -> set[str]:
        listed = self.guide.shell("kubectl exec fila-2 -- fila task list --queue mail --limit 0 --json")
        return {json.loads(line)["task_id"] for line in listed.splitlines()}

    def test_a_cluster_of_060_gets_tls_and_keeps_every_confirmed_task(self) -> None:
        old = manifest_of_060()
        self.guide.follow("Upgrade, or change settings", self.images.now, old)
        with Producer([*self.pods.start_client(PLAIN_WORKER), "fila", "--timeout", "5s"], "mail", "plain") as plain:
            plain.wait_for_more()
            self.guide.follow("Turn on TLS", self.images.now)
        with self.producer() as secure:
            secure.wait_for_more()
        self.assertEqual(secure.errors, [])
        confirmed = {*plain.confirmed, *secure.confirmed}
        self.assertEqual(confirmed - self.task_ids(), set())
        self.assert_strangers_are_refused()
        self.assert_prometheus_scrapes()
        with Cluster((1,), ("--restore", self.guide.pki / "backup-before-tls")) as separate:
            separate.wait_ready()
            self.assertIn(plain.confirmed[0], separate.task_ids("mail"))

        self.apply(old)
        self.guide.shell(f"{ROLL_OUT} --all-at-once")
        self.assertEqual(confirmed - self.task_ids(), set())

    def test_a_cluster_of_060_survives_the_new_file_and_can_stay_without_tls(self) -> None:
        self.guide.follow("Upgrade, or change settings", self.images.now, manifest_of_060())
        with Producer([*self.pods.start_client(PLAIN_WORKER), "fila"], "mail") as producer:
            self.apply(MANIFEST)
            self.assertIn("fila-nodes is missing", self.guide.shell(f"! {ROLL_OUT}"))
            self.guide.shell(f"docker/kubernetes/make-secrets.sh {self.guide.pki}")
            self.assertIn("turns TLS on", self.guide.shell(f"! {ROLL_OUT}"))
            self.assertEqual(self.pods.deleted, [])
            self.pods.delete("fila-3")  # an eviction
            self.pods.step()
            producer.wait_for_more()
            self.guide.follow("Run without TLS", self.images.next)
            self.assertEqual([pod for pod in self.pods.names if self.pods.is_ready(pod)], self.pods.names)
            producer.wait_for_more()
        self.assert_nothing_failed(producer)


if __name__ == "__main__":
    main()

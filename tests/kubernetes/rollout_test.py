#!/usr/bin/python3
"""Rolls out changes with the scripts in docker/. The nodes are processes; Kubernetes and Docker are stand-ins."""

import os
import re
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from control_plane import ControlPlane
from guide import FIVE_NODES, MANIFEST, Guide, peers_of, without_tls
from harness import FILA, PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster
from harness.manual import Producer
from secret_store import NAMESPACE
from stand_in import run_with

ROLLING_UPDATE = re.sub(r"(?m)^  updateStrategy:.*\n", "", MANIFEST)
ROLL_OUT = "docker/kubernetes/roll-out.sh"
Done = subprocess.CompletedProcess[str]


def for_one_node(manifest: str) -> str:
    return re.sub(r'(:50051:1),[^"]*', r"\1", manifest).replace("replicas: 3", "replicas: 1")


class Processes(ControlPlane):
    """The node of the image fila:broken does not start. No node uses TLS; procedures_test.py has that."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__()
        self.cluster = cluster
        self.store_secret("fila-nodes", {})
        self.left: list[int] = []  # each time that a node was stopped: how many others were ready

    def image(self, pod: str) -> str:
        return self.pods[pod]["spec"]["containers"][0]["image"]

    def start(self, pod: str) -> None:
        broken = self.image(pod) == "fila:broken"
        # During a handover, nodes are not ready for a moment. Without preemption, only a stop causes one.
        self.cluster.flags = ("--lease_default", "never") if broken else ("--preempt=false",)
        self.cluster.set_ids(*map(int, re.findall(r":50051:(\d)", peers_of(self.pods[pod])["value"])))
        self.cluster.start(int(pod[-1]))
        if broken:
            self.cluster.processes[int(pod[-1])].wait(PATIENCE_SECONDS)

    def stop(self, pod: str) -> None:
        if self.runs(pod):
            self.left.append(sum(self.is_ready(other) for other in self.pods if other != pod))
            self.cluster.stop(int(pod[-1]))

    def runs(self, pod: str) -> bool:
        return self.cluster.runs(int(pod[-1]))

    def is_ready(self, pod: str) -> bool:
        return self.cluster.is_ready(int(pod[-1]))

    def execute(self, pod: str, command: list[str]) -> Done:
        if not self.runs(pod):
            return Done(command, 1, "", "the container is not running\n")
        address = self.cluster.address(int(pod[-1]))
        variables = {"PATH": f"{FILA.parent}:{os.defpath}", "FILA_SERVERS": address,
                     "FILA_PORT": address.partition(":")[2]}
        return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)

    def log(self, pod: str) -> str:
        return self.cluster.log(int(pod[-1]))

    def docker(self, words: list[str], _: str) -> Done:
        """The same nodes as services of Compose. Each container is named after its pod."""
        printed = ""
        match words:
            case ["compose", "config", "--services"]:
                printed = "\n".join(["image", *(f"node{node}" for node in self.cluster.ids)])
            case ["compose", "ps", "-q", service]:
                printed = f"fila-{service[-1]}"
            case ["compose", "up", "-d", "--no-deps", "--no-build", "--force-recreate", service]:
                self.delete(f"fila-{service[-1]}")
                self.step()
            case ["compose", "logs", *_, service]:
                printed = self.log(service)
            case ["exec", pod, *command]:
                return self.execute(pod, command)
            case _:
                assert words == ["compose", "version"], f"the stand-in does not know docker {words}"
        return Done(words, 0, printed, "")


class Rollout(unittest.TestCase):
    def begin(self, image: str, manifest: str = MANIFEST, size: int = 3) -> None:
        self.cluster = Cluster(tuple(range(1, size + 1)))
        self.addCleanup(self.cluster.close)
        self.set = Processes(self.cluster)
        self.apply(image, for_one_node(manifest) if size == 1 else manifest)
        self.set.step()
        if image != "fila:broken":
            self.cluster.wait_ready()

    def apply(self, image: str, manifest: str = MANIFEST) -> None:
        self.set.apply(manifest.replace("image: fila\n", f"image: {image}\n"))

    def script(self, command: str, code: int = 0) -> str:
        program = ("kubectl", self.set.kubectl) if command.startswith(ROLL_OUT) else ("docker", self.set.docker)
        done = run_with(*program, command)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def assert_all_run(self, image: str) -> None:
        self.assertEqual({(self.set.image(pod), self.set.is_ready(pod)) for pod in self.set.names}, {(image, True)})

    def test_a_rolling_update_stops_the_second_of_three_nodes(self) -> None:
        self.begin("fila", ROLLING_UPDATE)
        self.assertIn("set OnDelete", self.script(ROLL_OUT, code=2))
        self.cluster.kill(1)
        self.apply("fila:2", ROLLING_UPDATE)
        self.set.step()
        self.assertEqual([pod for pod in self.set.names if self.set.runs(pod)], ["fila-2"])
        wait_until("the cluster has no leader", lambda: not self.cluster.leader())

    def test_pods_wait_for_a_node_that_is_down_and_then_follow_one_by_one(self) -> None:
        self.begin("fila", ROLLING_UPDATE)
        self.apply("fila:broken")
        said = self.script(f"{ROLL_OUT} --wait 1", code=1)
        self.assertRegex(said, r'(?s)fila-(\d) is not ready and in step after 1 s.*lease_default "never"')
        said = self.script(f"{ROLL_OUT} --wait 1", code=1)
        self.assertRegex(said, r"no node can stop(?s:.*)node \d: does not answer")
        self.assertEqual(len(self.set.deleted), 1)
        self.cluster.fila("enqueue", "--queue", "mail", "--task-id", "meanwhile", "x")
        self.apply("fila:2")
        self.script(f"{ROLL_OUT} --namespace {NAMESPACE} fila")
        self.assert_all_run("fila:2")
        self.assertEqual(self.set.left, [2, 2, 2])
        self.assertEqual(self.cluster.task_ids("mail"), {"meanwhile"})

    def test_pods_that_never_started_are_replaced_together(self) -> None:
        self.begin("fila:broken")
        self.apply("fila")
        self.script(f"{ROLL_OUT} --wait 20")
        self.assert_all_run("fila")

    def test_no_pod_is_replaced_while_the_secret_is_missing(self) -> None:
        self.begin("fila", without_tls(MANIFEST), size=1)
        self.set.secrets.clear()
        self.apply("fila", for_one_node(MANIFEST))
        for command in ROLL_OUT, f"{ROLL_OUT} --all-at-once":
            self.assertIn("the Secret fila-nodes is missing", self.script(command, code=2))
        self.assertEqual(self.set.deleted, [])

    def test_tls_is_turned_on_or_off_only_all_at_once(self) -> None:
        self.begin("fila", without_tls(MANIFEST))
        for manifest, change in (MANIFEST, "turns TLS on"), (without_tls(MANIFEST), "turns TLS off"):
            self.set.deleted.clear()
            self.apply("fila", manifest)
            self.assertIn(change, self.script(ROLL_OUT, code=2))
            self.assertEqual(self.set.deleted, [])
            self.script(f"{ROLL_OUT} --all-at-once")
            self.assertEqual(self.set.deleted, self.set.names)

    def test_compose_begins_with_the_node_that_is_down(self) -> None:
        self.begin("fila")
        self.cluster.kill(3)
        self.apply("fila:2")
        self.assertIn("no node can stop", self.script("docker/rolling-restart.sh --wait 1 node1", code=1))
        self.script("docker/rolling-restart.sh node1 node3")
        self.assertEqual((self.set.deleted, self.set.left), (["fila-3", "fila-1"], [2]))

    def test_compose_says_so_if_no_container_runs(self) -> None:
        self.begin("fila", size=1)
        self.cluster.kill(1)
        said = self.script("docker/rolling-restart.sh --wait 1", code=1)
        self.assertIn("Without node1: fila cluster can-stop got no answer in any container", said)
        self.assertEqual(self.set.deleted, [])

    def test_the_only_node_is_restarted_anyway(self) -> None:
        self.begin("fila", size=1)
        self.script("docker/rolling-restart.sh --wait 20")
        self.assertEqual(self.set.deleted, ["fila-1"])

    def test_the_guide_adds_and_removes_nodes_while_a_producer_works(self) -> None:
        self.begin("fila")
        guide = Guide(self.set, self.cluster.folder)
        client = [FILA, "--server", self.cluster.servers, "--timeout", "1m"]
        with Producer(client, "mail", pause_seconds=0.25) as producer:
            producer.wait_for_more()
            self.assertIn("fila-5 runs, but does not vote", guide.follow("Add nodes", "fila", FIVE_NODES))
            self.assertEqual(guide.voters(), [1, 2, 3, 4, 5])
            guide.follow("Remove nodes", "fila")
            self.assertEqual((guide.voters(), self.set.deleted_claims), ([1, 2, 3], {"data-fila-4", "data-fila-5"}))
            producer.wait_for_more()
        self.assertEqual((producer.errors, self.cluster.task_ids("mail")), ([], set(producer.confirmed)))

    def test_scaling_down_too_early_stops_no_more_pods_and_left_over_volumes_do_not_vote(self) -> None:
        self.begin("fila", FIVE_NODES, size=5)
        self.apply("fila")
        self.assertIn("no node can stop", self.script(f"{ROLL_OUT} --wait 1", code=1))
        self.assertEqual(self.set.deleted, ["fila-5", "fila-4"])
        self.cluster.fila("cluster", "remove-member", "4", "5")
        self.apply("fila", FIVE_NODES)
        self.assertIn("fila-4 runs, but does not vote", self.script(ROLL_OUT))
        self.assertIn("node5 runs, but does not vote", self.script("docker/rolling-restart.sh node5"))
        self.cluster.fila("cluster", "add-member", "4", "5")
        self.cluster.wait_ready()

    def test_wrong_use_gets_a_clear_error(self) -> None:
        self.begin("fila:broken", size=1)
        for wrong, code, said in (("--wait soon", 2, "takes a number"), ("--namespace", 2, "takes a name"),
                                  ("a b", 2, "only one"), ("--force", 2, "no option"), ("other", 1, "not found")):
            self.assertIn(said, self.script(f"{ROLL_OUT} {wrong}", code))


if __name__ == "__main__":
    main(jobs=3)

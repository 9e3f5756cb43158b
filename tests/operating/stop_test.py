#!/usr/bin/python3
"""Tests `fila cluster can-stop` on real nodes. tests/unit has the rules that it follows."""

import json
import shutil
import signal
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import FILA, PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster, caller
from harness.manual import commands


def begin_check(cluster: Cluster, node: int, *flags: str) -> subprocess.Popen[str]:
    return subprocess.Popen([FILA, "cluster", "can-stop", "--node", str(node), *flags], env=cluster.environment,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


class CanStop(unittest.TestCase):
    def check(self, cluster: Cluster, node: int, code: int, *flags: str) -> str:
        with begin_check(cluster, node, *flags) as check:
            out, err = check.communicate(timeout=2 * PATIENCE_SECONDS)
        self.assertEqual(check.returncode, code, out + err)
        return out if "--json" in flags else out + err

    def test_it_waits_until_a_node_with_a_new_disk_votes(self) -> None:
        cluster = self.enterContext(Cluster())
        cluster.environment["FILA_SERVERS"] = cluster.address(2)
        check, = commands("docs/operate/servers.md", "Stop, restart, upgrade")
        self.assertEqual(cluster.shell(check.replace("ID", "3")),
                         "node 3 can stop: 2 of 3 nodes would go on, and a majority is 2\n")
        cluster.fila("cluster", "transfer", "--to", "3")
        self.assertIn("node 1: does not answer", self.check(cluster, 3, 1, "--wait", "0s", "--direct"))
        cluster.kill(1)
        self.assertEqual(json.loads(self.check(cluster, 3, 1, "--wait", "0s", "--json")),
                         {"node_id": 3, "can_stop": False, "nodes": 3, "remaining": [2],
                          "reason": "1 of 3 nodes would go on, and a majority is 2; node 1: does not answer"})
        self.check(cluster, 1, 0)
        shutil.rmtree(f"{cluster.folder}/1")
        cluster.start(1)
        wait_until("node 1 is wiped",
                   lambda: "wiped" in cluster.fila("--server", cluster.address(1), "status", check=False))
        with begin_check(cluster, 3) as waiting:
            self.assertRegex(waiting.stderr.readline(), "^fila: waiting: .*node 1: wiped")
            wait_until("node 1 is admitted",
                       lambda: cluster.fila("cluster", "replace-member", "--node", "1", check=False))
            self.assertEqual(waiting.wait(2 * PATIENCE_SECONDS), 0)
        cluster.kill(3)
        cluster.fila("enqueue", "the other two go on")

    def test_a_frozen_node_does_not_count(self) -> None:
        cluster = self.enterContext(Cluster())
        self.check(cluster, 2, 0)
        cluster.kill(1, signal.SIGSTOP)
        said = self.check(cluster, 2, 1, "--wait", "0s", "--server", cluster.address(3))
        self.assertRegex(said, "node 2 must not stop: .*node 1: does not answer")

    def test_what_waiting_cannot_cure_fails_at_once(self) -> None:
        cluster = self.enterContext(Cluster((1,)).guard("secret", caller("nobody", "secret")))
        self.assertIn("0 of 1 node would go on", self.check(cluster, 1, 1, "--wait", "1h"))
        self.assertIn("has no node 2", self.check(cluster, 2, 3, "--wait", "1h"))
        self.assertIn("--wait", self.check(cluster, 1, 2, "--wait", "soon"))
        del cluster.environment["FILA_CLIENT_TOKEN_FILE"]
        self.assertIn("UNAUTHENTICATED", self.check(cluster, 1, 1, "--wait", "1h"))
        cluster.kill(1)
        self.assertIn("UNAVAILABLE", self.check(cluster, 1, 1, "--wait", "0s"))


if __name__ == "__main__":
    main(jobs=3)

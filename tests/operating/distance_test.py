#!/usr/bin/python3
"""Real nodes whose followers answer late: how much goes on its way meanwhile. They are frozen, so nothing is timed."""

import signal
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster


class LateFollowers(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(flags=("--heartbeat_timeout", "30s")))
        wait_until("node 3 leads", lambda: self.cluster.leader() == 3)

    def signal_followers(self, number):
        for node in 1, 2:
            self.cluster.kill(node, number)

    def uncommitted(self):
        return self.cluster.metric(3, "fila_prepared_index") - self.cluster.metric(3, "fila_committed_index")

    def test_neither_the_library_nor_the_leader_waits_for_earlier_tasks(self):
        producer = self.enterContext(subprocess.Popen(
            [self.cluster.programs / "fila", "enqueue", "--queue", "q"], env=self.cluster.environment, text=True,
            bufsize=1, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(producer.kill)
        print("first", file=producer.stdin)
        wait_until("it is connected", lambda: "q" in self.cluster.fila("queue", "list").split())
        self.signal_followers(signal.SIGSTOP)
        for sent in range(1, 13):
            print(sent, file=producer.stdin)
            wait_until(f"{sent} batches are in flight", lambda: self.uncommitted() >= sent)
        self.signal_followers(signal.SIGCONT)
        producer.communicate(timeout=PATIENCE_SECONDS)
        self.assertEqual(producer.returncode, 0)
        self.assertEqual(self.cluster.fila("work", "--queue", "q", "--count", "13", "--exec", "cat; echo").split(),
                         ["first", *map(str, range(1, 13))])


if __name__ == "__main__":
    main()

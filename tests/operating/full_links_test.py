#!/usr/bin/python3
"""Real nodes on links of 10 Mbit/s: whatever fills a link, the work gets done and the leader stays."""

import os
import signal
import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.network import WiredCluster, enter_own_network

MBIT = 10


class FullLink(unittest.TestCase):
    def start(self, ids=(1, 2, 3)):
        self.cluster = self.enterContext(WiredCluster(ids))
        wait_until("the last node leads", lambda: self.cluster.leader() == ids[-1])
        self.elections = self.cluster.elections()
        return self.cluster

    def tearDown(self):
        if hasattr(self, "cluster"):
            self.assertEqual(self.cluster.elections(), self.elections, self.cluster.log(self.cluster.ids[-1]))

    def add(self, count, size=1_000_000, *flags, queue="scans"):
        payload = self.cluster.folder / "payload"
        payload.write_bytes(os.urandom(size))
        self.cluster.fila(*flags, "enqueue", "--queue", queue, "--file", payload, "--count", count)
        self.assertEqual(self.cluster.client.get_queue(queue).ready, count)

    def test_large_tasks(self):
        self.start().throttle(MBIT)
        self.add(4)

    def test_four_followers(self):
        self.start((1, 2, 3, 4, 5)).throttle(MBIT, buffer="burst 256k latency 20ms")  # at first, it seems fast
        self.add(3)

    def test_small_tasks_through_a_follower(self):
        self.start().throttle(MBIT)
        self.add(4000, 1000, "--server", self.cluster.address(1), "--direct")

    def test_only_the_leaders_link_is_slow_after_it_was_fast(self):
        cluster = self.start()
        self.add(20, queue="earlier")
        cluster.throttle(MBIT, 3)
        self.add(4)

    def test_deliveries(self):
        cluster = self.start()
        self.add(8)
        for node in cluster.ids:
            wait_until("it has the tasks", lambda: cluster.metric(node, 'fila_queue_bytes{queue="scans"}') == 8_000_000)
        cluster.throttle(MBIT, buffer="burst 64k latency 300ms")
        before = cluster.sent_bytes(3)
        cluster.fila("work", "--queue=scans", "--count=8", "--parallel=4", "--wait=30s", "--exec=cat >/dev/null")
        self.assertEqual(cluster.task_ids("scans"), set())
        self.assertLess(cluster.sent_bytes(3) - before, 9_000_000, "a delivery was sent again")

    def test_a_backup_through_a_deep_buffer(self):
        cluster = self.start()
        self.add(8)
        cluster.throttle(MBIT, buffer="burst 64k latency 1s")
        cluster.fila("--server", cluster.address(3), "cluster", "snapshot", cluster.folder / "backup")
        self.assertGreater((cluster.folder / "backup").stat().st_size, 8_000_000)

    def test_a_catch_up(self):
        cluster = self.start()
        cluster.kill(1)
        self.add(8)
        cluster.throttle(MBIT)
        cluster.start(1)
        cluster.wait_ready(1)

    def test_a_frozen_leader_is_still_replaced(self):
        cluster = self.start()
        cluster.throttle(MBIT)
        self.add(2)
        cluster.kill(3, signal.SIGSTOP)
        wait_until("another node leads", lambda: cluster.view(1).get("leader_id") in (1, 2))
        self.elections = cluster.elections()


if __name__ == "__main__":
    enter_own_network()
    main()

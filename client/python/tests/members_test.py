#!/usr/bin/python3
"""What only Python needs when nodes are replaced: Celery's processes, and the refresher's thread. Needs a build."""

import _thread
import os
import sys
import unittest
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, wait_until
from harness.cluster import Cluster

from celery_stage import Shop

import fila
from fila._net import _member_refresher, _roster


class Replaced(unittest.TestCase):
    def test_celery_goes_on_in_processes_that_never_called_the_old_node(self) -> None:
        cluster = self.enterContext(Cluster((1,)))
        given = cluster.servers
        shop = Shop(f"fila://{given}", cluster.client, worker_proc_alive_timeout=PATIENCE_SECONDS,
                    broker_connection_timeout=PATIENCE_SECONDS, broker_transport_options={"timeout": PATIENCE_SECONDS})
        self.addCleanup(shop.close)
        shop.worker("--concurrency=1")
        shop.send("record", "before")
        shop.wait_for("before")
        cluster.join(2)
        cluster.fila("cluster", "add-member", "2")
        cluster.fila("cluster", "remove-member", "1")
        wait_until("the idle producer knows", lambda: 2 in _roster.shared((given,)).voters)
        shop.until("the worker knows", lambda: cluster.address(2) in shop.log().partition("voters are now")[2])
        cluster.discard(1)
        shop.send("spawn", "from the pool", 1)
        shop.wait_for("from the pool", 2)
        shop.wait_until_empty()
        shop.kill(b"fila._celery.keeper")
        shop.send("record", "with a new keeper")
        shop.wait_for("with a new keeper")
        self.assertTrue(shop.app.control.ping(limit=1, timeout=PATIENCE_SECONDS))


class MemberRefreshers(unittest.TestCase):
    def setUp(self) -> None:
        self.servers = self.enterContext(Cluster((1,))).servers
        self.enterContext(mock.patch.object(_member_refresher, "REFRESH_SECONDS", 0.01))

    def test_end_with_their_clients(self) -> None:
        def thread_of(client: fila.Client) -> int:
            threads: list[int] = []
            with mock.patch.object(client._calls._route, "refreshed", lambda *_: threads.append(_thread.get_ident())):
                client.enqueue("mail", "x")
                return int(wait_until("the refresher has asked", lambda: threads)[0])

        with fila.Client(self.servers) as closed:
            thread = thread_of(closed)
        wait_until("that of a closed client has ended", lambda: thread not in sys._current_frames())
        thread = thread_of(fila.Client(self.servers))
        wait_until("that of a dropped client has ended", lambda: thread not in sys._current_frames())

    def test_start_again_in_a_forked_child(self) -> None:
        client = self.enterContext(fila.Client(self.servers))
        client.enqueue("mail", "x")
        if not (child := os.fork()):
            try:
                with mock.patch.object(client._calls._route, "refreshed") as refreshed:
                    client.enqueue("mail", "x")
                    wait_until("the child has asked", lambda: refreshed.call_args and refreshed.call_args.args[1])
                os._exit(0)
            finally:
                os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)


if __name__ == "__main__":
    main()

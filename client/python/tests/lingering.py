"""gRPC's thread stays for the next call, and no longer than is useful. cluster_test.py runs these."""

import queue
import threading
import unittest
from unittest import mock

from fila import _settings
from fila._base._steps import Try
from fila._net import _linger
from fila._net._connection import CLIENT_CLOSED, Connection
from fila.v1 import queue_pb2
from harness import PATIENCE_SECONDS, wait_until
from harness.cluster import Cluster


class Lingering(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(ids=(1,)))

    def setUp(self) -> None:
        self.enterContext(mock.patch.object(_linger, "LINGER_SECONDS", 3600))
        settings = _settings.Settings.of(self.cluster.servers, 30, "", "", "", "")
        self.connection = Connection(settings, self.cluster.address(1), 10)
        self.addCleanup(self.connection.close, CLIENT_CLOSED)

    def call(self) -> threading.Thread:
        """Returns the thread that has reported the answer. That comes only after the call has been started."""
        threads: queue.Queue[threading.Thread] = queue.Queue()
        request = queue_pb2.DequeueRequest(queue="lingering", wait={"seconds": 60})
        self.connection.start(Try("", request, 70), lambda _: threads.put(threading.current_thread()))
        self.cluster.client.enqueue("lingering", "")
        return threads.get(timeout=PATIENCE_SECONDS)

    def test_calls_in_a_row_share_a_thread_until_the_connection_is_closed(self) -> None:
        thread, = {self.call() for _ in range(5)}
        self.connection.close(CLIENT_CLOSED)
        wait_until("the thread ends", lambda: not thread.is_alive())

    def test_the_thread_ends_if_no_call_comes(self) -> None:
        with mock.patch.object(_linger, "LINGER_SECONDS", 0.01):
            thread = self.call()
            wait_until("the thread ends", lambda: not thread.is_alive())

    def test_the_thread_does_not_hold_up_a_fork(self) -> None:
        self.addCleanup(_linger.release)
        before = self.call()
        _linger.hold()
        wait_until("the thread ends", lambda: not before.is_alive())
        during = self.call()
        wait_until("the next one does not stay", lambda: not during.is_alive())

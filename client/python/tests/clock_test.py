#!/usr/bin/python3
"""Calls work, and end, while a user's test has frozen the clocks. Needs a build."""

import asyncio
import faulthandler
import sys
import unittest
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, free_address, main
from harness.cluster import Cluster

import fila.aio


class FrozenClocks(unittest.TestCase):
    def setUp(self):
        faulthandler.dump_traceback_later(PATIENCE_SECONDS, exit=True)
        self.addCleanup(faulthandler.cancel_dump_traceback_later)

    def frozen(self, at):
        return mock.patch.multiple("time", time=lambda: at, monotonic=lambda: at)

    def test_let_tasks_be_added_and_done(self):
        client = self.enterContext(Cluster(ids=(1,))).client
        for at in 1e9, 4e9:
            with self.frozen(at):
                receipt = client.enqueue("mail", "hello")
                self.assertRaises(fila.NotDone, client.wait, receipt, 0.05)
                client.run(fila.worker("mail")(lambda task: client.stop() or task.lease_lost), stuck=None)
                self.assertIs(client.wait(receipt).json(), False)

    def test_let_a_call_give_up(self):
        nowhere = free_address()
        with self.frozen(1e9):
            self.assertRaises(fila.Unavailable, fila.Client(nowhere, timeout=0.2).enqueue, "mail", "x")
            self.assertRaises(fila.Unavailable, asyncio.run, fila.aio.Client(nowhere, timeout=0.2).enqueue("mail", "x"))


if __name__ == "__main__":
    main()

"""A test that testing_test.py ends in every way. It never closes its node."""

import os
import sys

import fila.testing

cluster = fila.testing.Cluster()
print(cluster.url(), flush=True)
order = sys.stdin.readline().strip()
if order == "fail":
    raise RuntimeError("as ordered")
if order == "clear":
    cluster.clear()
if order == "enqueue":
    cluster.client._calls.timeout = 2
    cluster.client.enqueue("mail", "")
if order == "fork":
    if os.fork():
        os._exit(0)
    os.read(0, 1)  # the child lives on
    os._exit(0)

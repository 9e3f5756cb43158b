#!/usr/bin/python3
"""A real Celery worker and producer whose certificate and token are replaced while they run. Needs a build."""

import sys
import unittest

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main
from harness.cluster import caller
from harness.tls import TlsNode, put

from celery_stage import Shop

from fila._celery.broker import queue_name

EVERYTHING = {"enqueue": ["*"], "dequeue": ["*"], "admin": ["*"]}


class CeleryRenewal(unittest.TestCase):
    def test_a_worker_and_a_producer_go_on_with_new_files(self):
        node = TlsNode()
        self.addCleanup(node.close)
        files = {name: str(node.folder / f"shop-{name}") for name in ("tls_ca", "tls_cert", "tls_key", "token_file")}

        def renew(token):
            certificate, key = node.authority.issue()
            contents = node.authority.pem(), certificate.read_text(), key.read_text(), token
            for path, text in zip(files.values(), contents):
                put(path, text)
            return certificate

        old = renew("old-token")
        tester, new = caller("tester", "tester", **EVERYTHING), caller("new", "new-token", **EVERYTHING)
        node.guard("tester", tester, new, caller("old", "old-token", **EVERYTHING)).start_all()
        shop = Shop(f"fila://{node.servers}", None, worker_proc_alive_timeout=PATIENCE_SECONDS,
                    broker_transport_options={"lease": 6, "timeout": PATIENCE_SECONDS, **files})
        self.addCleanup(shop.close)
        shop.worker()
        shop.send("gated", "long")
        shop.wait_for("long")

        renew("new-token")
        node.authority.revoke(old)
        put(node.folder / "auth.toml", tester + new)
        node.accept()
        shop.send("spawn", "renewed", 1)  # a child of the pool sends the second one
        shop.wait_for("renewed", 2)
        shop.let_end("long")

        def unfinished():
            stats = node.call(f"queues/{queue_name(shop.queue)}")
            return sum(int(stats.get(state, 0)) for state in ("ready", "leased", "delayed"))
        shop.until("all tasks are acknowledged", lambda: not unfinished())
        self.assertEqual([note["redelivered"] for note in shop.notes("long")], [False])
        self.assertNotIn("no tasks from queue", shop.log())


if __name__ == "__main__":
    main()

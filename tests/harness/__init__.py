"""What all Python tests share. A suite on real nodes looks like this, and needs a row in tests/suites.txt:

    #!/usr/bin/python3
    import sys
    import unittest

    sys.path.append(f"{sys.path[0]}/../..")  # the folder tests/, from tests/features/mail

    from harness import main, wait_until
    from harness.cluster import Cluster  # this also puts the clone's package `fila` on the path

    class Mail(unittest.TestCase):
        def test_is_counted(self):
            cluster = self.enterContext(Cluster())
            cluster.fila("enqueue", "--queue", "mail", "hello")
            wait_until("it is counted", lambda: cluster.call("queues/mail")["ready"] == "1")

    if __name__ == "__main__":
        main(jobs=4)  # side by side, for tests that share nothing and mostly wait

Tests that are plain functions go to `run` instead. Only harness.cluster needs more than Python's own library.
"""

from .basics import FILA, FILAD, PATIENCE_SECONDS, PROGRAMS, TOP, freeze, http, output_of, wait_for_stop, wait_until
from .ports import free_address, free_ports, local_base_port
from .runner import Failed, Skipped, main, named, need, need_go, need_image, run

__all__ = ["FILA", "FILAD", "PATIENCE_SECONDS", "PROGRAMS", "TOP", "Failed", "Skipped", "free_address", "free_ports",
           "freeze", "http", "local_base_port", "main", "named", "need", "need_go", "need_image", "output_of", "run",
           "wait_for_stop", "wait_until"]

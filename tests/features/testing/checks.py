"""What an application does with fila.testing. testing_test.py runs it with FILAD, and again in Docker.

client/python/tests has more on run_tasks, kill and restart.
"""

import dataclasses
import os
import threading
import time
import unittest

import fila.testing

check = unittest.TestCase()
with fila.testing.Cluster() as cluster, fila.testing.Cluster() as other:
    first = fila.testing.EnqueuedTask(b'{"to":"ana"}', "first", {"a": "b"}, delay=3600, priority=3, ttl=7200,
                                      group="ana", time_limit=60, replace_key="key")
    cluster.client.enqueue_many("mail", [first, *[""] * 1000, fila.NewTask("é", "last", priority=9)])
    other.client.enqueue("mail", "")
    tasks = cluster.enqueued("mail")
    check.assertEqual((len(tasks), dataclasses.replace(tasks[0], at=None)), (1002, first))
    check.assertEqual((tasks[0].json(), round((tasks[0].at.timestamp() - time.time()) / 3600)), ({"to": "ana"}, 1))
    check.assertEqual((tasks[-1], tasks[-1].text), (fila.testing.EnqueuedTask("é".encode(), "last", priority=9), "é"))
    check.assertEqual(cluster.enqueued("mail"), tasks)
    cluster.clear()
    check.assertEqual((cluster.enqueued("mail"), len(other.enqueued("mail"))), ([], 1))

    cluster.client.enqueue("first", "", delay=3600)
    step = fila.worker("first")(lambda task: fila.Done(then=[("second", "")]))
    check.assertRaises(ZeroDivisionError, cluster.run_tasks, step, fila.worker("second")(lambda _: 1 / 0), delayed=True)
    check.assertEqual([task.delay >= 24 * 3600 for task in cluster.enqueued("second")], [True])
    check.assertEqual(cluster.leader(), 1)

    if "FILAD" in os.environ:
        other.kill(1)
        threading.Timer(0.3, other.restart, [1]).start()
        check.assertEqual(other.run_tasks(fila.worker("mail")(lambda _: None)), 1)  # it waits for the restart
    else:
        for call, argument in (cluster.kill, 1), (cluster.restart, 1), (fila.testing.Cluster, 3):
            check.assertRaisesRegex(FileNotFoundError, "needs the program filad", call, argument)
check.assertRaisesRegex(RuntimeError, "no node", cluster.clear)
check.assertRaisesRegex(RuntimeError, "code 2.*no.such", fila.testing.Cluster, flags=["--no_such", "1"])
check.assertRaisesRegex(ValueError, "not both", fila.testing.Cluster, filad="filad", image="fila")
print("PASS")

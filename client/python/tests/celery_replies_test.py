#!/usr/bin/python3
"""The reply queues of rpc:// end with their clients, and never before. Real workers and nodes; needs a build."""

import json
import os
import subprocess
import sys
import textwrap
import unittest
import uuid
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main
from harness.cluster import Cluster, caller

from celery.app.task import Context
from celery_stage import HERE, Shop

from fila._calls import _warnings
from fila._celery import replies

CLUSTER = Cluster((1,)).guard("of-the-test", caller("test", "of-the-test", admin=["*"]),
                              caller("shop", "of-celery", enqueue=["*"], dequeue=["*"]))
# The start of each client. It stops at pause() until the test lets it go on.
PREAMBLE = f"""
import os, sys
from celery_app import app, append, gated
from fila._celery import replies
replies.EXIT_SECONDS = {PATIENCE_SECONDS}
def pause():
    print("paused", flush=True)
    sys.stdin.readline()
print(app.thread_oid, flush=True)
"""


def open_shop(cluster, **settings):
    return Shop(f"fila://:of-celery@{cluster.servers}", None, result_backend="rpc://",
                broker_transport_options={"timeout": PATIENCE_SECONDS}, broker_connection_timeout=PATIENCE_SECONDS,
                **settings)


SHARED = open_shop(CLUSTER)


def setUpModule():
    unittest.enterModuleContext(CLUSTER)
    unittest.addModuleCleanup(SHARED.close)
    SHARED.worker("--pool=threads", "--concurrency=8")


class Caller:
    """A process that runs a few lines, with the application of celery_app.py."""

    def __init__(self, test, lines, shop=SHARED, cluster=CLUSTER):
        self._test, self._shop, self._cluster = test, shop, cluster
        environment = {**os.environ, "PYTHONPATH": f"{HERE.parent}:{HERE}", "TEST_FOLDER": str(shop.folder),
                       "TEST_SETTINGS": json.dumps(shop.settings)}
        self.process = test.enterContext(subprocess.Popen(
            [sys.executable, "-c", PREAMBLE + textwrap.dedent(lines)], env=environment, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT))
        test.addCleanup(self.process.kill)
        self.queue = self.process.stdout.readline().strip()

    def await_pause(self):
        if (line := self.process.stdout.readline()) != "paused\n":
            self.process.stdin.close()
            self._test.fail(line + self.process.stdout.read())

    def go_on(self):
        print(file=self.process.stdin, flush=True)

    def finish(self):
        """Returns what it has printed."""
        output = self.process.communicate(timeout=PATIENCE_SECONDS)[0]
        self._test.assertEqual(self.process.returncode, 0, output)
        return output

    def counts(self):
        return counts_of(self.queue, self._cluster)

    def await_counts(self, **wanted):
        self._shop.until(f"the reply queue has {wanted}", lambda: all(
            int((self.counts() or {}).get(name, 0)) == count for name, count in wanted.items()))

    def await_no_queue(self):
        self._shop.until("the reply queue has gone", lambda: not self.counts())


def counts_of(queue, cluster=CLUSTER):
    return next((each for each in cluster.call("queues").get("queues", ()) if each["queue"] == queue), None)


def store(queue, shop=SHARED):
    """Sends a result, as a worker does."""
    shop.app.backend.store_result("task", 1, "SUCCESS", request=Context(reply_to=queue, correlation_id="task"))


class Warnings(unittest.TestCase):
    def test_are_about_neither_markers_nor_countdowns(self):
        queue, marker = str(uuid.uuid4()), replies._id_of_result("task")
        with SHARED.app.connection() as connection:
            connection.connect().fila.call(replies._marker(queue, marker))
        CLUSTER.fila("task", "cancel", "--queue", queue, marker)  # as if it had expired
        CLUSTER.fila("queue", "create", "brief", "--ttl", "1m")
        with mock.patch.object(_warnings, "log") as log:
            store(queue)
            SHARED.app.send_task("any", queue="lasting", countdown=3600, expires=60, ignore_result=True)
            SHARED.app.send_task("any", queue="brief", countdown=3600, ignore_result=True)
            log.warning.assert_not_called()


class AQueueGoes(unittest.TestCase):
    def test_when_its_client_has_read_all_results(self):
        client = Caller(self, "print(append.delay('a', 'b').get())")
        self.assertEqual(client.finish(), "ab\n")
        client.await_no_queue()

    def test_when_its_client_exits_with_results_that_it_has_polled_or_never_asked_for(self):
        client = Caller(self, """
            results = [append.delay('a', more) for more in 'bcd']
            pause()
            print(results[1].ready())
            append.delay('a', 'e')
            pause()
        """)
        client.await_pause()
        client.await_counts(ready=3)
        client.go_on()
        self.assertEqual(client.process.stdout.readline(), "True\n")
        client.await_pause()
        client.await_counts(added=4)
        self.assertEqual(client.finish(), "")
        client.await_no_queue()

    def test_when_its_client_exits_while_its_keeper_holds_a_result(self):
        client = Caller(self, "append.delay('a', 'b').get(); unread = append.delay('held', ''); pause()")
        client.await_pause()
        SHARED.wait_for("held")
        client.await_counts(ready=0, leased=1)
        self.assertEqual(client.finish(), "")
        client.await_no_queue()

    def test_when_its_client_exits_before_the_results_come(self):
        client = Caller(self, "for _ in range(3): print(gated.delay('late').id)")
        tasks = client.finish().split()
        client.await_no_queue()
        SHARED.let_end("late")
        SHARED.until("the worker has sent them", lambda: all(f"[{id}] succeeded" in SHARED.log() for id in tasks))
        client.await_no_queue()

    def test_when_its_client_is_interrupted_while_its_keeper_starts_however_long_that_takes(self):
        client = Caller(self, """
            import signal, time, types
            from fila._base import _child
            from fila._celery.link import Link
            signal.signal(signal.SIGINT, signal.default_int_handler)
            _child._PROGRAM = _child._PROGRAM.replace("serve()", "import os; os.kill(os.getppid(), 2); serve()")
            def close_slowly(link, seconds, close=Link.close):
                close(link, seconds)
                replies._clock = types.SimpleNamespace(now=lambda: time.monotonic() + replies.EXIT_SECONDS)
            Link.close = close_slowly
            result = gated.delay('interrupted')
            try:
                result.get()
            except KeyboardInterrupt:
                print(result.id)
        """)
        task = client.finish().strip()
        SHARED.let_end("interrupted")
        SHARED.until("the worker has sent it", lambda: f"[{task}] succeeded" in SHARED.log())
        client.await_no_queue()

    def test_when_the_results_of_a_killed_client_expire(self):
        client, worker = Caller(self, "append.delay('a', 'b').get(); pause()"), open_shop(CLUSTER, result_expires=1)
        self.addCleanup(worker.close)
        client.await_pause()
        client.process.kill()
        store(client.queue, worker)
        client.await_no_queue()


class AResultStays(unittest.TestCase):
    def test_after_its_queue_has_gone_once_and_when_the_leader_is_killed(self):
        cluster = self.enterContext(Cluster(handover_seconds=None))
        shop = open_shop(cluster)
        self.addCleanup(shop.close)
        shop.worker("--pool=solo")
        client = Caller(self, """
            late = gated.delay('late')
            pause()
            print(late.get(), append.delay('a', 'b').get())
        """, shop, cluster)
        client.await_pause()
        store(client.queue, shop)
        cluster.fila("queue", "purge", client.queue)
        client.await_no_queue()
        shop.let_end("late")
        client.await_counts(ready=1)
        cluster.kill(shop.until("a node leads", cluster.leader))
        self.assertIn("None ab\n", client.finish())
        client.await_no_queue()

    def test_if_an_earlier_task_had_the_same_id_and_result(self):
        client = Caller(self, "for _ in range(3): append.apply_async(['a', 'b'], task_id='same')\npause()")
        client.await_pause()
        client.await_counts(ready=3)

    def test_for_the_hooks_that_run_at_exit(self):
        client = Caller(self, "import atexit; atexit.register(lambda: print(result.get())); "
                              "result = append.delay('a', 'b')")
        self.assertEqual(client.finish(), "ab\n")

    def test_for_a_parent_whose_child_exits_and_the_reverse(self):
        for waiter in "parent", "child":
            client = Caller(self, f"""
                from fila._net import _process
                _process.expect_forks()
                result = gated.delay('{waiter}')
                ended, lives = os.pipe()
                if bool(os.fork()) != ('{waiter}' == 'parent'):
                    os.close(ended)
                    sys.exit(gated.apply_async(['{waiter}'], task_id=result.id) and 0)
                os.close(lives)
                os.read(ended, 1)
                pause()
            """)
            client.await_pause()
            SHARED.let_end(waiter)
            client.await_counts(ready=2)

    def test_in_an_ordinary_queue_if_the_user_has_named_it(self):
        store("answers")
        self.assertEqual(CLUSTER.call("queues/answers")["settings"]["expired_tasks"], "EXPIRED_TASKS_DEAD")


if __name__ == "__main__":
    main(jobs=8)

#!/usr/bin/python3
"""Celery's keeper in a worker that runs for months: what it keeps, and what happens when one of the two hangs.

Needs a build. Without arguments, all tests run except those of Slow.
"""

import asyncio
import gc
import os
import signal
import socket
import sys
import types
import unittest

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, freeze, main, wait_until
from harness.cluster import Cluster

from celery_stage import Shop

from fila._base._frames import await_frame, frame
from fila._celery import keeper, link
from fila._celery.broker import Broker, queue_name
from fila._celery.leases import Lease, Leases
from fila._celery.tickets import now
from fila.errors import Error
from fila.v1 import admin_pb2, queue_pb2

CLUSTER = Cluster((1,))
URL = f"fila://{CLUSTER.servers}?timeout={PATIENCE_SECONDS}"
KEEPER = b"fila._celery.keeper"


def setUpModule():
    unittest.enterModuleContext(CLUSTER)


def create(queue, **settings):
    CLUSTER.client.call(admin_pb2.CreateQueueRequest(queue=queue_name(queue), settings=settings))


class Case(unittest.TestCase):
    def shop(self, options="", **settings):
        shop = Shop(URL + options, CLUSTER.client, worker_proc_alive_timeout=PATIENCE_SECONDS,
                    broker_connection_timeout=PATIENCE_SECONDS, **settings)
        self.addCleanup(shop.close)
        return shop

    def check_hung_keeper(self, pool):
        shop = self.shop("&stuck=2&lease=6")
        shop.worker(f"--pool={pool}", "--concurrency=1")
        shop.send("record", "before")
        shop.wait_until_empty()
        hung, = shop.processes(KEEPER)
        freeze(hung)
        shop.send("record", "after")
        shop.wait_for("after")
        self.assertIn("hangs, so it is replaced", shop.log())
        self.assertFalse(os.path.exists(f"/proc/{hung}"))

    def check_hung_worker(self, pool, code):
        shop = self.shop("&stuck=2")
        create(shop.queue, time_limit={"seconds": 1})
        shop.send("gated", "never")
        worker = shop.worker(f"--pool={pool}", "--concurrency=1", "--prefetch-multiplier=1")
        self.assertEqual(worker.wait(PATIENCE_SECONDS), code, shop.log())
        self.assertIn("because it is stuck", shop.log())
        wait_until("no process is left", lambda: not shop.processes())


class Keepers(Case):
    def test_return_a_task_only_after_the_cancelled_dequeue_of_its_queue_has_ended(self):
        async def calls():
            made = asyncio.Queue()

            async def call(request):
                made.put_nowait(request.queue)
                return queue_pb2.NackResponse()

            leases = Leases(types.SimpleNamespace(call=call), "", None)
            running, ended = asyncio.create_task(leases.run()), asyncio.Event()
            leases.return_after("cancelled", asyncio.create_task(ended.wait()))
            for queue in "cancelled", "other":
                leases.settle(Lease(queue, "task", 1, 1, 0.0), link.UNBEGUN)
            first = await made.get(), made.qsize()
            ended.set()
            await leases.all_settled()
            running.cancel()
            return first, made.get_nowait()

        self.assertEqual(asyncio.run(calls()), (("other", 0), "cancelled"))

    def test_wait_at_their_stop_only_for_verdicts_that_can_count(self) -> None:
        async def stop() -> None:
            own = keeper.Keeper(Broker.of(f"fila://{CLUSTER.servers}?timeout=3600", {}, None, None), "", None)
            for verdict, lost in (link.UNBEGUN, False), (link.REQUEUE, True), (link.ACK, True):
                last = own._leases.hold(Lease("queue", "task", 1, 1, 0.0, seconds=0.01, lost=lost))
                own._leases.settle(last, verdict)  # nothing sends it
            stopping = asyncio.ensure_future(own._stop(0.01, 3600))
            await asyncio.wait([stopping], timeout=0.5)
            self.assertFalse(stopping.done(), "an ack can outlast its lease")
            own._leases.held.remove(last)
            await asyncio.wait_for(stopping, PATIENCE_SECONDS)

        with self.assertLogs("fila.celery"):
            asyncio.run(stop())

    def test_let_no_dequeue_overtake_an_ack_that_has_outlasted_its_lease(self) -> None:
        async def fetch() -> None:
            own = keeper.Keeper(Broker.of(f"fila://{CLUSTER.servers}", {}, None, None), "", None)
            await own._client.enqueue("overtaken", "")
            task, = (await own._client.call(own._request("overtaken", 1))).tasks
            lease = own._leases.hold(Lease.of(task, own._broker, -3600.0))  # as if it had expired
            own._leases.settle(lease, link.ACK)  # nothing sends it yet
            fetching = asyncio.ensure_future(own._dequeue(own._request("overtaken", 1)))
            await asyncio.wait([fetching], timeout=0.5)
            self.assertFalse(fetching.done())
            await own._leases._settle([lease])
            await asyncio.wait_for(fetching, PATIENCE_SECONDS)
            await own._client.close()

        asyncio.run(fetch())

    def check_failures(self, queue, refusal, sizes):
        """Three tasks fail, each for its own reason. `sizes`: how many leases each nack must have."""
        async def fail():
            async def call(request):
                nacks.append(len(request.leases))
                if refusal and any(lease.reason for lease in request.leases):
                    raise refusal
                return await own._client.call(request)

            own = keeper.Keeper(Broker.of(URL, {}, None, None), "", None)
            leases = Leases(types.SimpleNamespace(call=call), "", None)
            for task in (await own._client.call(own._request(queue, 3))).tasks:
                leases.settle(Lease.of(task, own._broker, now()), link.FAIL, task.task_id, f"in {task.task_id}")
            running = asyncio.create_task(leases.run())
            await leases.all_settled()
            running.cancel()
            await own._client.close()

        nacks, ids = [], [receipt.task_id for receipt in CLUSTER.client.enqueue_many(queue, ["", "", ""])]
        asyncio.run(fail())
        self.assertEqual(nacks, sizes)
        for task_id in ids:
            attempt, = CLUSTER.client.call(admin_pb2.GetTaskRequest(queue=queue, task_id=task_id)).attempts
            self.assertEqual((attempt.reason, attempt.stack_trace), (task_id, f"in {task_id}"))

    def test_report_different_failures_in_one_call(self):
        self.check_failures("together", None, [3])

    def test_report_each_failure_alone_if_the_cluster_refuses_them_together(self):
        for reason in "UPGRADE_NEEDED", "REQUEST_TOO_LARGE":
            self.check_failures(reason.lower(), Error("refused", reason=reason), [3, 1, 1, 1])

    def test_prevent_the_retry_of_a_task_that_has_failed_after_its_lease_expired(self):
        def stats():
            return CLUSTER.client.call(admin_pb2.GetQueueStatsRequest(queue="expired"))

        async def fail():
            own = keeper.Keeper(Broker.of(f"{URL}&lease=1", {}, None, None), "", None)
            task, = (await own._client.call(own._request("expired", 1))).tasks
            await asyncio.to_thread(wait_until, "its lease has expired", lambda: not stats().leased)
            own._leases.settle(lease := Lease.of(task, own._broker, now()), link.FAIL, "too late")
            await own._leases._settle([lease])
            await own._client.close()

        CLUSTER.client.enqueue("expired", "")
        asyncio.run(fail())
        self.assertEqual(stats().dead, 1)

    def test_keep_nothing_of_ended_tasks(self):
        """In this process, with the test as the worker. The last tasks time out before they are settled."""
        verdicts = [link.ACK, link.REJECT, link.REQUEUE] * 50
        create("ends", max_attempts=1)
        create("timeouts", max_attempts=1, time_limit={"seconds": 1})

        def until(what, condition):
            return asyncio.to_thread(wait_until, what, condition)

        async def leases():
            """On the keeper's thread: CPython fails to build a tuple while another thread holds all objects."""
            return sum(type(each) is Lease and each.queue in ("ends", "timeouts") for each in gc.get_objects())

        async def work(reader, writer, queue):
            CLUSTER.client.enqueue_many(queue, verdicts)
            writer.write(frame(link.CONSUME, queue))
            tasks = []
            while len(tasks) < len(verdicts):
                kind, *task = await await_frame(reader)
                tasks += [(Lease(*task[0]).tag, task[-1])] if kind == link.TASK else []
            self.assertGreaterEqual(await leases(), len(verdicts))
            if queue == "timeouts":
                await until("they time out", lambda: CLUSTER.call("queues/timeouts")["leased"] == "0")
            for tag, verdict in tasks:
                writer.write(frame(link.SETTLE, tag, verdict.decode(), "a reason"))
            loop = asyncio.get_running_loop()
            await until("no lease is left", lambda: not asyncio.run_coroutine_threadsafe(leases(), loop).result())

        async def both():
            ours, theirs = [await asyncio.open_unix_connection(sock=end) for end in socket.socketpair()]
            running = asyncio.ensure_future(keeper.Keeper(Broker.of(URL, {}, None, None), "", theirs[1]).run(theirs[0]))
            for queue in "ends", "timeouts":
                await work(*ours, queue)
            ours[1].write(frame(link.CLOSE))
            await running

        asyncio.run(both())

    def test_that_hang_are_replaced(self):
        self.check_hung_keeper("prefork")

    def test_end_a_worker_that_is_full_of_tasks_that_have_timed_out(self):
        self.check_hung_worker("prefork", 1)


class Slow(Case):
    def test_a_hung_keeper_of_greenlets_is_replaced(self):
        self.check_hung_keeper("gevent")

    def test_a_worker_with_hung_threads_ends(self):
        self.check_hung_worker("threads", 1)

    def check_task_that_would_be_given_up(self, pool, task, **settings):
        shop = self.shop("&stuck=2")
        create(shop.queue, time_limit={"seconds": 2}, **settings)
        shop.send(task, "long")
        worker = shop.worker(f"--pool={pool}", "--concurrency=1")
        shop.wait_for("long")
        shop.send("record", "clock", countdown=9, queue=f"clock of {shop.queue}")
        wait_until("the keeper has had time to end it", lambda: shop.stats(f"clock of {shop.queue}").ready)
        self.assertNotIn("because it is stuck", shop.log())
        shop.send("record", "waiting")
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 1, shop.log())
        self.assertIn("because it is stuck", shop.log())
        wait_until("no process is left", lambda: not shop.processes())
        self.assertEqual(shop.stats().ready, 1)

    def test_a_worker_whose_hung_tasks_are_acked_ends_only_once_others_wait(self):
        self.check_task_that_would_be_given_up("prefork", "gated_early")

    def test_a_worker_with_a_hung_last_attempt_ends_only_once_others_wait(self):
        self.check_task_that_would_be_given_up("threads", "gated", max_attempts=1)

    def test_a_worker_that_hangs_as_a_whole_is_killed(self):
        self.check_hung_worker("solo", -signal.SIGKILL)

    def test_a_long_task_without_a_time_limit_ends_nothing(self):
        shop = self.shop("&stuck=3")
        shop.send("gated", "long")
        worker = shop.worker("--pool=solo", "--prefetch-multiplier=1", "--concurrency=1")
        shop.wait_for("long")
        keepers = shop.processes(KEEPER)
        shop.send("record", "clock", countdown=16, queue=f"clock of {shop.queue}")
        wait_until("the keeper has had time to end it", lambda: shop.stats(f"clock of {shop.queue}").ready)
        shop.let_end("long")
        shop.send("record", "after")
        shop.wait_for("after")
        self.assertEqual((worker.poll(), shop.processes(KEEPER)), (None, keepers))

    def test_killed_keepers_leave_no_descriptors_or_children(self):
        shop = self.shop("&lease=3")
        worker, counts = shop.worker("--pool=threads"), []
        for number in range(6):
            shop.send("record", number)
            shop.wait_for(number)
            with open(f"/proc/{worker.pid}/task/{worker.pid}/children") as children:
                counts.append((len(os.listdir(f"/proc/{worker.pid}/fd")), len(children.read().split())))
            shop.kill(KEEPER)
        self.assertEqual(counts[-1], counts[1])

    def test_hard_time_limits_leave_no_lease_even_if_failures_are_not_acked(self):
        shop = self.shop(task_acks_on_failure_or_timeout=False)
        for _ in range(4):
            shop.send("gated", "too long", time_limit=1)
        shop.worker("--concurrency=1", "--prefetch-multiplier=1")
        shop.wait_until_empty()

    def test_a_worker_ends_if_no_keeper_can_start(self):
        shop = self.shop()
        (shop.folder / "broken.py").write_text(
            "import fila._base._child\nfila._base._child._PROGRAM = 'raise SystemExit(1)'")
        worker = shop.worker("--pool=solo", "--include=broken")
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 1, shop.log())
        self.assertIn("can't start", shop.log())


if __name__ == "__main__":
    main(jobs=3, default=["Keepers"])

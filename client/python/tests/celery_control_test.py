#!/usr/bin/python3
"""Celery's remote control, events and broadcast queues, with real workers on real nodes. Needs a build.

Arguments are names of tests, such as Slow or Commands.test_reach_every_pool. Without one, all run except those of Slow.
"""

import contextlib
import itertools
import os
import pathlib
import signal
import socket
import sys
import unittest
import uuid

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, main, output_of, wait_until
from harness.cluster import Cluster, caller

import kombu
from celery_stage import HERE, Shop
from kombu.common import Broadcast
from kombu.exceptions import OperationalError

from fila._celery import broadcast_jobs, broadcast_parts
from fila._celery.broadcast_parts import Outgoing
from fila.v1 import admin_pb2, broadcast_pb2

CLUSTER = Cluster(handover_seconds=None)
POOLS = ("prefork", "solo", "threads", "gevent")
KEEPER = b"fila._celery.keeper"


class Office(Shop):
    """A deployment whose commands and events reach no other."""

    module = "celery_control_app"

    def __init__(self, cluster=CLUSTER, *, prefix=None, token="", **settings):
        self.prefix = f"{uuid.uuid4().hex[:8]}." if prefix is None else prefix
        options = {"timeout": PATIENCE_SECONDS, "global_keyprefix": self.prefix, "token": token}
        super().__init__(f"fila://{cluster.servers}", cluster.client, task_default_queue="main",
                         broker_transport_options=options, worker_proc_alive_timeout=PATIENCE_SECONDS, **settings)
        self.queue = "main"
        self.app.conf.task_queues = [kombu.Queue("main"), Broadcast("news")]

    def hire(self, name, *arguments, **options):
        """A worker that also has a queue with its name."""
        return self.worker(f"--hostname={name}@test", *arguments, queues=[name, "news"], **options)

    def await_ready(self, *names):
        self.until(f"{names} are ready", lambda: all(f"{name}@test ready." in self.log() for name in names))

    def ask(self, name, command, seconds=PATIENCE_SECONDS, **arguments):
        """The worker's reply; None if there is none."""
        replies = self.app.control.broadcast(command, arguments, [f"{name}@test"], reply=True, timeout=seconds)
        return replies[0][f"{name}@test"] if replies else None

    def await_pong(self, name):
        """A command is lost if the worker does not listen yet."""
        self.until(f"{name} answers", lambda: self.ask(name, "ping", seconds=1))

    @contextlib.contextmanager
    def monitor(self, key="#"):
        """Yields a function that returns the events so far."""
        events = []
        with self.app.connection() as connection:
            receiver = self.app.events.Receiver(connection, {"*": events.append}, routing_key=key)
            with receiver.consumer_context(wakeup=False) as (listening, _, _):
                def seen():
                    with contextlib.suppress(socket.timeout):
                        while True:
                            listening.drain_events(timeout=0.01)
                    return events
                yield seen


SHARED = Office(control_exchange="Orders", event_exchange="Diary")
WORKERS = {}


def setUpModule():
    unittest.enterModuleContext(CLUSTER)
    unittest.addModuleCleanup(SHARED.close)
    WORKERS.update({pool: SHARED.hire(pool, f"--pool={pool}", "--task-events") for pool in POOLS})
    SHARED.await_ready(*POOLS)
    SHARED.await_pong("gevent")  # which begins to listen in the background


def kinds(events, task_id):
    return [event["type"] for event in events if event.get("uuid") == task_id]


class Case(unittest.TestCase):
    def office(self, *arguments, **settings):
        office = Office(*arguments, **settings)
        self.addCleanup(office.close)
        return office

    def check_loss_of_a_node(self, number):
        cluster = self.enterContext(Cluster(handover_seconds=None))
        office = self.office(cluster)
        office.hire("one", "--task-events", "--concurrency=1")
        office.await_ready("one")
        with office.monitor() as seen:
            leader = wait_until("a node leads", cluster.leader)
            cluster.kill(leader, number)
            office.await_pong("one")

            def sees_a_new_task():
                sent.append(office.send("record", "after").id)
                office.wait_for("after", len(sent))
                return any(kinds(seen(), task_id) for task_id in sent)
            sent = []
            office.until("the monitor works again", sees_a_new_task)
        office.until("broadcast tasks run again",
                     lambda: office.send("record", "to all", queue="news") and office.notes("to all"))
        self.assertNotRegex(office.log(), "Traceback|is off")


class Commands(Case):
    def test_reach_every_pool(self):
        replies = SHARED.app.control.inspect(timeout=PATIENCE_SECONDS, limit=len(POOLS)).ping()
        self.assertEqual(replies, {f"{pool}@test": {"ok": "pong"} for pool in POOLS})

    def test_serve_as_a_liveness_probe(self):
        probe = SHARED.celery("inspect", "ping", "--destination=prefork@test", f"--timeout={PATIENCE_SECONDS}")
        self.assertEqual(probe.wait(PATIENCE_SECONDS), 0, SHARED.log())
        self.assertIn("1 node online", SHARED.log())

    def test_revoke_a_task_with_a_countdown_from_any_pool(self):
        for pool in POOLS:
            queue = f"later-{pool}"  # nobody consumes it yet, so the countdown can't win
            task = SHARED.send("record", queue, countdown=0.1, queue=queue)
            SHARED.send("ask", f"{pool} has revoked", task.id, queue=pool)
            SHARED.wait_for(f"{pool} has revoked")
            self.assertIn("ok", SHARED.ask(pool, "add_consumer", queue=queue))
            SHARED.until("it is discarded", lambda task=task: f"revoked task: record[{task.id}]" in SHARED.log())
            self.assertEqual(SHARED.notes(queue), [])

    def test_outlast_a_program_that_ends_at_once_and_so_do_events(self):
        program = ("from celery_control_app import app; app.conf.task_send_sent_event = True; "
                   "app.control.revoke('unwanted'); app.send_task('record', ['brief'], task_id='brief', queue='idle')")
        with SHARED.monitor("task.sent") as seen:
            output_of(sys.executable, "-c", program, env=SHARED.environment(), cwd=HERE)
            SHARED.until("the event has come", lambda: kinds(seen(), "brief") == ["task-sent"])
        self.assertIn("unwanted", SHARED.ask("solo", "revoked"))

    def test_terminate_a_task_of_a_full_worker_and_new_workers_learn_all_revokes(self):
        office = self.office()
        office.hire("old", "--concurrency=1", "--prefetch-multiplier=1")
        task = office.send("gated", "endless")
        office.send("record", "next")
        office.wait_for("endless")
        office.until("it is active", lambda: [each["id"] for each in office.ask("old", "active")] == [task.id])
        office.app.control.revoke(task.id, terminate=True)
        office.wait_for("next")
        self.assertEqual(office.notes("endless ended"), [])

        many = [f"{number:0>1000}" for number in range(1500)]  # more than one call can carry
        office.app.control.revoke(many)
        self.assertEqual(len(office.ask("old", "revoked")), 1 + len(many))
        office.hire("new", "--pool=solo", mingle=True)
        office.await_ready("new")
        self.assertIn("mingle: sync with 1 nodes", office.log()[-8000:])
        self.assertTrue(set(office.ask("new", "revoked")) == {task.id, *many})

    def test_show_no_token(self):
        office = self.office(token="secret-option")
        url = f"fila://:secret-url@{CLUSTER.servers}"
        office.settings["broker_url"] = f"{url};{url}?lease=60"
        office.hire("one", "--pool=solo")
        office.await_ready("one")
        self.assertIn(CLUSTER.address(1), office.ask("one", "stats")["broker"]["hostname"])
        for command in "stats", "conf", "report":
            self.assertNotRegex(str(office.ask("one", command)), "secret-(url|option)")

    def test_stay_within_their_prefix(self):
        staging = self.office(control_exchange="Orders")
        staging.app.control.revoke("of staging")
        self.assertNotIn("of staging", SHARED.ask("threads", "revoked"))

    def test_cost_a_forking_worker_no_thread_and_no_process(self):
        self.assertTrue(SHARED.ask("prefork", "stats"))
        threads = pathlib.Path(f"/proc/{WORKERS['prefork'].pid}/task")
        self.assertEqual(len(list(threads.iterdir())), 1)
        children = (threads / str(WORKERS["prefork"].pid) / "children").read_text().split()
        self.assertEqual(len(children), 3, "two in the pool, and the keeper")

    def test_are_sent_again_while_listeners_are_missing(self):
        class Recovering:
            def call(self, _):
                return broadcast_pb2.PublishResponse(listeners=[next(counts)])
        counts, client = itertools.chain([0, 3, 2], itertools.repeat(3)), Recovering()
        for _ in range(2):
            self.assertEqual(broadcast_jobs._publish(client, "commands", Outgoing("id", "", b"revoke")), 3)

    def test_work_again_after_the_leader_is_killed(self):
        self.check_loss_of_a_node(signal.SIGKILL)


class Events(Case):
    def test_reach_a_new_monitor_from_every_pool(self):
        with SHARED.monitor() as seen, SHARED.monitor("worker.#") as of_workers:
            tasks = [SHARED.send("record", "watched", queue=pool).id for pool in POOLS * 10]
            SHARED.until("all have ended", lambda: set(tasks) <= {
                event["uuid"] for event in seen() if event["type"] == "task-succeeded"})
            for each in tasks:
                self.assertEqual(kinds(seen(), each), ["task-received", "task-started", "task-succeeded"])
            SHARED.until("all have sent heartbeats", lambda: len({each["hostname"] for each in of_workers()}) == 4)
            self.assertEqual({event["type"] for event in of_workers()}, {"worker-heartbeat"})

    def test_are_sent_only_if_somebody_wants_them(self):
        class Counting:
            def call(self, request):
                requests.append(request)
                return broadcast_pb2.PublishResponse(listeners=[each.key == "wanted" for each in request.messages])
        requests, (ours, theirs) = [], socket.socketpair()
        with ours, theirs:
            ours.close()
            events = [(f"id{number}", f"key {number % 2}", b"payload") for number in range(3000)]
            job = broadcast_jobs._Posting(broadcast_jobs._Application(theirs), Counting(), "events", asks_first=True)
            job.run([*events, ("last", "wanted", b"payload")])
        self.assertEqual([(each.dry_run, len(each.messages)) for each in requests], [(True, 3), (False, 1)])

    def test_of_a_slow_monitor_are_lost_and_it_is_told_while_others_get_all(self):
        office, count = self.office(), 60
        with office.monitor() as slow, office.monitor() as quick, office.app.events.default_dispatcher() as events:
            for number in range(count):
                events.send("task-large", uuid=number, filling="x" * 900_000)
                wait_until("the quick monitor has it", lambda number=number: kinds(quick(), number))
            with self.assertLogs("fila.celery", "WARNING") as logs:
                def has_caught_up():
                    events.send("task-last", uuid="last")
                    return kinds(slow(), "last")
                wait_until("the slow monitor works again", has_caught_up)
            self.assertLess(sum(event["type"] == "task-large" for event in slow()), count)
            self.assertRegex("".join(logs.output), "messages of exchange celeryev .*lost")


class Broadcasts(Case):
    def test_run_once_in_every_worker_and_leave_no_queue(self):
        SHARED.send("record", "to all", queue="news")
        SHARED.send("record", "to all, later", queue="news", countdown=0.2)
        SHARED.wait_for("to all, later", len(POOLS))
        self.assertEqual(len({note["pid"] for note in SHARED.wait_for("to all", len(POOLS))}), len(POOLS))
        self.assertEqual(len(SHARED.notes("to all")), len(POOLS))
        self.assertNotRegex(str(CLUSTER.client.call(admin_pb2.ListQueuesRequest())), "bcast|news|pidbox|celeryev|diary")

    def test_can_be_requeued_and_also_reach_durable_queues(self):
        exchange = kombu.Exchange("both", "fanout")
        with self.office().app.connection() as connection:
            passing, lasting = (kombu.Queue(name, exchange, exclusive=name == "passing")(connection.default_channel)
                                for name in ("passing", "lasting"))
            passing.declare()
            connection.Producer().publish("hello", exchange=exchange, declare=[lasting])
            first = wait_until("it has come", passing.get)
            first.requeue()
            again = wait_until("it has come again", passing.get)
            self.assertEqual([(each.payload, each.delivery_info["redelivered"]) for each in (first, again)],
                             [("hello", False), ("hello", True)])
            self.assertEqual(lasting.get(no_ack=True).payload, "hello")

    def test_arrive_once_and_whole_although_calls_are_repeated(self):
        payloads = [b"", os.urandom(3 << 20), *(b"small",) * 1500]
        requests = list(broadcast_parts.requests("c", [Outgoing(f"id{number}", "k" * 255, payload)
                                                       for number, payload in enumerate(payloads)]))
        for request in requests:
            CLUSTER.client.call(request)  # which refuses what is too large
        assembler = broadcast_parts.Assembler()
        got = [assembler.add(part.payload) for request in requests for _ in range(2) for part in request.messages]
        self.assertEqual([payload for payload in got if payload is not None], payloads)


class OldDeployments(Case):
    def test_run_tasks_say_once_what_is_off_and_come_on_after_a_grant(self):
        token, tasks = "secret-of-the-shop", {"enqueue": ["*"], "dequeue": ["*"]}
        cluster = self.enterContext(Cluster((1,)).guard(token, caller("shop", token, **tasks)))
        office = self.office(cluster, prefix="", token=token, task_send_sent_event=True)
        office.hire("one", "--task-events", "--pool=solo", mingle=True)
        office.send("record", "before")
        office.wait_for("before")
        with self.assertRaisesRegex(OperationalError, r'remote control .*broadcast = \["celery.pidbox"\]'):
            office.app.control.revoke("some id")
        with self.assertRaisesRegex(OperationalError, r'remote control .*listen = \["reply.celery.pidbox"\]'):
            office.app.control.ping()
        office.until("it says why there are no events", lambda: 'broadcast = ["celeryev"]' in office.log())
        office.kill(KEEPER)  # so that it reconnects
        office.until("it has started again", lambda: office.log().count("mingle: skipped") == 2)

        needed = {"broadcast": ["celery.pidbox", "reply.celery.pidbox", "celeryev"],
                  "listen": ["celery.pidbox", "reply.celery.pidbox", "celeryev", "news"]}
        cluster.guard(token, caller("shop", token, **tasks, **needed))
        office.until("it notices the grant", lambda: "remote control is on now" in office.log())
        self.assertEqual(office.ask("one", "ping"), {"ok": "pong"})
        with office.monitor() as seen:
            office.until("events come", seen)
        said, = [line for line in office.log().splitlines() if "remote control is off" in line]
        self.assertIn('listen = ["celery.pidbox"] and broadcast = ["reply.celery.pidbox"]', said)


class Slow(Case):
    def test_commands_work_again_after_the_leader_freezes(self):
        self.check_loss_of_a_node(signal.SIGSTOP)

    def test_a_worker_goes_on_and_stops_without_a_leader(self):
        cluster = self.enterContext(Cluster(handover_seconds=None))
        office = self.office(cluster)
        office.settings["broker_transport_options"]["timeout"] = 3
        worker = office.hire("one", "--task-events", "--concurrency=1")
        office.send("gated", "first")
        office.send("record", "second")
        office.wait_for("first")
        office.until("it has both", lambda: office.ask("one", "reserved"))
        with office.app.connection() as connection:
            connection.default_channel
            cluster.kill(1)
            cluster.kill(2)
            office.let_end("first")
            office.wait_for("first ended")
            with self.assertRaisesRegex(OperationalError, "remote control .* has failed"):
                wait_until("the last node gives up", lambda: office.app.control.revoke("id", connection=connection))
        worker.terminate()
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 0, office.log())

    def test_every_pool_answers_after_its_keeper_is_killed_and_says_goodbye(self):
        for pool in POOLS:
            office = self.office()
            worker = office.hire("one", f"--pool={pool}")
            office.await_ready("one")
            office.kill(KEEPER)
            office.until("it reconnects", lambda office=office: office.log().count("] Connected to") > 1)
            office.await_pong("one")
            self.assertEqual(len(office.processes(KEEPER)), 1)
            with office.monitor("worker.offline") as seen:
                seen().clear()
                office.app.control.shutdown()
                self.assertEqual(worker.wait(PATIENCE_SECONDS), 0, office.log())
                office.until("it has said goodbye", seen)
            office.until("no process is left", lambda office=office: not office.processes())


if __name__ == "__main__":
    main(jobs=4, default=["OldDeployments", "Commands", "Events", "Broadcasts"])

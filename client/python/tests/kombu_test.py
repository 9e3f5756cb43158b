#!/usr/bin/python3
"""What kombu promises of every transport, and how exchanges route. On real nodes, without a worker. Needs a build."""

import concurrent.futures
import logging
import socket
import subprocess
import sys
import unittest
import uuid
from collections.abc import Callable
from unittest import mock

sys.path.append(f"{sys.path[0]}/../../../tests")

from harness import PATIENCE_SECONDS, TOP, main, wait_until
from harness.cluster import Cluster

import kombu
from celery import Celery
from kombu import Exchange, Queue, binding
from kombu.exceptions import OperationalError

import fila.celery
from fila._celery import replies, topic
from fila.v1 import admin_pb2, queue_pb2

CLUSTER = Cluster((1,))
URL = f"fila://{CLUSTER.servers}"
WARNINGS: list[str] = []


class Collector(logging.Handler):
    def emit(self, record: logging.LogRecord) -> None:
        WARNINGS.append(record.getMessage())


def setUpModule() -> None:
    unittest.enterModuleContext(CLUSTER)
    logging.getLogger("fila").addHandler(Collector(logging.WARNING))


def warnings(*words: str) -> list[str]:
    return [text for text in list(WARNINGS) if all(word in text for word in words)]


class Case(unittest.TestCase):
    """Each test has a prefix of its own, so it shares neither queues nor bindings."""

    def setUp(self) -> None:
        self.prefix = f"{uuid.uuid4().hex[:8]}-"
        self.options = {"global_keyprefix": self.prefix, "timeout": PATIENCE_SECONDS}

    def connection(self, url: str = URL, **options: object) -> kombu.Connection:
        return self.enterContext(kombu.Connection(url, connect_timeout=PATIENCE_SECONDS,
                                                  transport_options={**self.options, **options}))

    def app(self, *queues: Queue, **settings: object) -> Celery:
        app = Celery(set_as_current=False)
        app.conf.update({"broker_url": URL, "broker_transport_options": self.options, "task_queues": queues,
                         "broker_connection_timeout": PATIENCE_SECONDS, **settings})
        return app

    def stats(self, queue: str, cluster: Cluster = CLUSTER) -> admin_pb2.GetQueueStatsResponse:
        try:
            return cluster.client.call(admin_pb2.GetQueueStatsRequest(queue=self.prefix + queue))
        except fila.NotFound:
            return admin_pb2.GetQueueStatsResponse()

    def ready(self, *queues: str) -> list[int]:
        return [self.stats(queue).ready for queue in queues]


class Exchanges(Case):
    def test_match_topics_by_whole_words(self) -> None:
        for pattern, taken, others in (("a.*", ["a.x", "a."], ["a", "a.x.y", "ab.x"]),
                                       ("b.#", ["b", "b.x", "b.x.y"], ["bb", "a.b", ""]),
                                       ("#", ["", "a", "a.b"], []), ("*", ["a"], ["", "a.b"]), ("", [""], ["a"]),
                                       ("#.a.#.b", ["a.b", "x.a.a.y.b"], ["b.a", "a.b.c"]),
                                       ("a*.b+", ["a*.b+"], ["aa.b+", "a*.bb"]),
                                       ("#." * 60 + "z", ["z"], ["a." * 60 + "y"])):
            self.assertEqual([key for key in taken + others if topic.matches(pattern, key)], taken, pattern)

    def test_reach_every_queue_from_any_thread_and_say_once_what_they_cannot_see(self) -> None:
        media = Exchange(f"{self.prefix}media", "topic")
        app = self.app(Queue("celery"), Queue("one", media, "video.*"), Queue("all", media, "video.#"),
                       Queue("cuts", [binding(media, "#.cut"), binding(media, "*.cut")]))

        def send(key: str) -> None:
            app.send_task("task", exchange=media.name, routing_key=key)

        with concurrent.futures.ThreadPoolExecutor(3) as threads:
            list(threads.map(send, ["video.cut", "video", "video.long.mix"]))
        self.assertEqual(self.ready("one", "all", "cuts", "celery"), [1, 3, 1, 0])
        self.assertEqual(len(warnings("only its own bindings of topic exchange", media.name)), 1)

    def test_follow_the_applications_of_their_deployment_only(self) -> None:
        media = Exchange("media", "topic")
        apps = [self.app(Queue("celery"), Queue("first", media, "#")),
                self.app(Queue("staging", media, "#"), broker_transport_options={"global_keyprefix": "other"})]
        apps[0].send_task("task", exchange="media", routing_key="key")
        apps.append(self.app(Queue("celery"), Queue("second", media, "#")))  # it shares the pool of connections
        apps[2].send_task("task", exchange="media", routing_key="key")
        self.assertEqual(self.ready("first", "second", "staging"), [2, 1, 0])

    def test_keep_bindings_for_other_connections_until_they_are_removed(self) -> None:
        exchange, producer = Exchange("amq.topic", "topic"), self.connection().Producer()
        with self.connection() as other:
            Queue("exclusive", exchange, "a.*", exclusive=True)(other).declare()
            Queue("kept", exchange, "a.*")(other).declare()
        producer.publish("", "a.b", exchange=exchange)
        Queue("kept")(producer.channel).unbind_from(exchange, "a.*")
        producer.publish("", "a.b", exchange=exchange)
        self.assertEqual(self.ready("kept", "exclusive"), [1, 0])
        self.assertEqual(len(warnings("to exchange amq.topic was dropped")), 1)
        with self.assertRaisesRegex(OperationalError, "no queue is bound"):
            producer.publish("", "a.b", exchange=exchange, mandatory=True)

    def test_match_headers(self) -> None:
        exchange, producer = Exchange("files", "headers"), self.connection().Producer()
        queues = [Queue(rule, exchange, binding_arguments={"x-match": rule, "type": "pdf", "size": 1})
                  for rule in ("all", "any")]
        for headers in {"type": "pdf", "size": 1, "more": 2}, {"type": "pdf"}, {"type": "zip", "size": 1}, {"a": 1}:
            producer.publish("", exchange=exchange, headers=headers, declare=queues)
        self.assertEqual(self.ready("all", "any"), [1, 3])

    def test_pass_messages_on_to_other_exchanges(self) -> None:
        producer = self.connection().Producer()
        first = Exchange("first", arguments={"alternate-exchange": "rest"})(producer.channel)
        second, rest = Exchange("second", "topic")(producer.channel), Exchange("rest", "topic")
        second.bind_to(first, "key")
        first.bind_to(second, "key")
        queues = [Queue("bound", second, "#"), Queue("rest", rest, "#")]
        for key in "key", "other", "another":
            producer.publish("", key, exchange=first, declare=[first, *queues])
        self.assertEqual(self.ready("bound", "rest"), [1, 2])

    def test_of_plugins_are_refused(self) -> None:
        with self.assertRaisesRegex(OperationalError, "no x-delayed-message exchanges"):
            self.connection().Producer(exchange=Exchange("later", "x-delayed-message")).publish("")


class Options(Case):
    def test_without_effect_are_named_once_and_without_their_values(self) -> None:
        options = {**self.options, "visibility_timeout": 1, "sentinel_kwargs": {"password": "secret"}, "lease": 9,
                   "max_retries": 1, "keep_failures": "false"}
        queue = Queue(f"{self.prefix}q", max_length=5, max_priority=9, queue_arguments={"x-dead-letter-exchange": "d"})
        for _ in range(2):
            app = self.app(queue, broker_transport_options=options, broker_vhost="secret")
            with app.connection_for_write() as connection:
                app.send_task("task", queue=queue.name, connection=connection)
        self.assertCountEqual([text.partition(" has no effect on Fila")[0] for text in warnings("has no effect")],
                              ["the transport option visibility_timeout", "the transport option sentinel_kwargs",
                               "the setting broker_vhost", f"the argument x-max-length of queue {queue.name}",
                               f"the argument x-dead-letter-exchange of queue {queue.name}"])
        self.assertEqual(warnings("secret"), [])

    def test_that_are_wrong_are_refused(self) -> None:
        for name, value in ("keep_failures", "often"), ("queue_name_prefix", 5):
            with self.assertRaisesRegex(ValueError, name):
                self.connection(**{name: value}).connect()

    def test_for_prefixes_add_up_and_a_producer_sees_what_is_left(self) -> None:
        queue = f"{self.prefix}left"
        CLUSTER.client.enqueue(queue, "old", delay=3600)
        app = self.app(broker_url=f"{URL}?queue_name_prefix=sqs-")
        for _ in range(2):
            app.send_task("task", queue=queue)
        self.assertEqual(self.ready(f"sqs-{queue}"), [2])
        self.assertEqual(len(warnings(f"queue {queue} still holds tasks (1)")), 1)


class Messages(Case):
    def test_that_are_requeued_are_there_at_once_and_redelivered(self) -> None:
        queue, flags = self.connection().SimpleQueue("q"), []
        queue.put("text")
        for _ in range(25):
            message = queue.get_nowait()
            flags.append(message.delivery_info["redelivered"])
            message.requeue()
        self.assertEqual(flags, [False] + 24 * [True])

    def test_that_are_requeued_use_their_rate_each_time(self) -> None:
        for name, take in ("polled", lambda q: q.get_nowait()), ("pushed", lambda q: q.get(timeout=PATIENCE_SECONDS)):
            rate = admin_pb2.Rate(per_second=1 / 3600, burst=4)
            CLUSTER.client.call(admin_pb2.CreateQueueRequest(queue=self.prefix + name, settings={"rate": rate}))
            queue = self.connection().SimpleQueue(name)
            queue.put("text")
            for _ in range(rate.burst):
                take(queue).requeue()
            stats = self.stats(name)
            self.assertEqual((stats.ready, stats.demand), (1, 0), name)

    def test_that_are_open_when_their_channel_closes_are_redelivered(self) -> None:
        with self.connection() as connection:
            queue = connection.SimpleQueue("q")
            for text in "seen", "unseen":
                queue.put(text)
            queue.get(timeout=PATIENCE_SECONDS)
        queue = self.connection().SimpleQueue("q")
        self.assertEqual([queue.get_nowait().delivery_info["redelivered"] for _ in range(2)], [True, False])

    def test_that_a_cancelled_consumer_has_not_read_return_and_come_once(self) -> None:
        connection = self.connection()
        with connection.SimpleQueue("q") as queue:
            for number in range(3):
                queue.put(number)
            first = queue.get(timeout=PATIENCE_SECONDS)
        self.assertEqual(self.ready("q"), [2])
        queue = connection.SimpleQueue("q")
        queue.put(3)
        messages = [first, *(queue.get(timeout=PATIENCE_SECONDS) for _ in range(3))]
        self.assertEqual([message.payload for message in messages], [0, 1, 2, 3])

    def test_come_by_priority_to_a_consumer_that_was_cancelled_before(self) -> None:
        connection, messages = self.connection(), []
        producer, consumer = connection.Producer(), connection.Consumer(Queue("q"), on_message=messages.append)
        for priority in range(10):
            producer.publish(priority, "q", priority=priority)
            with consumer:
                for _ in range(priority + 1):
                    connection.drain_events(timeout=PATIENCE_SECONDS)
            self.assertEqual([message.payload for message in messages], list(range(priority, -1, -1)))
            while messages:
                messages.pop().requeue()
            self.assertEqual(self.ready("q"), [priority + 1])

    def test_of_another_queue_outlast_a_cancel_in_order(self) -> None:
        connection, got = self.connection(), []
        producer = connection.Producer()
        consumer = connection.Consumer([Queue(name) for name in ("a", "b", "kept")], on_message=got.append)
        for number in range(3):
            for name in "a", "b", "kept":
                producer.publish(f"{name}{number}", name)
        consumer.consume()
        wait_until("the keeper has all", lambda: self.ready("a", "b", "kept") == [0, 0, 0])
        for name in "a", "b":
            consumer.cancel_by_queue(name)
        self.assertEqual((self.ready("a", "b", "kept"), got), ([3, 3, 0], []))
        producer.publish("kept3", "kept")
        for _ in range(4):
            connection.drain_events(timeout=PATIENCE_SECONDS)
        self.assertEqual([message.payload for message in got], ["kept0", "kept1", "kept2", "kept3"])

    def test_are_all_back_when_a_channel_closes_during_a_dequeue(self) -> None:
        names = [f"q{number}" for number in range(20)]
        with self.connection() as connection:
            for name in names:
                connection.Producer().publish("", name)
            connection.Consumer([Queue(name) for name in names], on_message=lambda _: None).consume()
            connection.drain_events(timeout=PATIENCE_SECONDS)
        self.assertEqual(self.ready(*names), [1] * len(names))

    def test_come_by_priority_and_can_be_acked_together_or_recovered(self) -> None:
        queue = self.connection().SimpleQueue("q")
        for priority in 1, 7, 3:
            queue.put(priority, priority=priority)
        messages = [queue.get_nowait() for _ in range(3)]
        self.assertEqual([message.payload for message in messages], [7, 3, 1])
        messages[1].ack(multiple=True)
        queue.consumer.recover(requeue=True)
        self.assertEqual(queue.qsize(), 1)
        wait_until("two are acked", lambda: not self.stats("q").leased)

    def test_leave_out_a_property_that_is_not_json_but_no_header(self) -> None:
        queue = self.connection().SimpleQueue("q")
        with self.assertRaises(TypeError):
            queue.put("", headers={"signal": object()})
        queue.put("", signal=object(), correlation_id="kept")
        properties = queue.get_nowait().properties
        self.assertEqual((properties["correlation_id"], "signal" in properties), ("kept", False))
        self.assertEqual(len(warnings("property signal")), 1)

    def test_expire(self) -> None:
        buffer = self.connection().SimpleBuffer("q")
        buffer.put("late", expiration=0.2)
        buffer.put("in time", expiration=3600)
        wait_until("one has expired", lambda: self.stats("q").dead)
        self.assertEqual(buffer.get(timeout=PATIENCE_SECONDS).payload, "in time")

    def test_can_expire_before_their_eta(self) -> None:
        self.connection().SimpleBuffer("q").put("", expiration=3600, headers={"eta": "2999-01-01T00:00:00+00:00"})
        self.assertEqual(self.stats("q").ready, 1)

    def test_that_are_requeued_get_no_backoff(self) -> None:
        queue = self.connection().SimpleQueue("q")
        queue.put("")
        for _ in range(8):
            queue.get_nowait().requeue()

    def test_stay_purged_if_kombu_repeats_their_publish(self) -> None:
        def lose_first_answer(client: fila.Client, request: queue_pb2.EnqueueRequest, seconds: float | None) -> None:
            enqueue(client, request, seconds)
            if request.queue == f"{self.prefix}q":  # other tests run meanwhile
                tries.append(request)
                if len(tries) == 1:
                    client.call(admin_pb2.PurgeQueueRequest(queue=request.queue))
                    raise fila.Unavailable("the answer was lost")

        tries: list[queue_pb2.EnqueueRequest] = []
        enqueue, producer = replies.enqueue, self.connection().Producer()
        with mock.patch.object(replies, "enqueue", lose_first_answer):
            producer.publish("", routing_key="q", retry=True, retry_policy={"interval_start": 0})
        self.assertEqual((len(tries), self.stats("q").ready), (2, 0))

    def test_are_what_drain_events_waits_for(self) -> None:
        connection = self.connection()
        queue = connection.SimpleQueue("q")
        queue.put("open")
        queue.get(timeout=PATIENCE_SECONDS)
        for seconds in 0, 0.5:
            with self.assertRaises(socket.timeout):
                connection.drain_events(timeout=seconds)

    def test_go_with_a_purge_or_with_their_queue(self) -> None:
        connection = self.connection()
        queue, producer = Queue("q")(connection), connection.Producer()
        producer.publish("", "q")
        self.assertEqual(queue.purge(), 1)
        producer.publish("", "q")
        queue.delete(if_empty=True)
        self.assertEqual(self.ready("q"), [1])
        for _ in range(2):
            queue.delete()
        self.assertEqual(self.stats("q").queue, "")

    def test_that_are_too_large_name_the_cure(self) -> None:
        for size in 2 << 20, 5 << 20, 20 << 20:
            with self.assertRaisesRegex(OperationalError, "raise the nodes' --max_payload_bytes.*chord"):
                self.connection().Producer().publish("x" * size, "q", retry=True)


class Outages(Case):
    def test_fail_calls_as_connection_errors_and_end_within_the_retry_policy(self) -> None:
        cluster = self.enterContext(Cluster(handover_seconds=None))
        url = f"fila://{cluster.servers}"
        patient, hasty = self.connection(url).Producer(), self.connection(url, timeout=1)
        patient.publish("before", "q")
        commander = self.app(broker_url=url, broker_connection_timeout=1)  # a task takes one connection, a command two
        wait_until("it connects", lambda: error_of(lambda: commander.send_task("task")) is None)
        queue = Queue("q")(wait_until("it connects", lambda: error_of(hasty.connect) is None and hasty))
        leader = cluster.leader()
        for node in leader, leader % 3 + 1:
            cluster.kill(node)
        wait_until("the last node knows", lambda: not cluster.call("cluster").get("leader_id"))

        for call in queue.get, queue.purge, lambda: queue.queue_declare(passive=True):
            self.assertIsInstance(error_of(call), hasty.connection_errors)
        early = str(error_of(lambda: patient.publish("", "q", timeout=0.3)))
        self.assertRegex(early, r"gave up after \d?\d\.\d s", "it has waited for the option timeout instead")
        with self.assertRaisesRegex(OperationalError, "has no leader"):
            patient.connection.clone(connect_timeout=3).ensure_connection(max_retries=0)
        self.assertIsNotNone(error_of(lambda: commander.control.revoke("id")))

        failures: list[Exception] = []
        policy = {"interval_start": 0, "interval_step": 0.1, "errback": lambda error, _: failures.append(error)}
        fresh = self.app(broker_url=url, broker_connection_timeout=0.3,
                         task_publish_retry_policy={**policy, "max_retries": 10 * PATIENCE_SECONDS})
        with concurrent.futures.ThreadPoolExecutor(2) as threads:
            sent = [threads.submit(fresh.send_task, "task", queue="new"),
                    threads.submit(hasty.Producer().publish, "", "old", retry=True, retry_policy=policy)]
            try:
                wait_until("both insist", lambda: len(failures) >= 12 or any(each.done() for each in sent))
            finally:
                cluster.start_all()
        for each, name in zip(sent, ("new", "old")):
            each.result()
            self.assertEqual(self.stats(name, cluster).ready, 1)

    def test_are_not_reported_for_a_helper_process_that_starts_slowly(self) -> None:
        program = ("import kombu, fila.celery; from fila._base import _child; from fila._net import _process; "
                   "_process.expect_forks(); _child._PROGRAM = 'import time; time.sleep(2); ' + _child._PROGRAM; "
                   f"kombu.Connection('{URL}?timeout={PATIENCE_SECONDS}', connect_timeout=1)"
                   ".ensure_connection(max_retries=0)")
        done = subprocess.run([sys.executable, "-c", program], cwd=TOP / "client/python", capture_output=True)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_of_a_node_that_is_silent_end_with_the_connect_timeout(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            connection = kombu.Connection(f"fila://127.0.0.1:{silent.getsockname()[1]}", connect_timeout=0.5)
            with self.assertRaisesRegex(OperationalError, "could not open a connection"):
                connection.ensure_connection(max_retries=0)


def error_of(call: Callable[[], object]) -> OperationalError | None:
    try:
        call()
    except OperationalError as error:
        return error
    return None


if __name__ == "__main__":
    main(jobs=3)

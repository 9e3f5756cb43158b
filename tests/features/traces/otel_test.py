#!/usr/bin/python3
"""The OpenTelemetry modules for Python and Go, with the real libraries and a real node."""

import functools
import pickle
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../..")

from harness import TOP, main, output_of
from harness.cluster import Cluster

import drivers
import fila
from unusual import unusual_contexts

CHOSEN = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331"
cluster = None


def setUpModule():
    global cluster
    cluster = unittest.enterModuleContext(Cluster(ids=(1,)))


@functools.cache
def driver_of(kind):
    return kind(cluster.folder)


def send(queue, *tasks, **more):
    return {"do": "send", "queue": queue, "tasks": tasks or [{}], **more}


def work(queue, attempts=1):
    return {"do": "work", "queue": queue, "attempts": attempts}


def named(spans, word):
    return [span for span in spans if span.name.split()[0] == word]


class Stories:
    """What every library must do."""

    def setUp(self):
        self.driver = driver_of(self.kind)
        self.queue = f"{type(self).__name__.lower()}-{self._testMethodName[5:60]}".strip("_")

    def play(self, *steps, **options):
        return self.driver.run(cluster.servers, *steps, **options)

    def test_an_attempt_has_its_own_trace_with_a_link(self):
        spans = self.play(send(self.queue, {"id": "7", "payload": "hello"}, state="shop=1,ads=2"), work(self.queue))
        sent, request, step, attempt, worker = spans
        self.assertEqual((sent.name, sent.kind, sent.parent), (f"send {self.queue}", "producer", request.id))
        self.assertEqual((attempt.name, attempt.kind, attempt.parent), (f"process {self.queue}", "consumer", ""))
        self.assertEqual(attempt.links, {sent.id: "shop=1,ads=2"})
        self.assertNotIn(attempt.trace, (sent.trace, worker.trace))
        self.assertEqual(step.parent, attempt.id)
        self.assertEqual((sent.status, attempt.status), ("unset", "unset"))
        common = {"messaging.system": "fila", "messaging.destination.name": self.queue, "messaging.message.id": "7"}
        self.assertEqual(sent.attributes, common | {
            "messaging.operation.name": "send", "messaging.operation.type": "send"})
        self.assertEqual(attempt.attributes, common | {
            "messaging.operation.name": "process", "messaging.operation.type": "process",
            "messaging.message.body.size": 5, "messaging.fila.attempt": 1})

    def test_any_flags_and_later_versions_have_a_link(self):
        tasks = [{"id": context, "traceparent": context} for context in unusual_contexts(CHOSEN)]
        spans = self.play(send(self.queue, *tasks), work(self.queue, len(tasks)))
        self.assertEqual({span.attributes["messaging.message.id"]: span.links for span in named(spans, "process")},
                         {task["id"]: {CHOSEN: ""} for task in tasks})

    def test_a_child_obeys_the_sampled_flag_among_any_others(self):
        tasks = [{"id": context, "traceparent": context} for context in unusual_contexts(CHOSEN)]
        spans = self.play(send(self.queue, *tasks), work(self.queue, len(tasks)), child=True)
        self.assertEqual({span.attributes["messaging.message.id"]: span.parent for span in named(spans, "process")},
                         {task["id"]: CHOSEN for task in tasks if int(task["id"].split("-")[3], 16) % 2})

    def test_a_failure_marks_its_attempt_and_a_retry_has_a_new_trace(self):
        spans = self.play(send(self.queue, {"id": "a", "payload": "fail"}, {"id": "b", "payload": "crash"}),
                          work(self.queue, 4))
        attempts = {(span.attributes["messaging.message.id"], span.attributes["messaging.fila.attempt"]): span
                    for span in named(spans, "process")}
        self.assertEqual({key: (span.status, "error.type" in span.attributes) for key, span in attempts.items()},
                         {("a", 1): ("error", True), ("a", 2): ("unset", False),
                          ("b", 1): ("error", True), ("b", 2): ("unset", False)})
        self.assertEqual(attempts["a", 1].text, "out of paper")
        self.assertEqual([span.links for span in attempts.values()], [{spans[0].id: ""}] * 4)
        self.assertEqual(len({span.trace for span in attempts.values()}), 4)

    def test_a_snooze_is_no_error_and_ends_the_trace(self):
        spans = self.play(send(self.queue, {"payload": "snooze"}), work(self.queue, 2), child=True)
        self.assertEqual([(span.status, span.parent, span.attributes.get("messaging.fila.snoozed"),
                           span.attributes["messaging.fila.attempt"]) for span in named(spans, "process")],
                         [("unset", spans[0].id, True, 1), ("unset", "", None, 1)])

    def test_a_timeout_marks_its_attempt(self):
        attempt, = named(self.play(send(self.queue, {"payload": "hang", "limit": 1}), work(self.queue)), "process")
        self.assertEqual(attempt.status, "error")

    def test_only_an_undelayed_first_attempt_becomes_a_child(self):
        tasks = {"id": "now", "payload": "fail"}, {"id": "later", "delay": 0.01}
        cluster.call(f"queues/{self.queue}/tasks", {"task_id": "untraced"})
        spans = self.play(send(self.queue, *tasks), work(self.queue, 4), child=True)
        parents = {(span.attributes["messaging.message.id"], span.attributes["messaging.fila.attempt"]): span.parent
                   for span in named(spans, "process")}
        self.assertEqual(parents, {("now", 1): spans[0].id, ("now", 2): "", ("later", 1): "", ("untraced", 1): ""})

    def test_a_follow_up_gets_the_context_of_its_attempt(self):
        after = self.queue + "-2"
        first, second = named(self.play(send(self.queue, {"payload": f"then {after}"}), work(self.queue), work(after)),
                              "process")
        self.assertEqual(second.links, {first.id: ""})

    def test_the_follow_up_of_a_set_links_to_its_first_opener(self):
        first, _ = self.play(*[{"do": "open", "set": self.queue, "queue": self.queue}] * 2)
        cluster.call(f"sets/{self.queue}:close", {})
        attempt, = named(self.play(work(self.queue), child=True), "process")
        self.assertEqual((attempt.links, attempt.parent), ({first.id: ""}, ""))

    def test_the_same_id_from_two_spans_is_one_task(self):
        steps = [send(self.queue, {"id": "7", "payload": payload}) for payload in ("a", "a", "other")]
        spans = self.play(*steps, work(self.queue))
        first, repeat, conflict = named(spans, "send")
        self.assertNotEqual(first.trace, repeat.trace)
        self.assertEqual(repeat.status, "unset")
        self.assertEqual((conflict.status, conflict.attributes["error.type"]), ("error", "TASK_ID_CONFLICT"))
        self.assertEqual([span.links for span in named(spans, "process")], [{first.id: ""}])

    def test_a_batch_has_one_span_and_keeps_chosen_contexts(self):
        tasks = [{"id": "own", "traceparent": f"00-{CHOSEN}-01"}, *({"id": str(n)} for n in range(1001))]
        sent, _ = self.play(send(self.queue, *tasks))
        self.assertEqual(sent.attributes["messaging.batch.message_count"], 1002)
        contexts = [cluster.call(f"queues/{self.queue}/tasks/{task}")["traceparent"][3:-3] for task in ("own", 0, 1000)]
        self.assertEqual(contexts, [CHOSEN, sent.id, sent.id])


class Python(Stories, unittest.TestCase):
    kind = drivers.Python


class Asyncio(Stories, unittest.TestCase):
    kind = drivers.Asyncio


class Disguised(Stories, unittest.TestCase):
    kind = drivers.Disguised


class Go(Stories, unittest.TestCase):
    kind = drivers.Go


class Modules(unittest.TestCase):
    def test_a_trace_crosses_from_python_to_go_and_back(self):
        python, go = driver_of(drivers.Python), driver_of(drivers.Go)
        sent, request = python.run(cluster.servers, send("there", {"payload": "then back"}, state="shop=1"))
        in_go, = named(go.run(cluster.servers, work("there"), child=True), "process")
        in_python, = named(python.run(cluster.servers, work("back"), child=True), "process")
        self.assertEqual([sent.parent, in_go.parent, in_python.parent], [request.id, sent.id, in_go.id])
        self.assertEqual((in_python.trace, in_python.links), (request.trace, {in_go.id: "shop=1"}))

    def test_the_attributes_have_the_names_of_the_conventions(self):
        spans = driver_of(drivers.Python).run(cluster.servers, send("names", {}, {}), work("names"))
        from opentelemetry.semconv._incubating.attributes import messaging_attributes as known
        used = {name for span in spans for name in span.attributes}
        self.assertEqual(used - set(filter(lambda value: isinstance(value, str), vars(known).values())),
                         {"messaging.fila.attempt"})
        self.assertLessEqual({"send", "process"}, {kind.value for kind in known.MessagingOperationTypeValues})

    def test_without_a_provider_tasks_have_no_context_and_clients_can_be_pickled(self):
        drivers.find_opentelemetry()
        from fila.otel import Tracing
        with pickle.loads(pickle.dumps(fila.Client(cluster.servers, hooks=[Tracing()]))) as client:
            client.enqueue("plain", "a", id="7")
        self.assertEqual(cluster.call("queues/plain/tasks/7")["traceparent"], "")

    def test_a_span_processor_that_fails_does_not_fail_the_task(self):
        drivers.find_opentelemetry()
        from opentelemetry.sdk.trace import SpanProcessor, TracerProvider

        from fila.otel import Tracing

        class Broken(SpanProcessor):
            def on_end(self, span):
                raise OSError("the collector is down")

        provider = TracerProvider()
        provider.add_span_processor(Broken())
        with self.assertLogs("fila", "ERROR"), Tracing(provider).around_handler(fila.Task("q", "1", b"")):
            pass

    def test_a_span_processor_that_panics_does_not_fail_the_task(self):
        with fila.Client(cluster.servers) as client:
            receipt = client.enqueue("broken", "")
            driver_of(drivers.Go).run(cluster.servers, work("broken"))
            self.assertEqual(client.status(receipt).state, "done")

    def test_the_base_packages_do_without_opentelemetry(self):
        program = "import sys; sys.modules['opentelemetry'] = None; import fila, fila.aio"
        output_of(sys.executable, "-c", program, cwd=TOP / "client/python", stdin=subprocess.DEVNULL)
        self.assertNotIn("opentelemetry", (TOP / "client/go/go.mod").read_text())


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""Trace contexts on real nodes: over gRPC and HTTP, and with `fila`."""

import sys
import unittest

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, main, output_of
from harness.cluster import Cluster, Refused

import fila
import grpc
from fila.v1 import queue_pb2, queue_pb2_grpc
from unusual import unusual_contexts

PARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
OTHER = "00-11111111111111111111111111111111-2222222222222222-00"
TRACE = {"traceparent": PARENT, "tracestate": "shop=1, ads=a b"}
VARIABLES = {name.upper(): value for name, value in TRACE.items()}
NONE = {"traceparent": "", "tracestate": ""}
cluster = None


def setUpModule():
    global cluster
    cluster = unittest.enterModuleContext(Cluster(ids=(1,)))


def context_of(task):
    return {name: task[name] for name in TRACE}


def take(nodes, queue, most=1):
    return nodes.call(f"queues/{queue}/tasks:dequeue", {"max_tasks": most, "wait": "20s"})["tasks"]


def lease_of(task):
    return {"task_id": task["task_id"], "lease_token": task["lease_token"]}


class Api(unittest.TestCase):
    def test_every_way_in_and_out_carries_the_context(self):
        stub = queue_pb2_grpc.QueueServiceStub(self.enterContext(grpc.insecure_channel(cluster.servers)))
        task = queue_pb2.NewTask(**TRACE)
        stub.Enqueue(queue_pb2.EnqueueRequest(queue="ways", task=task))
        stub.EnqueueBatch(queue_pb2.EnqueueBatchRequest(queue="ways", tasks=[task], atomic=True))
        list(stub.EnqueueStream(iter([queue_pb2.EnqueueStreamRequest(queue="ways", tasks=[task])])))
        cluster.call("queues/ways/tasks:batch", {"tasks": [{"task_id": "é", "payload_text": "x" * 5000, **TRACE}]})
        first, = take(cluster, "ways")
        cluster.call("queues/ways/tasks:complete",
                     {"lease": lease_of(first), "follow_ups": [{"queue": "ways", "task": TRACE}]})
        cluster.call("sets", {"name": "ways", "queue": "ways", "task": {"headers": {"a": "b"}, **TRACE}})
        cluster.call("sets/ways:close", {})
        start = queue_pb2.ConsumeRequest(start=queue_pb2.ConsumeStart(queue="ways"), credit=5)
        tasks = [task for response in stub.Consume(iter([start]), timeout=60) for task in response.tasks]
        self.assertEqual(context_of(first), TRACE)
        self.assertEqual([(task.traceparent, task.tracestate, task.deferred) for task in tasks],
                         [(*TRACE.values(), False)] * 4 + [(*TRACE.values(), True)])
        self.assertEqual((tasks[2].payload, tasks[4].headers["a"], len(tasks[4].headers)), (b"x" * 5000, "b", 4))

    def test_a_repeat_can_have_another_context_or_none(self):
        receipts = [cluster.call("queues/repeats/tasks", {"task_id": "7", **trace})["receipt"]
                    for trace in (TRACE, {"traceparent": OTHER}, {})]
        self.assertEqual([receipt["duplicate"] for receipt in receipts], [False, True, True])
        self.assertEqual(context_of(cluster.call("queues/repeats/tasks/7")), TRACE)

    def test_a_bad_context_and_a_schedule_with_one_are_refused(self):
        for path, body, reason in [
                ("queues/bad/tasks", {"traceparent": PARENT.upper()}, "TRACEPARENT_INVALID"),
                ("queues/bad/tasks", {"traceparent": PARENT, "tracestate": "a"}, "TRACESTATE_INVALID"),
                ("queues/bad/tasks", {"tracestate": "a=b"}, "TRACESTATE_INVALID"),
                ("schedules", {"name": "s", "every": "60s", "task": TRACE}, "TRACE_NOT_ALLOWED")]:
            with self.subTest(body), self.assertRaisesRegex(Refused, reason):
                cluster.call(path, body)

    def test_the_largest_contexts_fit_in_an_answer(self):
        """A plain stub takes no more than 4 MiB."""
        parent, state = "01" + PARENT[2:] + "-" + "x" * 200, ",".join(f"k{n:02}=" + "v" * 52 for n in range(32))
        headers = {f"{n:02}" + "n" * 126: "v" * 128 for n in range(12)}
        with fila.Client(cluster.servers) as client:
            task = fila.NewTask(bytes(300), headers=headers, traceparent=parent, tracestate=state)
            client.enqueue_many("large", [task] * 1000)
        self.assertEqual(int(cluster.call("queues/large")["bytes"]), 1000 * (300 + 3072 + 256 + 512))
        stub = queue_pb2_grpc.QueueServiceStub(self.enterContext(grpc.insecure_channel(cluster.servers)))
        tasks = stub.Dequeue(queue_pb2.DequeueRequest(queue="large", max_tasks=1000)).tasks
        self.assertIn(len(tasks), range(700, 1000))
        self.assertEqual((tasks[0].traceparent, tasks[0].tracestate), (parent, state[:512]))


class Lifetime(unittest.TestCase):
    def test_a_context_survives_retries_redrives_a_failover_restarts_and_a_backup(self):
        nodes = self.enterContext(Cluster())
        nodes.call("queues/a/tasks", {"task_id": "7", "group": "g", **TRACE})
        nodes.call("sets", {"name": "s", "queue": "after", "task": TRACE})

        def fail(queue, **how):
            task, = take(nodes, queue)
            self.assertEqual(context_of(task), TRACE)
            nodes.call(f"queues/{queue}/tasks:nack", {"leases": [lease_of(task)], **how})
            return task["attempt"], task["deferred"]

        self.assertEqual(fail("a", delay="0s"), (1, False))
        nodes.kill(nodes.leader())
        self.assertEqual(fail("a", reject=True), (2, False))
        nodes.fila("dlq", "redrive", "--queue", "a", "--task-id", "7")
        fail("a", reject=True)
        nodes.fila("dlq", "redrive", "--queue", "a", "--task-id", "7", "--to", "b")
        for node in filter(nodes.runs, nodes.ids):
            nodes.kill(node)
        nodes.start_all()
        self.assertEqual(fail("b"), (1, True))
        nodes.fila("cluster", "snapshot", nodes.folder / "backup")
        restored = self.enterContext(Cluster(ids=(1,), flags=("--restore", nodes.folder / "backup")))
        restored.wait_ready()
        restored.call("sets/s:close", {})
        self.assertEqual([context_of(*take(restored, queue)) for queue in ("b", "after")], [TRACE, TRACE])


class Command(unittest.TestCase):
    def fila(self, variables, *arguments, text=""):
        """Its stdout, and then its stderr."""
        environment = {name: value for name, value in cluster.environment.items() if name not in VARIABLES}
        return output_of("bash", "-c", '{ said=$("$@" 2>&1 >&3); } 3>&1 && echo -n "$said"', "-", FILA, *arguments,
                         env=environment | variables, input=text)

    def test_enqueue_takes_the_context_from_its_environment(self):
        self.fila(VARIABLES, "enqueue", "--queue", "in", "--task-id", "7", "hello")
        self.fila(VARIABLES, "enqueue", "--queue", "in", text="a\nb\n")
        self.fila(VARIABLES, "set", "open", "in", "--queue", "in")
        cluster.call("sets/in:close", {})
        self.assertRegex(cluster.fila("task", "get", "--queue", "in", "7"),
                         f"\ntraceparent +{PARENT}\ntracestate +shop=1, ads=a b\n")
        self.assertEqual(list(map(context_of, take(cluster, "in", 10))), [TRACE] * 4)

    def test_enqueue_ignores_what_is_invalid_there(self):
        for variables in {"TRACEPARENT": "junk"}, {"TRACEPARENT": ""}, {"TRACESTATE": "=\n"}:
            self.assertRegex(self.fila(VARIABLES | variables, "enqueue", "--queue", "junk", "a"), r"\AACK .*\n\Z")
        self.assertEqual(list(map(context_of, take(cluster, "junk", 10))), [NONE, NONE, TRACE | {"tracestate": ""}])

    def test_a_schedule_does_not_get_it(self):
        self.fila(VARIABLES, "schedule", "create", "ticks", "--queue", "ticks", "--every", "1h")
        self.fila(VARIABLES, "schedule", "run", "ticks")
        self.assertEqual(context_of(*take(cluster, "ticks")), NONE)

    def test_work_gives_commands_and_follow_ups_only_the_context_of_their_task(self):
        traces = [TRACE, NONE | {"traceparent": PARENT}, NONE]
        cluster.call("queues/out/tasks:batch", {"tasks": traces})
        self.fila({"TRACEPARENT": OTHER, "TRACESTATE": "worker=1"}, "work", "--queue", "out", "--count", "3",
                  "--then", "next", "--exec", 'printf %s "${TRACEPARENT-unset}|${TRACESTATE-unset}"')
        tasks = cluster.json("work", "--queue", "next", "--count", "3")
        self.assertEqual([task["payload"] for task in tasks],
                         ["|".join(TRACE.values()), f"{PARENT}|unset", "unset|unset"])
        self.assertEqual(list(map(context_of, tasks)), traces)

    def test_any_flags_and_later_versions_pass_unchanged(self):
        contexts = unusual_contexts(PARENT[3:-3])
        for context in contexts:
            self.fila({"TRACEPARENT": context}, "enqueue", "--queue", "flags", "a")
        count = ("--count", str(len(contexts)))
        self.fila({}, "work", "--queue", "flags", *count, "--then", "flags-2", "--exec", 'printf %s "$TRACEPARENT"')
        tasks = cluster.json("work", "--queue", "flags-2", *count)
        self.assertEqual([(task["payload"], task["traceparent"]) for task in tasks], list(zip(contexts, contexts)))


if __name__ == "__main__":
    main(jobs=3)

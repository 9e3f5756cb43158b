#!/usr/bin/python3
"""The list of workers on real nodes, through `fila`, plain stubs, HTTP and the legacy port. Needs a build.

tests/behaviour checks what each library says about its workers, and tests/unit the times for which a worker counts.
"""

import json
import os
import queue
import signal
import socket
import subprocess
import sys
import unittest

import grpc

sys.path.append(f"{sys.path[0]}/../..")

from harness import FILA, PATIENCE_SECONDS, free_ports, http, main, wait_until
from harness.cluster import Refused, caller
from stage import Cluster, reason_of

from fila.v1 import queue_pb2, queue_pb2_grpc

HOUR = {"seconds": 3600}
REPORT_AND_HANG = "echo 3/10 encoding > $FILA_PROGRESS; sleep 600"


class Workers(unittest.TestCase):
    """Each test has its own nodes."""

    maxDiff = None

    def begin(self, cluster):
        self.cluster = self.enterContext(cluster)
        cluster.wait_ready()
        for node in cluster.ids:
            wait_until("all nodes are known to list workers", lambda node=node: self.can_list(node))
        return cluster

    def can_list(self, node):
        return http(f"{self.cluster.url(node)}/v1/workers", token=self.cluster.token)[0] == 200

    def stub(self, node):
        channel = grpc.insecure_channel(self.cluster.address(node), [("grpc.use_local_subchannel_pool", 1)])
        return queue_pb2_grpc.QueueServiceStub(self.enterContext(channel))

    def work(self, name, *flags):
        process = subprocess.Popen([FILA, "work", "--queue", "mail", "--count", "0", "--id", name, *flags],
                                   env=self.cluster.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def listed(self, node=None, query=""):
        page = self.cluster.call(f"workers?page_size=1000&{query}", node=node)
        return {worker["worker_id"]: worker for worker in page["workers"]}

    def until_listed(self, name, condition=bool, node=None):
        def found():
            worker = self.listed(node).get(name)
            return worker and condition(worker) and worker
        return wait_until(f"{name} is listed", found)

    def count(self, node=None):
        return self.cluster.call("queues/mail?consistency=READ_CONSISTENCY_LOCAL", node=node).get("workers")

    def test_every_node_shows_stubs_http_and_legacy_clients_without_writing_to_the_log(self):
        cluster, json_port = Cluster(flags=["--preempt=false"]), free_ports(1)
        self.addCleanup(cluster.close)
        cluster.start(2, "--json_port", json_port)
        self.begin(cluster)
        cluster.fila("queue", "create", "mail")
        request = queue_pb2.DequeueRequest(queue="mail", wait={"seconds": 60})
        self.addCleanup(self.stub(1).Dequeue.future(request).cancel)
        messages = queue.Queue()
        self.addCleanup(messages.put, None)
        start = {"queue": "mail", "worker_id": "stream", "worker_info": {"host": "é" * 100, "library": "own/1"}}
        messages.put(queue_pb2.ConsumeRequest(start=start))
        stream = self.stub(3).Consume(iter(messages.get, None))
        self.assertFalse(self.until_listed("stream")["waiting"], "it has given no credit")
        messages.put(queue_pb2.ConsumeRequest(credit=1))
        described = self.until_listed("stream", lambda worker: worker["waiting"])
        self.assertEqual((described["host"], described["library"]), ("é" * 64, "own/1"))
        plain = self.until_listed("", lambda worker: worker["waiting"])
        self.assertEqual((plain["address"], plain["queues"]), ("127.0.0.1", ["mail"]))
        self.assertRegex(plain["library"], "^grpc-python/")

        http(f"{cluster.url(2)}/v1/queues/mail/tasks:dequeue", {"worker_id": "script"}, headers={"User-Agent": "sh/5"})
        self.assertEqual(self.until_listed("script")["library"], "sh/5")
        earlier = cluster.call("queues/mail")["index"]
        with socket.create_connection(("127.0.0.1", json_port)) as legacy:
            line = {"type": "dequeue", "source": 9001, "target": None, "lamport_ts": 1, "payload": {}}
            legacy.sendall(json.dumps(line).encode() + b"\n")
            old = self.until_listed("legacy-9001")
            wait_until("the log has its dequeue, the first of that queue",
                       lambda: cluster.call("queues/mail")["index"] != earlier)
        self.assertEqual((old["library"], old["address"], old["queues"]), ("legacy JSON", "127.0.0.1", ["default"]))

        before = cluster.call("queues/mail")["index"]
        for node in cluster.ids:
            self.assertLessEqual({"", "stream"}, self.listed(node, "queue=mail").keys())
            self.assertNotIn("legacy-9001", self.listed(node, "queue=mail"))
            wait_until("the metric has them",
                       lambda node=node: (cluster.metric(node, 'fila_queue_workers{queue="mail"}') or 0) >= 2)
        stream.cancel()
        wait_until("the stream's worker is gone", lambda: "stream" not in self.listed())
        self.assertEqual(cluster.call("queues/mail")["index"], before)

    def test_a_worker_is_listed_as_soon_as_it_has_called(self):
        cluster = self.begin(Cluster((1,)))
        for name in ("first", "second", "third"):
            cluster.call("queues/mail/tasks:dequeue", {"worker_id": name})
            self.assertIn(name, self.listed())

    def test_busy_and_idle_workers_are_back_after_the_leader_is_killed(self):
        cluster = self.begin(Cluster(flags=["--preempt=false"]))
        cluster.add("mail", "first")
        request = queue_pb2.DequeueRequest(queue="mail", worker_id="silent", lease_duration=HOUR)
        self.stub(cluster.leader()).Dequeue(request, timeout=PATIENCE_SECONDS)
        cluster.add("mail", "second")
        self.work("busy", "--lease", "12s", "--exec", REPORT_AND_HANG)
        self.until_listed("busy", lambda worker: worker["tasks"] and "progress" in worker["tasks"][0])
        self.work("idle")
        self.until_listed("idle", lambda worker: worker["waiting"])

        lost = cluster.kill_leader()
        self.until_listed("idle", lambda worker: worker["waiting"])
        busy = self.until_listed("busy", lambda worker: worker["host"])
        self.assertEqual((busy["host"], busy["waiting"], busy["leased"]), (socket.gethostname(), False, "1"))
        self.assertEqual([task["task_id"] for task in self.listed()["silent"]["tasks"]], ["first"])
        self.assertEqual(wait_until("the number is known again", self.count), 3)
        shown = cluster.run("worker", "list", "mail", "--tasks")
        self.assertRegex(shown.stdout, r"busy +mail +second +1 +\S+ +3/10 encoding\n")
        self.assertIn(f"no answer from node {lost}", shown.stderr)

    def test_a_killed_worker_leaves_its_queue_without_one(self):
        cluster = self.begin(Cluster((1,)))
        cluster.add("mail", "first")
        for name in ("paused", "unattended"):
            cluster.add(name, "first")
        cluster.fila("queue", "pause", "paused")
        worker = self.work("doomed", "--lease", "1h", "--parallel", "2", "--exec", REPORT_AND_HANG)
        self.until_listed("doomed", lambda worker: worker["waiting"] and worker["tasks"])
        self.assertIn("No worker takes tasks from unattended\n", cluster.fila("status"))
        self.assertRegex(cluster.fila("queue", "list"),
                         r"workers .*\nmail .* 1 +0 +\S+B +-\npaused .* 0 +0 +\S+B +-\n")
        worker.kill()
        wait_until("it no longer counts", lambda: self.count() == 0)
        self.assertEqual(self.listed()["doomed"]["leased"], "1", "its task is still leased")
        cluster.add("mail", "second")
        self.assertRegex(cluster.fila("status"),
                         r"No worker takes tasks from mail and 1 more queue\n.*\n +Also: unattended\n")
        cluster.fila("task", "cancel", "--queue", "mail", "first")
        wait_until("it is gone", lambda: cluster.fila("worker", "list") == "no workers\n")

    def test_a_frozen_node_is_left_out(self):
        cluster = self.begin(Cluster(flags=["--preempt=false"]))
        cluster.fila("queue", "create", "mail")
        self.work("idle")
        leader = cluster.leader()
        frozen = min(set(cluster.ids) - {leader})
        self.until_listed("idle", node=leader)
        cluster.kill(frozen, signal.SIGSTOP)
        wait_until("it is missing", lambda: cluster.call("workers", node=leader)["missing_nodes"] == [frozen])
        wait_until("the number is known without it", lambda: self.count(leader) == 1)
        cluster.kill(frozen, signal.SIGCONT)
        wait_until("it answers again", lambda: not cluster.call("workers", node=leader)["missing_nodes"])

    def test_a_thousand_workers_come_in_pages(self):
        cluster = self.begin(Cluster(flags=["--preempt=false"]))
        cluster.fila("enqueue", "--queue", "mail", text="x\n" * 400)
        stubs, names = [self.stub(node) for node in cluster.ids], [f"w{number:04}" for number in range(1000)]
        calls = {}

        def all_wait_or_hold():
            for number, name in enumerate(names):
                call = calls.get(name)
                if call is None or call.done() and (call.exception() or not call.result().tasks):
                    calls[name] = stubs[number % 3].Dequeue.future(queue_pb2.DequeueRequest(
                        queue="mail", worker_id=name, request_id=name, wait={"seconds": 60}, lease_duration=HOUR))
            return cluster.fila("worker", "list").endswith("\n1000 workers, 600 waiting; 400 tasks leased\n")
        wait_until("all are listed", all_wait_or_hold)
        self.assertEqual([worker["worker_id"] for worker in cluster.json("worker", "list")], names)
        paged, token = [], ""
        while token or not paged:
            page = cluster.call(f"workers?page_size=300&page_token={token}")
            paged, token = paged + page["workers"], page["next_page_token"]
            self.assertEqual(page["total_workers"], 1000)
        self.assertEqual([worker["worker_id"] for worker in paged], names)
        self.assertEqual(len({task["task_id"] for worker in paged for task in worker["tasks"]}), 400)

    def test_a_monitor_sees_no_task_ids_and_an_administrator_only_its_queues(self):
        everything = {"enqueue": ["*"], "dequeue": ["*"], "admin": ["*"]}
        cluster = self.begin(Cluster((1,)).guard("root", caller("root", "root", **everything),
                                                 caller("monitor", "monitor", monitor=True),
                                                 caller("postman", "postman", admin=["mail"])))
        for name in ("mail", "payroll"):
            cluster.add(name, f"secret-{name}")
            cluster.call(f"queues/{name}/tasks:dequeue", {"worker_id": "both", "lease_duration": "3600s"})
        self.until_listed("both", lambda worker: len(worker["tasks"]) == 2)
        cluster.token = "monitor"
        seen = self.listed()["both"]
        self.assertEqual((seen["queues"], seen["leased"], seen["tasks"]), (["mail", "payroll"], "2", []))
        cluster.token = "postman"
        seen = self.listed(query="queue=mail")["both"]
        self.assertEqual([task["task_id"] for task in seen["tasks"]], ["secret-mail"])
        self.assertNotIn("payroll", json.dumps(seen))

    def test_a_terminal_obeys_nothing_that_a_worker_says(self):
        cluster = self.begin(Cluster((1,)))
        cluster.add("mail", "first")
        request = {"lease_duration": "3600s", "worker_info": {"host": "a\x1b[2J", "library": "b\nc"}}
        cluster.call("queues/mail/tasks:dequeue", request)
        self.until_listed("")
        screen, terminal = os.openpty()
        with open(screen, "rb", buffering=0) as shown, open(terminal, "wb") as output:
            subprocess.run([FILA, "worker", "list"], env=cluster.environment, stdout=output, check=True)
            self.assertRegex(shown.readline() + shown.readline(), rb"\n\(no id\) +a\\x1b\[2J +b\\nc +mail +1 ")
        self.assertEqual(cluster.run("__complete", "worker", "list", "m").stdout, "mail\t0 ready\n")

    def test_bad_requests_are_refused(self):
        cluster = self.begin(Cluster((1,)))
        extension = {"leases": [{"task_id": "a", "lease_token": 1}], "worker_id": "a\tb"}
        for reason, *call in (("PAGE_SIZE_OUT_OF_RANGE", "workers?page_size=1001"),
                              ("PAGE_TOKEN_INVALID", "workers?page_token=*"), ("QUEUE_INVALID", "workers?queue=A"),
                              ("WORKER_ID_INVALID", "queues/mail/tasks:extend", extension)):
            with self.assertRaises(Refused) as raised:
                cluster.call(*call)
            self.assertEqual(reason_of(json.loads(str(raised.exception))), reason)


if __name__ == "__main__":
    main(jobs=4)

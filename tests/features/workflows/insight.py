"""What can be seen of running work: progress, the headers of a command's task, and how many tasks were added."""

import json
import os
import queue

import grpc
from harness import PATIENCE_SECONDS, wait_until
from stage import LONG_LEASE, Case, lease_of

from fila.v1 import queue_pb2, queue_pb2_grpc


class Insight(Case):
    def test_an_extension_reports_progress_until_the_attempt_ends(self):
        c = self.cluster
        c.add("slow", "one")
        [task] = c.lease("slow")
        self.assertNotIn("progress", c.task("slow", "one"))
        report = lease_of(task) | {"progress": {"done": 3, "total": 10, "note": "x" + "é" * 200}}
        c.call("queues/slow/tasks:extend", {"leases": [report], "lease_duration": LONG_LEASE})
        c.settle("extend", task, lease_duration=LONG_LEASE)
        self.assertEqual(c.task("slow", "one")["progress"], {"done": "3", "total": "10", "note": "x" + "é" * 127})
        self.assertRegex(c.fila("task", "get", "--queue", "slow", "one"), r"\nprogress +3/10 xé+\n")
        self.assertRegex(c.fila("task", "list", "--queue", "slow"), r"worker +progress.*\none .* 3/10 xé+\b")
        c.settle("nack", task, delay="0s")
        c.lease("slow")
        c.call("queues/slow/tasks:extend", {"leases": [report]})
        self.assertNotIn("progress", c.task("slow", "one"))

    def test_a_consume_stream_reports_progress(self):
        c = self.cluster
        c.add("stream", "one")
        requests = queue.SimpleQueue()
        self.addCleanup(requests.put, None)
        channel = self.enterContext(grpc.insecure_channel(c.address(1)))
        answers = queue_pb2_grpc.QueueServiceStub(channel).Consume(iter(requests.get, None), PATIENCE_SECONDS)
        requests.put(queue_pb2.ConsumeRequest(start={"queue": "stream", "lease_duration": {"seconds": 3600}}, credit=1))
        [task] = next(answer.tasks for answer in answers if answer.tasks)
        lease = {"task_id": "one", "lease_token": task.lease_token, "progress": {"done": 7}}
        requests.put(queue_pb2.ConsumeRequest(extend={"leases": [lease], "lease_duration": {"seconds": 3600}}))
        next(answer for answer in answers if answer.HasField("extend"))
        self.assertEqual(c.task("stream", "one")["progress"], {"done": "7", "total": "0", "note": ""})

    def test_a_command_reports_progress_long_before_its_lease_needs_an_extension(self):
        c = self.cluster
        c.add("told", "one")
        os.mkfifo(f"{c.folder}/reports")
        with open(f"{c.folder}/reports", "r+b", buffering=0) as reports:
            worker = self.start("work", "--queue", "told", "--lease", "1h", "--wait", "1h",
                                "--exec", 'cat reports > "$FILA_PROGRESS"')
            for line, done, total, note in ((b"3/10 half of it", 3, 10, "half of it"), (b"4", 4, 0, ""),
                                            (b"50% there", 0, 0, "50% there"), (b"5/6 caf\xe9", 5, 6, "caf?"),
                                            (b"6/6 " + b"x" * 9000, 6, 6, "x" * 256)):
                reports.write(line + b"\n")
                expected = {"done": str(done), "total": str(total), "note": note}
                wait_until(f"{expected} is shown", lambda: c.task("told", "one").get("progress") == expected)
        self.assertEqual(worker.wait(PATIENCE_SECONDS), 0)

    def test_a_command_gets_the_headers_and_they_replace_nothing(self):
        c = self.cluster
        headers = {"trace-id": "first", "trace.id": "second", "PATH": "/nowhere", "a=b é": "$(exit 1)\n'",
                   "zero": "a\0b", "": "e"}
        c.add("headed", "one", headers=headers)
        printed = c.shell("FILA_HEADER_OUTER=x FILA_SET=outer fila work --queue headed --exec 'env -0'")
        variables = dict(entry.split("=", 1) for entry in printed.split("\0") if entry)
        self.assertEqual({name: value for name, value in variables.items() if name.startswith("FILA_HEADER_")},
                         {"FILA_HEADER_TRACE_ID": "first", "FILA_HEADER_PATH": "/nowhere", "FILA_HEADER_": "e",
                          "FILA_HEADER_A_B___": "$(exit 1)\n'"})
        self.assertEqual(json.loads(variables["FILA_HEADERS"]), headers)
        self.assertEqual(variables["FILA_SET"], "")
        self.assertTrue(variables["PATH"].endswith(os.environ["PATH"]))

    def test_added_counts_each_task_once_and_never_falls(self):
        c = self.cluster
        for task_id in ("one", "two", "one"):
            c.add("counted", task_id)
        c.settle("ack", *c.lease("counted", most=1))
        c.fila("queue", "purge", "counted")
        self.assertEqual(c.call("queues/counted")["added"], "2")
        self.assertEqual([one["added"] for one in c.json("queue", "list") if one["queue"] == "counted"], [2])

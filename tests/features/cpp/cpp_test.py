#!/usr/bin/python3
"""Runs the C++ programs of stories.cc on a real node: their environment, forks, exits and signals."""

import base64
import contextlib
import pathlib
import re
import select
import signal
import subprocess
import sys
import unittest

sys.path.append(f"{sys.path[0]}/../..")

from harness import PATIENCE_SECONDS, PROGRAMS, free_address, main, wait_until
from harness.cluster import Cluster, caller

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


class Programs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = Cluster((1,)).guard("secret", caller("ana", "secret", admin=["*"], enqueue=["*"], dequeue=["*"],
                                                       status=["*"], monitor=True))
        cls.cluster = cls.enterClassContext(cluster)

    def setUp(self):
        self.queue = self.id().rpartition(".")[2].removeprefix("test_")

    def next_line(self, stream):
        """Of a program's output, which must not have been read ahead."""
        self.assertTrue(select.select([stream], [], [], PATIENCE_SECONDS)[0], "the program says nothing")
        return stream.readline()

    def start(self, story, *words, **environment):
        program = self.enterContext(subprocess.Popen(
            [PROGRAMS / "cpp_stories", story, self.queue, *words], env=self.cluster.environment | environment,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(program.kill)
        return program

    def finish(self, program):
        """Its exit code, output and log. Its input stays open."""
        program.wait(PATIENCE_SECONDS)
        return program.returncode, program.stdout.read(), program.stderr.read()

    def play(self, story, *words, **environment):
        return self.finish(self.start(story, *words, **environment))

    def add(self, payload, **fields):
        self.cluster.call(f"queues/{self.queue}/tasks", {"task_id": payload, "payload_text": payload, **fields})

    def task(self, task_id):
        return self.cluster.call(f"queues/{self.queue}/tasks/{task_id}")["task"]

    def take(self, queue):
        """Leases its ready tasks."""
        return self.cluster.call(f"queues/{queue}/tasks:dequeue", {"max_tasks": 10})["tasks"]

    def payloads(self):
        return [base64.b64decode(task["payload"]) for task in self.take(self.queue)]

    def test_the_environment_gives_servers_and_token(self):
        self.assertEqual(self.play("enqueue", "hello"), (0, "OK  \n", ""))
        self.assertEqual(self.payloads(), [b"hello"])

    def test_a_given_server_gets_no_token_from_the_environment(self):
        self.assertRegex(self.play("given-server", self.cluster.address(1))[1], "^UNAUTHENTICATED")

    def test_a_bad_environment_gives_a_status_and_a_line(self):
        for name, value, named in (("FILA_SERVERS", "nowhere", "FILA_SERVERS"),
                                   ("FILA_CLIENT_TLS_CA", "/absent.pem", "/absent.pem"),
                                   ("FILA_CLIENT_TLS_KEY", "key.pem", "FILA_CLIENT_TLS_CERT")):
            code, said, log = self.play("enqueue", **{name: value})
            self.assertEqual(code, 1)
            self.assertRegex(said, f"^INVALID_ARGUMENT .*{named}")
            self.assertIn(named, log)

    def test_an_outage_is_logged(self):
        program = self.start("enqueue", FILA_SERVERS=free_address())
        self.assertRegex(self.next_line(program.stderr), "^fila: waiting for the cluster: .*nobody answers")

    def test_exit_with_unconfirmed_tasks_is_logged(self):
        self.assertIn("exits with 3 tasks unconfirmed", self.play("exit-early", FILA_SERVERS=free_address())[2])

    def test_a_global_client_delivers_its_tasks_quietly(self):
        self.assertEqual(self.play("return-early"), (0, "", ""))
        self.assertEqual(self.payloads(), [b"x"])

    def test_long_lists_are_added_and_read(self):
        self.assertEqual(self.play("add-and-list")[:2], (0, "25000\n"))

    def test_after_a_fork_calls_fail_and_the_parent_lives(self):
        code, said, _ = self.play("fork")
        self.assertEqual(code, 0)
        self.assertRegex(said, r"\A(FAILED_PRECONDITION  this process was forked .*\n){5}\Z")
        self.assertEqual(self.payloads(), [b"before", b"after"])

    def test_children_of_a_former_client_make_ids_of_their_own(self):
        code, said, log = self.play("fork-without-client")
        self.assertEqual((code, len({task_id[-12:] for task_id in said.split()})), (0, 3), said + log)

    def test_exit_in_a_handler_exits(self):
        for kind in "global", "local":
            self.queue += kind
            self.add("hang")
            self.add("exit")
            self.assertEqual(self.play("exit-in-handler", kind)[:2], (7, ""))

    def test_exit_in_a_callback_exits(self):
        self.assertEqual(self.play("exit-in-callback", FILA_SERVERS=free_address())[:2], (7, ""))

    def begin_handler(self):
        """Returns a worker whose handler has seen that its children still die of SIGTERM, and waits for a line."""
        self.add("long")
        program = self.start("run")
        status = pathlib.Path(f"/proc/{program.pid}/status")
        sigterm = 1 << (signal.SIGTERM - 1)
        wait_until("Run", lambda: int(re.search(r"SigCgt:\s*(\w+)", status.read_text())[1], 16) & sigterm)
        print(file=program.stdin, flush=True)
        self.assertEqual([program.stdout.readline() for _ in range(2)], ["executed 15\n", "forked 15\n"])
        program.terminate()
        self.assertIn("waits for 1 running handler", self.next_line(program.stderr))
        return program

    def test_sigterm_lets_the_handler_finish(self):
        program = self.begin_handler()
        print(file=program.stdin, flush=True)
        self.assertEqual(self.finish(program), (0, "OK  \nrestored\n", ""))
        self.assertEqual(self.play("wait", "long")[:2], (0, "finished\nOK  \n"))

    def test_a_second_signal_abandons_the_handler(self):
        program = self.begin_handler()
        program.terminate()
        self.assertIn("task long: attempt 1 failed: the worker was stopped", self.finish(program)[2])
        self.assertEqual(self.task("long")["state"], "TASK_STATE_READY")

    @contextlib.contextmanager
    def working(self):
        """Afterwards, self.log has the worker's log."""
        program = self.start("work")
        yield
        program.terminate()
        code, _, self.log = self.finish(program)
        self.assertEqual(code, 0, self.log)

    def test_verdicts_decide_and_failures_are_logged(self):
        for payload in "retry", "snooze", "reject":
            self.add(payload)
        with self.working():
            self.assertEqual(self.play("wait", "reject")[1],
                             "FAILED_PRECONDITION TASK_DEAD task reject is a dead letter: no such address\n")
        self.assertEqual([self.task(name)["state"] for name in ("retry", "snooze", "reject")],
                         ["TASK_STATE_DELAYED", "TASK_STATE_DELAYED", "TASK_STATE_DEAD"])
        self.assertCountEqual(self.log.splitlines(), [
            r"fila: task retry: attempt 1 failed: the printer\nis busy",
            "fila: task reject: attempt 1 failed, and it is now a dead letter: no such address"])

    def test_a_wait_for_an_incomplete_result_fails(self):
        self.add("cut")
        self.cluster.fila("work", "--queue", self.queue, "--exec", "head -c 70000 /dev/zero")
        self.assertRegex(self.play("wait", "cut")[1], "^FAILED_PRECONDITION RESULT_INCOMPLETE task cut is done.*64 KiB")

    def test_next_tasks_inherit_the_trace(self):
        self.add("next", traceparent=TRACE, tracestate="shop=1")
        with self.working():
            self.assertEqual(self.play("wait", "next")[1], "first\nOK  \n")
        [second] = self.take(self.queue + "-next")
        self.assertEqual((second["traceparent"], second["tracestate"]), (TRACE, "shop=1"))

    def test_a_trace_does_not_make_next_tasks_too_large(self):
        self.add("many", traceparent=TRACE, tracestate="shop=" + "1" * 200)
        with self.working():
            self.assertEqual(self.play("wait", "many")[0], 0)

    def test_an_attempt_reports_progress_and_sees_a_cancel(self):
        self.add("long")
        with self.working():
            progress = wait_until("progress", lambda: self.task("long").get("progress"))
            self.assertEqual((int(progress["done"]), int(progress["total"]), progress["note"]), (3, 10, "rows"))
            self.cluster.fila("task", "cancel", "--queue", self.queue, "long")
            self.assertRegex(self.play("wait", "long")[1], "^FAILED_PRECONDITION TASK_CANCELLED ")
        self.assertIn("task long: attempt 1 failed, but too late", self.log)

    def fill(self, queue):
        self.cluster.fila("queue", "create", queue, "--max-tasks", "1")
        self.cluster.fila("enqueue", "--queue", queue, "first")

    def test_a_wait_for_room_is_logged(self):
        self.fill(self.queue)
        self.assertIn(f"waiting for room in queue {self.queue}", self.next_line(self.start("enqueue").stderr))

    def test_next_tasks_without_room_are_logged_once(self):
        self.fill(self.queue + "-next")
        for number in range(5):
            self.add("next", task_id=str(number))
        program = self.start("work")
        self.assertIn("it waits until its follow-up tasks are added", self.next_line(program.stderr))
        program.terminate()
        self.assertRegex(self.finish(program)[2], r"\A.*it must be done again.*\n\Z")

    def test_a_handler_past_its_time_limit_is_logged(self):
        self.add("hang", time_limit="1s")
        self.assertIn("attempt 1 timed out, but its handler goes on", self.next_line(self.start("work").stderr))

    def test_a_wait_ends_at_its_timeout(self):
        self.add("waiting")
        self.assertEqual(self.play("wait", "waiting")[1], "DEADLINE_EXCEEDED  task waiting has not ended within 0\n")
        self.assertRegex(self.play("wait", "unknown")[1], "^NOT_FOUND ")


if __name__ == "__main__":
    main(jobs=4)

#!/usr/bin/python3
"""Causes the symptoms of docs/operate/troubleshooting.md on real nodes, and checks what its commands print."""

import sys
import unittest

sys.path.append(f"{sys.path[0]}/..")

from harness import main, wait_until
from harness.cluster import Cluster
from harness.manual import section
from transcript_test import pattern, steps

PAGE = "docs/operate/troubleshooting.md"


class Troubleshooting(unittest.TestCase):
    def start(self, *ids):
        self.cluster = self.enterContext(Cluster(ids))
        self.cluster.fila("enqueue", "--queue", "mail", "--task-id", "welcome-ana", "hello")

    def output(self, command):
        return self.cluster.shell(f"exec 2>&1; {command} || true")

    def expect_example(self, heading):
        (command, shown), = steps(section(PAGE, heading))
        try:
            wait_until(heading, lambda: pattern(shown).match(self.output(command)))
        except AssertionError:
            self.fail(f"{heading}: {command} prints\n{self.output(command)}")

    def expect_row(self, heading, message, command):
        self.assertIn(f"| `{message}` |", section(PAGE, heading))
        wait_until(f"{command} says: {message}", lambda: message in self.output(command))

    def lease(self, duration):
        self.cluster.call("queues/mail/tasks:dequeue", {"worker_id": "mailer-1", "lease_duration": duration})

    def test_work_that_waits(self):
        self.start(1)
        self.expect_example("My task is not delivered")
        self.lease("3600s")
        self.expect_example("My task never ends")
        self.cluster.fila("set", "open", "invitations", "--queue", "reports")
        self.expect_example("My set does not finish")

    def test_a_task_that_fails(self):
        self.start(1)
        self.lease("1s")
        self.expect_example("My task ran twice")
        self.output("fila work --queue mail --id mailer-2 --exec 'echo no such mailbox >&2; exit 65'")
        self.expect_example("My task keeps failing")

    def test_refused_enqueues(self):
        self.start(1)
        for message, command in {
            "A task with this task_id exists": "fila enqueue --queue mail --task-id welcome-ana other",
            "payload: must have at most": "head -c 2000000 /dev/zero | fila enqueue --file -",
            "The queue is full": "fila queue update mail --max-tasks 1; fila enqueue --queue mail --timeout 2s x",
            "The queue is paused": "fila queue pause mail --enqueues; fila enqueue --queue mail x",
        }.items():
            self.expect_row("An enqueue fails or hangs", message, command)

    def test_nodes_that_are_down(self):
        self.start(1, 2, 3)
        self.cluster.wait_ready()
        self.cluster.kill(2)
        self.cluster.kill(3)
        self.expect_example("There is no leader")
        self.expect_example("An enqueue fails or hangs")
        (self.cluster.folder / "fila.toml").write_text("prot = 50051\n")
        self.expect_example("A node does not start")
        filad = f"filad --port {self.cluster.port(2)} --http_port 0 --json_port 0"
        for message, flags in {"is in use": "--data_dir 1", "belongs to node": "--data_dir 2",
                               "--peers names no other node": "--data_dir 2 --id 2"}.items():
            self.expect_row("A node does not start", message, f"{filad} {flags}")


if __name__ == "__main__":
    main(jobs=4)

"""A part never passes for the whole: results, listings, and the dead letters that a call chooses."""

import json
import signal

from harness import PATIENCE_SECONDS, wait_until
from stage import Case


class Results(Case):
    def test_reading_an_incomplete_one_fails(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "kept", "--keep-done", "1h")
        for queue in "kept", "plain":
            c.fila("enqueue", "--queue", queue, "--task-id", "report", "x")
            c.fila("work", "--queue", queue, "--exec", "yes line | head -c 70000")
            for command in "enqueue --wait x", "task status", "task get":
                words = [*command.split(), "--queue", queue, "--task-id", "report"]
                text, as_json = c.run(*words), c.run(*words, "--json")
                self.assertEqual((text.returncode, as_json.returncode), (1, 1), command)
                self.assertIn("its result is missing or incomplete: only the first 64 KiB", text.stderr)
                self.assertNotIn("line", text.stdout)
                fields = json.loads(as_json.stdout)
                self.assertEqual((fields.get("result"), len(fields["partial_result"])), (None, 65536))


class Waits(Case):
    def test_waiting_again_brings_no_task_back(self) -> None:
        c = self.cluster
        for task_id in "done", "cancelled":
            c.add("waits", task_id)
        c.fila("task", "cancel", "--queue", "waits", "cancelled")
        waiting = self.start("task", "wait", "--queue", "waits", "done")
        c.fila("work", "--queue", "waits", "--exec", "echo result")
        self.assertEqual((waiting.stdout.read(), waiting.wait(PATIENCE_SECONDS)), ("result\n", 0))
        ran = c.run("task", "wait", "--queue", "waits", "cancelled")
        self.assertEqual((ran.returncode, c.task("waits", "cancelled")["state"]), (1, "TASK_STATE_CANCELLED"))
        self.assertIn("was cancelled", ran.stderr)


class LateAcks(Case):
    def test_a_command_that_succeeds_while_its_worker_is_frozen_runs_once(self) -> None:
        c = self.cluster
        c.add("frozen", "a")
        command = "echo ran; until [ -e go ]; do sleep 0.05; done; touch ended"
        worker = self.start("work", "--queue", "frozen", "--lease", "2s", "--count", "0", "--exec", command)
        self.assertEqual(worker.stdout.readline(), "ran\n")
        worker.send_signal(signal.SIGSTOP)
        (c.folder / "go").touch()
        wait_until("the command ends", (c.folder / "ended").exists)
        wait_until("the lease expires", lambda: c.task("frozen", "a")["state"] == "TASK_STATE_READY")
        # The worker allows a third more than the lease, so let another one pass.
        c.add("clock", "a", delay="2s")
        c.lease("clock", wait=60)
        worker.send_signal(signal.SIGCONT)
        wait_until("it is done", lambda: c.task("frozen", "a")["state"] == "TASK_STATE_ACKED")
        worker.terminate()
        self.assertEqual((worker.wait(PATIENCE_SECONDS), worker.stdout.read()), (0, ""))


class Lists(Case):
    def test_scripts_get_everything_unless_they_set_a_limit(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "long", "--keep-done", "1h")
        c.fill("long", **{f"g{number}": 1 for number in range(250)})
        self.assertEqual([len(c.json(what, "list", "long")) for what in ("task", "group")], [250, 250])
        self.assertEqual([len(c.json(what, "list", "long", "--limit", "7")) for what in ("task", "group")], [7, 7])
        self.assertIn("only the first 100 are shown", self.said("task list long"))
        self.assertIn("only the first is shown", self.said("task list long --limit 1"))
        c.settle("ack", *c.lease("long", 130))
        self.assertEqual(len(c.json("task", "list", "long", "--state", "done")), 130)
        for number, task in enumerate(c.lease("long", 120)):
            c.settle("nack", task, reject=True, reason="x" * (number % 11 + 1) + " " + "y" * (number // 11 + 1))
        for command in "dlq list long", "dlq causes long", "failure list long":
            self.assertEqual(len(c.json(*command.split())), 120, command)

    def test_one_of_something_is_singular(self) -> None:
        c = self.cluster
        c.add("single", "a")
        self.assertIn("has 1 task, which", self.said("bench --queue single --mode cycle", code=2))


class DeadLetters(Case):
    def kill(self, queue: str, *reasons: str) -> None:
        self.cluster.fill(queue, none=len(reasons) + 1)
        for task, reason in zip(self.cluster.lease(queue, len(reasons)), reasons):
            self.cluster.settle("nack", task, reject=True, reason=reason)

    def test_a_redrive_must_say_which(self) -> None:
        self.kill("which", "boom", "boom")
        for request in {}, {"task_ids": []}, {"dry_run": True}, {"to_queue": "other"}:
            self.assert_refused("SELECTION_EMPTY", "queues/which/tasks:redrive", request)
        self.assertEqual(self.cluster.call("queues/which/tasks:redrive", {"filter": {}})["redriven"], "2")

    def test_a_cause_needs_no_state_of_its_own(self) -> None:
        c = self.cluster
        self.kill("why", "boom", "boom", "crash")
        cause = c.call("queues/why/causes")["causes"][0]["id"]
        for states in {}, {"states": ["TASK_STATE_DEAD"]}, {"states": ["TASK_STATE_DEAD_OF_CAUSE"]}:
            chosen = {"filter": {"cause": cause, **states}, "dry_run": True}
            self.assertEqual(c.call("queues/why/tasks:redrive", chosen)["redriven"], "2")
            self.assertEqual(c.call("queues/why/tasks:cancel", {"selection": chosen})["cancelled"], "2")
        self.assertEqual(len(c.call(f"queues/why/tasks?filter.cause={cause}")["tasks"]), 2)
        in_history = {"selection": {"filter": {"cause": cause}}}
        self.assert_refused("CAUSE_WITHOUT_STATE", "queues/why/tasks:erase", in_history)
        self.assert_refused("CAUSE_WITHOUT_STATE", f"queues/why/tasks?filter.cause={cause}&filter.states=1")

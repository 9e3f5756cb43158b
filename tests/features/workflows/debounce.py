"""Tasks that replace each other: after every confirmed enqueue, a run starts with that payload or a newer one."""

import json
import subprocess

from harness import PATIENCE_SECONDS, wait_until
from stage import Case, lease_of, seconds_between


class Debounce(Case):
    def add(self, queue: str, task_id: str, *options: str) -> str:
        """The id is also the payload. Returns stderr."""
        done = self.cluster.run("enqueue", "--queue", queue, "--replace-key", "doc", "--task-id", task_id, task_id,
                                *options)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stderr

    def runs(self, queue: str) -> list[str]:
        return [task["payload_text"] for task in self.cluster.lease(queue)]

    def test_a_replacement_takes_the_old_place_even_in_a_full_queue(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "full", "--max-tasks", "2")
        self.add("full", "old")
        c.fila("enqueue", "--queue", "full", "behind")
        self.add("full", "new")
        self.assertRegex(c.fila("task", "get", "--queue", "full", "old"), r"(?s)state +cancelled\n.*replaced by +new\n")
        self.assertRegex(c.fila("task", "get", "--queue", "full", "new"), r"\nreplace key +doc\n")
        self.assertRegex(c.fila("task", "list", "--queue", "full"), r"replace key\nnew .* doc\n")
        self.assertEqual(self.runs("full"), ["new", "behind"])

    def test_the_last_line_of_stdin_wins(self) -> None:
        lines = [json.dumps({"version": number}) for number in range(30)]
        self.cluster.fila("enqueue", "--queue", "lines", "--replace-key", "doc", text="\n".join(lines))
        self.assertEqual(self.runs("lines"), lines[-1:])

    def test_an_enqueue_during_a_run_or_its_retry_gets_a_run_of_its_own(self) -> None:
        c = self.cluster
        self.add("busy", "v1")
        [running] = c.lease("busy")
        self.add("busy", "v2")
        c.settle("nack", running, delay="0s")
        self.add("busy", "v3")
        [retry] = c.lease("busy", most=1)
        self.assertEqual((retry["task_id"], self.runs("busy")), ("v1", []))
        c.settle("ack", retry)
        self.assertEqual(self.runs("busy"), ["v3"])

    def test_a_late_repeat_replaces_nothing_even_after_the_dedup_window_and_a_failover(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "late", "--dedup-window", "1s")
        self.add("late", "old")
        self.add("late", "new")
        c.add("late", "plain", delay="3600s", request_id="r")
        c.fila("task", "cancel", "--queue", "late", "plain")
        killed = c.kill_leader()
        self.addCleanup(c.wait_ready)
        self.addCleanup(c.start, killed)
        wait_until("the window is over", lambda: not c.add("late", "plain", delay="3600s", request_id="r")["duplicate"])
        self.assertIn("(ID_OF_CANCELLED_TASK)", self.add("late", "old"))
        self.assertEqual(self.runs("late"), ["new"])

    def test_the_longest_delay_counts_from_the_first_task_of_a_series(self) -> None:
        c = self.cluster
        self.add("series", "v1", "--delay", "1h")
        first = c.task("series", "v1")
        self.add("series", "v2", "--delay", "1h", "--max-delay", "2h")
        self.assertGreater(seconds_between(first["due_time"], c.task("series", "v2")["due_time"]), 0)
        self.add("series", "v3", "--delay", "1h", "--max-delay", "30min")
        self.assertEqual(seconds_between(first["enqueue_time"], c.task("series", "v3")["due_time"]), 1800)
        self.add("series", "v4", "--delay", "1h", "--max-delay", "1ms")
        self.assertEqual(self.runs("series"), ["v4"])
        self.add("series", "v5", "--delay", "1h", "--max-delay", "30min")
        self.assertGreater(seconds_between(first["enqueue_time"], c.task("series", "v5")["due_time"]), 1800)

    def test_waiting_goes_on_with_the_task_that_took_over(self) -> None:
        c = self.cluster
        c.fila("queue", "create", "awaited")
        waiting = self.start("enqueue", "--queue", "awaited", "--replace-key", "doc", "--task-id", "v1", "v1", "--wait",
                             "--json", stderr=subprocess.PIPE)
        wait_until("the first task", lambda: c.task_ids("awaited"))
        self.add("awaited", "v2")
        self.add("awaited", "v3")
        [task] = c.lease("awaited")
        c.call("queues/awaited/tasks:ack", {"leases": [lease_of(task) | {"result": "b2s="}]})
        out, err = waiting.communicate(timeout=PATIENCE_SECONDS)
        ended = json.loads(out)
        self.assertEqual((waiting.returncode, ended["task_id"], ended["result"]), (0, "v3", "ok"))
        self.assertIn("task v1 was replaced by v2", err)

    def test_schedules_and_follow_ups_of_sets_replace_too(self) -> None:
        c = self.cluster
        keyed = ("--queue", "mixed", "--replace-key", "doc", "--delay", "1h", "--max-delay", "1ms")
        self.add("mixed", "first")
        c.fila("set", "open", "import", "follow-up", *keyed)
        follow_up = c.json("set", "close", "import")[0]["set"]["task_id"]
        self.assertEqual(c.task_ids("mixed"), {follow_up})
        c.fila("schedule", "create", "refresh", "tick", "--every", "300d", *keyed)
        c.fila("schedule", "run", "refresh")
        self.assertEqual(self.runs("mixed"), ["tick"])

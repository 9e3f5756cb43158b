"""Did it run, and why did it fail? The history, stack traces and causes, as somebody on call uses them."""

import shlex
import sys

from harness import wait_until
from stage import Case, Cluster

RAISES = shlex.join([sys.executable, "-c", "import sys; raise OSError(sys.stdin.read())"])


class History(Case):
    def done(self, queue, *options, cluster=None):
        listed = (cluster or self.cluster).json("task", "list", "--queue", queue, "--state", "done", *options)
        return [task["task_id"] for task in listed]

    def run_tasks(self, queue, *tasks):
        for task_id, *options in tasks:
            self.cluster.fila("enqueue", "--queue", queue, "--task-id", task_id, *options, f"for {task_id}")
            self.cluster.fila("work", "--queue", queue, "--id", "w1", "--exec", "tr a-z A-Z")

    def test_tasks_are_listed_filtered_run_again_and_erased(self):
        c = self.cluster
        c.fila("queue", "create", "mail", "--keep-done", "7d", "--dedup-window", "1s")
        self.run_tasks("mail", ["a", "--group", "ana"], ["b", "--group", "bob", "--header", "kind=bill"],
                       ["c", "--group", "ana"])
        self.assertEqual(self.done("mail"), ["c", "b", "a"])
        self.assertEqual(self.done("mail", "--group", "ana"), ["c", "a"])
        self.assertEqual(self.done("mail", "--header", "kind=bill"), ["b"])
        middle = c.task("mail", "b")["end_time"]
        self.assertEqual((self.done("mail", "--since", middle), self.done("mail", "--until", middle)),
                         (["c", "b"], ["a"]))
        self.assertEqual((self.done("mail", "--since", "1h"), self.done("mail", "--until", "1h")),
                         (["c", "b", "a"], []))
        self.assertEqual(self.done("mail", "--since", "2020-01-31"), ["c", "b", "a"])
        self.assertEqual(c.fila("task", "list", "--queue", "mail"), "no tasks\n")

        wait_until("the id is free", lambda: not c.add("mail", "b", payload_text="for b", headers={"kind": "bill"})
                   ["duplicate"])
        self.assertEqual(c.task("mail", "b")["state"], "TASK_STATE_READY")
        c.fila("work", "--queue", "mail", "--exec", "echo second")
        self.assertEqual(self.done("mail", "--task-id", "b"), ["b", "b"])
        self.assertRegex(c.fila("task", "status", "--queue", "mail", "b"), r"(?s)^state +acked\n.*\nsecond\n")
        self.assertRegex(c.fila("task", "get", "--queue", "mail", "b", "--number", "2"),
                         r"(?s)group +bob\nheader +kind=bill\nworker +w1\n\npayload:\nfor b\n\nresult:\nFOR B\n")

        for said in ("added task again", "nothing added"):
            self.assertIn(said, c.fila("task", "rerun", "--queue", "mail", "b", "--number", "2", "--new-id", "again"))
        [copy] = c.lease("mail")
        self.assertEqual((copy["payload_text"], copy["group"], copy["headers"]), ("for b", "bob", {"kind": "bill"}))
        self.assertEqual(c.fila("task", "erase", "--queue", "mail", "b", "again"), "erased: 2\n")
        self.assertEqual(c.fila("task", "erase", "--queue", "mail", "--group", "ana", "--until", middle), "erased: 1\n")
        self.assertEqual((self.done("mail"), c.task_ids("mail")), (["c"], {"again"}))

    def test_without_one_the_answers_say_how_to_get_it(self):
        c = self.cluster
        self.run_tasks("plain", ["a"])
        self.assertEqual(c.call("queues/plain/tasks/a")["payload"], "")
        self.assertIn("fila queue update plain --keep-done 7d",
                      c.run("task", "list", "--queue", "plain", "--state", "done").stderr)
        self.assertRegex(c.run("task", "get", "--queue", "plain", "old").stderr,
                         r"may have ended.*--keep-done 7d \(TASK_NOT_FOUND\) \[NOT_FOUND\]\n")
        self.assertIn("(TASK_NOT_KEPT)", c.run("task", "rerun", "--queue", "plain", "a").stderr)
        c.fila("queue", "create", "monthly", "--keep-done", "30d")
        for command in ("get", "status"):  # that advice would shorten this one
            self.assertRegex(c.run("task", command, "--queue", "monthly", "old").stderr, r"its history[^-]*NOT_FOUND")
        done = ["--state", "done"]
        for wrong in (["--since", "1h"], [*done, "--state", "dead"], [*done, "--since", "then"]):
            self.assertEqual(c.run("task", "list", "--queue", "plain", *wrong).returncode, 2, wrong)

    def test_it_survives_the_leader_and_a_restore_with_its_stack_traces(self):
        c = self.cluster
        c.fila("queue", "create", "safe", "--keep-done", "1d")
        c.add("safe", "a", payload_text="x" * 9000 + " box is full", group="ana")
        c.run("work", "--queue", "safe", "--exec", RAISES)
        c.settle("ack", *c.lease("safe", wait=30))
        before = c.call("queues/safe/tasks/a")
        self.assertRegex(before["attempts"][0]["reason"], "^the command exited with 1: OSError: xxx")
        self.assertRegex(before["attempts"][0]["stack_trace"], r"(?s)^Traceback .*\[\.\.\.\].*x box is full$")
        c.start(c.kill_leader())
        c.fila("cluster", "snapshot", c.folder / "backup")
        restored = self.enterContext(Cluster((1,), ("--restore", c.folder / "backup")))
        restored.wait_ready()
        for nodes in (c, restored):
            self.assertEqual(self.done("safe", "--group", "ana", "--since", "10m", cluster=nodes), ["a"])
            after = nodes.call("queues/safe/tasks/a")
            self.assertEqual((after["payload"], after["attempts"][0]["stack_trace"]),
                             (before["payload"], before["attempts"][0]["stack_trace"]))
        c.wait_ready()


class Causes(Case):
    def fail_tasks(self, queue, reasons):
        self.cluster.call(f"queues/{queue}/tasks:batch", {"tasks": [{}] * len(reasons)})
        for task, reason in zip(self.cluster.lease(queue, len(reasons)), reasons, strict=True):
            self.cluster.settle("nack", task, reject=True, reason=reason)

    def test_an_action_touches_what_was_shown(self):
        c = self.cluster
        self.fail_tasks("hooks", [f"the endpoint answered {status}: customer {400 + number} at 10.0.0.{number}"
                                  for number, status in enumerate([503] * 20 + [404] * 10 + [401] * 5)])
        busy, gone, denied = c.json("dlq", "causes", "hooks")
        self.assertEqual([(cause["tasks"], cause["pattern"]) for cause in (busy, gone, denied)],
                         [(count, f"the endpoint answered {status}: customer # at #")
                          for count, status in ((20, 503), (10, 404), (5, 401))])
        self.assertRegex(c.fila("dlq", "causes", "hooks"), rf"\n{gone['id']} +10 .* 404: customer 429 at 10.0.0.29\n")
        self.fail_tasks("hooks", ["the endpoint answered 401: customer 9 at example.com"])
        self.assertEqual(len(c.json("dlq", "list", "hooks", "--cause", denied["kind"])), 6)
        self.assertEqual(len(c.json("task", "list", "--queue", "hooks", "--cause", denied["id"])), 5)
        self.assertEqual(c.fila("dlq", "cancel", "hooks", "--cause", denied["id"]), "cancelled: 5\n")
        self.assertEqual(c.fila("dlq", "redrive", "hooks", "--cause", busy["id"]), "redriven 20, dead 11\n")
        self.assertEqual(c.fila("task", "cancel", "--queue", "hooks", "--cause", gone["id"]), "cancelled: 10\n")
        self.assertIn("(CAUSE_INVALID)", c.run("dlq", "cancel", "hooks", "--cause", "answered 401").stderr)
        self.assertEqual(c.run("dlq", "cancel", "hooks").returncode, 2)
        self.assertEqual([c.call("queues/hooks")[count] for count in ("ready", "dead")], ["20", "1"])

    def test_an_id_needs_the_filters_that_it_was_counted_with(self):
        c = self.cluster
        c.call("queues/some/tasks:batch", {"tasks": [{"group": group} for group in ("ana", "bob", "ana")]})
        c.settle("nack", *c.lease("some", 3), reject=True, reason="boom")
        [cause] = c.json("dlq", "causes", "some", "--group", "ana")
        for other in ([], ["--group", "bob"]):
            ran = c.run("dlq", "cancel", "some", "--cause", cause["id"], *other)
            self.assertIn("CAUSE_OF_OTHER_FILTER", ran.stderr)
        self.assertEqual(c.fila("dlq", "cancel", "some", "--cause", cause["id"], "--group", "ana"), "cancelled: 2\n")

    def test_no_task_ages_into_a_cause_or_out_of_it(self):
        c = self.cluster

        def listed(query):
            return len(c.call(f"queues/aging/tasks?{query}")["tasks"])

        c.call("queues/aging/tasks", {"task_id": "old"})
        wait_until("it is old", lambda: listed("filter.min_age=2s"))
        c.call("queues/aging/tasks", {"task_id": "young"})
        for task in reversed(c.lease("aging", 2)):
            c.settle("nack", task, reject=True, reason="boom")
        counted = {f"{age}&filter.cause={cause['id']}&filter.states=TASK_STATE_DEAD": int(cause["tasks"])
                   for age in ("filter.min_age=2s", "filter.max_age=2s")
                   for cause in c.call(f"queues/aging/causes?{age}")["causes"]}
        self.assertTrue(counted)
        wait_until("both are old", lambda: listed("filter.min_age=2s") == 2)
        self.assertEqual({query: listed(query) for query in counted}, counted)

    def test_thousands_are_counted_and_cancelled_in_parts(self):
        c = self.cluster
        for reason in ("first kind", "second kind", "first kind"):
            c.call("queues/many/tasks:batch", {"tasks": [{}] * 900})
            c.settle("nack", *c.lease("many", 900), reject=True, reason=reason)
        self.assertEqual([cause["tasks"] for cause in c.json("dlq", "causes", "many")], [1800, 900])
        first, _ = c.json("dlq", "causes", "many", "--max-tasks", "2000")
        self.assertEqual((first["tasks"], c.fila("dlq", "cancel", "many", "--cause", first["id"])),
                         (1100, "cancelled: 1100\n"))
